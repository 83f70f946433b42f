//! The final checks, based on the queue, the witness, and observations of the screen and the processes.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio_postgres::Client;

use super::evidence::Evidence;
use super::faults::Fault;
use super::producers::Told;
use super::report::Report;
use super::watch::{Heads, Taken};

/// Counts pgwake's sessions.
pub const SESSIONS: &str = "select count(*) from pg_stat_activity where application_name like 'pgwake/%'";

/// The longest allowed gap between two finished jobs, whatever the faults.
const OUTAGE: Duration = Duration::from_secs(60);
/// How far the header's clock may lag. It shows whole seconds, is drawn once a second, and the machine may be busy.
const BEHIND: Duration = Duration::from_secs(5);
/// How long `q` may take.
const QUIT: Duration = Duration::from_secs(2);
/// Allowed memory growth from the second quarter of the run to the last, in MiB. History takes up to 2 MiB per queue.
const GROWN: f64 = 4.0;
/// Allowed relative memory growth, on top of [`GROWN`].
const GROWN_BY: f64 = 0.1;
/// The limit for each process's mean CPU use, as a share of one core.
const SHARE: f64 = 0.1;

/// Observations collected before the final checks.
pub struct Findings<'a> {
    pub counts: BTreeMap<Fault, u32>,
    pub told: &'a Told,
    pub unfinished: Result<i64, i64>,
    /// The number of pgwake's sessions at the start and at the end.
    pub sessions: (i64, Result<i64, i64>),
    pub left: Result<i64, i64>,
    pub took: Duration,
    pub heads: &'a Heads,
    pub last_heads: Result<String, String>,
    /// Resource use of the dashboard, then of each worker.
    pub taken: &'a [Taken],
    pub quit: (u32, Duration),
    pub slowest_leave: Duration,
    pub trouble: Vec<String>,
    pub evidence: Evidence,
}

async fn number(client: &Client, sql: &str) -> i64 {
    client.query_one(sql, &[]).await.unwrap_or_else(|e| panic!("{sql}: {e}")).get(0)
}

/// Runs all checks and adds their results to the report.
pub async fn judge(client: &Client, found: &Findings<'_>, report: &mut Report) {
    let total: u32 = found.counts.values().sum();
    report.fact("faults", format!("{total} in {:.0} s", found.took.as_secs_f64()));
    for (fault, n) in &found.counts {
        report.fact(&format!("  {fault:?}"), n.to_string());
    }
    jobs(client, found, report).await;
    let broken = promises(client, report).await;
    found.evidence.tell(client, &broken, report).await;
    outage(client, report).await;
    screen(found, report);
    processes(client, found, report).await;
    let none = found.trouble.is_empty();
    let trouble = if none { "none".to_owned() } else { found.trouble.join("; ") };
    report.verdict("seen broken on the way", trouble, none);
}

/// Checks that exactly the committed jobs exist, and that all of them have finished.
async fn jobs(client: &Client, found: &Findings<'_>, report: &mut Report) {
    let asked = number(client, "select count(*) from soak.asked").await;
    let missing =
        number(client, "select count(*) from soak.asked where job not in (select id from pgwake.jobs)")
            .await;
    let more =
        number(client, "select count(*) from pgwake.jobs where id not in (select job from soak.asked)")
            .await;
    let what = format!("{asked} committed, {missing} missing, {more} that nobody committed");
    report.verdict("jobs", what, asked > 0 && missing == 0 && more == 0);

    let mut acknowledged = found.told.acknowledged.lock().unwrap().clone();
    let lost = found.told.lost.lock().unwrap().clone();
    acknowledged.retain(|mark| !lost.contains(mark));
    let rolled_back = found.told.rolled_back.lock().unwrap().clone();
    let there = "select count(*) from soak.asked where mark = any($1)";
    let kept: i64 = client.query_one(there, &[&acknowledged]).await.unwrap().get(0);
    let risen: i64 = client.query_one(there, &[&rolled_back]).await.unwrap().get(0);
    let all = i64::try_from(acknowledged.len()).unwrap();
    let what = format!("{kept} of {all} acknowledged there, {risen} of {} rolled back", rolled_back.len());
    report.verdict("commits", what, kept == all && risen == 0);

    let mut states = Vec::new();
    for row in client
        .query("select kind, status, count(*) from pgwake.jobs join soak.asked on job = id group by 1, 2 order by 1, 2", &[])
        .await
        .unwrap()
    {
        states.push(format!("{} {} {}", row.get::<_, String>(0), row.get::<_, String>(1), row.get::<_, i64>(2)));
    }
    let open = found.unfinished.unwrap_or_else(|n| n);
    report.verdict(
        "every job ended",
        format!("{}; {open} open", states.join(", ")),
        found.unfinished.is_ok(),
    );
}

/// Promises, each with a query for the jobs that break it.
const PROMISES: [(&str, &str); 8] = [
    ("poison failed, all others are done", "
        select id from pgwake.jobs join soak.asked on job = id
        where status <> case kind when 'poison' then 'failed' else 'done' end"),
    ("each ended once", "
        select j.id from pgwake.jobs j left join soak.moves m on m.job = j.id and m.move = 'ended'
        group by j.id having count(m.id) <> 1"),
    ("failed with every attempt used", "
        select id from pgwake.jobs where status = 'failed' and (attempts <> max_attempts or last_error is null)"),
    ("one effect for each job done, none for others", "
        select coalesce(j.id, e.job) from (select id from pgwake.jobs where status = 'done') j
        full join soak.effects e on e.job = j.id where j.id is null or e.job is null"),
    ("run again only after a lease had ended", "
        select r.job from (select job, count(*) as n from soak.runs where good group by job) r
        left join (select job, count(*) as n from soak.moves
                   where move in ('taken over', 'put back', 'claim lost') group by job) m
            on m.job = r.job
        where r.n > 1 + coalesce(m.n, 0)"),
    ("no lease is left", "select id from pgwake.jobs where num_nonnulls(locked_by, locked_until, lease_token) > 0"),
    ("no job was changed but by who may", "select distinct job from soak.breaches"),
    ("the witness saw every job run", "
        select id from pgwake.jobs where status = 'done' and id not in (select job from soak.runs where good)"),
];

/// Checks [`PROMISES`]. Returns the jobs that broke any of them.
async fn promises(client: &Client, report: &mut Report) -> Vec<i64> {
    let mut broken = Vec::new();
    for (promise, sql) in PROMISES {
        let rows = client.query(sql, &[]).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
        let jobs: Vec<i64> = rows.iter().map(|row| row.get(0)).collect();
        let some: Vec<String> = jobs.iter().take(5).map(i64::to_string).collect();
        broken.extend(jobs);
        let what = if rows.is_empty() {
            "yes".to_owned()
        } else {
            format!("not {} ({} …)", rows.len(), some.join(", "))
        };
        report.verdict(promise, what, rows.is_empty());
    }
    let rows = client
        .query("select why, count(*), min(job), min(who) from soak.breaches group by 1", &[])
        .await
        .unwrap();
    for row in rows {
        let (why, n, job, who): (String, i64, i64, String) =
            (row.get(0), row.get(1), row.get(2), row.get(3));
        report.fact("  breach", format!("{why}: {n} times, as job {job} by {who}"));
    }
    let sent = number(client, "select count(*) from soak.runs where good").await;
    let failed = number(client, "select count(*) from soak.runs where not good").await;
    let effects = number(client, "select count(*) from soak.effects").await;
    report.fact("effects", format!("{sent} sent, {effects} applied; {failed} failed attempts"));
    let over = number(client, "select count(*) from soak.moves where move = 'taken over'").await;
    let back = number(client, "select count(*) from soak.moves where move = 'put back'").await;
    let by_hand = number(client, "select count(*) from pgwake.releases").await;
    report.fact(
        "leases",
        format!("{over} taken over, {back} put back (failures and {by_hand} releases by hand among them)"),
    );
    broken.sort_unstable();
    broken.dedup();
    broken
}

async fn outage(client: &Client, report: &mut Report) {
    let sql = "select coalesce(max(extract(epoch from at - before)), 0)::float8 from (
                   select at, lag(at) over (order by at) as before from soak.moves where move = 'ended') gaps";
    let longest: f64 = client.query_one(sql, &[]).await.unwrap().get(0);
    let held = longest < OUTAGE.as_secs_f64();
    report.verdict("longest time without a job's end", format!("{longest:.1} s, bound {OUTAGE:?}"), held);
}

fn screen(found: &Findings<'_>, report: &mut Report) {
    let heads = found.heads;
    report.fact("the head lines said", heads.words());
    report.fact(
        "longest without a session or the listener",
        format!("{:.1} s", heads.longest_lost.as_secs_f64()),
    );
    let what = format!(
        "at most {:?} behind, bound {BEHIND:?}; {} looks without a clock",
        heads.behind, heads.blind
    );
    report.verdict(
        "the clock of the head line went on",
        what,
        heads.behind <= BEHIND && heads.blind < heads.looks,
    );
    let (what, held) = match &found.last_heads {
        Ok(text) => (text, true),
        Err(text) => (text, false),
    };
    report.verdict("the last head lines are true", what, held);
    let (code, took) = found.quit;
    let what = format!("exit code {code} after {:.2} s, bound {QUIT:?}", took.as_secs_f64());
    report.verdict("q leaves", what, code == 0 && took < QUIT);
}

async fn processes(client: &Client, found: &Findings<'_>, report: &mut Report) {
    let (start, end) = found.sessions;
    let count = |n: Result<i64, i64>| n.unwrap_or_else(|n| n);
    report.verdict("sessions", format!("{start} at the start, {} at the end", count(end)), end.is_ok());
    report.verdict(
        "sessions left by those that have gone",
        count(found.left).to_string(),
        found.left.is_ok(),
    );
    report.fact("slowest worker to leave", format!("{:.1} s", found.slowest_leave.as_secs_f64()));
    let ended = number(client, "select count(*) from soak.runs").await;
    let seconds = found.took.as_secs_f64();
    report.fact("runs", format!("{ended}, {:.1}/s", ended as f64 / seconds));
    for (at, taken) in found.taken.iter().enumerate() {
        let name = if at == 0 { "dashboard".to_owned() } else { format!("worker {}", at - 1) };
        let share = taken.cpu() / seconds;
        let what = format!("{:.1} % of a core, bound {:.0} %", share * 100.0, SHARE * 100.0);
        report.verdict(&format!("{name}: processor"), what, share < SHARE);
        let (before, after) = taken.quarters();
        let bound = before * (1.0 + GROWN_BY) + GROWN;
        let first = taken.resident.first().copied().unwrap_or(0.0);
        let what = format!(
            "{first:.1} MiB at first, {before:.1} in the second quarter, {after:.1} in the last, bound {bound:.1}"
        );
        // The other workers keep getting killed and restarted, so they never live long enough to grow.
        if at < 2 {
            report.verdict(&format!("{name}: memory"), what, before > 0.0 && after <= bound);
        } else {
            report.fact(&format!("{name}: memory"), what);
        }
    }
}

//! pgwake's worker drains hand-written tables whose profiles have no `fencing`.

use std::sync::Arc;
use std::time::Duration;

use pgwake::config::WorkerSettings;
use pgwake::model::Event;
use pgwake::queue::profile::Profile;
use pgwake::queue::{ClaimRequest, Job};
use pgwake::worker::{self, Handler, HandlerError, Setup, Stop};
use tokio::sync::Notify;

use crate::program::{self, Ran};
use crate::support::own_table::Own;
use crate::support::queue::{LONG, claim_one, conninfo, key, open_profile, session};
use crate::support::{DEADLINE, wait_until};

const BARE: &str = "create table tasks (id serial primary key, status text not null default 'new');";
const WORDS: &str = "states = { ready = ['new', 'again'], running = 'busy', done = 'ok', failed = 'bad' }";

fn work(own: &Own, profile: &str, command: &[&str]) -> Ran {
    let path = own.profile(&format!("table = 'tasks'\n{profile}"));
    let args =
        ["work", "-d", own.db.conninfo(), "--profile", &path, "--until-empty", "--concurrency", "2", "--"];
    program::run(&[&args, command].concat(), &[], "")
}

/// Drains 60 jobs beside a worker in SQL, which takes up to 20 once pgwake has begun.
async fn assert_each_runs_once(own: &Own, profile: &str, waits: &str, [running, done]: [&str; 2]) {
    let log = tempfile::NamedTempFile::new().unwrap();
    let path = log.path().to_owned();
    let client = own.db.connect().await;
    let claim = format!(
        "update tasks set status = '{running}'
         where id = (select id from tasks where {waits} limit 1 for update skip locked) returning id::text"
    );
    let finish = format!("update tasks set status = '{done}' where id::text = $1");
    let other = move || async move {
        wait_until("a first job", DEADLINE, async || (path.metadata().unwrap().len() > 0).then_some(()))
            .await;
        let mut ids: Vec<String> = Vec::new();
        while ids.len() < 20
            && let Some(row) = client.query_opt(&claim, &[]).await.unwrap()
        {
            client.execute(&finish, &[&row.get::<_, &str>(0)]).await.unwrap();
            ids.push(row.get(0));
        }
        ids
    };
    let command = ["sh", "-c", "echo $PGWAKE_JOB_ID >>$0; sleep 0.02", log.path().to_str().unwrap()];
    let runtime = tokio::runtime::Handle::current();
    let other = std::thread::spawn(move || runtime.block_on(other()));
    let ran = work(own, profile, &command);
    let mut ids = other.join().unwrap();
    assert!(ran.out.contains("failed 0  lost 0"), "{ran:?}");
    ids.extend(std::fs::read_to_string(log.path()).unwrap().lines().map(str::to_owned));
    assert_eq!(ids.len(), 60, "{ran:?}");
    ids.sort();
    ids.dedup();
    assert_eq!(ids.len(), 60);
    assert_eq!(own.text(&format!("select count(*) from tasks where status = '{done}'")).await, "60");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_with_only_a_state_is_drained_and_its_running_job_is_left() {
    let rows =
        "insert into tasks (status) select unnest('{new,again}'::text[]) from generate_series(1, 30);
                insert into tasks (status) values ('busy')";
    let own = Own::new(&format!("{BARE} {rows}")).await;
    assert_each_runs_once(&own, WORDS, "status = 'new'", ["busy", "ok"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn numbers_for_states_and_times_with_an_expired_lease() {
    let sql = "
create table tasks (id uuid primary key default gen_random_uuid(), status int2 default 0, due int8, ends int8, tries int);
insert into tasks (due) select nullif(n % 2, 0) * 1e12 from generate_series(1, 59) n;
insert into tasks (status, due, ends, tries) values (1, null, 1e12, 1), (1, null, 9e12, 1), (0, 9e12, null, 0), (0, null, null, 7)";
    let profile = "states = { ready = 0, running = 1, done = 2, failed = 3 }
columns = { run_at = 'due', locked_until = 'ends', attempts = 'tries' }
times = { due = 'milliseconds', ends = 'milliseconds' }
conditions = { failed = 't.tries >= 7' }";
    assert_each_runs_once(&Own::new(sql).await, profile, "status = 0 and tries is null", ["1", "2"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_enum_with_markers_and_times_in_another_zone_has_its_columns_filled_in() {
    let sql = "
create type step as enum ('new', 'again', 'busy', 'ok', 'bad');
create table tasks (id text primary key, status step default 'new', due timestamp, who varchar(16), took timestamp,
  ended timestamp, broke timestamp, gone bool, updated_at timestamp, tries int default 0, most int default 2, error jsonb);
insert into tasks (id, due, gone) select 'j' || n, now() at time zone 'UTC', n > 60 from generate_series(1, 62) n";
    let own = Own::in_zone("America/New_York", sql).await;
    let profile = format!(
        "zone = 'UTC'\n{WORDS}\n[columns]\nrun_at = 'due'\nlocked_by = 'who'\nlocked_at = 'took'\ndone_at = 'ended'
failed_at = 'broke'\ndeleted_at = 'gone'\nattempts = 'tries'\nmax_attempts = 'most'\nlast_error = 'error'"
    );
    assert_each_runs_once(&own, &profile, "status = 'new' and not gone", ["busy", "ok"]).await;
    let is_filled = "(ended >= due and updated_at = ended and who is null and took is null) is true";
    assert_eq!(own.text(&format!("select bool_and({is_filled}) from tasks where tries = 1")).await, "true");

    own.execute("truncate tasks; insert into tasks (id, tries, most) values ('a', 0, 99), ('b', 1, 2)")
        .await;
    work(&own, &profile, &["false"]);
    let row = "concat_ws(' ', status, error ? 'message', due > updated_at, broke is null)";
    assert_eq!(
        own.text(&format!("select string_agg({row}, ', ' order by id) from tasks")).await,
        "new t t t, bad t f"
    );
}

fn bare_profile() -> Profile {
    Profile::parse(&format!("table = 'tasks'\n{WORDS}"), "tasks.toml").unwrap()
}

#[tokio::test]
async fn a_result_is_dropped_after_a_release_and_another_claim() {
    let own = Own::new(&format!("{BARE} insert into tasks values (1), (2)")).await;
    let session = session(&own.db).await;
    let queue = open_profile(&session, bare_profile()).await;
    let jobs = queue.claim_with(&session, &ClaimRequest::new("w", 2, LONG)).await.unwrap().jobs;
    let claims: Vec<_> = jobs.into_iter().map(|job| (job.id, job.token)).collect();
    own.execute("update tasks set status = 'new' where id = 1").await;
    own.execute("update tasks set status = 'busy' where id = 1").await;
    assert_eq!(queue.renew(&session, &claims, LONG).await.unwrap().lost, ["1"]);
    assert_eq!(queue.done(&session, &claims).await.unwrap().lost, ["1"]);
    assert_eq!(own.text("select string_agg(status, ' ' order by id) from tasks").await, "busy ok");
}

/// Reports that its job has started, and never ends.
struct Endless(Arc<Notify>);

impl Handler for Endless {
    async fn handle(&self, _: Job) -> Result<(), HandlerError> {
        self.0.notify_one();
        std::future::pending().await
    }
}

async fn job_with_heartbeat() -> Own {
    let more = "alter table tasks add heartbeat_at timestamptz, add updated_at timestamptz; insert into tasks values (1)";
    Own::new(&format!("{BARE} {more}")).await
}

/// Runs an endless job until its row fits `condition`, and then stops the worker, which must give the job back.
async fn work_until(lease: Duration, condition: &str) {
    let own = job_with_heartbeat().await;
    let setup = Setup {
        name: "w".to_owned(),
        conninfo: conninfo(own.db.conninfo()),
        profiles: vec![bare_profile()],
        settings: WorkerSettings { lease, grace: Duration::ZERO, ..WorkerSettings::default() },
        until_empty: false,
    };
    let (stop, stopped) = Stop::new();
    let started = Arc::new(Notify::new());
    let worker =
        tokio::spawn(worker::run(setup, Endless(started.clone()), None, Arc::new(|_: Event| {}), stopped));
    tokio::time::timeout(DEADLINE, started.notified()).await.unwrap();
    let fits = format!("select count(*) from tasks where {condition}");
    wait_until(condition, DEADLINE, async || (own.text(&fits).await == "1").then_some(())).await;
    stop.stop();
    assert_eq!(worker.await.unwrap().unwrap().given_back, 1);
    assert_eq!(own.text("select status from tasks").await, "new");
}

#[tokio::test]
#[ignore = "timed"]
async fn timed_the_heartbeat_stays_fresh_while_a_job_runs() {
    work_until(Duration::from_secs(1), "heartbeat_at > updated_at + interval '1 s'").await;
}

#[tokio::test]
async fn a_claim_sets_the_heartbeat_and_a_stop_gives_the_job_back() {
    work_until(LONG, "heartbeat_at is not null").await;
}

#[tokio::test]
async fn each_renewal_moves_only_the_heartbeat() {
    let own = job_with_heartbeat().await;
    let session = session(&own.db).await;
    let queue = open_profile(&session, bare_profile()).await;
    let mut claim = key(&claim_one(&session, &queue, "w", LONG).await);
    let updated = own.text("select updated_at from tasks").await;
    for _ in 0..2 {
        let before = own.text("select heartbeat_at from tasks").await;
        let renewed = queue.renew(&session, &[claim.clone()], LONG).await.unwrap();
        assert_eq!(renewed.recorded, ["1"]);
        claim = renewed.new_tokens.into_iter().next().unwrap_or(claim);
        let has_moved = format!("select heartbeat_at > '{before}' and updated_at = '{updated}' from tasks");
        assert_eq!(own.text(&has_moved).await, "true");
    }
}

#[tokio::test]
async fn a_missing_word_is_named_unless_a_usual_one_may_stand_in() {
    let own = Own::new(&format!("{BARE} insert into tasks values (1, 'new'), (2, 'errored')")).await;
    let profile = "states = { ready = 'new', running = 'busy', done = 'ok' }";
    let ran = work(&own, profile, &["false"]);
    assert!(ran.err.contains("no word for failed jobs"), "{ran:?}");
    let ran = work(&own, &format!("usual_words = ['failed']\n{profile}"), &["false"]);
    assert_eq!(own.text("select status from tasks where id = 1").await, "errored", "{ran:?}");
}

#[tokio::test]
async fn no_job_runs_if_a_constraint_would_reject_every_result() {
    let jobs = "insert into tasks select from generate_series(1, 3)";
    for (word, runs) in [("ok", false), ("lost", true)] {
        let own = Own::new(&format!(
            "{BARE} {jobs}; alter table tasks add constraint words check (status <> '{word}')"
        ))
        .await;
        let (ran, ids) =
            own.drain(&own.profile(&format!("table = 'tasks'\n{WORDS}")), "echo $PGWAKE_JOB_ID >>$0");
        assert_eq!((ran.code == 0, ids.lines().count()), (runs, if runs { 3 } else { 0 }), "{ran:?}");
        assert_eq!(ran.err.contains("the constraint words rejects it"), !runs, "{ran:?}");
    }
}

#[tokio::test]
async fn a_refused_result_stops_the_worker_which_names_the_jobs_that_ran() {
    let trigger = |body: &str| {
        format!(
            "create function guard() returns trigger language plpgsql as $$ begin {body}; end $$;
             create trigger guard before update on tasks for each row when (new.status = 'ok') execute function guard()"
        )
    };
    for (refusal, why) in [
        (trigger("raise 'no provider'"), "no provider"),
        (trigger("raise insufficient_privilege"), "42501"),
        (trigger("return null"), "skipped the update"),
        (trigger("new.status = 'new'; return new"), "kept the job open"),
    ] {
        let own =
            Own::new(&format!("{BARE} insert into tasks select from generate_series(1, 30); {refusal}"))
                .await;
        let log = tempfile::NamedTempFile::new().unwrap();
        let ran =
            work(&own, WORDS, &["sh", "-c", "echo $PGWAKE_JOB_ID >>$0", log.path().to_str().unwrap()]);
        let mut ids: Vec<u32> =
            std::fs::read_to_string(log.path()).unwrap().lines().map(|id| id.parse().unwrap()).collect();
        ids.sort_unstable();
        let named = format!("({})", ids.iter().map(u32::to_string).collect::<Vec<_>>().join(", "));
        assert!(ran.code != 0 && ran.err.contains(why) && ran.err.contains(&named), "{named}: {ran:?}");
        assert!(ids.len() < 30 && ran.err.contains("after 0 done jobs"), "{ran:?}");
    }
}

#[tokio::test]
async fn a_job_that_ran_is_named_if_a_stop_gives_it_back() {
    let own = Own::new(&format!(
        "{BARE} insert into tasks default values;
         create function busy() returns trigger language plpgsql as $$ begin raise configuration_limit_exceeded; end $$;
         create trigger busy before update on tasks for each row when (new.status = 'ok') execute function busy()"
    ))
    .await;
    let path = own.profile(&format!("table = 'tasks'\n{WORDS}"));
    let args = ["work", "-d", own.db.conninfo(), "--profile", &path, "--grace", "1s", "--", "true"];
    let mut screen = program::Screen::start(&args, &[], (200, 60));
    screen.wait_for("trying again");
    screen.press("\u{3}");
    screen.wait_for("could not record the results of 1 job (1)");
}

#[tokio::test]
async fn a_job_that_stays_running_is_named_and_a_deleted_one_is_not() {
    for (change, code) in [("update tasks set status = status", 3), ("delete from tasks", 0)] {
        let own = Own::new(&format!("{BARE} insert into tasks default values")).await;
        let psql = crate::support::server().binaries().program("psql");
        let ran = work(&own, WORDS, &[psql.to_str().unwrap(), "-Xq", own.db.conninfo(), "-c", change]);
        assert_eq!((ran.code, ran.err.contains("1 job (1) ran here")), (code, code != 0), "{ran:?}");
    }
}

#[tokio::test]
async fn a_heartbeat_does_not_cost_the_claim_where_the_version_of_the_row_is_the_token() {
    let own = Own::new(&format!(
        "{BARE} alter table tasks add beat timestamptz; insert into tasks default values"
    ))
    .await;
    let path = own.profile(&format!("table = 'tasks'\ncolumns.heartbeat_at = 'beat'\n{WORDS}"));
    let psql = crate::support::server().binaries().program("psql");
    let until_renewed = r#"beat() { "$0" -XAtc 'select beat from tasks' "$1"; }
        first=$(beat "$1"); while [ "$(beat "$1")" = "$first" ]; do sleep 0.2; done"#;
    let work =
        ["work", "-d", own.db.conninfo(), "--profile", &path, "--until-empty", "--lease", "9s", "--"];
    let command = ["sh", "-c", until_renewed, psql.to_str().unwrap(), own.db.conninfo()];
    let ran = program::run(&[&work[..], &command].concat(), &[], "");
    assert!(ran.out.contains("done 1  failed 0  lost 0"), "{ran:?}");
    assert_eq!(own.text("select status from tasks").await, "ok");
}

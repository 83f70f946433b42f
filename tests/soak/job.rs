//! The job handler. `pgwake work` runs this program for each job. It sleeps for a while, then records the run.

use std::io::Read;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use super::evidence::Trace;
use super::scene::{CONNINFO, connect_once};

/// How long the handler tries to reach the database before it postpones the job.
const TRY_FOR: Duration = Duration::from_secs(6);
/// Time limit for each try, because a frozen server or a lock would block it indefinitely.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// EX_TEMPFAIL: the attempt does not count.
const LATER: u8 = 75;

/// How a job behaves. The job type selects it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Succeeds quickly.
    Plain,
    /// Takes longer than a lease.
    Long,
    /// Fails on its first attempt.
    Once,
    /// Fails on every attempt.
    Poison,
    /// Succeeds without the database, so that it can end in an outage. A fail-over takes it away.
    Vanishing,
}

impl Kind {
    /// The job type.
    pub fn word(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Long => "long",
            Self::Once => "once",
            Self::Poison => "poison",
            Self::Vanishing => "vanishing",
        }
    }
}

fn variable<T: std::str::FromStr>(name: &str) -> Option<T> {
    std::env::var(name).ok()?.parse().ok()
}

/// Runs the job that the environment and standard input describe.
pub fn run() -> ExitCode {
    let told = (
        variable::<i64>("PGWAKE_JOB_ID"),
        variable::<i32>("PGWAKE_ATTEMPT"),
        variable::<String>("PGWAKE_JOB_TYPE"),
        variable::<String>(CONNINFO),
    );
    let (Some(job), Some(attempt), Some(kind), Some(conninfo)) = told else {
        eprintln!("not run by a worker of the soak");
        return ExitCode::from(2);
    };
    let trace = Trace::new(job, attempt);
    let mut payload = String::new();
    let _ = std::io::stdin().read_to_string(&mut payload);
    trace.note(&format!("{kind} begins, {payload}"));
    let payload: serde_json::Value = serde_json::from_str(&payload).unwrap_or_default();
    std::thread::sleep(Duration::from_millis(payload["ms"].as_u64().unwrap_or(0)));
    let good = match kind.as_str() {
        "vanishing" => return ExitCode::SUCCESS,
        "poison" => false,
        "once" => attempt > 1,
        _ => true,
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mark = payload["mark"].as_i64().unwrap_or(0);
    let run = Run { id: fastrand::i64(1..), job, mark, attempt, good };
    let noted = runtime.block_on(keep_trying(&conninfo, run, &trace));
    let (code, word) = match (noted, good) {
        (false, _) => (LATER, "the effect could not be sent".to_owned()),
        (true, true) => (0, String::new()),
        (true, false) => (1, format!("{kind} fails at attempt {attempt}")),
    };
    trace.note(&format!("exits with {code}"));
    if code != 0 {
        eprintln!("{word}");
    }
    ExitCode::from(code)
}

/// A row of `soak.runs`. Retries keep the same id, so a lost answer doesn't record the run twice.
struct Run {
    id: i64,
    job: i64,
    /// The mark of the job's transaction. After a fail-over, the id alone may name another job.
    mark: i64,
    attempt: i32,
    good: bool,
}

async fn keep_trying(conninfo: &str, mut run: Run, trace: &Trace) -> bool {
    let end = Instant::now() + TRY_FOR;
    loop {
        match tokio::time::timeout(ANSWER_WITHIN, note(conninfo, &run, trace)).await {
            Ok(Ok(true)) => return true,
            Ok(Ok(false)) => run.id = fastrand::i64(1..),
            Ok(Err(e)) => trace.note(&format!("run {}: {e:?}", run.id)),
            Err(_) => trace.note(&format!("run {}: no answer", run.id)),
        }
        if Instant::now() > end {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Records a run, unless an earlier try already did. Returns `false` if another run has the same id.
async fn note(conninfo: &str, run: &Run, trace: &Trace) -> Result<bool, tokio_postgres::Error> {
    let client = connect_once(conninfo, "soak/job").await?;
    let asked = "select from soak.asked where job = $1 and mark = $2";
    if client.query_opt(asked, &[&run.job, &run.mark]).await?.is_none() {
        trace.note("a fail-over took the job away");
        return Ok(true);
    }
    let sql = "with run as (
                   insert into soak.runs (id, job, attempt, good) values ($1, $2, $3, $4)
                   on conflict do nothing returning job, good
               ), effect as (
                   insert into soak.effects select job from run where good on conflict do nothing returning job
               )
               select (select count(*) from run), (select count(*) from effect),
                   coalesce(pg_current_xact_id_if_assigned()::text, 'none'), pg_current_wal_insert_lsn()::text,
                   pg_backend_pid()";
    // The row arrives before the commit. `query_one` reads the rest of the answer too, so `Ok` means committed.
    let row = client.query_one(sql, &[&run.id, &run.job, &run.attempt, &run.good]).await?;
    let (runs, effects): (i64, i64) = (row.get(0), row.get(1));
    let (xid, lsn, pid): (String, String, i32) = (row.get(2), row.get(3), row.get(4));
    let id = run.id;
    trace.note(&format!(
        "run {id}: acknowledged, {runs} runs, {effects} effects, transaction {xid} before {lsn} by backend {pid}"
    ));
    if runs == 1 {
        return Ok(true);
    }
    let sql = "select count(*) from soak.runs where id = $1 and job = $2 and attempt = $3";
    let ours: i64 = client.query_one(sql, &[&id, &run.job, &run.attempt]).await?.get(0);
    trace.note(&format!("run {id}: was there, {ours} of this job and attempt"));
    Ok(ours == 1)
}

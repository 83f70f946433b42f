//! A watcher's sums equal the traffic that was played, and what a fresh start finds in the rows.

use std::time::{Duration, Instant};

use pgwake::sampler::Sampler;

use crate::program::LIMIT;
use crate::support::queue::patient;
use crate::support::server_errors::NoServerErrors;
use crate::support::{Db, database};

#[derive(Debug, PartialEq)]
struct EndedJobs {
    successes: Option<u64>,
    deaths: Option<u64>,
    is_bound: bool,
}

/// Adds finished jobs whose times are whole seconds.
fn ended(jobs: u32, status: &str, ago: &str) -> String {
    format!(
        "insert into pgwake.jobs (job_type, status, attempts, created_at, run_at, started_at, finished_at)
         select 'mail', '{status}', 1, t, t, t, t from generate_series(1, {jobs}), date_trunc('second', now() - interval '{ago}') t;"
    )
}

async fn start(db: &Db) -> Sampler {
    Box::pin(Sampler::connect(patient(db.conninfo()))).await.unwrap()
}

async fn last_hour(sampler: &mut Sampler) -> EndedJobs {
    let samples = Box::pin(sampler.sample()).await.unwrap();
    let pasts = samples.iter().filter_map(|sample| sample.activity.past.value());
    let hour = pasts.flat_map(|past| &past.types).next().unwrap().last_hour;
    EndedJobs { successes: hour.successes, deaths: hour.deaths, is_bound: hour.is_bound }
}

async fn wait_for(watcher: &mut Sampler, successes: u64, deaths: u64) -> EndedJobs {
    let began = Instant::now();
    loop {
        let hour = last_hour(watcher).await;
        if hour.successes == Some(successes) && hour.deaths == Some(deaths) {
            return hour;
        }
        assert!(began.elapsed() < LIMIT, "{hour:?} after {successes} successes and {deaths} deaths");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

#[tokio::test]
async fn slow_commits_retries_and_prunes_leave_the_sums_right() {
    let db = database().await;
    assert_eq!(crate::program::run(&["migrate", "-d", db.conninfo()], &[], "").code, 0);
    let _errors = NoServerErrors::of(&db);
    let quick = db.connect().await;
    let slow = db.connect().await;
    let past = [ended(1, "done", "2 h"), ended(20, "done", "30 min"), ended(7, "failed", "20 min")];
    quick.batch_execute(&past.concat()).await.unwrap();
    slow.batch_execute(&format!("begin; {}", ended(10, "done", "0 s"))).await.unwrap();
    let mut watcher = start(&db).await;
    wait_for(&mut watcher, 20, 7).await;

    quick.batch_execute(&[ended(5, "done", "0 s"), ended(2, "failed", "0 s")].concat()).await.unwrap();
    wait_for(&mut watcher, 25, 9).await;

    let retry = "update pgwake.jobs set status = 'done', finished_at = date_trunc('second', now())
                 where status = 'failed' and finished_at < now() - interval '19 min'";
    slow.batch_execute("commit").await.unwrap();
    quick.batch_execute(retry).await.unwrap();
    let watched = wait_for(&mut watcher, 42, 2).await;
    assert_eq!(watched, last_hour(&mut start(&db).await).await);

    let prune = format!("delete from pgwake.jobs where status = 'done'; {}", ended(3, "done", "0 s"));
    quick.batch_execute(&prune).await.unwrap();
    assert!(!wait_for(&mut watcher, 45, 2).await.is_bound);
    let fresh = last_hour(&mut start(&db).await).await;
    assert_eq!(fresh, EndedJobs { successes: Some(3), deaths: Some(2), is_bound: true });
}

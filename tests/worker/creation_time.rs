//! Back-off in a table whose due time is the time of creation.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pgwake::config::WorkerSettings;
use pgwake::queue::Job;
use pgwake::worker::HandlerError;

use crate::work::{Bench, Do, Running, settings};

#[tokio::test]
async fn a_failing_job_backs_off_without_a_change_of_its_creation_time() {
    let bench = Bench::new().await;
    // The newer job moves the worker's mark past the one that fails.
    bench
        .run("insert into pgwake.jobs (job_type, created_at) values ('bad', '2020-01-01'), ('good', now())")
        .await;
    let runs: Arc<Mutex<Vec<Instant>>> = Arc::default();
    let ran = runs.clone();
    let handler = Do(move |job: Job| {
        let is_bad = job.id == "1";
        ran.lock().unwrap().extend(is_bad.then(Instant::now));
        std::future::ready(if is_bad { Err(HandlerError::new("no luck")) } else { Ok(()) })
    });
    let (backoff, backoff_max) = (Duration::from_millis(100), Duration::from_millis(400));
    let mut setup = bench.setup(WorkerSettings { backoff, backoff_max, ..settings() });
    setup.profiles[0] =
        crate::support::queue::changed_profile("jobs", &[("run_at = \"run_at\"", "run_at = 'created_at'")]);
    let worker = Running::start(setup, handler);
    bench.until(1, "it has failed", "select count(*) from pgwake.jobs where status = 'failed'").await;
    assert_eq!(
        bench.text("select created_at::date::text from pgwake.jobs where id = 1").await,
        "2020-01-01"
    );
    let runs = runs.lock().unwrap().clone();
    let pauses: Vec<u128> = runs.windows(2).map(|pair| (pair[1] - pair[0]).as_millis()).collect();
    assert_eq!(pauses.len(), 4);
    assert!(pauses.iter().zip([100, 200, 400, 400]).all(|(pause, least)| *pause >= least), "{pauses:?}");
    assert_eq!(worker.stop().await.done, 1);
}

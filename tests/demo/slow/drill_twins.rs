//! Every drill must pass with pgwake's worker and fail with a deliberately flawed one. A drill that can't fail proves
//! nothing.

use std::ffi::OsString;
use std::sync::Mutex;
use std::time::Duration;

use crate::effort::effort;
use crate::flawed_worker::{Flaw, Twin};
use crate::support::figures::{is_benchmark, report_time};
use crate::support::premigrated;
use crate::support::proxy::far_away;
use pgwake::demo::drill::{self, DrillOptions, PgwakeWorker, Report, RunningWorker, Worker, WorkerArgs};
use pgwake::postgres::Host;

/// pgwake's worker. Drills that need a process run the pgwake binary instead of this test executable.
struct Tested;

impl Worker for Tested {
    fn start(&self, args: WorkerArgs) -> RunningWorker {
        PgwakeWorker.start(args)
    }

    fn program(&self) -> Vec<OsString> {
        vec![env!("CARGO_BIN_EXE_pgwake").into()]
    }
}

/// pgwake's worker behind a proxy that adds network latency.
struct FarAway {
    round_trip: Duration,
    ways: Mutex<Vec<tempfile::TempDir>>,
}

impl Worker for FarAway {
    fn start(&self, mut args: WorkerArgs) -> RunningWorker {
        let endpoint = &mut args.setup.conninfo.hosts[0];
        let Host::Socket(folder) = &endpoint.host else { panic!("{endpoint:?}") };
        let way = far_away(folder.join(format!(".s.PGSQL.{}", endpoint.port)), self.round_trip);
        (endpoint.host, endpoint.port) = (Host::Socket(way.path().to_owned()), 5432);
        self.ways.lock().unwrap().push(way);
        PgwakeWorker.start(args)
    }

    fn program(&self) -> Vec<OsString> {
        Tested.program()
    }
}

/// How long a drill waits for a correct worker. It also allows a thirtieth of that for a single step.
fn patience() -> Duration {
    if is_benchmark() { DrillOptions::default().patience } else { Duration::from_secs(180) }
}

/// Runs one drill with a worker.
async fn run(name: &str, worker: &dyn Worker, patience: Duration) -> Report {
    let drills = drill::find_drills(&[name.to_owned()]).unwrap();
    let options = DrillOptions { server: premigrated(), worker, patience };
    drill::run(&drills, &options, |_| ()).await.unwrap().remove(0)
}

/// Asserts that the drill passes with pgwake's worker, and that a worker with `flaw` breaks
/// `promise`. The flawed worker gets a short timeout, because the result that the drill waits for never comes.
async fn tells_apart(name: &str, flaw: Flaw, promise: &str) {
    // Each run has its own server, so both can run at the same time.
    let wrong = Twin::with(flaw);
    tokio::join!(holds(name), breaks(name, &wrong, promise));
}

async fn holds(name: &str) {
    let ours = run(name, &Tested, patience()).await;
    assert!(ours.held(), "ours: {ours:?}");
    // This tests the tests: without its flaw, the minimal worker passes.
    if effort(false, true) {
        let right = run(name, &Twin::with(Flaw::None), patience()).await;
        assert!(right.held(), "right: {right:?}");
    }
    record_recoveries(&ours);
}

fn record_recoveries(report: &Report) {
    for seconds in &report.recoveries_s {
        report_time("recovery", Duration::from_secs_f64(*seconds));
    }
}

/// The timeout is the deadline for each step before the flaw. If the worker can't notice its own mistake, the step
/// with the flaw waits for all of it.
async fn breaks(name: &str, worker: &Twin, promise: &str) {
    breaks_within(Duration::from_secs(20), name, worker, promise).await;
}

async fn breaks_within(timeout: Duration, name: &str, worker: &Twin, promise: &str) {
    let report = run(name, worker, timeout).await;
    assert!(!report.held(), "{:?}: {report:?}", worker.flaw);
    assert!(report.broken.iter().any(|broken| broken.contains(promise)), "{:?}: {report:?}", worker.flaw);
}

#[tokio::test]
async fn listener_down_catches_a_worker_without_a_startup_scan() {
    tells_apart("listener-down", Flaw::NoStartupScan, "the queue should end with done 100").await;
}

#[tokio::test]
async fn late_commit_catches_a_worker_that_scans_before_it_listens() {
    tells_apart("late-commit", Flaw::ListensAfterScan, "committed during the startup scan should be done")
        .await;
}

#[tokio::test]
async fn late_commit_catches_a_worker_that_only_looks_at_later_jobs() {
    let wrong = Twin::with(Flaw::OnlyLaterJobs);
    breaks("late-commit", &wrong, "committed after a later job was claimed should be done").await;
}

#[tokio::test]
async fn late_commit_passes_with_network_latency() {
    let passes = async |ms| {
        let worker = FarAway { round_trip: Duration::from_millis(ms), ways: Mutex::default() };
        let report = run("late-commit", &worker, patience()).await;
        assert!(report.held(), "{ms} ms: {report:?}");
        record_recoveries(&report);
    };
    tokio::join!(passes(16), passes(200));
}

#[tokio::test]
async fn one_commit_catches_a_worker_that_claims_one_job_per_wakeup() {
    tells_apart("one-commit", Flaw::OneJobPerWakeup, "the queue should end with done 1001").await;
}

#[tokio::test]
async fn wakeups_lost_catches_a_worker_without_a_fallback_scan() {
    tells_apart("wakeups-lost", Flaw::NoFallback, "the oldest ready job should stay under").await;
}

#[tokio::test]
async fn worker_killed_catches_a_worker_that_ignores_expired_leases() {
    tells_apart("worker-killed", Flaw::NoTakeover, "the queue should end with done 20").await;
}

#[tokio::test]
async fn late_completion_catches_a_worker_that_ignores_the_lease_token() {
    tells_apart("late-completion", Flaw::NoToken, "the late result should change nothing").await;
}

#[tokio::test]
async fn poison_catches_a_worker_that_retries_forever() {
    tells_apart("poison", Flaw::EndlessRetries, "the queue should end with done 50").await;
}

#[tokio::test]
async fn outbox_crash_catches_a_worker_that_marks_sent_before_publishing() {
    tells_apart("outbox-crash", Flaw::DoneFirst, "10 effects should be applied, not 5").await;
}

#[tokio::test]
async fn listener_cut_catches_a_worker_that_does_not_scan_after_reconnecting() {
    tells_apart(
        "listener-cut",
        Flaw::NoScanOnReconnect,
        "session Terminated, jobs should be found: 5 of 15",
    )
    .await;
}

#[tokio::test]
async fn listener_frozen_catches_a_worker_without_a_heartbeat() {
    // Wait longer than a heartbeat plus its deadline, since even a correct worker needs that long to notice.
    let (timeout, wrong) = (Duration::from_secs(30), Twin::with(Flaw::NoHeartbeat));
    let promise = "session Frozen, jobs should be found: 5 of 15";
    tokio::join!(holds("listener-frozen"), breaks_within(timeout, "listener-frozen", &wrong, promise));
}

#[tokio::test]
async fn server_restarted_catches_a_worker_that_does_not_reconnect() {
    tells_apart("server-restarted", Flaw::NoReconnect, "work should go on after the Fast restart").await;
}

#[tokio::test]
async fn failover_catches_a_worker_that_takes_an_id_for_an_identity() {
    let (patience, wrong) = (patience(), Twin::with(Flaw::TrustsIds));
    let ((), report) = tokio::join!(holds("failover"), run("failover", &wrong, patience));
    assert_eq!(report.broken, ["20 effects should be applied, not 10"], "{report:?}");
}

#[tokio::test]
async fn listener_holds_queue_catches_a_worker_that_listens_in_a_transaction() {
    let promise = "the end of that session should clear the queue";
    tells_apart("listener-holds-queue", Flaw::ListensInTransaction, promise).await;
}

#[tokio::test]
async fn worker_stopped_catches_a_worker_that_exits_with_jobs_still_leased() {
    let report = run("worker-stopped", &Tested, patience()).await;
    assert!(report.held(), "{report:?}");
    let script = r#"trap 'kill -KILL $p; exit 0' TERM; "$@" & p=$!; wait $p"#;
    let wrong = ["sh", "-c", script, "sh", env!("CARGO_BIN_EXE_pgwake")];
    breaks("worker-stopped", &Twin::process(&wrong), "10 jobs were left leased").await;
}

#[test]
fn no_drill_is_left_out() {
    for drill in drill::ALL {
        assert!(
            include_str!("drill_twins.rs").contains(&format!("{:?}", drill.name)),
            "{} has no test",
            drill.name
        );
    }
}

//! The table of figures. `status`, `check` and the metrics take their numbers from it.

use super::figure_row::Limits;
pub use super::figure_row::{Figure, Unit};
pub(crate) use super::figure_row::{Metric, Row, Source};
use crate::config::Thresholds;
use crate::diagnosis::Range;
use Source::{Count, Jobs, Milliseconds, Rate, Reconnects, Seconds, Share};

impl Figure {
    pub fn find(name: &str) -> Option<&'static Self> {
        FIGURES.iter().find(|f| f.name == name)
    }
}

// Names of the figures that findings and the screen refer to.
pub(crate) const OLDEST: &str = "oldest_ready_job_age";
pub(in crate::diagnosis) const WORKERS: &str = "workers";
pub(crate) const QUEUE_USAGE: &str = "queue_usage";
pub(crate) const CLAIM_SUCCESS: &str = "claim_success_rate";
pub(crate) const CLAIM_P99: &str = "claim_p99";
pub(crate) const RECOVERY: &str = "reconnect_recovery_seconds";

fn no_limits(_: &Thresholds) -> Limits {
    (None, None)
}

/// Warns above `limit`. Ten times the limit is critical, because by then the queue has stalled.
fn tenfold(limit: f64) -> Limits {
    (Some(Range::up_to(limit)), Some(Range::up_to(limit * 10.0)))
}

macro_rules! row {
    ($source:expr) => {
        Row::new($source, |sample| $source.for_check(sample))
    };
}

#[rustfmt::skip]
pub(crate) const TABLE: &[Row] = &[
    row!(Jobs(|s| Some(&s.counts.ready))).of_state("ready").in_check(0, "ready", no_limits),
    row!(Seconds(|s| s.vitals.oldest_ready.clone()))
        .in_json("oldest_ready_job_age_seconds")
        .in_check(1, OLDEST, |t| tenfold(t.oldest_ready_s))
        .in_metrics("pgwake_oldest_ready_job_age_seconds", "Age of the oldest ready job, or 0 if none is ready.").or_zero()
        .with_flag("pgwake_oldest_ready_job_age_capped", "1 if a job may be older than pgwake_oldest_ready_job_age_seconds says, because that is a lower bound or an estimate."),
    row!(Jobs(|s| Some(&s.counts.scheduled))).of_state("scheduled").beside_ready("scheduled"),
    row!(Seconds(|s| s.next_scheduled.clone()))
        .in_json("next_scheduled_seconds")
        .in_metrics("pgwake_next_scheduled_seconds", "Time until the next scheduled job is due. Missing if none is scheduled."),
    row!(Jobs(|s| Some(&s.counts.running))).of_state("running").in_check(3, "running", no_limits),
    row!(Jobs(|s| Some(&s.counts.expired)))
        .in_json("expired")
        .in_check(4, "expired", no_limits)
        .in_metrics("pgwake_expired_leases", "Running jobs whose lease has expired.")
        .with_flag("pgwake_expired_leases_capped", "1 if pgwake_expired_leases stopped counting at its limit, so there are at least that many."),
    row!(Jobs(|s| Some(&s.counts.failed))).of_state("failed").beside_ready("failed").in_check(5, "failed", no_limits),
    row!(Count(|s| s.workers_alive().map(|alive| i64::try_from(*alive).unwrap_or(i64::MAX))))
        .in_json("workers_alive")
        .in_check(2, WORKERS, no_limits)
        .in_metrics("pgwake_workers_alive", "Workers with a heartbeat in the last 15 s, or 60 s if they use the SQL functions. A library's own limit counts for its workers."),
    row!(Share(|s| s.vitals.queue_usage.map(|share| Some(*share)))).of_server()
        .in_json("queue_usage")
        .in_check(6, QUEUE_USAGE, |t| {
            (Some(Range::up_to(t.queue_usage_warn * 100.0)), Some(Range::up_to(t.queue_usage_critical * 100.0)))
        })
        .in_metrics("pgwake_notification_queue_usage_ratio", "Used share of the server's notification queue, 0 to 1. When it's full, commits that notify fail."),
    row!(Share(|s| s.vitals.claim_success.clone()))
        .in_json("claim_success_rate")
        .in_check(7, CLAIM_SUCCESS, no_limits)
        .in_metrics("pgwake_claim_success_rate", "Share of claims in the last minute that got jobs. Claims that found nothing due don't count. Missing without claims."),
    row!(Seconds(|s| s.vitals.recovery_p95.clone()))
        .in_json("reconnect_recovery_seconds")
        .in_check(9, RECOVERY, |t| tenfold(t.recovery_p95_s))
        .in_metrics("pgwake_reconnect_recovery_seconds", "Time from a lost LISTEN connection until the first claims have returned, p95 of the slowest worker in the last minute."),
    row!(Reconnects(|s| s.vitals.reconnects.clone())).in_json("reconnects"),
    row!(Rate(|s| s.flow.arrived.clone()))
        .in_json("arrived_per_second")
        .in_metrics("pgwake_arrived_jobs_per_second", "New jobs per second, estimated from the id sequence."),
    row!(Rate(|s| s.flow.done.clone()))
        .in_json("done_per_second")
        .in_metrics("pgwake_done_jobs_per_second", "Finished jobs per second, an estimate."),
    row!(Jobs(|s| s.counts.blocked.as_ref())).of_state("blocked").beside_ready("blocked"),
    row!(Jobs(|s| s.counts.cancelled.as_ref())).of_state("cancelled").beside_ready("cancelled"),
    row!(Jobs(|s| s.counts.given_up.as_ref()))
        .in_json("given_up").beside_ready("given up")
        .in_metrics("pgwake_given_up_jobs", "Those of the failed jobs that a person gave up. Missing where such jobs don't stay among the failed ones.")
        .with_flag("pgwake_given_up_jobs_capped", "1 if pgwake_given_up_jobs is an estimate or a lower bound."),
    row!(Jobs(|s| s.counts.paused.as_ref()))
        .in_json("paused").beside_ready("paused")
        .in_metrics("pgwake_paused_jobs", "Due jobs that wait because their queue or type is paused. They warn after a day. Missing while there are none.")
        .with_flag("pgwake_paused_jobs_capped", "1 if pgwake_paused_jobs is an estimate or a lower bound."),
    row!(Rate(|s| s.flow.failed.clone())).in_json("failed_per_second"),
    row!(Share(|s| s.vitals.claim_errors.clone()))
        .in_json("claim_error_rate")
        .in_metrics("pgwake_claim_error_ratio", "Share of claims in the last minute that the server refused. Missing without claims."),
    row!(Milliseconds(|s| s.vitals.claim_p99_ms.clone()))
        .in_json("claim_p99_ms")
        .in_check(8, CLAIM_P99, |t| (Some(Range::up_to(t.claim_p99_ms)), None))
        .in_metrics("pgwake_claim_p99_seconds", "How long the statement that claims jobs takes, p99 of the slowest worker."),
    row!(Share(|s| s.vitals.fallback_share.clone()))
        .in_json("fallback_share")
        .in_metrics("pgwake_fallback_ratio", "Share of jobs in the last minute that only the fallback scan found, although a wake-up was expected. Missing without jobs."),
    row!(Count(|s| s.notify_lock.map(|lock| i64::try_from(lock.waiters).unwrap_or(i64::MAX)))).of_server()
        .in_check(10, "notify_waiters", no_limits)
        .in_metrics("pgwake_notify_lock_waiters", "Transactions that notified and wait to commit, because the server lets them commit one at a time."),
    row!(Seconds(|s| s.evidence.longest_transaction.clone())).of_server()
        .in_check(11, "longest_transaction", no_limits)
        .in_metrics("pgwake_longest_transaction_seconds", "Age of the longest transaction of a client that this role may see, or 0.").or_zero(),
    row!(Share(|s| s.connections.map(|(used, most)| (*most > 0).then(|| *used as f64 / *most as f64)))).of_server()
        .in_check(12, "connections", |_| (Some(Range::up_to(90.0)), None)).needing_sessions(),
];

/// The figures of `check`, in the order of the performance data.
pub const FIGURES: &[Figure] = &{
    let filler = TABLE[0].check.unwrap().1;
    let mut all = [filler; of_check(&mut [])];
    of_check(&mut all);
    all
};

/// Writes the figures of `check` into their places, unless `all` is empty. Returns their number.
const fn of_check(all: &mut [Figure]) -> usize {
    let (mut row, mut count) = (0, 0);
    while row < TABLE.len() {
        if let Some((place, figure)) = TABLE[row].check {
            if !all.is_empty() {
                all[place] = figure;
            }
            count += 1;
        }
        row += 1;
    }
    count
}

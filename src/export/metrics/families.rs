//! All metrics in a table. Their names follow Prometheus ("Metric and label naming"): base units, the unit last, and
//! `_total` for counters.

use crate::diagnosis::figures::{Metric, Row, TABLE};
use crate::model::{
    Backlog, BudgetState, Sample, SessionMark, VacuumBlocker, VacuumBlockerKind, WorkerRow, bounds,
};

#[derive(Clone, Copy, Debug)]
pub struct Family {
    pub name: &'static str,
    pub labels: &'static [&'static str],
    pub help: &'static str,
    pub(super) value: Value,
    /// Whether it's the same for all databases of a server.
    pub(super) is_of_server: bool,
    pub(super) is_in_fleet: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Value {
    Sample(fn(&Sample) -> Option<f64>),
    Backlog(fn(&Backlog) -> Option<f64>),
    /// From the table of figures, or computed in `page.rs`, because the metric needs other data or labels.
    Other,
}

impl Family {
    const fn with_value(self, value: fn(&Sample) -> Option<f64>) -> Self {
        Self { value: Value::Sample(value), ..self }
    }

    const fn of_backlog(self, value: fn(&Backlog) -> Option<f64>) -> Self {
        Self { value: Value::Backlog(value), ..self }
    }

    const fn of_server(self) -> Self {
        Self { is_of_server: true, ..self }
    }

    /// For a metric that needs the list of sessions, which a fleet reads only in part.
    const fn not_in_fleet(self) -> Self {
        Self { is_in_fleet: false, ..self }
    }

    /// The Prometheus metric type. Counters start at 0 when the exporter starts, and only grow.
    pub fn kind(&self) -> &'static str {
        if self.name.ends_with("_total") { "counter" } else { "gauge" }
    }
}

const fn metric(name: &'static str, labels: &'static [&'static str], help: &'static str) -> Family {
    Family { name, labels, help, value: Value::Other, is_of_server: false, is_in_fleet: true }
}

fn flag(on: bool) -> Option<f64> {
    Some(f64::from(on))
}

fn marked(s: &Sample, mark: SessionMark) -> Option<usize> {
    Some(s.sessions.current()?.iter().filter(|s| s.marks.contains(&mark)).count())
}

fn alive(s: &Sample) -> Option<impl Iterator<Item = &WorkerRow>> {
    s.workers.is_current().then(|| s.live_reports())
}

fn blockers(b: &Backlog, kind: VacuumBlockerKind) -> Option<impl Iterator<Item = &VacuumBlocker>> {
    Some(b.vacuum_blockers.current()?.iter().filter(move |p| p.kind == kind))
}

const NONE: &[&str] = &[];
const QUEUE: &[&str] = &["queue"];
const STATE: &[&str] = &["queue", "state"];

/// The metrics of the table of figures, and then the others.
pub static FAMILIES: &[Family] = &{
    let mut all = [metric("", NONE, ""); of_figures(&mut []) + OTHERS.len()];
    let from = of_figures(&mut all);
    let mut at = 0;
    while at < OTHERS.len() {
        all[from + at] = OTHERS[at];
        at += 1;
    }
    all
};

/// Writes the metrics of the table of figures into `all`, as far as it has room. Returns their number.
const fn of_figures(all: &mut [Family]) -> usize {
    let (mut row, mut count) = (0, 0);
    while row < TABLE.len() * 2 {
        let Row { metric: of_value, capped, is_of_server, .. } = TABLE[row / 2];
        if let Some(Metric { name, help }) = if row % 2 == 0 { of_value } else { capped } {
            if count < all.len() {
                all[count] =
                    Family { is_of_server, ..metric(name, if is_of_server { NONE } else { QUEUE }, help) };
            }
            count += 1;
        }
        row += 1;
    }
    count
}

#[rustfmt::skip]
const OTHERS: &[Family] = &[
    metric("pgwake_build_info", &["version", "commit"], "Always 1. The labels are this exporter's version and, if known, the commit it was built from."),
    metric("pgwake_up", NONE, "1 while the database answers and the numbers are fresh, otherwise 0. \
        At 0, only metrics about the exporter itself are exported, and in a fleet the alerts that were firing."),
    metric("pgwake_last_sample_timestamp_seconds", NONE, "When the newest sample was taken, by the server's clock."),
    metric("pgwake_samples_total", NONE, "Samples taken since this exporter started."),
    metric("pgwake_connection_losses_total", NONE, "How often the connection to the database was lost since this exporter started."),
    metric("pgwake_listener_up", NONE, "1 while this exporter can receive wake-ups, 0 while its LISTEN connection is lost. Missing if no queue has a channel."),
    metric("pgwake_wakeups_total", &["channel"], "Wake-ups that reached this exporter. One wake-up can stand for many jobs."),
    metric("pgwake_server_info", &["version", "role"], "Always 1. The labels are the server's version and its role, primary or standby.")
        .of_server(),
    metric("pgwake_queue_denied", QUEUE, "1 for a queue that exists, but that this role may not read."),
    metric("pgwake_queue_unread", QUEUE, "1 for a queue that was found and isn't read, for any reason. pgwake check says why."),
    metric("pgwake_queue_guessed", QUEUE, "1 for a table that looks like a queue, and has no profile. \
        Its only other metric is the alert no-profile.")
        .not_in_fleet(),
    metric("pgwake_queues_unlisted", NONE, "Queues that aren't read, because the list is cut at 1,000 queues of each kind."),
    metric("pgwake_databases_closed", NONE, "Databases in a fleet's list that this role may not connect to, or that allow no connections."),
    metric("pgwake_pass_duration_seconds", NONE, "How long the server worked on the newest sample.").with_value(|s| Some(s.cost.pass_ms / 1e3)),
    metric("pgwake_pass_interval_seconds", NONE, "Pause between two samples. It gets longer when samples cost too much.").with_value(|s| Some(s.cost.effective_ms as f64 / 1e3)),
    metric("pgwake_connections", NONE, "Client connections of the server.").with_value(|s| s.connections.current().map(|(used, _)| *used as f64))
        .of_server(),
    metric("pgwake_connections_max", NONE, "max_connections of the server.").with_value(|s| s.connections.current().map(|(_, most)| *most as f64))
        .of_server(),
    metric("pgwake_hidden_sessions", NONE, "Sessions that this role may not see. Whatever they do is in no other metric.").with_value(|s| s.evidence.hidden.current().map(|h| h.sessions as f64))
        .of_server(),
    metric("pgwake_notification_queue_full_in_seconds", NONE, "Time until the notification queue is full, if it keeps growing like now. Missing while it doesn't grow.").with_value(|s| s.vitals.queue_usage.current().and_then(|usage| s.evidence.full_in(*usage)))
        .of_server(),
    metric("pgwake_notify_lock_longest_wait_seconds", NONE, "The longest of these waits, or 0.").with_value(|s| s.notify_lock.current().and_then(|l| if l.waiters == 0 { Some(0.0) } else { l.longest }))
        .of_server(),
    metric("pgwake_blocked_sessions", NONE, "Sessions that wait for a lock.").with_value(|s| marked(s, SessionMark::Blocked).map(|n| n as f64))
        .not_in_fleet(),
    metric("pgwake_blocked_sessions_capped", NONE, "1 if pgwake_blocked_sessions stopped counting at its limit, so there are at least that many.").with_value(|s| flag(marked(s, SessionMark::Blocked)? >= bounds::WAITS || s.are_sessions_cut()))
        .not_in_fleet(),
    metric("pgwake_long_transactions", NONE, "Transactions older than the limit long_transaction.").with_value(|s| marked(s, SessionMark::LongTransaction).map(|n| n as f64))
        .not_in_fleet(),
    metric("pgwake_long_transactions_capped", NONE, "1 if there may be more than pgwake_long_transactions says, because some sessions are hidden or the count stopped at its limit.").with_value(|s| marked(s, SessionMark::LongTransaction).and(flag(s.are_sessions_cut() || s.evidence.hidden.current().is_none_or(|h| h.sessions > 0))))
        .not_in_fleet(),
    metric("pgwake_standby_behind_seconds", NONE, "On a standby: how far its data is behind the primary.").with_value(|s| s.evidence.behind.current().copied()),
    metric("pgwake_oldest_snapshot_transactions", NONE, "Age, in transactions, of the oldest snapshot, prepared transaction, replication slot or standby. Vacuum can't remove younger dead rows.").of_backlog(|b| Some(b.vacuum_blockers.current()?.iter().filter_map(|p| p.xids).max().unwrap_or(0) as f64)),
    metric("pgwake_prepared_transactions", NONE, "Prepared transactions that were neither committed nor rolled back.").of_backlog(|b| blockers(b, VacuumBlockerKind::Prepared).map(|all| all.count() as f64)),
    metric("pgwake_prepared_transactions_capped", NONE, "1 if pgwake_prepared_transactions stopped counting at its limit, so there are at least that many.").of_backlog(|b| flag(blockers(b, VacuumBlockerKind::Prepared)?.count() >= bounds::VACUUM_BLOCKERS)),
    metric("pgwake_unread_slots", NONE, "Replication slots that nobody reads, but that make the server keep WAL or dead rows.").of_backlog(|b| Some(blockers(b, VacuumBlockerKind::Slot)?.filter(|p| p.pid.is_none()).count() as f64)),
    metric("pgwake_unread_slots_capped", NONE, "1 if pgwake_unread_slots stopped counting at its limit, so there are at least that many.").of_backlog(|b| flag(blockers(b, VacuumBlockerKind::Slot)?.count() >= bounds::VACUUM_BLOCKERS)),
    metric("pgwake_jobs", STATE, "Jobs by state. The states cancelled and blocked appear only for queues that have them. \
        Large numbers are estimates, see pgwake_jobs_capped."),
    metric("pgwake_jobs_capped", STATE, "1 if there may be more jobs than pgwake_jobs says: it's an estimate, \
        the count stopped at its limit, or row security hides rows."),
    metric("pgwake_waiting_unknown", QUEUE,
        "1 if pgwake didn't get the number or the age of the waiting jobs, so that a quiet alert proves nothing. pgwake check says why."),
    metric("pgwake_last_success_timestamp_seconds", &["queue", "type"], "When a job of this type last succeeded, \
        by the server's clock. Missing if a later success may have been missed, and beyond 200 types."),
    metric("pgwake_health_unknown", QUEUE,
        "1 if pgwake didn't get what shows whether jobs start, succeed or end. It includes pgwake_waiting_unknown."),
    metric("pgwake_starts_unknown", QUEUE,
        "1 if jobs wait and none was seen to start within the usual pause. It comes before an alert, and is no reason to page."),
    metric("pgwake_workers_waiting_for_budget", QUEUE, "Workers that have used up their budget of jobs and wait for the next period.").with_value(|s| Some(alive(s)?.filter(|w| w.budget == BudgetState::Waiting).count() as f64)),
    metric("pgwake_holders", QUEUE, "Workers that hold a lease, among the leases that were read.").with_value(|s| s.holders.current().map(|h| h.len() as f64)),
    metric("pgwake_claims_per_second", QUEUE,
        "Claims per second of workers that don't report, from pg_stat_statements.")
        .with_value(|s| Some(s.clients.claims.current()?.per_second)),
    metric("pgwake_claim_success_estimate_ratio", QUEUE,
        "The claim success of workers that don't report, estimated from pg_stat_statements. No alert uses it.")
        .with_value(|s| *s.clients.claim_success.current()?),
    metric("pgwake_jobs_per_claim", QUEUE,
        "Jobs that such a claim gets on average. Missing without claims.")
        .with_value(|s| s.clients.claims.current()?.jobs_per_claim),
    metric("pgwake_worker_jobs_total", &["queue", "outcome"], "Jobs by outcome, as reported by workers since this exporter started. Missing until reports can be read."),
    metric("pgwake_worker_claims_total", &["queue", "outcome"], "Claims by outcome, as reported by workers since this exporter started. Missing until reports can be read."),
    metric("pgwake_worker_found_total", &["queue", "reason"], "Jobs by the kind of scan that found them, since this exporter started."),
    metric("pgwake_worker_reconnects_total", QUEUE,
        "Reconnects that workers reported since this exporter started. Missing until a worker that counts them reports."),
    metric("pgwake_seen_reconnects_total", QUEUE,
        "Listening sessions of other workers that ended and were replaced, since this exporter started. \
        Missing if none is known to listen.")
        .with_value(|s| s.clients.seen_reconnects.current().map(|n| *n as f64)),
    metric("pgwake_reconnects_total", QUEUE,
        "Restarts of the server, this exporter's own reconnects, and those of workers, reported or seen, since this exporter started.")
        .not_in_fleet(),
    metric("pgwake_last_reconnect_timestamp_seconds", QUEUE, "When the last of these was, by the server's clock. Missing without one.")
        .not_in_fleet(),
    metric("pgwake_database_lost_connections", NONE,
        "Sessions of the database that were abandoned, killed or ended by a fatal error, since its statistics were reset. \
        Needs PostgreSQL 14.")
        .with_value(|s| Some(s.clients.lost.current()?.total() as f64))
        .not_in_fleet(),
    metric("pgwake_claimed_jobs_per_second", QUEUE, "Jobs claimed per second, an estimate or a lower bound."),
    metric("pgwake_abandoned_leases", QUEUE, "Leases that have expired or whose worker is gone, among the leases that were read."),
    metric("pgwake_long_leases", QUEUE, "Leases that are held far longer than usual, among the leases that were read."),
    metric("pgwake_table_locks", QUEUE, "Sessions that hold or wait for a lock on the table that blocks claims or reads, up to 20.").with_value(|s| s.evidence.table_locks.current().map(|l| l.len() as f64)),
    metric("pgwake_due_rows_locked", QUEUE, "Due rows that other sessions have locked, in a small sample. Only measured while due jobs keep waiting.").with_value(|s| s.evidence.locked_rows.current().map(|l| l.locked() as f64)),
    metric("pgwake_table_bytes", QUEUE, "Size of the table, including TOAST.").of_backlog(|b| b.table.current().map(|t| t.table_bytes as f64)),
    metric("pgwake_index_bytes", QUEUE, "Size of all indexes of the table.").of_backlog(|b| b.table.current().map(|t| t.index_bytes as f64)),
    metric("pgwake_live_rows", QUEUE, "Live rows, estimated by the server's statistics.").of_backlog(|b| b.table.current()?.live.map(|n| n as f64)),
    metric("pgwake_dead_rows", QUEUE, "Dead rows, estimated by the server's statistics.").of_backlog(|b| b.table.current()?.dead.map(|n| n as f64)),
    metric("pgwake_inconsistent_rows", QUEUE, "Rows that no worker will ever claim: they have no due time, or a lease that never ends. Counting stops at a limit.").of_backlog(|b| b.inconsistent.current().map(|rows| (rows.without_due + rows.for_ever) as f64)),
    metric("pgwake_inconsistent_rows_capped", QUEUE, "1 if pgwake_inconsistent_rows stopped counting at its limit, so there are at least that many.").of_backlog(|b| flag(b.inconsistent.current()?.more)),
    metric("pgwake_alert_firing", &["queue", "alert", "level"], "1 while the alert fires, otherwise 0. Alerts of the whole server have an empty queue. Missing if pgwake can't judge it, and after a start until it has fired or was seen to be well. For help, run pgwake runbook ALERT."),
    metric("pgwake_alert_pending", &["queue", "alert", "level"], "1 while the alert's condition is true, but not yet for long enough to fire, otherwise 0."),
    metric("pgwake_problem_info", &["queue", "named_queue", "alert", "level", "culprit"], "1 for each open problem, but not for its consequences. \
        The culprit is a type, a named queue, a worker, or a session's pid and application, and empty if nobody is blamed. \
        It may change during an incident, so put it into an alert's description, and not into its labels."),
    metric("pgwake_named_queue_alert_firing", &["queue", "named_queue", "alert", "level"], "1 while stopped, very-late or broken fires \
        for this named queue, otherwise 0. The series with an empty named_queue is for the rest of the table, such as overdue jobs. \
        Missing if the table is one queue, and after a start until it has fired or was seen to be well. At most 200 named queues are exported, the harmed ones first."),
    metric("pgwake_named_queue_ready_jobs", &["queue", "named_queue"], "Ready jobs of this named queue. In a very large backlog, it's an estimate or a lower bound."),
    metric("pgwake_named_queue_oldest_ready_job_age_seconds", &["queue", "named_queue"], "How long the oldest ready job of this named queue has been due. 0 if none is ready."),
];

pub fn family(name: &str) -> Option<&'static Family> {
    FAMILIES.iter().find(|f| f.name == name)
}

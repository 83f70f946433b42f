//! The rows of the list of workers.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use chrono::{DateTime, Utc};

use super::seen_holders::holds_by_worker;
use super::unrecorded::lacks_heartbeats;
use crate::model::{Holder, LibraryWorker, Sample, WorkerRow};
use crate::tui::state::App;

/// A worker that reports to `pgwake.workers` or to its library's table, or one known only by its leases.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WorkerLine {
    pub name: String,
    pub row: Option<WorkerRow>,
    pub of_library: Option<LibraryWorker>,
    pub holder: Option<Holder>,
    pub here: bool,
    /// The name as it's shown.
    pub(crate) title: String,
    /// The start of its oldest lease.
    pub(crate) holds_since: Option<DateTime<Utc>>,
    /// If not, that lease may be older.
    pub(crate) is_start_known: bool,
    /// The last claim that pgwake has seen.
    pub(crate) last_claim: Option<DateTime<Utc>>,
    /// If not, the worker may have claimed since.
    pub(crate) is_last_claim_known: bool,
}

/// A worker without leases is no longer listed after this many seconds of silence.
const GONE_S: i64 = 300;

fn is_gone(row: &WorkerRow, holder: Option<&Holder>, now: DateTime<Utc>) -> bool {
    (now - row.seen_at).num_seconds() > GONE_S && holder.is_none_or(|h| h.held == 0)
}

/// A worker's name. A profile's description of a holder is put so that nobody takes it for one.
pub(crate) fn holder_title(holder: &str) -> String {
    if Holder::is_name(holder) {
        return holder.to_owned();
    }
    if let Some((_, queue)) = holder.split_once(" of ") {
        return format!("({queue} workers)");
    }
    if holder.is_empty() || holder.starts_with("a ") {
        return "(not named)".to_owned();
    }
    format!("({holder})")
}

/// Sorts dead workers with leases first, latest expiry on top. Next come the other sick workers, the embedded
/// worker, the rest by name, the holders without one, and processes that run no jobs.
/// Dead workers without leases come last.
pub(super) fn worker_lines(app: &App) -> Vec<WorkerLine> {
    let Some((queue, sample)) = app.queue().zip(app.sample()) else { return Vec::new() };
    let holders: HashMap<&str, &Holder> = queue.holders().iter().map(|it| (it.name.as_str(), it)).collect();
    let mut lines = with_heartbeats(sample, &holders);
    let mut names: HashSet<String> = lines.iter().map(|line| line.name.clone()).collect();
    for name in holders.keys().copied().chain(queue.seen_holders.without_heartbeats(sample.taken_at)) {
        if names.insert(name.to_owned()) {
            lines.push(WorkerLine { name: name.to_owned(), ..WorkerLine::default() });
        }
    }
    let holds = holds_by_worker(sample);
    for line in &mut lines {
        let name = line.name.as_str();
        line.title = holder_title(name);
        line.here = app.world().worker.name() == Some(name);
        line.holder = holders.get(name).copied().cloned();
        line.holds_since = line.holder.as_ref().and_then(|holder| holder.oldest_since);
        line.is_start_known = line.holds_since.is_some();
        line.last_claim = queue.seen_holders.last_claim(name, sample.taken_at);
        if let Some(holds) = holds.get(name) {
            line.holds_since = line.holds_since.or(holds.oldest.known_start());
            line.is_start_known |= holds.oldest.is_start_known();
            line.last_claim = line.last_claim.max(holds.last_claim);
        }
        line.is_last_claim_known =
            line.last_claim.is_some_and(|at| queue.seen_holders.knows_claims_after(name, at));
    }
    // The reports may be stale after a failed read, so judge liveness as of the time they were read.
    let read_at = sample.workers.at().unwrap_or(sample.taken_at);
    lines.sort_by_cached_key(|w| {
        let is_dead = w.row.as_ref().is_some_and(|r| !r.is_alive(read_at))
            || w.of_library.as_ref().is_some_and(|w| !w.is_alive(read_at));
        let stuck_until = if is_dead { w.holder.as_ref().map(|h| h.next_expiry) } else { None };
        let is_unnamed = !Holder::is_name(&w.name);
        (
            Reverse(stuck_until),
            Reverse(app.worker_mark(&w.name)),
            is_dead,
            !w.here,
            w.other_role().is_some(),
            is_unnamed,
            w.name.clone(),
        )
    });
    lines
}

/// The rows of the Overview, with their indexes: those who hold a lease, the longest first, and then the live workers.
pub(super) fn lease_holders<'a>(app: &App, lines: &'a [WorkerLine]) -> Vec<(usize, &'a WorkerLine)> {
    let Some(sample) = app.sample() else { return Vec::new() };
    let read_at = sample.workers.at().unwrap_or(sample.taken_at);
    let mut rows = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let is_alive = line.row.as_ref().is_some_and(|row| row.is_alive(read_at))
            || line.of_library.as_ref().is_some_and(|worker| worker.is_alive(read_at));
        if line.holds_leases() || is_alive && line.other_role().is_none() {
            rows.push((at, line));
        }
    }
    rows.sort_by_cached_key(|(_, line)| {
        (
            Reverse(app.worker_mark(&line.name)),
            !line.holds_leases(),
            line.holds_since.is_none(),
            line.holds_since,
        )
    });
    rows
}

fn with_heartbeats(sample: &Sample, holders: &HashMap<&str, &Holder>) -> Vec<WorkerLine> {
    let mut lines = Vec::new();
    for row in sample.workers.value().into_iter().flatten() {
        if !is_gone(row, holders.get(row.name.as_str()).copied(), sample.taken_at) {
            lines.push(WorkerLine {
                name: row.name.clone(),
                row: Some(row.clone()),
                ..WorkerLine::default()
            });
        }
    }
    for worker in sample.library_workers.value().into_iter().flatten() {
        let is_recent = worker.silent_s(sample.taken_at) <= worker.dead_after_s + GONE_S as f64;
        if is_recent || holders.contains_key(worker.name.as_str()) {
            let of_library = Some(worker.clone());
            lines.push(WorkerLine { name: worker.name.clone(), of_library, ..WorkerLine::default() });
        }
    }
    lines
}

impl WorkerLine {
    pub(crate) fn holds_leases(&self) -> bool {
        self.holder.as_ref().is_some_and(|holder| holder.held > 0)
    }

    pub(crate) fn has_heartbeats(&self) -> bool {
        self.row.is_some() || self.of_library.is_some()
    }

    /// What the process does instead of running jobs.
    pub(crate) fn other_role(&self) -> Option<&str> {
        self.of_library.as_ref()?.role.as_deref()
    }

    pub(crate) fn host(&self) -> Option<&str> {
        match &self.row {
            Some(row) => Some(&row.host),
            None => self.of_library.as_ref()?.host.as_deref(),
        }
    }
}

impl App {
    /// Whether the table doesn't say which worker runs a job.
    pub(crate) fn names_no_workers(&self) -> bool {
        self.queue().is_some_and(|queue| queue.seen_holders.are_all_unnamed())
    }

    /// Whether workers are known only by their leases.
    pub(crate) fn lacks_heartbeats(&self) -> bool {
        self.sample().is_some_and(lacks_heartbeats)
    }
}

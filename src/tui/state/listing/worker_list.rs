//! The rows of the list of workers.

use std::cmp::Reverse;
use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};

use super::unrecorded::lacks_heartbeats;
use crate::diagnosis::{Level, Problem, Story};
use crate::model::{
    ClientState, Holder, Lease, LibraryWorker, Roster, RosterClient, RosterEntry, Sample, WorkerEvidence,
    WorkerRow, WorkerStatus,
};
use crate::text::counted;
use crate::tui::state::App;

/// A worker that reports to `pgwake.workers` or to its library's table, or one known only by its leases or its sessions.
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
    pub(crate) status: WorkerStatus,
    /// Whether its row is within its limit for heartbeats, and whether it's beyond it. Neither, if no row was read.
    pub(crate) counts_as_alive: bool,
    pub(crate) is_dead: bool,
    /// Its sessions, if they're known.
    pub(crate) client: Option<RosterClient>,
    /// Whether nothing says which leases are its own.
    pub(crate) is_only_client: bool,
}

const NOT_RECORDED: &str = "not recorded";
const DRAIN: &str = "pgwake's drain";

/// A worker without leases is listed for this many seconds after its last report, or after its library's limit has passed.
const LISTED_FOR_S: f64 = 300.0;

/// A worker that left during an incident, or shortly before it, stays until that's over.
fn is_listed_without_leases(
    worker: &RosterEntry,
    now: DateTime<Utc>,
    incident_since: Option<DateTime<Utc>>,
) -> bool {
    let limit_s = worker.of_library().map_or(0.0, |row| row.dead_after_s);
    worker.is_known_by_leases() || worker.silent_s(incident_since.unwrap_or(now)) <= limit_s + LISTED_FOR_S
}

/// Whether it left during a problem that's over, and so has nothing more to do with the queue.
fn has_left_for_good(worker: &RosterEntry, solved: &[&Problem]) -> bool {
    /// A worker that was blamed and lives on claims again before its problem is over, or just after.
    const CLAIMS_WITHIN: TimeDelta = TimeDelta::minutes(1);
    solved.iter().any(|row| {
        let Some(until) = row.until else { return false };
        if worker.status.is_missing() {
            return worker.status.since <= Some(until);
        }
        let was_blamed = row.summary.workers().contains(&worker.name.as_str());
        was_blamed && worker.is_known_by_leases() && worker.last_claim < Some(until - CLAIMS_WITHIN)
    })
}

fn is_client_listed(client: &RosterClient, incident_since: DateTime<Utc>, solved: &[&Problem]) -> bool {
    let Some(at) = client.absent_since() else { return true };
    let has_left = matches!(client.state, ClientState::Left(_));
    (incident_since - at).as_seconds_f64() <= LISTED_FOR_S
        && !solved.iter().any(|row| has_left && Some(at) <= row.until)
}

/// The lines of the clients and drains that have none as a holder.
fn add_clients(
    lines: &mut Vec<WorkerLine>,
    app: &App,
    roster: &Roster,
    is_listed: impl Fn(&RosterClient) -> bool,
) {
    for client in roster.clients.iter().filter(|client| is_listed(client)) {
        let place =
            lines.iter().position(|line| client.holder.as_ref() == Some(&line.name)).unwrap_or(lines.len());
        if place == lines.len() {
            let name = client.name().to_owned();
            lines.push(WorkerLine {
                title: name.clone(),
                name,
                is_only_client: true,
                ..WorkerLine::default()
            });
        }
        let line = &mut lines[place];
        if client.seen.last_claim >= line.last_claim || client.is_hung() {
            (line.last_claim, line.is_last_claim_known) =
                (client.seen.last_claim, client.is_last_claim_known());
        }
        line.client = Some(client.clone());
    }
    for name in roster.drains.iter().filter(|name| roster.find(name).is_none()) {
        let here = app.world().worker.name() == Some(name);
        lines.push(WorkerLine {
            name: name.clone(),
            title: DRAIN.to_owned(),
            here,
            is_only_client: true,
            ..WorkerLine::default()
        });
    }
}

/// A worker's name. A profile's description of a holder is put so that nobody takes it for one.
fn holder_title(holder: &str) -> String {
    if Holder::is_name(holder) {
        return holder.to_owned();
    }
    if let Some((_, queue)) = holder.split_once(" of ") {
        return format!("({queue} workers)");
    }
    if holder.is_empty() || holder.starts_with("a ") {
        return NOT_RECORDED.to_owned();
    }
    format!("({holder})")
}

/// Sorts dead workers with leases first, latest expiry on top. Next come the other sick workers, the embedded
/// worker, the rest by name, the clients, and processes that run no jobs. Leases without a holder follow all of them.
/// Dead workers without leases come last, with those that signed off.
pub(super) fn worker_lines(app: &App) -> Vec<WorkerLine> {
    let Some((queue, sample)) = app.queue().zip(app.sample()) else { return Vec::new() };
    let holders: HashMap<&str, &Holder> = queue.holders().iter().map(|it| (it.name.as_str(), it)).collect();
    let oldest_leases = oldest_leases(sample);
    let incident_since =
        app.problem_lines.first().filter(|worst| !worst.is_quiet()).and_then(|worst| Some(worst.since?.at));
    let is_open = |row: &Problem| row.level() > Level::Ok && row.finding.story() == Story::Flow;
    let solved = match app.problem_lines.iter().any(is_open) {
        true => Vec::new(),
        false => Vec::from_iter(queue.problems.solved(sample.taken_at)),
    };
    let mut lines = Vec::new();
    for worker in &queue.roster().workers {
        let name = worker.name.as_str();
        let holder = holders.get(name).copied();
        if holder.is_none()
            && (has_left_for_good(worker, &solved)
                || !is_listed_without_leases(worker, sample.taken_at, incident_since))
        {
            continue;
        }
        let oldest = oldest_leases.get(name);
        let since = holder.and_then(|holder| holder.oldest_since);
        let mut title = app.holder_title(name);
        if title == NOT_RECORDED {
            title = format!(
                "{}, holder {NOT_RECORDED}",
                counted(holder.map_or(0, |holder| holder.held), "lease")
            );
        }
        lines.push(WorkerLine {
            name: name.to_owned(),
            row: worker.report().cloned(),
            of_library: worker.of_library().cloned(),
            holder: holder.cloned(),
            here: app.world().worker.name() == Some(name),
            title,
            holds_since: since.or(oldest.and_then(|lease| lease.shown_start())),
            is_start_known: since.is_some() || oldest.is_some_and(|lease| lease.is_start_known()),
            last_claim: worker.last_claim,
            is_last_claim_known: worker.is_last_claim_known(),
            status: worker.status,
            counts_as_alive: worker.counts_as_alive(),
            is_dead: worker.is_dead(),
            ..WorkerLine::default()
        });
    }
    let since = incident_since.unwrap_or(sample.taken_at);
    add_clients(&mut lines, app, queue.roster(), |client| is_client_listed(client, since, &solved));
    let has_clients = lines.iter().any(|line| line.is_only_client);
    lines.sort_by_cached_key(|w| {
        let stuck_until = if w.is_dead { w.holder.as_ref().map(|h| h.next_expiry) } else { None };
        let is_unnamed = !Holder::is_name(&w.name);
        (
            is_unnamed && has_clients,
            Reverse(stuck_until),
            Reverse(app.worker_mark(&w.name)),
            w.is_dead || w.status.evidence == WorkerEvidence::SignedOff,
            !w.here,
            w.other_role().is_some(),
            (is_unnamed, w.is_only_client),
            w.name.clone(),
        )
    });
    lines
}

/// Each holder's oldest lease. Empty if only some of the leases were read.
fn oldest_leases(sample: &Sample) -> HashMap<&str, &Lease> {
    let mut all = HashMap::new();
    if !sample.has_all_leases() {
        return all;
    }
    for lease in sample.shown_leases().value().into_iter().flatten() {
        let oldest = all.entry(lease.holder.as_str()).or_insert(lease);
        if lease.shown_start() < oldest.shown_start() {
            *oldest = lease;
        }
    }
    all
}

impl WorkerLine {
    pub(crate) fn holds_leases(&self) -> bool {
        self.holder.as_ref().is_some_and(|holder| holder.held > 0)
    }

    pub(crate) fn has_heartbeats(&self) -> bool {
        self.row.is_some() || self.of_library.is_some()
    }

    pub(crate) fn reports_steps(&self) -> bool {
        self.row.as_ref().is_some_and(|row| !row.uses_sql())
    }

    /// What the process does instead of running jobs.
    pub(crate) fn other_role(&self) -> Option<&str> {
        self.of_library.as_ref()?.role.as_deref()
    }

    /// The address that it connects from, or a drain's operator.
    pub(crate) fn origin(&self) -> Option<&str> {
        let address = self.client.as_ref().map(|client| client.seen.address.as_str());
        address.filter(|address| !address.is_empty()).or(Holder::operator_of_drain(&self.name))
    }

    /// Its title, for a list that has its origin in a column.
    pub(crate) fn short_title(&self) -> &str {
        match &self.client {
            Some(client) if self.is_only_client && !client.seen.address.is_empty() => client.short_name(),
            _ => &self.title,
        }
    }

    pub(crate) fn is_missing(&self) -> bool {
        match &self.client {
            Some(client) if self.is_only_client => matches!(client.state, ClientState::Left(_)),
            _ => self.status.is_missing(),
        }
    }

    pub(crate) fn host(&self) -> Option<&str> {
        match &self.row {
            Some(row) => Some(&row.host),
            None => self.of_library.as_ref()?.host.as_deref(),
        }
    }
}

impl App {
    pub(crate) fn holder_title(&self, holder: &str) -> String {
        if self.world().drain_names.contains(holder) || Holder::operator_of_drain(holder).is_some() {
            DRAIN.to_owned()
        } else {
            holder_title(holder)
        }
    }

    /// Whether the table doesn't say which worker runs a job.
    pub(crate) fn names_no_workers(&self) -> bool {
        self.queue()
            .is_some_and(|queue| queue.roster().has_unnamed_holder && !queue.roster().has_named_holder)
    }

    pub(crate) fn has_leases(&self) -> bool {
        self.sample().is_some_and(|sample| sample.shown_running().value().is_some())
    }

    /// Whether the Overview has all leases in one row.
    pub(crate) fn has_unnamed_leases(&self) -> bool {
        let lacks_column = self.sample().is_some_and(|sample| sample.ways.unrecorded.holders);
        self.has_leases() && (lacks_column || self.holds_by_lock() || self.names_no_workers())
    }

    /// Whether workers are known only by their leases.
    pub(crate) fn lacks_heartbeats(&self) -> bool {
        self.sample().is_some_and(lacks_heartbeats)
    }
}

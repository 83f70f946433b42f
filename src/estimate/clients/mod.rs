//! Follows the connections of workers from pass to pass, and fills in [`Sample::clients`].
//! For workers that don't report, it says why the vital signs about claims and reconnects are unknown.

mod arrivals;
mod backend;
mod census;
mod claiming;
mod claims;
mod departures;
mod listeners;
mod losses;
mod present;
mod reconnects;
mod server;
mod working;

use std::collections::HashMap;
use std::sync::Arc;

use chrono::{DateTime, Utc};

use crate::model::{
    ClaimRates, Clients, ConnectionLimit, Pace, Reading, Sample, SessionMark, Trouble, WorkerRow,
};
use crate::queue::{Fact, Queue, WorkerPast};
use arrivals::Arrivals;
pub(crate) use backend::{Backend, Client, SessionsRead};
use census::{Census, Tie};
pub(crate) use claiming::Sign;
use claims::RecentClaims;
use departures::Departures;
pub(crate) use listeners::MAX_SESSIONS;
pub(crate) use losses::LossCounts;
use reconnects::Reconnects;
pub(crate) use server::ServerSessions;
use working::{WorkingClients, drains_of};

const OWN_SCHEMA: &str = "pgwake";
const ONLY_OWN_CLAIMS: &str =
    "needs pg_stat_statements, or workers that claim with pgwake work or pgwake.claim()";
const OLD_SCHEMA: &str = "the SQL functions count this after pgwake migrate";
const POOLER: &str = "a pooler hides the workers' connections";

/// What a pass has read about the clients of one queue.
pub(crate) struct ClientsRead {
    pub queue: Queue,
    /// As of this pass.
    pub sessions: Arc<ServerSessions>,
    pub pasts: Vec<WorkerPast>,
    pub limits: Reading<Vec<ConnectionLimit>>,
    /// By `pg_stat_statements`.
    pub claims: Result<ClaimRates, Trouble>,
    /// What it takes to get those.
    pub steps_to_claims: Option<String>,
}

/// The reads that a sample calls for.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientsWanted {
    pub pasts: bool,
    pub limits: bool,
    pub statements: bool,
    /// The sessions that may be its workers'.
    pub sessions: bool,
    /// Those are needed, however many queues there are, because jobs come, wait or run.
    pub census: bool,
    /// The sessions of the workers that use the SQL functions, each with its worker's last report.
    pub sql_backends: HashMap<i32, DateTime<Utc>>,
}

impl ClientsWanted {
    pub(crate) fn at_first(queue: &Queue) -> Self {
        let is_own = queue.profile().schema == OWN_SCHEMA;
        let statements = !is_own;
        Self {
            pasts: is_own,
            limits: true,
            statements,
            sessions: statements,
            census: statements,
            ..Self::default()
        }
    }
}

/// What's remembered about the clients of one queue.
#[derive(Debug, Default)]
pub(super) struct ClientMemory {
    census: Census,
    claims: RecentClaims,
    reconnects: Reconnects,
    departures: Departures,
    arrivals: Arrivals,
    working: WorkingClients,
    has_had_reports: bool,
    has_had_listener: bool,
    was_usage_zero: bool,
}

impl ClientMemory {
    pub(super) fn complete(
        &mut self,
        sample: &mut Sample,
        read: &ClientsRead,
        is_standby: bool,
    ) -> ClientsWanted {
        let (queue, server) = (&read.queue, &*read.sessions);
        explain_missing_reports(queue, sample, self);
        server.mark_listeners(sample);
        let pasts = read.pasts.iter().map(|past| (past.worker.as_str(), past)).collect();
        self.claims.update(sample, &pasts);
        let wanted = self.collect_reconnects(sample, read, &pasts);
        sample.clients.limits = read.limits.clone();
        if !server.is_behind_pooler {
            self.departures.update(queue, &server.listeners, sample);
            sample.clients.listeners = server.listeners.listening_clients(queue);
            self.working.update(queue, server, sample);
            sample.clients.drains = drains_of(queue, server);
            self.arrivals.update(&server.listeners.worker_sessions(queue), sample);
        }
        let has_listener = server.listeners.has_listener_of(queue);
        self.has_had_listener |= has_listener;
        sample.clients.lacks_listener =
            !has_listener && !is_standby && server.why_unseen(sample, self.has_had_listener).is_none();
        sample.clients.seen_reconnects = server.count_seen(sample, self);
        sample.clients.followed = server.count_followed(queue, sample);
        sample.clients.server_started = server.losses.server_started.clone();
        sample.clients.lost = server.losses.lost.clone();
        sample.clients.rollback_rate = server.losses.rollback_rate();
        sample.clients.lacks_claims = queue.lack_of(Fact::Claims).is_some();
        sample.clients.steps_to_estimate.clone_from(&read.steps_to_claims);
        sample.clients.claims = match read.claims.clone() {
            _ if has_live_report(sample) => not_applicable("the workers report their claims"),
            Ok(rates) => Reading::estimate(rates, sample.taken_at),
            Err(trouble) => Reading::unknown(trouble),
        };
        if is_standby {
            leave_to_primary(&mut sample.clients);
        }
        server.correct_vitals(sample, self);
        let is_zero = sample.vitals.queue_usage.current() == Some(&0.0);
        sample.clients.is_usage_new = std::mem::replace(&mut self.was_usage_zero, is_zero) && !is_zero;
        ClientsWanted {
            statements: !has_live_report(sample) && !is_standby,
            sessions: (sample.ways.is_foreign || !has_live_report(sample)) && !is_standby,
            limits: may_lack_connections(sample) && !is_standby,
            ..wanted
        }
    }

    pub(super) fn resume(&mut self, sample: &Sample) {
        self.working.resume(sample);
    }

    /// Returns whether the queue needs such a count.
    pub(super) fn count_sessions(
        &mut self,
        sample: &mut Sample,
        read: &ClientsRead,
        pace: &Pace,
        is_standby: bool,
    ) -> bool {
        if is_standby {
            sample.activity.sessions = Reading::unknown(Trouble::only_primary());
        }
        if is_standby || !sample.ways.is_foreign || !is_busy(sample) {
            return false;
        }
        let (present, sign) = (&read.sessions.present, Sign::of(&read.queue).text);
        match &read.sessions.outcome {
            Some(Err(why)) => sample.activity.sessions = Reading::unknown(why.clone()),
            Some(Ok(())) if present.signs.contains(&sign) => {
                let counts = self.census.count(
                    present,
                    |session| Tie::of(session, &read.queue, &sign),
                    pace.last_progress,
                );
                sample.activity.sessions = Reading::exact(counts, sample.taken_at);
            }
            _ => {}
        }
        true
    }

    fn collect_reconnects(
        &mut self,
        sample: &mut Sample,
        read: &ClientsRead,
        pasts: &HashMap<&str, &WorkerPast>,
    ) -> ClientsWanted {
        let (queue, server) = (&read.queue, &*read.sessions);
        let (now, reconnects) = (sample.taken_at, &mut self.reconnects);
        let workers = sample.workers.current().map_or(&[][..], Vec::as_slice);
        if sample.workers.is_current() {
            reconnects.add_reported(workers, pasts, &server.sql_backends);
        }
        // Behind a pooler, sessions come and go while their clients stay connected.
        if server.is_behind_pooler {
            reconnects.recent.retain(|event| !event.away_at_most);
        } else {
            reconnects.add_seen(queue, &server.listeners, &server.losses, workers, now);
        }
        reconnects.forget_old(now);
        let mut wanted =
            ClientsWanted { pasts: reconnects.needs_pasts(workers), ..ClientsWanted::default() };
        for worker in workers.iter().filter(|worker| worker.uses_sql() && worker.is_alive(now)) {
            if let Some(pid) = worker.backend {
                wanted.sql_backends.insert(pid, worker.seen_at);
            }
        }
        sample.clients.reconnects.clone_from(&reconnects.recent);
        wanted
    }
}

impl ServerSessions {
    /// Marks the sessions that ran LISTEN before their last statement.
    fn mark_listeners(&self, sample: &mut Sample) {
        sample.sessions = sample.sessions.map(|sessions| {
            let mut sessions = sessions.clone();
            for session in sessions.iter_mut().filter(|session| self.listeners.ran_listen(session.pid)) {
                if !session.marks.contains(&SessionMark::ProbableListener) {
                    session.marks.push(SessionMark::ProbableListener);
                }
            }
            sessions
        });
    }

    fn count_seen(&self, sample: &Sample, state: &ClientMemory) -> Reading<u64> {
        match self.why_unseen(sample, state.has_had_listener) {
            Some(why) => not_applicable(&why),
            None if state.has_had_listener => Reading::at_least(state.reconnects.seen, sample.taken_at),
            None => not_applicable("no session is known to listen"),
        }
    }

    fn count_followed(&self, queue: &Queue, sample: &Sample) -> Reading<u64> {
        let sessions = self.listeners.followed_of(queue);
        match self.why_unseen(sample, sessions > 0) {
            Some(why) => not_applicable(&why),
            None => Reading::exact(sessions, sample.taken_at),
        }
    }

    /// Why the workers' sessions can't be followed.
    fn why_unseen(&self, sample: &Sample, has_seen_any: bool) -> Option<String> {
        if self.is_behind_pooler {
            return Some(POOLER.to_owned());
        }
        if let Some(trouble) = &self.listeners_trouble {
            return Some(format!("can't see sessions: {trouble}"));
        }
        let hidden = sample.evidence.hidden.current()?;
        if has_seen_any || hidden.sessions == 0 {
            return None;
        }
        Some(format!("other roles' sessions are hidden; ask for: {}", hidden.grant()))
    }

    /// Replaces the sums of the workers' reports where these say nothing.
    fn correct_vitals(&self, sample: &mut Sample, state: &ClientMemory) {
        let now = sample.taken_at;
        let alive: Vec<&WorkerRow> = match (sample.workers.current(), sample.workers.trouble()) {
            (Some(workers), _) => workers.iter().filter(|worker| worker.is_alive(now)).collect(),
            (None, Some(Trouble::NotApplicable(_))) => Vec::new(),
            (None, _) => return,
        };
        let (vitals, seen) = (&mut sample.vitals, &sample.clients.seen_reconnects);
        let seen_count = i64::try_from(state.reconnects.seen).unwrap_or(i64::MAX);
        // A reconnect between two samples can go unseen, so none isn't 0.
        let only_seen = |why: Option<&str>| match (seen_count, why, seen.trouble()) {
            (1.., ..) => Reading::at_least(seen_count, now),
            (_, Some(why), _) => not_applicable(why),
            (_, None, Some(trouble)) => Reading::unknown(trouble.clone()),
            (_, None, None) if !state.reconnects.recent.is_empty() => {
                not_applicable("no listener was replaced")
            }
            (_, None, None) => not_applicable("none seen since pgwake started"),
        };
        if alive.is_empty() {
            let is_hidden = sample.workers.trouble() == Some(&reason(Clients::REPORTS_HIDDEN));
            let why = match (is_hidden, state.has_had_reports) {
                (true, _) => Clients::REPORTS_HIDDEN,
                (false, true) => "no worker is reporting",
                (false, false) => ONLY_OWN_CLAIMS,
            };
            (vitals.claim_success, vitals.claim_errors) = (not_applicable(why), not_applicable(why));
            vitals.recovery_p95 = not_applicable("not reported");
            vitals.reconnects = only_seen(is_hidden.then_some(why));
            return;
        }
        let uses_sql = alive.iter().any(|worker| worker.uses_sql());
        let is_only_sql = alive.iter().all(|worker| worker.uses_sql());
        if is_only_sql {
            vitals.recovery_p95 = not_applicable("not reported");
        }
        if is_only_sql && state.reconnects.is_schema_old {
            vitals.claim_success = not_applicable(OLD_SCHEMA);
            vitals.reconnects = only_seen(Some(OLD_SCHEMA));
        } else if is_only_sql && self.is_behind_pooler {
            vitals.reconnects = not_applicable(POOLER);
        } else if seen_count > 0 || uses_sql && state.reconnects.is_schema_old {
            let reported = vitals.reconnects.current().copied().unwrap_or(0);
            vitals.reconnects = Reading::at_least(reported.saturating_add(seen_count), now);
        }
    }
}

/// Whether jobs come, wait or run.
fn is_busy(sample: &Sample) -> bool {
    const WAITS_S: f64 = 1.0;
    let oldest_s = sample.vitals.oldest_ready.current().copied().flatten();
    let overdue_s = sample.activity.overdue.current().map(|overdue| overdue.longest_s);
    oldest_s >= Some(WAITS_S)
        || overdue_s >= Some(WAITS_S)
        || sample.counts.running.current() != Some(&0)
        || sample.flow.arrived.current() > Some(&0.0)
}

/// The workers' sessions are on the primary.
fn leave_to_primary(clients: &mut Clients) {
    clients.seen_reconnects = Reading::unknown(Trouble::only_primary());
    clients.followed = Reading::unknown(Trouble::only_primary());
    clients.claims = Reading::unknown(Trouble::only_primary());
    clients.limits = Reading::unknown(Trouble::only_primary());
}

fn reason(why: &str) -> Trouble {
    Trouble::NotApplicable(why.to_owned())
}

fn not_applicable<T>(why: &str) -> Reading<T> {
    Reading::unknown(reason(why))
}

fn has_live_report(sample: &Sample) -> bool {
    sample.live_reports().next().is_some()
}

/// Most tables have workers that know nothing of pgwake. Then an absent or empty list of workers is normal.
fn explain_missing_reports(queue: &Queue, sample: &mut Sample, state: &mut ClientMemory) {
    state.has_had_reports |= sample.workers.current().is_some_and(|all| !all.is_empty());
    if sample.ways.customs.may_only_poll && queue.channel().is_none() && sample.workers.is_current() {
        sample.vitals.fallback_share = not_applicable("no wake-up channel is known");
    }
    let expects_reports = state.has_had_reports || queue.profile().schema == OWN_SCHEMA;
    let why = match sample.workers.trouble() {
        Some(Trouble::NoPrivilege) => Clients::REPORTS_HIDDEN,
        Some(Trouble::Missing) => Clients::NO_REPORTS,
        None if !expects_reports => Clients::NO_REPORTS,
        _ => return,
    };
    sample.workers = not_applicable(why);
    sample.vitals.claim_p99_ms = not_applicable(why);
    sample.vitals.fallback_share = not_applicable(why);
}

/// Whether a limit on connections may be reached, or may be the reason why jobs wait.
fn may_lack_connections(sample: &Sample) -> bool {
    const WAITS_S: f64 = 1.0;
    /// More slots than a server reserves.
    const FEW_SLOTS: i64 = 30;
    let figure = |reading: &Reading<Option<f64>>| reading.current().copied().flatten().unwrap_or(0.0);
    figure(&sample.vitals.oldest_ready) >= WAITS_S
        || figure(&sample.vitals.fallback_share) > 0.0
        || sample.counts.expired.current().is_some_and(|expired| *expired > 0)
        || sample.connections.current().is_some_and(|(used, most)| most - used <= FEW_SLOTS)
        || sample.clients.limits.current().is_some_and(|reached| !reached.is_empty())
}

//! Follows the connections of workers from pass to pass, and fills in [`Sample::clients`].
//! For workers that don't report, it says why the vital signs about claims and reconnects are unknown.

mod arrivals;
mod claiming;
mod claims;
mod departures;
mod limits;
mod listeners;
mod losses;
mod reconnects;
mod statements;

use std::collections::HashMap;

use chrono::{DateTime, Utc};
use tokio::join;

use super::standby;
use crate::estimate::Calls;
use crate::model::{Clients, ConnectionLimit, Reading, Sample, SessionMark, Trouble, WorkerRow};
use crate::postgres::{Error, Session};
use crate::queue::{self, Fact, LocalReports, Queue, WorkerPast};
use arrivals::Arrivals;
use claiming::Sign;
use claims::RecentClaims;
use departures::Departures;
pub(in crate::sampler) use limits::{IS_CLIENT, SERVER_LIMIT};
use listeners::{Backend, Listeners};
use losses::Losses;
use reconnects::{KEEP_FOR, Reconnects};
use statements::Statements;

/// The server compares each busy session with this many signs of claims at most.
const MAX_SIGNS: usize = 8;
const OWN_SCHEMA: &str = "pgwake";
const ONLY_OWN_CLAIMS: &str =
    "needs pg_stat_statements, or workers that claim with pgwake work or pgwake.claim()";
const OLD_SCHEMA: &str = "the SQL functions count this after pgwake migrate";
const POOLER: &str = "a pooler hides the workers' connections";

/// What's remembered about a queue, and which reads its last sample calls for.
#[derive(Debug, Default)]
struct QueueState {
    claims: RecentClaims,
    reconnects: Reconnects,
    departures: Departures,
    arrivals: Arrivals,
    needs_pasts: bool,
    needs_limits: bool,
    needs_statements: bool,
    has_had_reports: bool,
    has_had_listener: bool,
    was_usage_zero: bool,
}

#[derive(Debug, Default)]
pub(in crate::sampler) struct ClientWatch {
    listeners: Listeners,
    /// Why the listeners can't be followed, if the last read failed.
    listeners_trouble: Option<Trouble>,
    statements: Statements,
    losses: Losses,
    /// When each session of a worker that uses the SQL functions was last seen.
    sql_backends: HashMap<i32, DateTime<Utc>>,
    queues: HashMap<String, QueueState>,
    is_behind_pooler: bool,
    pub(in crate::sampler) local: LocalReports,
}

pub(in crate::sampler) struct Answers {
    backends: Result<Vec<Backend>, Error>,
    pasts: Vec<WorkerPast>,
    /// One entry for each queue.
    limits: Option<Result<Vec<Vec<ConnectionLimit>>, Error>>,
}

impl ClientWatch {
    pub(in crate::sampler) fn forget(&mut self, queue: &str) {
        self.queues.remove(queue);
    }

    /// The server may have restarted, or be another.
    pub(in crate::sampler) fn forget_server(&mut self) {
        self.losses = Losses::default();
    }

    /// `follows_sessions`: whether passes come often enough to see listeners and claims of other programs.
    pub(in crate::sampler) async fn ask(
        &mut self,
        session: &Session,
        queues: &[Queue],
        follows_sessions: bool,
    ) -> Answers {
        self.is_behind_pooler = session.is_behind_pooler();
        let Self { listeners, statements, losses, sql_backends, queues: states, .. } = self;
        let state = |queue: &Queue| states.get(queue.name());
        let is_own = |queue: &Queue| queue.profile().schema == OWN_SCHEMA;
        let with_pasts = queues.iter().filter(|q| state(q).map_or(is_own(q), |s| s.needs_pasts));
        let with_pasts: Vec<&Queue> = with_pasts.collect();
        let needs_limits = queues.iter().any(|q| state(q).is_none_or(|s| s.needs_limits));
        let mut signs: Vec<Sign<'_>> = Vec::new();
        for queue in queues.iter().filter(|q| state(q).map_or(!is_own(q), |s| s.needs_statements)) {
            let sign = Sign::of(queue);
            if let Some(known) = signs.iter_mut().find(|known| known.text == sign.text) {
                known.merge(sign);
            } else if signs.len() < MAX_SIGNS {
                signs.push(sign);
            }
        }
        let needs_statements = !signs.is_empty();
        let sql_backends: Vec<i32> = sql_backends.keys().copied().collect();
        let pasts = async {
            if with_pasts.is_empty() {
                return Vec::new();
            }
            // If this fails, the next pass asks again.
            queue::read_pasts(session, &with_pasts).await.unwrap_or_default()
        };
        let limits = async {
            let relations: Vec<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
            if needs_limits { Some(limits::read(session, &relations).await) } else { None }
        };
        let statements = async {
            if needs_statements && follows_sessions {
                statements.refresh(session, queues).await;
            }
        };
        let backends = async {
            match follows_sessions {
                true => listeners.read(session, &sql_backends, &signs).await,
                false => Err(Error::NotApplicable("not followed in a fleet".to_owned())),
            }
        };
        let losses = async {
            if follows_sessions {
                losses.refresh(session).await;
            }
        };
        let (backends, mut pasts, limits, (), ()) = join!(backends, pasts, limits, statements, losses);
        pasts.extend(self.local.pasts());
        Answers { backends, pasts, limits }
    }

    /// Completes the samples of the queues for which `answers` were read.
    pub(in crate::sampler) fn complete(
        &mut self,
        queues: &[Queue],
        samples: &mut [Sample],
        answers: &Answers,
        is_standby: bool,
    ) {
        let Some(now) = samples.first().map(|sample| sample.taken_at) else { return };
        self.follow_sessions(&answers.backends, now);
        for (at, (queue, sample)) in queues.iter().zip(samples).enumerate() {
            let mut state = self.queues.remove(queue.name()).unwrap_or_default();
            explain_missing_reports(queue, sample, &mut state);
            self.mark_listeners(sample);
            let pasts = answers.pasts.iter().filter(|past| past.queue == queue.name());
            let pasts = pasts.map(|past| (past.worker.as_str(), past)).collect();
            state.claims.update(sample, &pasts);
            self.collect_reconnects(queue, sample, &pasts, &mut state);
            sample.clients.limits = match &answers.limits {
                None => Reading::default(),
                Some(Ok(all)) => Reading::exact(all[at].clone(), now),
                Some(Err(e)) => Reading::unknown(e.trouble()),
            };
            if !self.is_behind_pooler {
                state.departures.update(queue, &self.listeners, sample);
                sample.clients.listeners = self.listeners.listening_clients(queue);
                sample.clients.working = self.listeners.working_clients(queue);
                state.arrivals.update(&self.listeners.worker_sessions(queue), sample);
            }
            let has_listener = self.listeners.has_listener_of(queue);
            state.has_had_listener |= has_listener;
            sample.clients.lacks_listener =
                !has_listener && !is_standby && self.why_unseen(sample, state.has_had_listener).is_none();
            sample.clients.seen_reconnects = self.count_seen(sample, &state);
            sample.clients.followed = self.count_followed(queue, sample);
            sample.clients.server_started = self.losses.server_started.clone();
            sample.clients.lost = self.losses.lost.clone();
            sample.clients.rollback_rate = self.losses.rollback_rate();
            state.needs_statements = !has_live_report(sample) && !is_standby;
            sample.clients.lacks_claims = queue.lack_of(Fact::Claims).is_some();
            sample.clients.steps_to_estimate.clone_from(&self.statements.missing_steps);
            sample.clients.claims = match self.statements.rates_of(queue) {
                _ if has_live_report(sample) => not_applicable("the workers report their claims"),
                Ok(rates) => Reading::estimate(rates, now),
                Err(trouble) => Reading::unknown(trouble),
            };
            if is_standby {
                standby::clear_unknown_in_clients(&mut sample.clients);
            }
            self.correct_vitals(sample, &state);
            let is_zero = sample.vitals.queue_usage.current() == Some(&0.0);
            sample.clients.is_usage_new = std::mem::replace(&mut state.was_usage_zero, is_zero) && !is_zero;
            state.needs_limits = may_lack_connections(sample) && !is_standby;
            self.queues.insert(queue.name().to_owned(), state);
        }
    }

    /// The claims from which the estimator makes claim success. `None` where workers report their own.
    pub(in crate::sampler) fn recent_claims(
        &self,
        queue: &Queue,
        sample: &Sample,
    ) -> Option<Result<Vec<Calls>, Trouble>> {
        (!has_live_report(sample)).then(|| self.statements.recent_calls(queue))
    }

    fn follow_sessions(&mut self, backends: &Result<Vec<Backend>, Error>, now: DateTime<Utc>) {
        self.listeners_trouble = backends.as_ref().err().map(Error::trouble);
        let Ok(backends) = backends else { return };
        self.listeners.update(backends, now);
        for backend in backends {
            self.sql_backends.entry(backend.pid).and_modify(|seen_at| *seen_at = now);
        }
        self.sql_backends.retain(|_, seen_at| now - *seen_at < KEEP_FOR);
    }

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

    fn collect_reconnects(
        &mut self,
        queue: &Queue,
        sample: &mut Sample,
        pasts: &HashMap<&str, &WorkerPast>,
        state: &mut QueueState,
    ) {
        let (now, reconnects) = (sample.taken_at, &mut state.reconnects);
        let workers = sample.workers.current().map_or(&[][..], Vec::as_slice);
        if sample.workers.is_current() {
            reconnects.add_reported(workers, pasts, &self.sql_backends);
        }
        // Behind a pooler, sessions come and go while their clients stay connected.
        if self.is_behind_pooler {
            reconnects.recent.retain(|event| !event.away_at_most);
        } else {
            reconnects.add_seen(queue, &self.listeners, &self.losses, workers, now);
        }
        reconnects.forget_old(now);
        state.needs_pasts = reconnects.needs_pasts(workers);
        for worker in workers.iter().filter(|worker| worker.uses_sql() && worker.is_alive(now)) {
            if let Some(pid) = worker.backend {
                self.sql_backends.entry(pid).or_insert(worker.seen_at);
            }
        }
        sample.clients.reconnects.clone_from(&reconnects.recent);
    }

    fn count_seen(&self, sample: &Sample, state: &QueueState) -> Reading<u64> {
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
    fn correct_vitals(&self, sample: &mut Sample, state: &QueueState) {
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
fn explain_missing_reports(queue: &Queue, sample: &mut Sample, state: &mut QueueState) {
    state.has_had_reports |= sample.workers.current().is_some_and(|all| !all.is_empty());
    if queue.profile().is_hand_written() && queue.channel().is_none() && sample.workers.is_current() {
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

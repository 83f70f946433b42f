//! Fast pass: reads all figures that change every second, in one round trip, or two if there are locks or new jobs.
//! A failed statement only makes its own figure unknown.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use futures_util::future::join_all;
use tokio::join;

use super::ask_queue::{EmptyStates, JobAnswers, OtherAnswers, QueueAnswers, QueueQuestions, ask_queue};
use super::ask_server::{ServerAnswers, ServerQuestions, SharedFigures, ask_server};
use super::clients::ClientWatch;
use super::job_figures::JobFigures;
use super::long_lists::{KnownLists, LeaseList, Lists, LongLists};
use super::low_mark::{Found, LowMark};
use super::reading::{only_if, reading};
use super::server_figures;
use super::standby;
use super::survey::{Survey, SurveyPass, Surveys};
use super::vacuum_blockers::CATALOGS_ONLY;
use crate::config::{Sampling, Thresholds};
use crate::diagnosis::Facts;
use crate::estimate::{Counted, Estimator};
use crate::model::{
    Cost, Evidence, LockedRows, Reading, Sample, Trouble, VacuumBlocker, VacuumBlockerKind, Vitals,
};
use crate::postgres::{Error, Session};
use crate::queue::{HistoryPoint, HistoryWatch, Queue};

#[derive(Default)]
pub(super) struct History {
    pub(super) estimator: Estimator,
    pub(super) last: Option<Sample>,
    low_mark: LowMark,
    long_lists: LongLists,
    survey: Survey,
    usage: VecDeque<(DateTime<Utc>, f64)>,
}

const USAGE_GROWTH_PERIOD: TimeDelta = TimeDelta::seconds(30);
/// Limit for counts while dead rows slow down reading.
const SLOW_CAP: i64 = 1_000;
/// Seconds after which a due job is checked for a row lock. A healthy worker claims it sooner.
const LOCK_CHECK_AFTER: f64 = 1.0;
/// Minimum age in seconds before a transaction is blamed for dead rows.
const MIN_BLOCKER_AGE_S: f64 = 2.0;

/// Follows the server, its clients and the history of its tables from pass to pass.
#[derive(Default)]
pub(super) struct Rewinds {
    watch: HistoryWatch,
    /// Changes that haven't become events yet.
    pub(super) notes: Vec<String>,
    pub(super) clients: ClientWatch,
    pub(super) lag: standby::Lag,
}

pub(super) type Histories = HashMap<String, History>;

/// What a pass reads.
#[derive(Clone, Copy)]
pub(super) struct Pass<'a> {
    pub sampling: &'a Sampling,
    pub thresholds: &'a Thresholds,
    pub surveys: &'a Surveys,
    pub number: u64,
    /// Among many queues, row locks are only checked once jobs are seen to wait.
    pub is_one_of_many: bool,
    /// Whether to check that the tables and the server haven't gone back in time.
    pub checks_history: bool,
    /// The number of leases that a screen needs, if there are thousands. `None`: all.
    pub first_leases: Option<i64>,
    /// In a fleet: the server's figures, and the name of this database. Such a pass doesn't follow other sessions.
    pub shared: Option<(&'a SharedFigures, &'a str)>,
}

impl History {
    /// The queue whose statements the next pass runs.
    fn queue_to_ask(&self, opened: &Queue) -> Queue {
        let avoids_indexes = self.low_mark.avoids_indexes(opened) && self.low_mark.is_resting();
        let queue = self.survey.queue_to_ask(opened, avoids_indexes);
        if queue.is_copy_of(opened) { queue.reading_from(self.low_mark.start()) } else { queue }
    }

    fn questions(&self, queue: &Queue, pass: Pass<'_>) -> QueueQuestions {
        let (last, is_slow) = (self.last.as_ref(), self.low_mark.is_slow());
        let cap = if is_slow { pass.sampling.cap.min(SLOW_CAP) } else { pass.sampling.cap };
        QueueQuestions {
            sampling: Sampling { cap, ..*pass.sampling },
            checks_locks: last.map_or(!pass.is_one_of_many, needs_lock_check),
            is_paused: queue.pauses_table().is_some()
                && last.is_none_or(|s| s.pauses.value().is_some_and(|all| !all.is_empty())),
            empty: last.filter(|_| !is_slow).map(EmptyStates::of).unwrap_or_default(),
            lists: self.long_lists.choose(last, pass.first_leases),
        }
    }

    /// Whether the last pass found a worker, or there was none.
    fn has_workers(&self) -> bool {
        self.last.as_ref().is_none_or(|last| {
            last.workers.value().is_some_and(|all| !all.is_empty())
                || last.holders.value().is_some_and(|all| !all.is_empty())
        })
    }

    fn keep_lists(&mut self, answers: &QueueAnswers, first: Option<i64>, now: DateTime<Utc>) {
        match answers.jobs.leases.as_ref().ok().filter(|_| first.is_some()) {
            Some(leases) => {
                let workers = answers.others.workers.as_ref().ok().cloned().unwrap_or_default();
                self.long_lists.keep(KnownLists { leases: leases.clone(), workers }, first, now);
            }
            None => self.long_lists.forget(),
        }
    }
}

/// Samples all queues. Also returns whether the server is a standby. Fails if the session is lost or the server's
/// clock can't be read.
pub(super) async fn run_pass(
    session: &Session,
    opened: &[Queue],
    histories: &mut Histories,
    rewinds: &mut Rewinds,
    pass: Pass<'_>,
) -> Result<(Vec<Sample>, bool), Error> {
    let Pass { sampling, number, .. } = pass;
    let (probe_timeout, new) = (sampling.probe_timeout, History::default());
    let history = |queue: &Queue| histories.get(queue.name()).unwrap_or(&new);
    let queues: Vec<Queue> = opened.iter().map(|queue| history(queue).queue_to_ask(queue)).collect();
    let last = histories.values().filter_map(|history| history.last.as_ref());
    let locked = last.filter_map(|sample| sample.evidence.locked_rows.value());
    let lockers: Vec<i32> = locked.flat_map(|rows| &rows.by).filter_map(|by| by.pid).collect();
    let of_server = ServerQuestions {
        long_transaction: Duration::from_secs_f64(pass.thresholds.long_transaction_s),
        probe_timeout,
        needs_blockers: histories.values().any(|history| history.low_mark.needs_blockers()),
        needs_backends: pass.first_leases.is_none()
            || queues.iter().any(|queue| history(queue).has_workers()),
        lockers: &lockers,
        shared: pass.shared,
    };
    let questions: Vec<_> = queues.iter().map(|queue| history(queue).questions(queue, pass)).collect();
    let are_known: Vec<bool> = questions.iter().map(|it| matches!(it.lists, Lists::Known(_))).collect();
    let caps: Vec<i64> = questions.iter().map(|it| it.sampling.cap).collect();
    let run = async {
        let answers = queues.iter().zip(questions).map(|(queue, it)| ask_queue(session, queue, it));
        let point = HistoryPoint::read(session, &queues, rewinds.watch.asks_server());
        let clients = Box::pin(rewinds.clients.ask(session, &queues, pass.shared.is_none()));
        // Boxed, because a debug build copies a future onto the stack at each level.
        let server = Box::pin(ask_server(session, &queues, of_server));
        join!(server, join_all(answers), only_if(pass.checks_history, Box::pin(point)), clients)
    };
    let ((server, answers, point, clients), worked_ms) =
        server_figures::measure(session, probe_timeout, run).await;
    let server = server?;
    let clock = server.clock;
    let behind = rewinds.lag.read(session, clock.in_recovery).await;
    let behind = behind.map_or_else(Reading::unknown, |seconds| Reading::exact(seconds, clock.now));
    ensure_alive(session)?;
    let mut cost = Cost {
        pass_ms: worked_ms + server.locks_ms,
        interval_ms: u64::try_from(sampling.interval.as_millis()).unwrap_or(u64::MAX),
        effective_ms: 0,
    };
    let change = rewinds.watch.update(point.unwrap_or_default(), &queues);
    rewinds.notes.extend(change.notes);
    let mut samples = Vec::with_capacity(queues.len());
    for (i, (queue, mut answers)) in queues.iter().zip(answers).enumerate() {
        let history = histories.entry(queue.name().to_owned()).or_default();
        if queue.is_copy_of(&opened[i]) {
            move_mark(queue, history, &answers.jobs, clock.now, probe_timeout);
            if !queue.skips_jobs()
                && history.low_mark.needs_table_size()
                && let Ok(Some(pages)) = queue.table_pages(session).await
            {
                history.low_mark.set_table_size(pages);
            }
        }
        if !are_known[i] {
            history.keep_lists(&answers, pass.first_leases, clock.now);
        }
        rewinds.clients.local.add_to(queue.name(), &mut answers.others.workers);
        let is_outdated = pass.surveys.take_outdated(queue.name());
        let is_rewound = is_outdated || change.queues.contains(&i);
        if is_rewound {
            history.estimator.forget_counts();
            history.low_mark = LowMark::default();
            history.survey = if is_outdated { Survey::after_action(clock.now) } else { Survey::default() };
        }
        let last = history.last.as_ref();
        let last_pauses = last.map(|last| last.pauses.clone()).unwrap_or_default();
        let mut figures = JobFigures::of(queue, answers.jobs, &last_pauses, clock.now);
        let of_survey = SurveyPass {
            session,
            sampling,
            surveys: pass.surveys,
            now: clock.now,
            cap: caps[i],
            avoids_indexes: history.low_mark.avoids_indexes(queue),
            has_rates: last.and_then(Sample::table_rates).is_some_and(|rates| rates.is_whole),
        };
        Box::pin(history.survey.complete(of_survey, &opened[i], &mut figures)).await;
        cost.pass_ms += figures.survey_ms;
        let mut sample = build_sample(queue, history, figures, answers.others, &server, i);
        if is_rewound {
            // This pass may have counted the jobs just before the change.
            history.estimator.forget_counts();
        }
        sample.pass = number;
        sample.cost = cost;
        sample.evidence.behind = behind.clone();
        history.last = Some(sample.clone());
        samples.push(sample);
    }
    ensure_alive(session)?;
    samples.iter_mut().for_each(|sample| sample.cost = cost);
    rewinds.clients.complete(&queues, &mut samples, &clients, clock.in_recovery);
    Ok((samples, clock.in_recovery))
}

fn ensure_alive(session: &Session) -> Result<(), Error> {
    session.ended().borrow().clone().map_or(Ok(()), |loss| Err(Error::Statement(loss)))
}

/// Remembers the queues whose long list of leases must be read in full next time. It needs the libraries' workers.
pub(super) fn note_dead_holders(histories: &mut Histories, samples: &[Sample], thresholds: &Thresholds) {
    for sample in samples {
        if let Some(lists) = histories.get_mut(&sample.queue).map(|history| &mut history.long_lists) {
            let matters = lists.has_dead_holder || !sample.has_all_leases();
            lists.has_dead_holder = matters && Facts::new(sample, None, thresholds, 0.0).has_dead_holder();
        }
    }
}

/// Whether due jobs were waiting in the last pass, so that row locks may be the reason.
fn needs_lock_check(last: &Sample) -> bool {
    let oldest = last.vitals.oldest_ready.current().copied().flatten();
    let has_expired = last.counts.expired.current().is_some_and(|n| *n > 0);
    has_expired || oldest.is_some_and(|seconds| seconds >= LOCK_CHECK_AFTER)
}

fn locks_not_asked() -> Reading<LockedRows> {
    Reading::unknown(Trouble::NotApplicable(LockedRows::NOT_ASKED.to_owned()))
}

/// Growth of the notification queue per second. A single burst isn't a trend, so it must have grown in both halves of the
/// period. An unknown value starts a new measurement.
fn measure_growth(history: &mut History, usage: &Reading<f64>, now: DateTime<Utc>) -> Reading<f64> {
    let usages = &mut history.usage;
    match usage.value() {
        Some(usage) => usages.push_back((now, *usage)),
        None => usages.clear(),
    }
    while usages.front().is_some_and(|(at, _)| now - *at > USAGE_GROWTH_PERIOD) {
        usages.pop_front();
    }
    let growth = |from: usize, to: usize| {
        let ((from, was), (to, is)) = (usages.get(from)?, usages.get(to)?);
        (to > from).then(|| (is - was) / (*to - *from).as_seconds_f64())
    };
    let (middle, last) = (usages.len() / 2, usages.len().saturating_sub(1));
    match growth(0, last) {
        Some(all) => {
            let halves = growth(0, middle).into_iter().chain(growth(middle, last));
            Reading::estimate(halves.fold(all, f64::min), now)
        }
        None => Reading::default(),
    }
}

fn collect_evidence(
    history: &mut History,
    locked: Option<Result<LockedRows, Error>>,
    server: &ServerAnswers,
    queue_index: usize,
) -> Evidence {
    let now = server.clock.now;
    Evidence {
        table_locks: server.tables.map(|all| all[queue_index].clone()),
        row_security: server.row_security.map(|all| all[queue_index]),
        locked_rows: match locked {
            Some(answer) => reading(answer, now),
            None => locks_not_asked(),
        },
        queue_growth: measure_growth(history, &server.usage, now),
        hidden: server.connections.map(|(_, hidden, _)| hidden.clone()),
        longest_transaction: match server.connections.value() {
            Some((_, hidden, longest)) if hidden.sessions > 0 => Reading::at_least(*longest, now),
            _ => server.connections.map(|(_, _, longest)| *longest),
        },
        // The callers fill in these three.
        behind: Reading::default(),
        read_only: Reading::default(),
        idle_waits: Reading::default(),
        old_snapshot: match &server.blockers {
            None => Reading::exact(history.low_mark.old_snapshot(), now),
            Some(blockers) => blockers.map(|blockers| {
                history.low_mark.set_blocker(oldest_blocker(blockers));
                history.low_mark.old_snapshot()
            }),
        },
    }
}

/// The blocker that holds VACUUM back the furthest. Ignores short transactions and slots that only affect catalogs.
fn oldest_blocker(blockers: &[VacuumBlocker]) -> Option<&VacuumBlocker> {
    let is_short = |blocker: &VacuumBlocker| {
        blocker.kind == VacuumBlockerKind::Session && blocker.seconds.is_some_and(|s| s < MIN_BLOCKER_AGE_S)
    };
    let keeps_rows = |blocker: &&VacuumBlocker| {
        blocker.xids.is_some() && !blocker.about.ends_with(CATALOGS_ONLY) && !is_short(blocker)
    };
    blockers.iter().filter(keeps_rows).max_by_key(|blocker| blocker.xids)
}

fn move_mark(
    queue: &Queue,
    history: &mut History,
    answers: &JobAnswers,
    now: DateTime<Utc>,
    limit: Duration,
) {
    let took = match &answers.counts {
        Ok(counts) => Some(counts.took),
        Err(e) if e.trouble() == Trouble::TimedOut => None,
        Err(_) => return,
    };
    let (oldest, first_job_took) = match &answers.oldest {
        Ok(oldest) => *oldest,
        Err(e) if e.trouble() == Trouble::TimedOut => (None, limit),
        Err(_) => (None, Duration::ZERO),
    };
    let first_lease = answers.leases.as_ref().ok().and_then(|list| list.leases().first()?.expires);
    let first_ready = oldest.map(|s| now - TimeDelta::milliseconds((s * 1e3) as i64));
    let found = Found { took, first_job_took, now, first_ready, first_lease };
    history.low_mark.update(!queue.skips_jobs(), &found, limit);
}

fn build_sample(
    queue: &Queue,
    history: &mut History,
    mut figures: JobFigures,
    answers: OtherAnswers,
    server: &ServerAnswers,
    queue_index: usize,
) -> Sample {
    let (clock, now) = (server.clock, server.clock.now);
    let last = history.last.take().unwrap_or_else(|| Sample::empty(queue.name(), now));
    let evidence = collect_evidence(history, answers.locked, server, queue_index);
    if evidence.row_security.current() == Some(&true) {
        figures.doubt(now);
    }
    let counts = figures.counts_or_last(&last.counts);
    // the workers' sessions are on the primary
    let backends = server.backends.value().map(Vec::as_slice).filter(|_| !clock.in_recovery);
    let read = Sample {
        counts,
        pauses: figures.pauses,
        next_scheduled: figures.next.or_last(&last.next_scheduled),
        vitals: Vitals {
            oldest_ready: figures.oldest.or_last(&last.vitals.oldest_ready),
            queue_usage: server.usage.clone().or_last(&last.vitals.queue_usage),
            ..Vitals::default()
        },
        leases: figures.leases.map(|list| list.leases().to_vec()),
        workers: reading(answers.workers, now),
        sessions: server.sessions.clone().or_last(&last.sessions),
        notify_lock: server.lock.clone().or_last(&last.notify_lock),
        connections: server.connections.map(|(connections, _, _)| *connections).or_last(&last.connections),
        evidence,
        survey: figures.survey,
        ..Sample::empty(queue.name(), now)
    };
    let counted = Counted {
        figures: read,
        holders: match figures.leases.value() {
            Some(LeaseList::Summary(summary)) => Some(summary.holders.clone()),
            _ => None,
        },
        arrived: answers.arrived.map_err(|e| e.trouble()),
        arrivals_lag: queue.arrivals_lag(),
        surveyed_done: figures.done,
        backends: backends.unwrap_or_default(),
        has_all_backends: backends.is_some_and(|all| all.len() < server_figures::MAX_BACKENDS),
        is_standby: clock.in_recovery,
    };
    let mut sample = history.estimator.count(counted, &last);
    // The first pass asks before it knows whether any job waits.
    if !sample.evidence.locked_rows.is_current()
        && sample.counts.ready.is_current()
        && !needs_lock_check(&sample)
    {
        sample.evidence.locked_rows = locks_not_asked();
    }
    if clock.in_recovery {
        standby::clear_unknown_in_sample(&mut sample);
    }
    sample
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_blocker_is_named_regardless_of_its_kind() {
        let blocker = |kind, name: &str, xids, seconds| VacuumBlocker {
            kind,
            name: name.to_owned(),
            xids,
            seconds,
            ..VacuumBlocker::default()
        };
        let all = [
            blocker(VacuumBlockerKind::Session, "short", Some(900), Some(0.1)),
            blocker(VacuumBlockerKind::Standby, "standby", Some(800), Some(0.0)),
            blocker(VacuumBlockerKind::Slot, "slot", Some(700), None),
            blocker(VacuumBlockerKind::Prepared, "prepared", Some(600), Some(60.0)),
            blocker(VacuumBlockerKind::Session, "report", Some(500), Some(60.0)),
            blocker(VacuumBlockerKind::Slot, "only keeps WAL", None, None),
        ];
        for (at, name) in ["standby", "standby", "slot", "prepared", "report"].into_iter().enumerate() {
            assert_eq!(oldest_blocker(&all[at..]).map(|blocker| blocker.name.as_str()), Some(name));
        }
        assert_eq!(oldest_blocker(&all[5..]), None);
    }
}

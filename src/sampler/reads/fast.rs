//! Fast pass: reads all figures that change every second, in one round trip, or more if there are locks or large
//! states.
//! A failed statement only makes its own figure unknown.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use futures_util::future::join_all;
use tokio::join;

use super::answers::{only_if, reading};
use super::ask_server::{ServerAnswers, ServerQuestions, SharedFigures, ask_server};
use super::calm::Calm;
use super::clients::ClientWatch;
use super::glimpses::Glimpses;
use super::newest_job::NewestJobReader;
use super::readings::{Answers, Audience, Budget, Context, JobFigures, Readings, Sharers, Surveys};
use super::row_holders::mark_holders;
use super::server_figures;
use super::standby;
use super::unserved::UnservedReader;
use super::vacuum_blockers::CATALOGS_ONLY;
use crate::config::{Sampling, Thresholds};

use crate::estimate::{Counted, Estimator};
use crate::model::constants::JUST_NOW_S;
use crate::model::{
    Cost, Evidence, Limits, LockedRows, MissedRead, Reading, Roster, Sample, Subject, Trouble,
    VacuumBlocker, Vitals, WorkerRow,
};
use crate::postgres::{Error, Session};
use crate::queue::{HistoryPoint, HistoryWatch, Queue, RowChanges};
use crate::sampler::pacer::{Pacer, Periodic};

#[derive(Default)]
pub(in crate::sampler) struct History {
    pub(in crate::sampler) estimator: Estimator,
    pub(in crate::sampler) last: Option<Sample>,
    pub(in crate::sampler) readings: Readings,
    pub(in crate::sampler) glimpses: Glimpses,
    pub(in crate::sampler) unserved: UnservedReader,
    pub(in crate::sampler) newest_job: NewestJobReader,
    pub(in crate::sampler) calm: Calm,
    row_changes: Periodic<Option<RowChanges>>,
    /// Findings need each lease of a dead worker.
    has_dead_holder: bool,
    usage: VecDeque<(DateTime<Utc>, f64)>,
}

const USAGE_GROWTH_PERIOD: TimeDelta = TimeDelta::seconds(30);
const FIRST_LOCK_CHECKS: i64 = 20;
const MAX_LOCK_CHECKS: i64 = 1000;
/// Seconds after which a due job is checked for a row lock. A healthy worker claims it sooner.
const LOCK_CHECK_AFTER: f64 = 1.0;

/// Follows the server, its clients and the history of its tables from pass to pass.
#[derive(Default)]
pub(in crate::sampler) struct Rewinds {
    watch: HistoryWatch,
    /// Changes that haven't become events yet.
    pub(in crate::sampler) notes: Vec<String>,
    pub(in crate::sampler) clients: ClientWatch,
    pub(in crate::sampler) lag: standby::Lag,
}

pub(in crate::sampler) type Histories = HashMap<String, History>;

/// What a pass reads.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct Pass<'a> {
    pub sampling: &'a Sampling,
    pub pacer: &'a Pacer,
    pub thresholds: &'a Thresholds,
    pub limits: &'a [Limits],
    pub surveys: &'a Surveys,
    pub audience: Audience,
    /// Whether to read the errors of the queue with this name.
    pub reads_errors: &'a (dyn Fn(&str) -> bool + Sync),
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

/// What a pass reads of a queue in its first round trip, besides the jobs.
struct OtherAnswers {
    arrived: Result<Option<i64>, Trouble>,
    workers: Result<Vec<WorkerRow>, Error>,
    locked: Option<Result<LockedRows, Error>>,
    row_changes: Option<Result<RowChanges, Error>>,
}

pub(in crate::sampler) struct Batch {
    pub samples: Vec<Sample>,
    pub is_standby: bool,
}

impl History {
    fn context<'a>(
        &self,
        session: &'a Session,
        queue: &Queue,
        pass: Pass<'a>,
        budget: &'a Budget,
    ) -> Context<'a> {
        Context {
            session,
            sampling: pass.sampling,
            surveys: pass.surveys,
            budget,
            limits: pass.limits,
            first_leases: pass.first_leases.filter(|_| !self.has_dead_holder),
            reads_errors: (pass.reads_errors)(queue.name()),
            wants_done_rate: true,
            ease: self.calm.ease(),
        }
    }

    async fn ask(
        &mut self,
        context: Context<'_>,
        queue: &Queue,
        is_one_of_many: bool,
    ) -> (Answers, OtherAnswers) {
        let session = context.session;
        let checks_locks = if queue.holds_by_lock() {
            self.last
                .as_ref()
                .is_none_or(|last| needs_lock_check(last) || last.counts.ready.value() > Some(&0))
        } else {
            self.last.as_ref().map_or(!is_one_of_many, needs_lock_check)
        };
        let workers = async {
            match queue.library_name() {
                Some(library) => Err(Error::NotApplicable(format!("not reported by {library}"))),
                None => queue.workers(session).await,
            }
        };
        let (jobs, workers, locked, row_changes) = join!(
            Box::pin(self.readings.ask(context, queue)),
            workers,
            only_if(checks_locks, check_row_locks(session, queue)),
            only_if(!is_one_of_many, queue.row_changes(session)),
        );
        let others = OtherAnswers { arrived: jobs.arrived(), workers, locked, row_changes };
        (jobs, others)
    }

    fn take_row_changes(&mut self, answer: Option<Result<RowChanges, Error>>) -> Option<RowChanges> {
        self.row_changes.set_aside();
        self.row_changes.keep(answer?.map(Some)).map_or(None, Option::take)
    }

    /// Without the server's counts of rows, a rolled-back insert only counts as a job. So the verdict stays known.
    pub(in crate::sampler) fn missed(&self) -> Option<MissedRead> {
        let missed = self.row_changes.missed(Subject::RolledBackInserts)?;
        Some(MissedRead { why: Trouble::Skipped(missed.why.to_string()), ..missed })
    }

    /// Whether the last pass found a worker, or there was none.
    fn has_workers(&self) -> bool {
        self.last.as_ref().is_none_or(|last| {
            last.workers.value().is_some_and(|all| !all.is_empty())
                || last.holders.value().is_some_and(|all| !all.is_empty())
        })
    }
}

/// Checks the first due rows for locks. Where row locks are the leases and all of those are held, it looks further,
/// because only the first row that nobody holds says how long jobs wait.
async fn check_row_locks(session: &Session, queue: &Queue) -> Result<LockedRows, Error> {
    let first = queue.locked_rows(session, FIRST_LOCK_CHECKS).await?;
    if queue.holds_by_lock() && first.locked() >= FIRST_LOCK_CHECKS.unsigned_abs() {
        return queue.locked_rows(session, MAX_LOCK_CHECKS).await;
    }
    Ok(first)
}

/// The histories of these queues, in their order.
fn histories_of<'a>(histories: &'a mut Histories, queues: &[Queue]) -> Vec<&'a mut History> {
    for queue in queues {
        histories.entry(queue.name().to_owned()).or_default();
    }
    let mut by_name: HashMap<&String, &mut History> = histories.iter_mut().collect();
    queues.iter().filter_map(|queue| by_name.remove(&queue.name().to_owned())).collect()
}

/// Samples all queues. Fails if the session is lost or the server's clock can't be read.
pub(in crate::sampler) async fn run_pass(
    session: &Session,
    opened: &[Queue],
    histories: &mut Histories,
    rewinds: &mut Rewinds,
    pass: Pass<'_>,
) -> Result<Batch, Error> {
    let Pass { sampling, number, .. } = pass;
    let probe_timeout = sampling.probe_timeout;
    let last = histories.values().filter_map(|history| history.last.as_ref());
    let locked: Vec<LockedRows> =
        last.filter_map(|sample| sample.evidence.locked_rows.value().cloned()).collect();
    let lockers: Vec<i32> = locked.iter().flat_map(|rows| &rows.by).filter_map(|by| by.pid).collect();
    let needs_blockers = histories.values().any(|history| history.readings.low_mark.needs_blockers());
    let is_work_still = histories.values().filter_map(|history| history.last.as_ref()).any(stands_still);
    let mut sharers = Sharers::default();
    for history in histories.values() {
        history.readings.add_to(&mut sharers);
    }
    let budget = Budget::new(pass.audience, sampling, pass.pacer).shared_by(sharers);
    let mut histories = histories_of(histories, opened);
    let mut queues = Vec::new();
    let mut contexts = Vec::new();
    for (history, queue) in histories.iter_mut().zip(opened) {
        queues.push(history.readings.queue_to_ask(queue));
        contexts.push(history.context(session, queue, pass, &budget));
    }
    let of_server = ServerQuestions {
        long_transaction: Duration::from_secs_f64(pass.thresholds.long_transaction_s),
        probe_timeout,
        needs_blockers,
        is_work_still,
        needs_backends: pass.first_leases.is_none()
            || histories.iter().any(|history| history.has_workers()),
        lockers: &lockers,
        shared: pass.shared,
    };
    let run = async {
        let mut answers = Vec::new();
        for (at, history) in histories.iter_mut().enumerate() {
            answers.push(history.ask(contexts[at], &queues[at], pass.is_one_of_many));
        }
        let point = HistoryPoint::read(session, &queues, rewinds.watch.asks_server());
        let clients = Box::pin(rewinds.clients.ask(session, &queues, pass.shared.is_none()));
        // Boxed, because a debug build copies a future onto the stack at each level.
        let server = Box::pin(ask_server(session, &queues, of_server));
        join!(server, join_all(answers), only_if(pass.checks_history, Box::pin(point)), clients)
    };
    let ((server, answers, point, clients), worked_ms) =
        server_figures::measure(session, probe_timeout, run).await;
    let mut server = server?;
    if let Some(sessions) = server.sessions.current_mut() {
        mark_holders(sessions, &locked);
    }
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
    let mut completed = Vec::with_capacity(queues.len());
    // One after another, because surveys share an allowance.
    for (at, (jobs, others)) in answers.into_iter().enumerate() {
        let history = &mut histories[at];
        let is_outdated = pass.surveys.take_outdated(queues[at].name());
        let is_rewound = is_outdated || change.queues.contains(&at);
        if is_rewound {
            history.estimator.forget_counts();
            history.readings.forget_pages(is_outdated.then_some(clock.now));
        }
        let figures = Box::pin(history.readings.complete(contexts[at], jobs, clock.now)).await;
        completed.push((figures, others, is_rewound));
    }
    let each = histories.iter_mut().zip(&contexts);
    join_all(each.map(|(history, context)| history.readings.read_details(*context, clock.now))).await;
    let mut samples = Vec::with_capacity(queues.len());
    for (at, (mut figures, mut others, is_rewound)) in completed.into_iter().enumerate() {
        let (queue, history) = (&queues[at], &mut *histories[at]);
        history.readings.add_groups(contexts[at].reads_errors, &mut figures, clock.now);
        rewinds.clients.local.add_to(queue.name(), &mut others.workers);
        cost.pass_ms += figures.later_took.as_secs_f64() * 1e3;
        let mut sample = build_sample(queue, history, figures, others, &server, at);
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
    Ok(Batch { samples, is_standby: clock.in_recovery })
}

fn ensure_alive(session: &Session) -> Result<(), Error> {
    session.ended().borrow().clone().map_or(Ok(()), |loss| Err(Error::Statement(loss)))
}

/// Remembers the queues whose long list of leases must be read in full next time. It needs the libraries' workers.
pub(in crate::sampler) fn note_dead_holders(histories: &mut Histories, samples: &[Sample]) {
    for sample in samples {
        if let Some(history) = histories.get_mut(&sample.queue) {
            let matters = history.has_dead_holder || !sample.has_all_leases();
            history.has_dead_holder = matters && Roster::of(sample).has_dead_holder(sample);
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
            Some(Ok(rows)) if rows.by.iter().any(|locker| locker.is_probable) => {
                Reading::estimate(rows, now)
            }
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
        old_snapshot: match &server.blockers {
            None if history.readings.low_mark.awaits_blocker() => Reading::default(),
            None => Reading::exact(history.readings.low_mark.old_snapshot(), now),
            Some(blockers) => blockers.map(|blockers| {
                history.readings.low_mark.set_blocker(oldest_blocker(blockers));
                history.readings.low_mark.old_snapshot()
            }),
        },
    }
}

/// The blocker that holds VACUUM back the furthest. Ignores short transactions and slots that only affect catalogs.
fn oldest_blocker(blockers: &[VacuumBlocker]) -> Option<&VacuumBlocker> {
    let keeps_rows = |blocker: &&VacuumBlocker| {
        blocker.xids.is_some() && !blocker.about.ends_with(CATALOGS_ONLY) && !blocker.is_short()
    };
    blockers.iter().filter(keeps_rows).max_by_key(|blocker| blocker.xids)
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
        groups: figures.groups,
        pauses: figures.pauses,
        next_scheduled: figures.next.or_last(&last.next_scheduled),
        vitals: Vitals {
            oldest_ready: figures.oldest.or_last(&last.vitals.oldest_ready),
            queue_usage: server.usage.clone().or_last(&last.vitals.queue_usage),
            ..Vitals::default()
        },
        leases: if figures.keeps_leases { last.leases.clone() } else { figures.leases },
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
        holders: figures.holders,
        arrived: answers.arrived,
        arrivals_lag: queue.arrivals_lag(),
        counts_unmarked: queue.counts_unmarked(),
        surveyed_done: figures.done,
        backends: backends.unwrap_or_default(),
        has_all_backends: backends.is_some_and(|all| all.len() < server_figures::MAX_BACKENDS),
        is_standby: clock.in_recovery,
    };
    let row_changes = history.take_row_changes(answers.row_changes);
    history.estimator.add_row_changes(row_changes, now);
    let inserters = queue.id_sequence().and_then(|name| server.inserters.get(name));
    history.estimator.add_inserters(inserters.cloned().unwrap_or_default());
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

/// Whether a job has waited for some seconds, and none has started meanwhile.
fn stands_still(sample: &Sample) -> bool {
    let waited_s = sample.vitals.oldest_ready.current().copied().flatten().unwrap_or(0.0);
    let last_progress = sample.activity.pace.as_ref().and_then(|pace| pace.last_progress);
    waited_s >= JUST_NOW_S
        && last_progress.is_none_or(|at| (sample.taken_at - at).as_seconds_f64() >= JUST_NOW_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::VacuumBlockerKind;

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

//! The first round of a pass: all figures that change every second, in one round trip, or more if there are locks or large states.
//! A failed statement only makes its own figure unknown.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::join;

use super::answers::{only_if, reading};
use super::ask_server::{ServerAnswers, ServerQuestions, ask_server};
use super::clients::ClientWatch;
use super::memory::{Memories, QueueMemory, memories_of};
use super::readings::{Answers, Budget, Context, Sharers, Surveys};
use super::row_holders::mark_holders;
use super::site::Site;
use super::vacuum_blockers::CATALOGS_ONLY;
use super::{server_figures, standby};
use crate::estimate::{ClientsWanted, Inserts, Observation, ServerFigures, Wanted};
use crate::model::{Evidence, LockedRows, Reading, Trouble, VacuumBlocker, WorkerRow};
use crate::postgres::{Error, Session};
use crate::queue::{HistoryPoint, HistoryWatch, Queue, RowChanges};

const FIRST_LOCK_CHECKS: i64 = 20;
const MAX_LOCK_CHECKS: i64 = 1000;

/// Follows the server, its clients and the history of its tables from pass to pass.
#[derive(Default)]
pub(in crate::sampler) struct Rewinds {
    pub watch: HistoryWatch,
    /// Changes that haven't become events yet.
    pub(in crate::sampler) notes: Vec<String>,
    pub(in crate::sampler) clients: ClientWatch,
    pub(in crate::sampler) lag: standby::Lag,
}

/// What a pass reads of a queue in its first round trip, besides the jobs.
struct OtherAnswers {
    arrived: Result<Option<i64>, Trouble>,
    workers: Result<Vec<WorkerRow>, Error>,
    locked: Option<Result<LockedRows, Error>>,
    row_changes: Option<Result<RowChanges, Error>>,
}

impl QueueMemory {
    fn context<'a>(
        &self,
        site: Site<'a>,
        queue: &Queue,
        surveys: &'a Surveys,
        budget: &'a Budget,
    ) -> Context<'a> {
        let lists_all_leases = self.estimator.wanted().is_some_and(|wanted| wanted.all_leases);
        Context {
            session: site.session,
            sampling: &site.setup.sampling,
            surveys,
            budget,
            limits: site.limits,
            first_leases: if lists_all_leases { None } else { site.audience.first_leases() },
            reads_errors: site.audience.reads_errors(queue.name(), site.known.queues.len()),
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
        let checks_locks = match self.estimator.wanted() {
            Some(wanted) => wanted.row_locks,
            // Among many queues, row locks are only checked once jobs are seen to wait.
            None => queue.holds_by_lock() || !is_one_of_many,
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

/// Begins an observation of each queue. Fails if the session is lost or the server's clock can't be read.
pub(in crate::sampler) async fn read_first_round(
    site: Site<'_>,
    opened: &[Queue],
    memories: &mut Memories,
    rewinds: &mut Rewinds,
    surveys: &Surveys,
) -> Result<Vec<Observation>, Error> {
    let Site { session, setup, audience, .. } = site;
    let probe_timeout = setup.sampling.probe_timeout;
    let all_wanted: Vec<&Wanted> =
        memories.values().filter_map(|memory| memory.estimator.wanted()).collect();
    let locked: Vec<LockedRows> =
        all_wanted.iter().filter_map(|wanted| wanted.locked_rows.clone()).collect();
    let lockers: Vec<i32> = locked.iter().flat_map(|rows| &rows.by).filter_map(|by| by.pid).collect();
    let is_work_still = all_wanted.iter().any(|wanted| wanted.idle_lock_holders);
    let needs_blockers = memories.values().any(|memory| memory.readings.low_mark.needs_blockers());
    let mut sharers = Sharers::default();
    for memory in memories.values() {
        memory.readings.add_to(&mut sharers);
    }
    let budget = Budget::new(audience, &setup.sampling, site.pacer).shared_by(sharers);
    let mut memories = memories_of(memories, opened);
    let (mut queues, mut contexts, mut of_clients) = (Vec::new(), Vec::new(), Vec::new());
    let mut needs_backends = audience.first_leases().is_none();
    for (memory, queue) in memories.iter_mut().zip(opened) {
        queues.push(memory.readings.queue_to_ask(queue));
        contexts.push(memory.context(site, queue, surveys, &budget));
        let wanted = memory.estimator.wanted();
        of_clients
            .push(wanted.map_or_else(|| ClientsWanted::at_first(queue), |wanted| wanted.clients.clone()));
        needs_backends |= wanted.is_none_or(|wanted| wanted.backends);
    }
    let shared = audience.shared_figures().map(|figures| (figures, setup.conninfo.dbname.as_str()));
    let of_server = ServerQuestions {
        long_transaction: Duration::from_secs_f64(setup.thresholds.long_transaction_s),
        probe_timeout,
        needs_blockers,
        is_work_still,
        needs_backends,
        lockers: &lockers,
        shared,
    };
    let run = async {
        let mut answers = Vec::new();
        for (at, memory) in memories.iter_mut().enumerate() {
            answers.push(memory.ask(contexts[at], &queues[at], site.has_many_queues()));
        }
        let point = HistoryPoint::read(session, &queues, rewinds.watch.asks_server());
        let clients = Box::pin(rewinds.clients.ask(session, &queues, &of_clients, shared.is_none()));
        // Boxed, because a debug build copies a future onto the stack at each level.
        let server = Box::pin(ask_server(session, &queues, of_server));
        join!(server, join_all(answers), only_if(audience.checks_history(), Box::pin(point)), clients)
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
    let change = rewinds.watch.update(point.unwrap_or_default(), &queues);
    rewinds.notes.extend(change.notes);
    let of_server = server_figures_of(&server);
    let mut all = Vec::with_capacity(queues.len());
    // One after another, because surveys share an allowance.
    for (at, (jobs, mut others)) in answers.into_iter().enumerate() {
        let (queue, memory) = (&queues[at], &mut *memories[at]);
        let is_outdated = surveys.take_outdated(queue.name());
        let is_rewound = is_outdated || change.queues.contains(&at);
        if is_rewound {
            memory.readings.forget_pages(is_outdated.then_some(clock.now));
        }
        let jobs = Box::pin(memory.readings.complete(contexts[at], jobs, clock.now)).await;
        rewinds.clients.local.add_to(queue.name(), &mut others.workers);
        let inserters = queue.id_sequence().and_then(|name| server.inserters.get(name));
        all.push(Observation {
            queue: queue.name().to_owned(),
            taken_at: clock.now,
            is_rewound,
            jobs,
            inserts: Inserts {
                counter: others.arrived,
                row_changes: memory.take_row_changes(others.row_changes),
                open: inserters.cloned().unwrap_or_default(),
            },
            workers: reading(others.workers, clock.now),
            server: of_server.clone(),
            evidence: Evidence {
                behind: behind.clone(),
                read_only: site.known.is_read_only(clock.now),
                ..collect_evidence(memory, others.locked, &server, at)
            },
            ..Observation::default()
        });
    }
    let each = memories.iter_mut().zip(&contexts);
    join_all(each.map(|(memory, context)| memory.readings.read_details(*context, clock.now))).await;
    ensure_alive(session)?;
    let later: Duration = all.iter().map(|read| read.jobs.later_took).sum();
    for (at, clients) in rewinds.clients.divide(&queues, clients, clock.now).into_iter().enumerate() {
        let read = &mut all[at];
        memories[at].readings.add_groups(contexts[at].reads_errors, &mut read.jobs, clock.now);
        if read.evidence.row_security.current() == Some(&true) {
            read.jobs.doubt(clock.now);
        }
        read.batch_ms = worked_ms + server.locks_ms + later.as_secs_f64() * 1e3;
        read.clients = Some(clients);
    }
    Ok(all)
}

fn ensure_alive(session: &Session) -> Result<(), Error> {
    session.ended().borrow().clone().map_or(Ok(()), |loss| Err(Error::Statement(loss)))
}

fn server_figures_of(server: &ServerAnswers) -> ServerFigures {
    let is_standby = server.clock.in_recovery;
    // the workers' sessions are on the primary
    let backends = server.backends.value().map(Vec::as_slice).filter(|_| !is_standby);
    ServerFigures {
        is_standby,
        queue_usage: server.usage.clone(),
        sessions: server.sessions.clone(),
        notify_lock: server.lock.clone(),
        connections: server.connections.map(|(connections, _, _)| *connections),
        backends: backends.unwrap_or_default().into(),
        has_all_backends: backends.is_some_and(|all| all.len() < server_figures::MAX_BACKENDS),
    }
}

fn collect_evidence(
    memory: &mut QueueMemory,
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
            None => LockedRows::not_asked(),
        },
        hidden: server.connections.map(|(_, hidden, _)| hidden.clone()),
        longest_transaction: match server.connections.value() {
            Some((_, hidden, longest)) if hidden.sessions > 0 => Reading::at_least(*longest, now),
            _ => server.connections.map(|(_, _, longest)| *longest),
        },
        old_snapshot: match &server.blockers {
            _ if let Some(why) = memory.readings.low_mark.why_uncounted() => Reading::unknown(why.clone()),
            None if memory.readings.low_mark.awaits_blocker() => Reading::default(),
            None => Reading::exact(memory.readings.low_mark.old_snapshot(), now),
            Some(blockers) => blockers.map(|blockers| {
                memory.readings.low_mark.set_blocker(oldest_blocker(blockers));
                memory.readings.low_mark.old_snapshot()
            }),
        },
        ..Evidence::default()
    }
}

/// The blocker that holds VACUUM back the furthest. Ignores short transactions and slots that only affect catalogs.
fn oldest_blocker(blockers: &[VacuumBlocker]) -> Option<&VacuumBlocker> {
    let keeps_rows = |blocker: &&VacuumBlocker| {
        blocker.xids.is_some() && !blocker.about.ends_with(CATALOGS_ONLY) && !blocker.is_short()
    };
    blockers.iter().filter(keeps_rows).max_by_key(|blocker| blocker.xids)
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

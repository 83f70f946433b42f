//! The statements of a fast pass that are about the server and its sessions.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use parking_lot::Mutex;
use tokio::join;

use super::answers::{only_if, reading};
use super::locks::{self, LockSummary, Wanted};
use super::server_figures::{self, Clock, Connections};
use super::vacuum_blockers::find_vacuum_blockers;
use crate::model::{NotifyLock, Reading, Session as Listed, SessionMark, TableLock, VacuumBlocker};
use crate::postgres::{Error, Session};
use crate::queue::Queue;

/// How long the figures that one database has read stand for the other databases of its server.
const SHARED_FOR: Duration = Duration::from_secs(5);

pub(in crate::sampler) struct ServerAnswers {
    pub clock: Clock,
    pub usage: Reading<f64>,
    pub connections: Reading<Connections>,
    pub lock: Reading<NotifyLock>,
    pub sessions: Reading<Vec<Listed>>,
    pub backends: Reading<Vec<(String, i32)>>,
    /// One entry for each queue.
    pub tables: Reading<Vec<Vec<TableLock>>>,
    /// One entry for each queue.
    pub row_security: Reading<Vec<bool>>,
    /// The open transactions that have taken an id, by the name of its sequence.
    pub inserters: HashMap<String, Vec<String>>,
    /// Queried only if a queue is slow to read, and not in every pass.
    pub blockers: Option<Reading<Vec<VacuumBlocker>>>,
    /// Server time of the second round trip, which reads the lock details.
    pub locks_ms: f64,
}

/// The figures of a server, for all its databases in a fleet.
#[derive(Default)]
pub(in crate::sampler) struct SharedFigures(Mutex<Option<(Figures, Instant)>>);

/// The figures of each server behind one address, by the time at which it started.
#[derive(Default)]
pub(in crate::sampler) struct FiguresByServer(Mutex<HashMap<DateTime<Utc>, Arc<SharedFigures>>>);

impl FiguresByServer {
    /// A database whose server isn't known shares nothing.
    pub(in crate::sampler) fn of_server(&self, started: Option<DateTime<Utc>>) -> Arc<SharedFigures> {
        let Some(started) = started else { return Arc::default() };
        let mut servers = self.0.lock();
        if !servers.contains_key(&started) {
            servers.retain(|_, figures| Arc::strong_count(figures) > 1 || figures.fresh().is_some());
        }
        servers.entry(started).or_default().clone()
    }
}

#[derive(Clone)]
struct Figures {
    usage: Reading<f64>,
    connections: Reading<Connections>,
    sessions: Reading<Vec<Listed>>,
}

impl SharedFigures {
    fn fresh(&self) -> Option<Figures> {
        self.0
            .lock()
            .as_ref()
            .filter(|(_, at)| at.elapsed() < SHARED_FOR)
            .map(|(figures, _)| figures.clone())
    }

    /// Keeps only the sessions that can hold up the notification queue, which all databases share.
    fn store(&self, figures: &Figures, database: &str) {
        let concerns_all = |session: &&Listed| {
            let has = |mark| session.marks.contains(&mark);
            has(SessionMark::NotReading)
                || has(SessionMark::ProbableListener) && session.transaction_age.is_some()
        };
        let placed = |session: &Listed| Listed {
            database: session.database.clone().or_else(|| Some(database.to_owned())),
            ..session.clone()
        };
        let sessions = figures.sessions.map(|all| all.iter().filter(concerns_all).map(placed).collect());
        *self.0.lock() = Some((Figures { sessions, ..figures.clone() }, Instant::now()));
    }
}

#[derive(Clone, Copy)]
pub(in crate::sampler) struct ServerQuestions<'a> {
    pub long_transaction: Duration,
    pub probe_timeout: Duration,
    pub needs_blockers: bool,
    /// Whether jobs waited in the last pass, and none had started lately.
    pub is_work_still: bool,
    /// Whether workers or leases must be matched with sessions.
    pub needs_backends: bool,
    /// Sessions that had locked due jobs in the last pass.
    pub lockers: &'a [i32],
    /// In a fleet: the server's figures, and the name of this database.
    pub shared: Option<(&'a SharedFigures, &'a str)>,
}

pub(in crate::sampler) async fn ask_server(
    session: &Session,
    queues: &[Queue],
    questions: ServerQuestions<'_>,
) -> Result<ServerAnswers, Error> {
    let ServerQuestions { long_transaction, lockers, shared, .. } = questions;
    let relations: Vec<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    let sequences =
        Vec::from_iter(queues.iter().filter(|queue| !queue.arrivals_lag()).filter_map(Queue::id_sequence));
    let with_advisory_locks = queues.iter().any(Queue::has_advisory_locks);
    let wanted = Wanted {
        long: long_transaction,
        lockers,
        with_advisory_locks,
        is_work_still: questions.is_work_still,
    };
    let known = shared.filter(|_| lockers.is_empty()).and_then(|(shared, _)| shared.fresh());
    let figures = async {
        join!(
            server_figures::queue_usage(session),
            server_figures::connections(session),
            locks::list_sessions(session, wanted, false),
        )
    };
    let (clock, figures, summary, backends, blockers) = join!(
        server_figures::clock(session),
        only_if(known.is_none(), figures),
        locks::summarize_locks(session, &relations, &sequences),
        only_if(questions.needs_backends, server_figures::backends(session)),
        only_if(questions.needs_blockers, find_vacuum_blockers(session)),
    );
    let clock = clock?;
    let now = clock.now;
    let figures = figures.map(|(usage, connections, sessions)| Figures {
        usage: reading(usage, now),
        connections: reading(connections, now),
        sessions: reading(sessions, now),
    });
    if let Some(((shared, database), figures)) = shared.zip(figures.as_ref()) {
        shared.store(figures, database);
    }
    let (usage, connections, sessions) =
        figures.or(known).map(|it| (it.usage, it.connections, it.sessions)).unwrap_or_default();
    // Some session of a busy server always waits. In a fleet, that matters only to a queue whose table is
    // locked.
    let summary = reading(summary, now)
        .map(|all| LockSummary { waits: all.waits && (shared.is_none() || all.tables), ..all.clone() });
    let mut answers = ServerAnswers {
        clock,
        usage,
        connections,
        lock: summary.map(|_| NotifyLock::default()),
        sessions,
        backends: backends.map(|backends| reading(backends, now)).unwrap_or_default(),
        tables: summary.map(|_| vec![Vec::new(); relations.len()]),
        row_security: summary.map(|summary| summary.row_security.clone()),
        inserters: summary.value().map(|summary| summary.inserters.clone()).unwrap_or_default(),
        blockers: blockers.map(|blockers| reading(blockers, now)),
        locks_ms: 0.0,
    };
    // The second round trip is only needed if a session holds or waits for a relevant lock.
    if let Some(summary) = summary.value().filter(|s| s.notify || s.waits || s.tables) {
        let ask = ask_locks(session, &relations, wanted, summary, &mut answers);
        answers.locks_ms = server_figures::measure(session, questions.probe_timeout, ask).await.1;
    }
    Ok(answers)
}

async fn ask_locks(
    session: &Session,
    relations: &[String],
    wanted: Wanted<'_>,
    summary: &LockSummary,
    ServerAnswers { clock, lock, sessions, tables, .. }: &mut ServerAnswers,
) {
    join!(
        async {
            if summary.notify {
                *lock = reading(locks::read_notify_lock(session).await, clock.now);
            }
        },
        async {
            if summary.waits || summary.notify {
                *sessions = reading(locks::list_sessions(session, wanted, true).await, clock.now);
            }
        },
        async {
            if summary.tables {
                *tables = reading(locks::list_table_locks(session, relations).await, clock.now);
            }
        },
    );
}

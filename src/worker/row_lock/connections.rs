//! The connections on which jobs hold their locks.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::model::RowLocker;
use crate::postgres::{Error, Session};
use crate::queue::{Claim, ClaimRequest, Locked, Queue};
use crate::text::clean;
use crate::worker::{Setup, connect};

pub(in crate::worker) struct Connections {
    setup: Setup,
    tables: Vec<String>,
    idle: Mutex<Vec<Arc<Session>>>,
    in_use: AtomicUsize,
}

/// The transaction of one job. Dropping it rolls back what wasn't committed, which gives the job back.
pub(in crate::worker) struct RowLock {
    session: Arc<Session>,
    home: Arc<Connections>,
    is_broken: AtomicBool,
}

/// What a claim has got.
#[derive(Default)]
pub(in crate::worker) struct Taken {
    pub claim: Claim,
    /// By id.
    pub locks: HashMap<String, Arc<RowLock>>,
    /// Why it got fewer jobs than are due.
    pub obstacle: Option<String>,
}

impl From<Claim> for Taken {
    fn from(claim: Claim) -> Self {
        Self { claim, ..Self::default() }
    }
}

impl Connections {
    pub(in crate::worker) fn new(setup: &Setup, tables: Vec<String>) -> Arc<Self> {
        let setup = Setup { profiles: Vec::new(), ..setup.clone() };
        Arc::new(Self { setup, tables, idle: Mutex::default(), in_use: AtomicUsize::new(0) })
    }

    /// Locks one job. It starts at once, because only a running job's transaction is kept alive.
    pub(in crate::worker) async fn claim(
        self: &Arc<Self>,
        queue: &Queue,
        request: &ClaimRequest,
    ) -> Result<Taken, Error> {
        let lock = match self.take().await {
            Err(error) if error.is_connection_limit() && self.in_use.load(Ordering::Relaxed) > 0 => {
                let why = format!(
                    "running fewer jobs at a time, because each needs a connection: {}",
                    error.details()
                );
                return Ok(Taken { obstacle: Some(why), ..Taken::default() });
            }
            lock => lock?,
        };
        let mut taken = Taken::default();
        match queue.lock_job(&lock.session, request).await.inspect_err(|error| lock.note(error))? {
            Locked::Job(claim) => {
                taken.locks.extend(claim.jobs.first().map(|job| (job.id.clone(), Arc::new(lock))));
                taken.claim = claim;
            }
            Locked::Behind(id) if queue.keeps_order() => {
                lock.session.abandon_transaction();
                let lockers =
                    queue.lockers_of(&lock.session, &id).await.inspect_err(|error| lock.note(error))?;
                let who = lockers.by.first().map_or_else(|| "another session".to_owned(), describe);
                taken.obstacle = Some(format!(
                    "waiting for job {}, which is next; {who} has locked its row",
                    clean(&id)
                ));
            }
            Locked::Behind(_) | Locked::Nothing => {}
        }
        Ok(taken)
    }

    async fn take(self: &Arc<Self>) -> Result<RowLock, Error> {
        let session = match self.take_idle() {
            Some(session) => session,
            None => {
                let session = Box::pin(connect(&self.setup, &self.tables)).await?;
                session.allow_long_transactions(self.setup.settings.lease).await?;
                Arc::new(session)
            }
        };
        self.in_use.fetch_add(1, Ordering::Relaxed);
        Ok(RowLock { session, home: self.clone(), is_broken: AtomicBool::new(false) })
    }

    fn take_idle(&self) -> Option<Arc<Session>> {
        let mut idle = self.idle.lock();
        idle.retain(|session| session.ended().borrow().is_none());
        idle.pop()
    }

    /// Takes the sessions that no job uses, to close them.
    pub(in crate::worker) fn take_all(&self) -> Vec<Session> {
        self.idle.lock().drain(..).filter_map(Arc::into_inner).collect()
    }
}

fn describe(locker: &RowLocker) -> String {
    match (locker.pid, &locker.prepared) {
        _ if locker.is_probable => locker.name(),
        (Some(pid), _) if locker.application.is_empty() => format!("session {pid}"),
        (Some(pid), _) => format!("session {pid} ({})", locker.application),
        (None, Some(name)) => format!("the prepared transaction {name}"),
        (None, None) => "another session".to_owned(),
    }
}

impl RowLock {
    pub(in crate::worker) fn session(&self) -> &Session {
        &self.session
    }

    /// If the error has cost the connection, it isn't used again. The idle ones may have died as silently.
    pub(in crate::worker) fn note(&self, error: &Error) {
        if error.needs_new_session() {
            self.is_broken.store(true, Ordering::Relaxed);
            self.home.idle.lock().clear();
        }
    }
}

impl Drop for RowLock {
    fn drop(&mut self) {
        self.session.abandon_transaction();
        self.home.in_use.fetch_sub(1, Ordering::Relaxed);
        if !self.is_broken.load(Ordering::Relaxed) {
            self.home.idle.lock().push(self.session.clone());
        }
    }
}

impl std::fmt::Debug for RowLock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "RowLock({})", self.session.pid())
    }
}

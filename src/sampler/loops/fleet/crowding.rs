//! Makes the members at one address take turns while it has few free connections.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::{Notify, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::time::{sleep, timeout};

use crate::postgres::{Conninfo, Error, USUALLY_LINGERS, pause_for_lingering};

/// After this long, the members try to read side by side again.
const IN_TURN_FOR: Duration = Duration::from_secs(60);
/// A refusal that two databases got stands for the role's other databases for this long.
const FULL_FOR: Duration = Duration::from_secs(5);
/// How often a member that waits to be alone asks the others to close their idle sessions.
const ASK_EVERY: Duration = Duration::from_millis(50);

/// The crowding of each address. The screen shares it with the thread that samples.
#[derive(Clone, Default)]
pub(crate) struct Crowdings(Arc<Mutex<HashMap<String, Arc<Crowding>>>>);

impl Crowdings {
    pub(crate) fn at(&self, address: &str) -> Arc<Crowding> {
        self.0.lock().entry(address.to_owned()).or_default().clone()
    }
}

#[derive(Default)]
pub(crate) struct Crowding {
    seats: RwLock<()>,
    room_wanted: Notify,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    narrowed_at: Option<Instant>,
    closed_at: Option<Instant>,
    /// The last refusal of each role that the fleet's own sessions can't have caused.
    full: HashMap<String, Full>,
}

struct Full {
    error: Error,
    database: String,
    at: Instant,
    /// Another database got the same answer, so the limit isn't that of a database.
    is_general: bool,
}

/// Held for as long as a session is open.
pub(crate) enum Seat<'a> {
    Shared { _guard: RwLockReadGuard<'a, ()> },
    Alone { _guard: RwLockWriteGuard<'a, ()> },
}

impl Crowding {
    pub(super) async fn seat(&self) -> Seat<'_> {
        if !self.is_narrow() {
            let guard = self.seats.read().await;
            if !self.is_narrow() {
                return Seat::Shared { _guard: guard };
            }
        }
        self.seat_alone().await
    }

    /// Waits until the fleet has no session at this address.
    pub(crate) async fn seat_alone(&self) -> Seat<'_> {
        let mut alone = Box::pin(self.seats.write());
        let guard = loop {
            self.room_wanted.notify_waiters();
            if let Ok(guard) = timeout(ASK_EVERY, &mut alone).await {
                break guard;
            }
        };
        if let Some(closed_at) = self.closed_at() {
            sleep(USUALLY_LINGERS.saturating_sub(closed_at.elapsed())).await;
        }
        Seat::Alone { _guard: guard }
    }

    /// Returns when idle sessions have to be closed.
    pub(super) async fn room_wanted(&self) {
        self.room_wanted.notified().await;
    }

    pub(super) fn narrow(&self) {
        self.state.lock().narrowed_at = Some(Instant::now());
    }

    fn is_narrow(&self) -> bool {
        self.state.lock().narrowed_at.is_some_and(|at| at.elapsed() < IN_TURN_FOR)
    }

    pub(super) fn note_closed(&self) {
        self.state.lock().closed_at = Some(Instant::now());
    }

    fn closed_at(&self) -> Option<Instant> {
        self.state.lock().closed_at
    }

    /// `None` if the backend of the fleet's last session must be gone by now.
    pub(super) fn pause_for_lingering(&self) -> Option<Duration> {
        pause_for_lingering(self.closed_at())
    }

    pub(super) fn note_full(&self, conninfo: &Conninfo, error: &Error) {
        let mut state = self.state.lock();
        let is_general = state.full.get(&conninfo.user).is_some_and(|last| {
            last.at.elapsed() < FULL_FOR
                && last.database != conninfo.dbname
                && last.error.details() == error.details()
        });
        let full = Full {
            error: error.clone(),
            database: conninfo.dbname.clone(),
            at: Instant::now(),
            is_general,
        };
        state.full.insert(conninfo.user.clone(), full);
    }

    /// The refusal that a login would most likely get.
    pub(super) fn expected_refusal(&self, conninfo: &Conninfo) -> Option<Error> {
        let state = self.state.lock();
        let full = state.full.get(&conninfo.user)?;
        if !full.is_general || full.at.elapsed() >= FULL_FOR {
            return None;
        }
        let mut error = full.error.clone();
        if let Error::Connect { address, .. } = &mut error {
            *address = conninfo.address();
        }
        Some(error)
    }
}

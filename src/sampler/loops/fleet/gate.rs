//! Limits the fleet's sessions on one server, and keeps databases that don't answer from taking them all.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::crowding::Crowding;
use super::reserve::Reserve;
use crate::sampler::reads::ask_server::FiguresByServer;

/// Bounds of the time that a database which answered quickly last time gets for a login.
const QUICK_LOGIN: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(4));
/// That time is this many times what logins on the server usually take.
const LOGIN_FACTOR: u32 = 4;
/// Reading may take this many times as long as the login.
const READ_FACTOR: u32 = 2;
const SLOW_LOGIN: Duration = Duration::from_secs(4);
const SLOW_READ: Duration = Duration::from_secs(10);

/// How a database has answered lately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    Quick,
    /// It missed a short deadline. Such databases get long ones, and at most half of the sessions.
    Slow,
    /// It missed a long deadline, too. Such databases get at most a quarter of the sessions.
    Silent,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Deadlines {
    pub login: Duration,
    pub read: Duration,
}

pub(super) struct Gate {
    all: Semaphore,
    slow: Semaphore,
    silent: Semaphore,
    usual_login: Mutex<Duration>,
    /// A login gets at least as long as a query.
    probe_timeout: Duration,
    /// Whether each member may keep its session between two looks.
    pub has_room: bool,
    pub figures: FiguresByServer,
    pub crowding: Arc<Crowding>,
    /// `None` if the members are too few to take more connections than `sessions`.
    pub reserve: Option<Reserve>,
}

/// The right to one session.
pub(super) struct Ticket<'a> {
    _permits: [Option<SemaphorePermit<'a>>; 3],
}

impl Gate {
    pub(super) fn new(
        sessions: usize,
        interval: Duration,
        probe_timeout: Duration,
        has_room: bool,
        crowding: Arc<Crowding>,
    ) -> Self {
        let share =
            |part: usize| Semaphore::new(if has_room { sessions } else { (sessions / part).max(1) });
        Self {
            all: share(1),
            slow: share(2),
            silent: share(4),
            usual_login: Mutex::default(),
            probe_timeout,
            has_room,
            figures: FiguresByServer::default(),
            crowding,
            reserve: (!has_room).then(|| Reserve::new(sessions, interval)),
        }
    }

    pub(super) async fn enter(&self, standing: Standing) -> Ticket<'_> {
        let silent = if standing == Standing::Silent { self.silent.acquire().await.ok() } else { None };
        let slow = if standing == Standing::Quick { None } else { self.slow.acquire().await.ok() };
        Ticket { _permits: [silent, slow, self.all.acquire().await.ok()] }
    }

    pub(super) fn deadlines(&self, standing: Standing) -> Deadlines {
        if standing != Standing::Quick {
            let login = SLOW_LOGIN.max(self.probe_timeout);
            return Deadlines { login, read: SLOW_READ.max(login * READ_FACTOR) };
        }
        let login = (*self.usual_login.lock() * LOGIN_FACTOR).clamp(QUICK_LOGIN.0, QUICK_LOGIN.1);
        let login = login.max(self.probe_timeout);
        Deadlines { login, read: login * READ_FACTOR }
    }

    /// A distant server gets longer deadlines.
    pub(super) fn note_login(&self, took: Duration) {
        let mut usual = self.usual_login.lock();
        *usual = (*usual * 7 + took) / 8;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn enter_all(gate: &Gate, standing: Standing) -> Vec<Ticket<'_>> {
        std::iter::from_fn(|| gate.enter(standing).now_or_never()).collect()
    }

    fn gate(probe_timeout_ms: u64) -> Gate {
        Gate::new(
            4,
            Duration::from_secs(10),
            Duration::from_millis(probe_timeout_ms),
            false,
            Arc::default(),
        )
    }

    #[test]
    fn no_deadline_is_shorter_than_the_limit_of_a_query() {
        let seconds = |gate: Gate| {
            let both = [Standing::Quick, Standing::Slow].map(|standing| gate.deadlines(standing));
            both.map(|allowed| (allowed.login.as_secs(), allowed.read.as_secs()))
        };
        assert_eq!(seconds(gate(500)), [(1, 2), (4, 10)]);
        assert_eq!(seconds(gate(8_000)), [(8, 16), (8, 16)]);
    }

    #[test]
    fn databases_that_dont_answer_leave_half_of_the_sessions_to_the_others() {
        let gate = gate(500);
        let taken = [Standing::Silent, Standing::Slow, Standing::Quick].map(|it| enter_all(&gate, it));
        assert_eq!(taken.each_ref().map(Vec::len), [1, 1, 2]);
    }
}

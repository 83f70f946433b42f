//! Keeps the databases of a server from trying a refused password one after the other.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::Instant;

use crate::postgres::{Conninfo, Error, Secret, sqlstate};

/// Repeated wrong passwords fill the server's log, and may lock the role out.
pub(super) const AFTER_REFUSAL: Duration = Duration::from_secs(60);

/// The roles and passwords that were used at one address.
#[derive(Default)]
pub(super) struct Logins(parking_lot::Mutex<Vec<Login>>);

struct Login {
    user: String,
    passwords: Vec<Option<Secret>>,
    state: Arc<Mutex<State>>,
}

enum State {
    Untried,
    Open,
    Refused(Refusal),
}

#[derive(Clone)]
pub(super) struct Refusal {
    pub error: Error,
    at: Instant,
}

impl Refusal {
    /// Time until the password may be tried again.
    pub(super) fn time_left(&self) -> Duration {
        AFTER_REFUSAL.saturating_sub(self.at.elapsed())
    }
}

/// The right to try a login.
pub(super) struct Turn {
    state: Arc<Mutex<State>>,
    /// Makes the others wait for a first login, and for the first after a refusal.
    alone: Option<OwnedMutexGuard<State>>,
}

impl Logins {
    /// `asked_at` is when a person last asked for an attempt. An earlier refusal doesn't count.
    pub(super) async fn wait_for_turn(
        &self,
        conninfo: &Conninfo,
        asked_at: Option<Instant>,
    ) -> Result<Turn, Refusal> {
        let state = self.find(conninfo);
        let guard = state.clone().lock_owned().await;
        match &*guard {
            State::Open => Ok(Turn { state, alone: None }),
            State::Refused(refusal) if !refusal.time_left().is_zero() && asked_at < Some(refusal.at) => {
                Err(refusal.clone())
            }
            _ => Ok(Turn { state, alone: Some(guard) }),
        }
    }

    fn find(&self, conninfo: &Conninfo) -> Arc<Mutex<State>> {
        let passwords: Vec<_> = conninfo.hosts.iter().map(|host| host.password.clone()).collect();
        let mut logins = self.0.lock();
        if let Some(login) = logins.iter().find(|it| it.user == conninfo.user && it.passwords == passwords)
        {
            return login.state.clone();
        }
        let state = Arc::new(Mutex::new(State::Untried));
        logins.push(Login { user: conninfo.user.clone(), passwords, state: state.clone() });
        state
    }
}

impl Turn {
    /// `error` is why the login failed, if it did.
    pub(super) async fn end(self, error: Option<&Error>) {
        let refused = error.filter(|error| is_refusal(error));
        let mut state = match self.alone {
            Some(state) => state,
            None if refused.is_some() => self.state.lock_owned().await,
            None => return,
        };
        if let Some(error) = refused {
            *state = State::Refused(Refusal { error: error.clone(), at: Instant::now() });
            return;
        }
        // The server checks the password before it looks for the database.
        let was_accepted = error.is_none_or(|error| error.sqlstate() == Some(sqlstate::INVALID_CATALOG));
        match &mut *state {
            State::Refused(refusal) if !was_accepted => refusal.at = Instant::now(),
            state => *state = State::Open,
        }
    }
}

/// PgBouncer has one code for all its errors.
fn is_refusal(error: &Error) -> bool {
    match error.sqlstate() {
        Some(sqlstate::INVALID_PASSWORD) => true,
        Some("08P01") => error.details().message.contains("authentication failed"),
        _ => false,
    }
}

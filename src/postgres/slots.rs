//! Lets the sessions of one watch share a connection when no other is free.
//!
//! A *guest* is a session on another session's connection. As behind a pooler, each of its statements is a transaction with
//! its own settings. All sessions must run on one thread, so that nothing gets between the messages of such a transaction.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_postgres::Client;

use super::connection::Connection;
use super::conninfo::Conninfo;
use super::error::Error;
use super::session::{Purpose, Session};
use crate::model::ErrorDetails;

/// After a refusal, new sessions are guests for this long.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(60);
/// A pooler whose pool is used up doesn't refuse a client. It lets it wait.
const POOLER_WAIT: Duration = Duration::from_secs(3);

/// The connections of one watch. All have the same role and database.
#[derive(Clone, Default)]
pub(crate) struct Slots {
    state: Arc<Mutex<State>>,
    shortage: watch::Sender<Option<ErrorDetails>>,
}

#[derive(Default)]
struct State {
    hosts: Vec<Host>,
    refused_at: Option<Instant>,
    is_pooled: bool,
}

/// A connection that can take guests while some session keeps it open.
struct Host {
    client: Weak<Client>,
    connection: Weak<Connection>,
    place: String,
}

impl Host {
    fn is_open(&self) -> bool {
        self.connection.upgrade().is_some_and(|connection| connection.ended.borrow().is_none())
    }

    fn is_reserved(&self) -> bool {
        self.connection.upgrade().is_some_and(|connection| connection.is_reserved.load(Ordering::Relaxed))
    }
}

impl Slots {
    /// Opens a session with a connection of its own, or else a guest.
    pub(crate) async fn connect(&self, conninfo: &Conninfo, purpose: Purpose) -> Result<Session, Error> {
        let session = Box::pin(self.own_or_guest(conninfo, purpose)).await?;
        if !session.is_guest() {
            self.add_host(&session);
            return Ok(session);
        }
        let connection = session.connection.clone();
        let guest = Box::pin(session.start(conninfo)).await;
        if guest.as_ref().is_err_and(|error| error.sqlstate().is_none()) {
            // The connection doesn't answer, and holds a slot.
            connection.hang_up().await;
        }
        guest
    }

    /// Whether `session` is a guest, and it's time to ask for a connection again.
    pub(crate) fn may_replace(&self, session: &Session) -> bool {
        session.is_guest() && !self.was_just_refused()
    }

    /// Has the refusal while the watch gets no connection at all. The listener then gives up its own.
    pub(crate) fn shortage(&self) -> watch::Receiver<Option<ErrorDetails>> {
        self.shortage.subscribe()
    }

    /// A guest has yet to be started.
    async fn own_or_guest(&self, conninfo: &Conninfo, purpose: Purpose) -> Result<Session, Error> {
        if self.was_just_refused()
            && let Some(guest) = self.guest(purpose)
        {
            return Ok(guest);
        }
        let is_pooled = self.state.lock().is_pooled;
        let mut login = Box::pin(Session::connect(conninfo, purpose));
        let answer = match timeout(POOLER_WAIT, &mut login).await {
            Ok(answer) => answer,
            Err(_) => {
                let loss = ErrorDetails::new(None, "the pooler has no free connection");
                if is_pooled && let Some(guest) = self.after_refusal(loss, purpose) {
                    return Ok(guest);
                }
                login.await
            }
        };
        match answer {
            Err(error) if error.is_connection_limit() => {
                self.after_refusal(error.details(), purpose).ok_or(error)
            }
            answer => answer,
        }
    }

    fn was_just_refused(&self) -> bool {
        self.state.lock().refused_at.is_some_and(|at| at.elapsed() < ASK_AGAIN_AFTER)
    }

    fn after_refusal(&self, loss: ErrorDetails, purpose: Purpose) -> Option<Session> {
        let guest = self.guest(purpose);
        if guest.is_some() {
            self.state.lock().refused_at = Some(Instant::now());
        } else {
            self.shortage.send_if_modified(|shortage| shortage.replace(loss).is_none());
        }
        guest
    }

    /// Chooses the newest connection, which is the least likely to carry the fast pass.
    fn guest(&self, purpose: Purpose) -> Option<Session> {
        let state = self.state.lock();
        let host = state.hosts.iter().rfind(|host| host.is_open() && !host.is_reserved())?;
        let mut guest =
            Session::new(host.client.upgrade()?, host.connection.upgrade()?, host.place.clone(), purpose);
        guest.settings.is_guest = true;
        Some(guest)
    }

    fn add_host(&self, session: &Session) {
        let mut state = self.state.lock();
        state.is_pooled = session.is_behind_pooler();
        state.hosts.retain(Host::is_open);
        if state.hosts.is_empty() {
            state.refused_at = None;
        }
        state.hosts.push(Host {
            client: Arc::downgrade(&session.client),
            connection: Arc::downgrade(&session.connection),
            place: session.place().to_owned(),
        });
        self.shortage.send_if_modified(|shortage| shortage.take().is_some());
    }
}

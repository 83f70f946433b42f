//! A throwaway server that several tasks use.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::{DemoError, Options, Server, ServerError};
use crate::postgres::{self, Conninfo, Purpose, Session};
use crate::queue::{self, profile::Profile};

/// A shared handle to the server. Holds `None` after [`SharedServer::take`].
#[derive(Clone)]
pub(super) struct SharedServer(Arc<Mutex<Option<Server>>>);

impl SharedServer {
    pub(super) async fn start(options: Options) -> Result<Self, DemoError> {
        let server = spawn_blocking(move || Server::start(options)).await??;
        Ok(Self(Arc::new(Mutex::new(Some(server)))))
    }

    /// Creates a database with these queues, marked as scratch. Returns its connection settings and an open session.
    pub(super) async fn create_queues(
        &self,
        database: &str,
        profiles: &[Profile],
    ) -> Result<(Conninfo, Session), DemoError> {
        let conninfo = self.create_database(database).await?;
        let session = install_queues(&conninfo, profiles).await?;
        Ok((conninfo, session))
    }

    pub(super) async fn create_database(&self, database: &str) -> Result<Conninfo, DemoError> {
        let admin = Session::connect(&self.conninfo("postgres")?, Purpose::Command).await?;
        queue::create_database(&admin, database).await?;
        self.conninfo(database)
    }

    fn conninfo(&self, database: &str) -> Result<Conninfo, DemoError> {
        conninfo_of(self.ask(|server| server.conninfo(database))?)
    }

    /// Calls `ask` with the server. Waits while the server restarts.
    pub(super) fn ask<T>(&self, ask: impl FnOnce(&Server) -> T) -> Result<T, DemoError> {
        self.0.lock().as_ref().map(ask).ok_or(DemoError::Ending)
    }

    /// Restarts or freezes the server, on a thread that may block.
    pub(super) async fn control<T: Send + 'static>(
        &self,
        f: impl FnOnce(&mut Server) -> Result<T, ServerError> + Send + 'static,
    ) -> Result<T, DemoError> {
        let shared = self.clone();
        let run = move || Ok(f(shared.0.lock().as_mut().ok_or(DemoError::Ending)?)?);
        spawn_blocking(run).await?
    }

    pub(super) fn take(&self) -> Option<Server> {
        self.0.lock().take()
    }
}

/// Resolves a throwaway server's connection string. Ignores the environment: its PG variables are meant for other servers.
pub(super) fn conninfo_of(text: String) -> Result<Conninfo, DemoError> {
    let options = postgres::Options { conninfo: Some(text), ..postgres::Options::default() };
    Ok(Conninfo::resolve(&options, &|_| None)?)
}

/// Creates these queues in a new database, and marks them as scratch.
pub(super) async fn install_queues(
    conninfo: &Conninfo,
    profiles: &[Profile],
) -> Result<Session, DemoError> {
    let session = Session::connect(conninfo, Purpose::Command).await?;
    queue::migrate(&session).await?;
    for queue in queue::open_all(&session, profiles).await? {
        queue::mark_scratch(&session, &queue).await?;
    }
    Ok(session)
}

//! A streaming standby of a throwaway server, for a fail-over that loses the last commits.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::cluster::swap_data;
use super::shared_server::conninfo_of;
use super::{DemoError, Halt, Options, Server, ServerError};
use crate::postgres::{Error, Fields, Purpose, Session};
use crate::text::quote_literal;

/// Time limit for each step of the standby.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub struct Standby {
    server: Server,
}

impl Standby {
    /// Starts a standby from a copy of `primary`, which is restarted for that.
    pub fn start(primary: &mut Server) -> Result<Self, ServerError> {
        let settings = [
            ("primary_conninfo", primary.conninfo("postgres")),
            ("wal_retrieve_retry_interval", "100ms".into()),
        ];
        let options = Options {
            pg_bin: primary.binaries().program("postgres").parent().map(ToOwned::to_owned),
            settings: settings.map(|(name, value)| (name.to_owned(), value)).to_vec(),
            files: vec![("standby.signal".to_owned(), Vec::new())],
            copy_of: Some(primary.folder().to_owned()),
            parent: primary.folder().parent().map(ToOwned::to_owned),
            ..Options::default()
        };
        primary.stop_only(Halt::Fast)?;
        let standby = Server::start(options);
        primary.start_again()?;
        Ok(Self { server: standby? })
    }

    pub fn conninfo(&self, db: &str) -> String {
        self.server.conninfo(db)
    }

    /// Lets the standby replay all that the primary has written so far, and then cuts it off. It lags from then on.
    /// `primary` is a connection string.
    pub async fn fall_behind(&self, primary: &str) -> Result<(), DemoError> {
        let primary = Session::connect(&conninfo_of(primary.to_owned())?, Purpose::Command).await?;
        // A switch to the next file flushes the WAL, and only flushed WAL is streamed.
        let row = primary.query_one("select pg_switch_wal()::text", &[]).await?;
        let written = quote_literal(row.field(0)?);
        let session = self.session().await?;
        let is_streaming = "exists (select from pg_stat_wal_receiver)";
        wait_for(&session, &format!("{is_streaming} and pg_last_wal_replay_lsn() >= {written}")).await?;
        session.batch("alter system set primary_conninfo = ''", PATIENCE).await?;
        session.batch("select pg_reload_conf()", PATIENCE).await?;
        wait_for(&session, &format!("not {is_streaming}")).await
    }

    /// Makes the standby a primary on a new timeline.
    pub async fn promote(&self) -> Result<(), DemoError> {
        let session = self.session().await?;
        session.batch("select pg_promote(false)", PATIENCE).await?;
        wait_for(&session, "not pg_is_in_recovery()").await?;
        // A later standby is a copy of this server, and must stream again.
        Ok(session.batch("alter system reset primary_conninfo", PATIENCE).await?)
    }

    /// Moves the promoted standby to the address of `primary`, whose own data is dropped.
    pub fn replace(mut self, primary: &mut Server) -> Result<(), ServerError> {
        primary.stop_only(Halt::Immediate)?;
        self.server.stop_only(Halt::Fast)?;
        swap_data(primary.own_folder(), self.server.folder())?;
        primary.start_again()
    }

    async fn session(&self) -> Result<Session, DemoError> {
        Ok(Session::connect(&conninfo_of(self.conninfo("postgres"))?, Purpose::Command).await?)
    }
}

async fn wait_for(session: &Session, condition: &str) -> Result<(), DemoError> {
    let (sql, end) = (format!("select coalesce({condition}, false)"), Instant::now() + PATIENCE);
    while !session.query_one(&sql, &[]).await?.field::<bool>(0)? {
        if Instant::now() > end {
            return Err(Error::Deadline(PATIENCE).into());
        }
        sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}

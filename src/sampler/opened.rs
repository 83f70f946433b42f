//! A sampler's session and its queues, and the checks that say when to open them again.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use tokio::join;
use tokio::sync::watch;

use super::server_figures::{self, ReadOnlyDefault};
use super::standby;
use crate::config::{Sampling, Thresholds};
use crate::model::{Limits, Reading, Role, Server, Trouble};
use crate::postgres::{Conninfo, Error, Purpose, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, Found, Listing, Queue, QueueError};

/// How often the catalog is checked for queues that have come or gone, unless that would use more than
/// 1/[`LIST_SHARE`] of the time.
const LIST_EVERY: Duration = Duration::from_secs(5);
const LIST_SHARE: u32 = 100;
const LIST_AT_LEAST_EVERY: Duration = Duration::from_secs(30);
const QUEUES_CHANGED: &str = "the list of queues has changed";

#[derive(Clone, Debug)]
pub struct Setup {
    pub conninfo: Conninfo,
    /// Queues to read. Without any, all known queues in the database are read.
    pub profiles: Vec<Profile>,
    pub sampling: Sampling,
    pub thresholds: Thresholds,
    /// Limits of single queues and types.
    pub limits: Vec<Limits>,
    /// Reason why actions are off, from the command line or the configuration file.
    pub read_only: Option<String>,
    /// Replaces `profiles`, if a person may change them while pgwake runs.
    pub live_profiles: Option<watch::Receiver<Vec<Profile>>>,
}

impl Setup {
    /// All known queues, with the default settings.
    pub fn new(conninfo: Conninfo) -> Self {
        let (sampling, thresholds) = (Sampling::default(), Thresholds::default());
        let (profiles, limits) = (Vec::new(), Vec::new());
        Self { conninfo, profiles, sampling, thresholds, limits, read_only: None, live_profiles: None }
    }
}

/// An open session, the server's details, and the queues that were found.
pub(super) struct Opened {
    pub(super) session: Session,
    pub(super) server: Server,
    pub(super) queues: Vec<Queue>,
    read_only_default: Option<ReadOnlyDefault>,
    listing: Listing,
    pub(super) release_warnings: Vec<String>,
    /// The profiles that the queues were opened with.
    profiles: Vec<Profile>,
    live_profiles: Option<watch::Receiver<Vec<Profile>>>,
    pub(super) list_again_at: Instant,
}

impl Opened {
    /// Fails if a table has come or gone since the session started. Checks only every few seconds, unless `at_once`.
    pub(super) async fn ensure_same_tables(&mut self, at_once: bool) -> Result<(), Error> {
        if self.live_profiles.as_ref().is_some_and(|live| live.has_changed().unwrap_or(false)) {
            return Err(Error::Changed("a profile has changed"));
        }
        let began = Instant::now();
        if began < self.list_again_at && !at_once {
            return Ok(());
        }
        let listed = queue::list_queues(&self.session, &self.profiles).await;
        let pause = (began.elapsed() * LIST_SHARE).clamp(LIST_EVERY, LIST_AT_LEAST_EVERY);
        self.list_again_at = Instant::now() + pause;
        match listed {
            Ok(listing) if listing != self.listing => Err(Error::Changed(QUEUES_CHANGED)),
            Err(e) if e.is_session_lost() => Err(e),
            _ => Ok(()),
        }
    }

    /// Opens all queues once more. Fails if one has become readable, or if its channels or the figures that lack an index
    /// have changed.
    pub(super) async fn ensure_same_queues(&self) -> Result<(), Error> {
        let found = match queue::find_queues(&self.session, &self.profiles, &self.queues).await {
            Ok(found) => found.queues,
            Err(QueueError::Pg(e)) if e.is_session_lost() => return Err(e),
            Err(_) => return Ok(()),
        };
        for now in &found {
            let Some(before) = self.queues.iter().find(|queue| queue.name() == now.name()) else {
                return Err(Error::Changed(QUEUES_CHANGED));
            };
            if !now.missing_figures().has_same_indexes(before.missing_figures()) {
                return Err(Error::Changed("the indexes have changed"));
            }
            if now.missing_figures().knows_more_than(before.missing_figures()) {
                return Err(Error::Changed("the rows show how the table keeps its times"));
            }
            if now.channels().any(|channel| before.channels().all(|known| known != channel)) {
                return Err(Error::Changed("found a new wake-up channel"));
            }
        }
        Ok(())
    }

    /// Returns when a person has changed a profile.
    pub(super) async fn profiles_changed(&self) {
        let Some(mut live) = self.live_profiles.clone() else { return std::future::pending().await };
        if live.changed().await.is_err() {
            std::future::pending().await
        }
    }

    /// Fails if a standby was promoted, or a primary became a standby.
    pub(super) fn ensure_same_role(&self, in_recovery: bool) -> Result<(), Error> {
        match (self.server.role == Role::Standby, in_recovery) {
            (true, false) => Err(Error::Changed("the server was promoted")),
            (false, true) => Err(Error::Changed("the server became a standby")),
            _ => Ok(()),
        }
    }

    /// Whether new sessions are read-only. Stays current, because the sampler reconnects when the setting changes.
    pub(super) fn is_read_only(&self, at: DateTime<Utc>) -> Reading<bool> {
        match &self.read_only_default {
            _ if self.server.role == Role::Standby => Reading::unknown(standby::only_primary_knows()),
            Some(default) if default.is_only_for_this_role() => Reading::unknown(Trouble::NotApplicable(
                "this role is set to read-only, and others may not be".to_owned(),
            )),
            Some(default) => Reading::exact(default.is_on(), at),
            None => Reading::default(),
        }
    }

    /// Fails if default_transaction_read_only has changed.
    pub(super) async fn ensure_same_write_access(&self) -> Result<(), Error> {
        let now = match server_figures::read_only_default(&self.session).await {
            Ok(now) => now,
            Err(e) if e.is_session_lost() => return Err(e),
            Err(_) => return Ok(()),
        };
        match &self.read_only_default {
            Some(before) if now != *before => {
                Err(Error::Changed("default_transaction_read_only has changed, so pgwake connects again"))
            }
            _ => Ok(()),
        }
    }
}

/// `before` are the queues that were open until now: see [`queue::find_queues`].
pub(super) async fn open(setup: &Setup, before: &[Queue]) -> Result<Opened, QueueError> {
    let session = Session::connect(&setup.conninfo, Purpose::Stats).await?;
    let lock_limit = server_figures::lock_limit(setup.sampling.probe_timeout).as_millis().to_string();
    let limits = [("lock_timeout", lock_limit.as_str())];
    let (server, read_only_default, limited) = join!(
        server_figures::server(&session),
        server_figures::read_only_default(&session),
        session.set(&limits)
    );
    let ((version, _, in_recovery), read_only_default) = (server?, read_only_default.ok());
    limited?;
    let mut live_profiles = setup.live_profiles.clone();
    let profiles = live_profiles
        .as_mut()
        .map_or_else(|| setup.profiles.clone(), |live| live.borrow_and_update().clone());
    let Found { queues, listing } = queue::find_queues(&session, &profiles, before).await?;
    if queues.is_empty() {
        return Err(QueueError::NoQueue(crate::text::clean(&setup.conninfo.dbname)));
    }
    let release_warnings = queue::release_warnings(&session, &profiles).await;
    // Set the statement timeout only now, because opening the queues may take longer than it allows.
    let probe = setup.sampling.probe_timeout;
    server_figures::set_limits(&session, probe.as_millis(), server_figures::lock_limit(probe).as_millis())
        .await?;
    let read_only = setup.read_only.clone().or_else(|| {
        if in_recovery {
            return Some("this server is a standby".to_owned());
        }
        if read_only_default.as_ref().is_some_and(ReadOnlyDefault::is_on) {
            return Some("default_transaction_read_only is on".to_owned());
        }
        // actions are off only if they are off for every queue
        let mut why = queues.iter().map(Queue::why_read_only).collect::<Option<Vec<_>>>()?;
        (!why.is_empty()).then(|| why.remove(0))
    });
    let server = Server {
        address: match setup.conninfo.hosts.len() {
            1 => setup.conninfo.address(),
            _ => setup.conninfo.address_at(session.place()),
        },
        version,
        role: if in_recovery { Role::Standby } else { Role::Primary },
        read_only,
        pid: session.pid(),
        queues: queues.iter().map(Queue::facts).collect(),
        unlisted: listing.unlisted,
    };
    let list_again_at = Instant::now() + LIST_EVERY;
    Ok(Opened {
        session,
        server,
        queues,
        read_only_default,
        listing,
        release_warnings,
        profiles,
        live_profiles,
        list_again_at,
    })
}

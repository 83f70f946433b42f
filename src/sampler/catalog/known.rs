//! What a sampler finds out once about a database: the server's details, and the queues.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use futures_util::future::try_join_all;
use tokio::join;

use super::unknown_tables::KnownQueues;
use crate::model::{Reading, Role, Server, Trouble, describe_unlisted};
use crate::postgres::{Error, Session};
use crate::queue::profile::Profile;
use crate::queue::{self, BATCH, CatalogStamp, Found, Queue, QueueError, Skipped};
use crate::sampler::reads::server_figures::{self, ReadOnlyDefault};
use crate::sampler::setup::Setup;

pub(in crate::sampler) struct Known {
    pub server: Server,
    pub queues: Vec<Queue>,
    pub read_only_default: Result<ReadOnlyDefault, Trouble>,
    /// The catalog just before the search. `None` if it couldn't be read, or if the search should be repeated.
    pub stamp: Option<CatalogStamp>,
    /// Whether the search has met a lock.
    pub(super) is_provisional: bool,
    pub skipped: Vec<Skipped>,
    /// Whether the user has named the profiles.
    pub has_profiles: bool,
    release_warnings: Vec<String>,
}

/// The server plans each partition by itself, however few rows a statement reads.
const PLANNING_PER_PARTITION: Duration = Duration::from_millis(4);
const LONGEST_PLANNING: Duration = Duration::from_millis(1_500);
/// The plans of so many partitions fit into any usual limit.
const FEW_PARTITIONS: u32 = 50;

/// Gives a session the short time limits of a pass over these queues.
pub(in crate::sampler) fn limit_passes(session: &Session, probe: Duration, queues: &[Queue]) {
    let partitions = queues.iter().map(Queue::partitions).max().unwrap_or(0);
    let planning =
        (PLANNING_PER_PARTITION * partitions.saturating_sub(FEW_PARTITIONS)).min(LONGEST_PLANNING);
    let statement = probe + planning;
    let lock = server_figures::lock_limit(probe);
    server_figures::set_limits(session, statement.as_millis(), lock.as_millis());
}

/// Gives a session the limits of a search for queues, which may take longer than a pass allows. The server gives up before
/// pgwake does, so that the session stays usable.
pub(in crate::sampler) async fn limit_search(session: &Session, probe: Duration) -> Result<(), Error> {
    let lock_limit = server_figures::lock_limit(probe).as_millis().to_string();
    session
        .set(&[
            ("lock_timeout", &lock_limit),
            ("statement_timeout", "'9s'"),
            ("enable_bitmapscan", "default"),
            ("enable_seqscan", "default"),
        ])
        .await
}

impl Known {
    /// `before` are the queues that were open until now.
    pub(super) async fn find(
        session: &Session,
        setup: &Setup,
        profiles: &[Profile],
        before: &[Queue],
    ) -> Result<Self, QueueError> {
        let (server, read_only_default, found, release_warnings) = join!(
            biased;
            server_figures::server(session),
            server_figures::read_only_default(session, None),
            Box::pin(queue::find_queues(session, profiles, before)),
            Box::pin(queue::release_warnings(session, profiles)),
        );
        let (version, _, in_recovery) = server?;
        let read_only_default = read_only_default.map_err(|e| e.trouble());
        let Found { mut queues, skipped, unlisted, is_provisional, .. } = found?;
        if !setup.is_for_list {
            for queue in &mut queues {
                Box::pin(queue.read_doubted_times(session)).await?;
            }
        }
        let read_only = setup.read_only.clone().or_else(|| {
            if in_recovery {
                return Some("this server is a standby".to_owned());
            }
            if read_only_default.as_ref().is_ok_and(ReadOnlyDefault::is_on) {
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
            unlisted,
            denied: Vec::new(),
            unread: Vec::new(),
            why_unencrypted: session.privacy().why_fell_back.clone(),
        };
        let mut known = Self {
            server,
            queues,
            read_only_default,
            stamp: None,
            is_provisional,
            skipped: Vec::new(),
            has_profiles: profiles.iter().any(|profile| !profile.optional),
            release_warnings,
        };
        for queue in skipped {
            known.add_skipped(queue);
        }
        Ok(known)
    }

    pub(in crate::sampler) fn ensure_any_queue(&self, setup: &Setup) -> Result<(), QueueError> {
        if self.queues.is_empty() {
            return Err(QueueError::NoQueue(crate::text::clean(&setup.conninfo.dbname)));
        }
        Ok(())
    }

    pub(in crate::sampler) fn known_queues(&self) -> KnownQueues {
        KnownQueues { open: self.queues.clone(), skipped: self.skipped.clone() }
    }

    pub(super) fn add_skipped(&mut self, queue: Skipped) {
        let unread = queue.unread();
        if unread.is_denied {
            self.server.denied.push(unread.name.clone());
        }
        self.server.unread.push(unread);
        self.skipped.push(queue);
    }

    /// Warnings about queues that couldn't be opened.
    pub(in crate::sampler) fn unopened(&self, session: &Session) -> Vec<String> {
        Skipped::warnings(&self.skipped, session.left_out())
    }

    /// Warnings about all queues that aren't read, and about unsupported releases of libraries.
    pub(in crate::sampler) fn left_out(&self, session: &Session) -> Vec<String> {
        let mut lines = self.unopened(session);
        lines.extend(describe_unlisted(self.server.unlisted));
        lines.extend_from_slice(&self.release_warnings);
        lines
    }

    /// The names of the queues whose rows now call for another time zone. `until` says how long to wait for a queue's
    /// new rows.
    pub(in crate::sampler) async fn in_other_zones(
        &self,
        session: &Session,
        until: impl Fn(&Queue) -> Instant,
    ) -> Result<Vec<String>, Error> {
        let mut names = Vec::new();
        for batch in self.queues.chunks(BATCH) {
            let looks = try_join_all(batch.iter().map(|queue| queue.has_other_zone(session, until(queue))));
            for (queue, has_other_zone) in batch.iter().zip(looks.await?) {
                if has_other_zone {
                    names.push(queue.name().to_owned());
                }
            }
        }
        Ok(names)
    }

    /// Whether new sessions are read-only. Stays current, because the sampler reconnects when the setting
    /// changes.
    pub(in crate::sampler) fn is_read_only(&self, at: DateTime<Utc>) -> Reading<bool> {
        match &self.read_only_default {
            _ if self.server.role == Role::Standby => Reading::unknown(Trouble::only_primary()),
            Ok(default) if default.is_only_for_this_role() => Reading::unknown(Trouble::NotApplicable(
                "this role is set to read-only, and others may not be".to_owned(),
            )),
            Ok(default) => Reading::exact(default.is_on(), at),
            Err(why) => Reading::unknown(why.clone()),
        }
    }
}

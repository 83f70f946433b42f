//! Watches the tables without a profile for `check` and the exporter. They get a session and a watch of their own, so that they can't
//! change what is said about the known queues, or when.

use std::convert::Infallible;
use std::future::pending;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::state::State;
use crate::cli::options::hints;
use crate::cli::{Options, first_contact, print_warnings};
use crate::diagnosis::views::found_tables::{how_to_leave_out, needs_longer_look};
use crate::model::Trouble;
use crate::postgres::{Error, Slots};
use crate::queue::QueueError;
use crate::queue::profile::Profile;
use crate::sampler::unknown_tables::{Guessed, KnownQueues};
use crate::sampler::{LoneRunner, Sampler, Setup};
use crate::text::{clean, quote_shell};

/// A migration changes the catalog many times.
const SHORTEST_PAUSE: Duration = Duration::from_secs(10);
/// New rows may show that a table is a queue.
const LONGEST_PAUSE: Duration = Duration::from_secs(600);

pub(super) struct FoundTables {
    /// That of the known queues.
    setup: Setup,
    slots: Slots,
    known: watch::Receiver<KnownQueues>,
    state: Arc<State>,
    /// The guesses that were opened last.
    opened: Mutex<Vec<Profile>>,
    /// The options with which another command reaches this database.
    same_database: String,
    profile_folder: Option<PathBuf>,
}

impl FoundTables {
    /// `None` if the user has named the queues.
    pub(super) fn beside(known: &Sampler, options: &Options, state: Arc<State>) -> Option<Self> {
        let setup = known.setup();
        first_contact::is_search(&options.connect, &setup.profiles).then(|| Self {
            setup: setup.clone(),
            slots: known.slots(),
            known: known.searches(),
            state,
            opened: Mutex::default(),
            same_database: hints::same_database(&options.connect, &setup.conninfo, &setup.conninfo.dbname),
            profile_folder: options.config.folder("profiles"),
        })
    }

    /// Says how to get pages for the table of this queue, and how to leave it out.
    pub(super) fn advice(&self, queue: &str) -> String {
        let table =
            self.opened.lock().iter().find(|profile| profile.name == queue).map(Profile::typed_table);
        let folder = self.profile_folder.as_ref().map(|folder| format!(" in {}", folder.display()));
        clean(&format!(
            "to page for it, save its profile{}: pgwake profile suggest{} {} · to leave it out, set {}",
            folder.unwrap_or_default(),
            self.same_database,
            quote_shell(table.as_deref().unwrap_or(queue)),
            how_to_leave_out(queue)
        ))
    }

    /// Takes samples until it's clear which tables warn.
    pub(super) async fn look(&self) {
        let look = async {
            let profiles = self.search().await?.profiles;
            if profiles.is_empty() {
                return Ok(());
            }
            self.open(profiles).await?.look(|| !needs_longer_look(&self.state.watch())).await
        };
        if let Err(error) = Box::pin(look).await {
            warn_of(&error);
        }
    }

    /// Watches until the future is dropped, and follows the tables that come and go.
    pub(super) async fn keep_watching(&self) -> Infallible {
        let mut profiles = Vec::new();
        let mut pause = Duration::ZERO;
        loop {
            let watched = profiles;
            tokio::select! {
                others = Box::pin(self.wait_for_others(&watched, pause)) => (profiles, pause) = (others, SHORTEST_PAUSE),
                Err(error) = Box::pin(self.watch(watched.clone())) => {
                    warn_of(&error);
                    sleep(SHORTEST_PAUSE * 6).await;
                    (profiles, pause) = (Vec::new(), Duration::ZERO);
                }
            }
        }
    }

    /// Returns once a search finds other tables than the `watched` ones. Without a `pause`, the first search begins at once.
    async fn wait_for_others(&self, watched: &[Profile], mut pause: Duration) -> Vec<Profile> {
        let mut known = self.known.clone();
        known.mark_unchanged();
        let mut is_due = pause.is_zero();
        loop {
            sleep(std::mem::replace(&mut pause, SHORTEST_PAUSE)).await;
            if !is_due {
                _ = timeout(LONGEST_PAUSE, known.changed()).await;
            }
            known.mark_unchanged();
            // The known queues report a lost connection.
            let Ok(Guessed { profiles, tables }) = self.search().await else {
                is_due = true;
                continue;
            };
            is_due = tables.unread.iter().any(|(_, why)| why.trouble() == Trouble::Locked);
            let is_watched = |table: &String| watched.iter().any(|profile| profile.typed_table() == *table);
            let lacks_watched = tables.unread.iter().any(|(table, _)| is_watched(table));
            if !lacks_watched && !have_same_tables(&profiles, watched) {
                return profiles;
            }
        }
    }

    async fn watch(&self, profiles: Vec<Profile>) -> Result<Infallible, QueueError> {
        if profiles.is_empty() {
            self.state.watch().set_queues(&[]);
        } else {
            let runner = self.open(profiles.clone()).await?;
            for Profile { name, .. } in &profiles {
                print_warnings(&[format!(
                    "{name} has no profile, so it only warns · {}",
                    self.advice(name)
                )]);
            }
            runner.run().await;
        }
        pending().await
    }

    async fn search(&self) -> Result<Guessed, Error> {
        let known = self.known.borrow().clone();
        first_contact::search_beside(&self.setup, &self.slots, &known).await
    }

    async fn open(&self, mut profiles: Vec<Profile>) -> Result<LoneRunner, QueueError> {
        // Otherwise, pgwake's own queues would be opened, too.
        for profile in &mut profiles {
            profile.optional = false;
        }
        self.opened.lock().clone_from(&profiles);
        let (guesses, live) = watch::channel(profiles.clone());
        let setup = Setup { profiles, live_profiles: Some(live), ..self.setup.clone() };
        let mut sampler = Box::pin(Sampler::connect_sharing(setup, self.slots.clone())).await?;
        sampler.revise_guesses_in(guesses);
        sampler.read_as_found_tables();
        Ok(LoneRunner::start(sampler, self.state.clone()))
    }
}

fn have_same_tables(one: &[Profile], other: &[Profile]) -> bool {
    one.len() == other.len() && one.iter().all(|own| other.iter().any(|it| it.relation() == own.relation()))
}

fn warn_of(error: &QueueError) {
    print_warnings(&[format!("can't read the tables without a profile: {error}")]);
}

/// Runs the look at the `known` queues and that at the found tables together. The second gets `patience` from its start, or as
/// long as the first takes.
pub(super) async fn look_beside<T>(
    known: impl Future<Output = T>,
    found: Option<&FoundTables>,
    patience: Duration,
) -> T {
    let Some(found) = found else { return known.await };
    let (has_ended, mut ended) = watch::channel(false);
    let known = async {
        let outcome = known.await;
        has_ended.send_replace(true);
        outcome
    };
    let found = async {
        let time_is_up = async {
            sleep(patience).await;
            _ = ended.wait_for(|has_ended| *has_ended).await;
        };
        tokio::select! {
            () = found.look() => {}
            () = time_is_up => {
                if found.state.watch().newest().next().is_none() {
                    print_warnings(&["the tables without a profile weren't read in time".to_owned()]);
                }
            }
        }
    };
    tokio::join!(biased; known, found).0
}

/// How long a look waits for the found tables. They take about three times the round trips of `opening` the known queues.
pub(super) fn patience(setup: &Setup, opening: Duration) -> Duration {
    setup.sampling.probe_timeout.saturating_mul(4).saturating_add(opening * 3)
}

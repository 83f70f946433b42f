//! Replaces the unsaved guesses that new rows contradict. All sessions of the watch then open their queues again.

use tokio::sync::watch;

use super::follower::Catalog;
use super::guess_watch::{GuessWatch, Suspect};
use super::known::{limit_passes, limit_search};
use super::queue_changes::guessed_again;
use crate::model::{Note, Sample};
use crate::postgres::{Error, Session};
use crate::queue::Revision;
use crate::queue::profile::Profile;
use crate::sampler::setup::Setup;

#[derive(Default)]
pub(in crate::sampler) struct NewGuesses {
    /// The sender for [`Setup::live_profiles`].
    pub profiles: watch::Sender<Vec<Profile>>,
    watch: GuessWatch,
}

impl NewGuesses {
    /// Returns whether it has replaced a guess, so that these samples are out of date.
    pub(in crate::sampler) async fn follow(
        &mut self,
        session: &Session,
        catalog: &mut Catalog,
        setup: &Setup,
        samples: &[Sample],
    ) -> Result<bool, Error> {
        let mut has_replaced = false;
        for Suspect { queue, seen } in self.watch.suspects(&catalog.known.queues, samples) {
            let is_its_guess = |profile: &&Profile| profile.name == queue.name() && profile.is_guessed();
            let Some(given) = catalog.searcher.profiles.iter().find(is_its_guess) else { continue };
            limit_search(session, setup.sampling.probe_timeout).await?;
            let found = Box::pin(Revision::find(session, given, queue.profile(), &seen)).await;
            limit_passes(session, setup.sampling.probe_timeout, &catalog.known.queues);
            let note = match found {
                Ok(None) => continue,
                Ok(Some(Revision { profile, news })) => {
                    self.watch.forget_words(queue.name());
                    if !self.replace(given, profile) {
                        continue;
                    }
                    has_replaced = true;
                    guessed_again(&queue, &news)
                }
                Err(error) if error.is_session_lost() => return Err(error),
                Err(error) => Note {
                    warn: true,
                    text: format!("{}: can't check the guess against new rows: {error}", queue.name()),
                },
            };
            catalog.notes.push(note);
        }
        Ok(has_replaced)
    }

    /// Returns false if a person has changed or saved the profile meanwhile.
    fn replace(&self, old: &Profile, new: Profile) -> bool {
        self.profiles.send_if_modified(|all| {
            let Some(place) = all.iter_mut().find(|profile| **profile == *old) else { return false };
            *place = new;
            true
        })
    }
}

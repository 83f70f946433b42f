//! The first connection of a watch: how long it waits for the server, and whether it falls back on guessed tables.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::cli::options::password;
use crate::cli::{Connect, Failure, first_contact, open_sampler, print_err};
use crate::postgres::Backoff;
use crate::queue::Draft;
use crate::queue::profile::Profile;
use crate::sampler::{Sampler, Setup};

/// Somebody is waiting, and a free connection may be gone again soon.
const LONGEST_PAUSE_WHILE_BUSY: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Waits {
    Never,
    /// While the server is full or starting up.
    WhileBusy,
    /// Whatever is wrong.
    Always,
}

/// When tables that look like queues are watched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Guesses {
    Never,
    WithoutQueue,
    /// Also beside known queues, unless the user has named one.
    BesideKnownQueues,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::cli) struct Start {
    pub waits: Waits,
    pub guesses: Guesses,
}

pub(in crate::cli) struct Started {
    pub sampler: Sampler,
    /// Replaces the profiles of the running watch.
    pub profiles: watch::Sender<Vec<Profile>>,
    /// The tables that were recognized, if pgwake has looked for any.
    pub recognized: Option<Vec<Draft>>,
}

impl Start {
    pub(in crate::cli) async fn connect(
        self,
        connect: &Connect,
        mut setup: Setup,
    ) -> Result<Started, Failure> {
        let (profiles, live) = watch::channel(setup.profiles.clone());
        setup.live_profiles = Some(live);
        let mut recognized = None;
        let mut backoff = Backoff::default();
        let mut last_error = None;
        loop {
            let failure = match Box::pin(open_sampler(&setup)).await {
                Ok(mut sampler) => {
                    if self.guesses == Guesses::BesideKnownQueues && recognized.is_none() {
                        let known = setup.profiles.len();
                        recognized =
                            Box::pin(first_contact::add_guesses_beside(connect, &mut setup, &sampler))
                                .await;
                        if setup.profiles.len() > known {
                            profiles.send_replace(setup.profiles.clone());
                            continue;
                        }
                    }
                    sampler.revise_guesses_in(profiles.clone());
                    return Ok(Started { sampler, profiles, recognized });
                }
                Err(failure) => failure,
            };
            if self.guesses != Guesses::Never && recognized.is_none() && failure.may_guess {
                recognized =
                    Some(Box::pin(first_contact::add_guesses(connect, &mut setup, failure)).await?.drafts);
                profiles.send_replace(setup.profiles.clone());
                continue;
            }
            let pause = match self.waits {
                Waits::Always => backoff.next_pause(),
                Waits::WhileBusy if failure.is_server_busy => {
                    backoff.next_pause().min(LONGEST_PAUSE_WHILE_BUSY)
                }
                // A server that's starting up doesn't get as far as asking for a password.
                Waits::WhileBusy
                    if failure.wants_password && !connect.password && last_error.take().is_some() =>
                {
                    password::ask_if_needed(connect, &mut setup.conninfo)?;
                    continue;
                }
                Waits::WhileBusy | Waits::Never => return Err(failure),
            };
            if last_error.as_ref() != Some(&failure.line) {
                last_error = Some(failure.line.clone());
                let line = Box::pin(first_contact::explain(connect, failure)).await.in_one_line();
                if self.waits == Waits::Always {
                    print_err(format_args!("pgwake: {line}; trying again"));
                } else {
                    print_err(format_args!("pgwake: {line}"));
                    print_err("pgwake: waiting for a connection; Ctrl-C gives up");
                }
            }
            sleep(pause).await;
        }
    }
}

/// For a verdict, `--queue` may name a table even beside a library, unless that has such a named queue.
pub(super) async fn prefer_table(mut sampler: Sampler) -> Sampler {
    let by_table = sampler.setup().profiles.iter().filter(|profile| profile.is_chosen_by_table());
    let profiles = Vec::from_iter(by_table.cloned());
    if profiles.is_empty() || !Box::pin(sampler.lacks_chosen_name()).await {
        return sampler;
    }
    let setup = Setup { profiles, live_profiles: None, ..sampler.setup().clone() };
    Box::pin(open_sampler(&setup)).await.unwrap_or(sampler)
}

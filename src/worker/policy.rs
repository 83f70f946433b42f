//! How a worker behaves on an application's table, where it's a guest. `w` and `pgwake work` both get that from here.

#[cfg(feature = "program")]
use crate::config::{Handling, WorkerSettings};
use crate::model::LikelyHarm;

/// The default is that of an embedded worker, whose program has chosen its settings.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Policy {
    pub concurrency: Concurrency,
    /// Whether it looks at the table every second, until it has heard a wake-up.
    pub polls: bool,
    pub brake: Brake,
    pub refuses: Refuses,
    /// Whether row security is meant to give it only some of the jobs.
    pub expects_hidden_jobs: bool,
}

/// The differences from the application's rows at which a worker doesn't start, although each might be intended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Refuses {
    /// The dashboard asks instead.
    Nothing,
    /// The other differences depend on the rows of the moment, and a service must be able to restart.
    #[default]
    CancelMarks,
    AllHarms,
}

impl Refuses {
    pub(super) fn includes(self, harm: &LikelyHarm) -> bool {
        self == Self::AllHarms || self == Self::CancelMarks && harm.is_cancel_mark
    }
}

/// Where the setting `concurrency` counts on hand-written tables. Elsewhere, jobs run one at a time and keep their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Concurrency {
    Nowhere,
    #[default]
    WithoutRowLocks,
    /// A person has asked for it just now.
    Everywhere,
}

/// When failures stop a worker, so that a broken command doesn't use up the application's attempts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Brake {
    #[default]
    None,
    /// After five failed runs in a row, in the queue or in one type, and when five jobs have failed for good.
    Drain,
    /// It pauses after five different jobs have failed with no success between them, and stops once five of the
    /// jobs that it then tries have failed for good.
    Service,
}

#[cfg(feature = "program")]
impl Policy {
    /// `jobs_at_once` is what a person has asked for, with `--concurrency` or in the dialog. It goes into `settings`.
    pub(crate) fn of_guest(
        brake: Brake,
        handling: &Handling,
        jobs_at_once: Option<usize>,
        settings: &mut WorkerSettings,
    ) -> Self {
        let concurrency = match jobs_at_once {
            None if handling.is_concurrency_set => Concurrency::WithoutRowLocks,
            None | Some(1) => Concurrency::Nowhere,
            Some(jobs) => {
                settings.concurrency = jobs;
                Concurrency::Everywhere
            }
        };
        Self {
            concurrency,
            polls: !handling.is_fallback_set,
            brake,
            refuses: Refuses::default(),
            expects_hidden_jobs: handling.expects_hidden_jobs,
        }
    }
}

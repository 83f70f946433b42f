//! The kinds of findings. A kind decides the general advice, and which limit would make the problem normal.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Many jobs wait, or they wait for long.
    Backlog,
    /// The jobs of some types wait, while others run.
    UnservedType,
    /// A few old jobs wait, which nobody seems to miss.
    Leftovers,
    /// No claim can take these jobs.
    Unclaimable,
    /// No work gets done, for a reason that isn't known.
    Standstill,
    NoWorker,
    Failures,
    LongRun,
    MissingJob,
    /// It names a fault of its own, such as a lock, so no general advice or limit fits.
    Specific,
}

/// The alerts of one story fire and end in the same incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Story {
    /// Jobs wait or are stuck.
    Flow,
    /// Jobs fail. This and the next may also last for days, beside other incidents.
    Failures,
    Leftovers,
    /// An alert with this name, which says nothing about the jobs.
    Own(&'static str),
}

impl Kind {
    /// What to check if no key helps, because the fault isn't in the database.
    pub(crate) fn outside_check(self) -> Option<&'static str> {
        Some(match self {
            Self::UnservedType | Self::Leftovers => {
                "Check that a worker for these jobs is deployed, and which queues and types it serves."
            }
            Self::Backlog => {
                "Check how many workers run, and whether something that they call has become slow."
            }
            Self::Failures => "Check the last deploy, and the services that these jobs call.",
            Self::NoWorker | Self::Standstill => "Check that the worker processes run, and read their log.",
            Self::Unclaimable | Self::LongRun | Self::MissingJob | Self::Specific => return None,
        })
    }
}

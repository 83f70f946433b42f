//! The one function that sets a finding's level: [`Policy::reason`]. All other code only collects the facts of its [`Case`].

use crate::diagnosis::harm::Harm;
use crate::model::text_enum;

text_enum! {
    word:
    /// How serious something is. Unknown is never ok.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Level {
        Ok = "ok",
        Unknown = "unknown",
        Warn = "warning",
        Critical = "critical",
    }
}

impl Level {
    /// Exit code of `pgwake check`.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Ok => 0,
            Self::Warn => 1,
            Self::Critical => 2,
            Self::Unknown => 3,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis) enum Policy {
    /// Damage to the jobs, whatever its cause.
    Harm(Harm),
    /// A fault of the server or the table.
    CriticalByItself,
    /// It keeps all jobs waiting, as a deploy does for a moment. Its alert fires only once it's critical.
    Cause,
    /// Its alert only warns, even while its row explains a harm.
    Warning,
    /// It says that the figures can't be trusted.
    Doubt,
}

/// What's known about a finding that holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::diagnosis) struct Case {
    pub is_young: bool,
    /// Seconds until it's no longer young, if that's known.
    pub ripe_in_s: Option<u64>,
    pub explains: Option<Harm>,
    pub has_warning_symptom: bool,
    /// No deploy explains that.
    pub never_had_worker: bool,
    /// Whether work has been owed for the user's own `broken_for`.
    pub is_beyond_broken_for: bool,
    pub alert_fires: bool,
    /// A fault of the table that may be over before anybody could help, as in a migration.
    pub is_brief: bool,
}

text_enum! {
    word:
    /// Why a verdict has its level.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Reason {
        Stopped = "work-stopped",
        VeryLate = "jobs-very-late",
        Broken = "jobs-broken",
        CriticalByItself = "critical-by-itself",
        NeverHadWorker = "never-had-worker",
        BrokenFor = "broken-for",
        AlertStillFires = "alert-still-fires",
        Disconnected = "disconnected",
        NoHarmYet = "no-harm-yet",
        Recovering = "recovering",
        LacksEvidence = "lacks-evidence",
        TooYoung = "too-young",
        NothingFound = "nothing-found",
    }
}

impl Policy {
    pub(in crate::diagnosis) fn reason(self, case: Case) -> Reason {
        match (self, case.explains) {
            (Self::CriticalByItself, None) if case.is_brief && !case.alert_fires => Reason::NoHarmYet,
            (Self::CriticalByItself, _) => Reason::CriticalByItself,
            (Self::Harm(harm), _) | (_, Some(harm)) => match harm {
                Harm::Stopped => Reason::Stopped,
                Harm::VeryLate => Reason::VeryLate,
                Harm::Broken => Reason::Broken,
            },
            (Self::Cause, _) if case.never_had_worker => Reason::NeverHadWorker,
            (Self::Cause, _) if case.is_beyond_broken_for => Reason::BrokenFor,
            (Self::Cause, _) if case.alert_fires => Reason::AlertStillFires,
            _ if case.is_young && !case.has_warning_symptom && !case.alert_fires => Reason::TooYoung,
            (Self::Doubt, _) => Reason::LacksEvidence,
            (Self::Cause | Self::Warning, _) => Reason::NoHarmYet,
        }
    }

    pub(in crate::diagnosis) const fn level_of_alert(self) -> Level {
        match self {
            Self::Harm(_) | Self::CriticalByItself | Self::Cause => Level::Critical,
            Self::Warning => Level::Warn,
            Self::Doubt => Level::Unknown,
        }
    }
}

impl Reason {
    pub(crate) fn level(self) -> Level {
        match self {
            Self::Stopped
            | Self::VeryLate
            | Self::Broken
            | Self::CriticalByItself
            | Self::NeverHadWorker
            | Self::BrokenFor
            | Self::AlertStillFires
            | Self::Disconnected => Level::Critical,
            Self::NoHarmYet | Self::Recovering => Level::Warn,
            Self::LacksEvidence => Level::Unknown,
            Self::TooYoung | Self::NothingFound => Level::Ok,
        }
    }
}

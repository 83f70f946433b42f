//! The changes that may end a problem. A finding lists its own, and a row keeps those that its evidence supports.
//!
//! The best comes first. The headline, the details, the hints and the runbook all show that list.

use crate::config::keys::Action;
use crate::diagnosis::state::facts::Facts;
use crate::model::JobAction;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Remedy {
    /// End the session that blocks the queue, and does nothing.
    EndSession,
    StartWorker,
    Wake,
    Pause,
    Release,
    Retry,
    RunNow,
    Postpone,
    GiveUp,
}

impl Remedy {
    pub(crate) fn key(self) -> Action {
        match self {
            Self::EndSession => Action::Terminate,
            Self::StartWorker => Action::Worker,
            Self::Wake => Action::Wake,
            Self::Pause => Action::Pause,
            Self::Release => Action::Job(JobAction::Release),
            Self::Retry => Action::Job(JobAction::Retry),
            Self::RunNow => Action::Job(JobAction::RunNow),
            Self::Postpone => Action::Job(JobAction::Postpone),
            Self::GiveUp => Action::Job(JobAction::GiveUp),
        }
    }
}

pub(in crate::diagnosis) fn can_pause(facts: Facts<'_>) -> bool {
    !facts.sample.ways.refuses_pause
}

pub(in crate::diagnosis) fn can_give_up_running(facts: Facts<'_>) -> bool {
    !facts.sample.ways.refuses_running_give_up
}

pub(in crate::diagnosis) fn can_run_overdue(facts: Facts<'_>) -> bool {
    facts.sample.ways.run_now_moves
}

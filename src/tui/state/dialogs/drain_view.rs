//! The dialog that starts a worker on a hand-written table: what it would do, one job, and then the rest.

use super::outcome::{Outcome, close_on_any_leave};
use crate::config::keys::Key;
use crate::model::{FirstJob, Intent, UnrecordedFailure, WorkReview};

#[derive(Clone, Debug, PartialEq)]
pub struct DrainView {
    pub(in crate::tui) queues: Vec<String>,
    /// The hand-written ones among them.
    pub(in crate::tui) tables: Vec<String>,
    pub(in crate::tui) stage: DrainStage,
    pub(in crate::tui) top: usize,
    pub(in crate::tui) shows_notes: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::tui) enum DrainStage {
    Reading,
    Reviewed(Vec<WorkReview>),
    Refused(String),
    Trying,
    Tried(FirstJob),
    /// The worker has stopped at this job.
    Failed {
        job: UnrecordedFailure,
        is_trial: bool,
    },
}

impl DrainView {
    pub(in crate::tui::state) fn enter(&mut self, stage: DrainStage) {
        self.stage = stage;
        self.top = 0;
    }

    /// Enter goes on with all jobs only after one was done.
    pub(super) fn key(&mut self, key: Key) -> Outcome {
        if let DrainStage::Failed { job, is_trial } = self.stage.clone() {
            return match key {
                Key::Char('s') if is_trial => {
                    self.enter(DrainStage::Trying);
                    Outcome::Send(Intent::SkipJob { job, queues: self.tables.clone(), is_trial })
                }
                Key::Char('s') => {
                    Outcome::CloseAndSend(Intent::SkipJob { job, queues: self.queues.clone(), is_trial })
                }
                Key::Esc | Key::Char('n' | 'q') => Outcome::Close,
                _ => Outcome::Unused,
            };
        }
        let asks = matches!(self.stage, DrainStage::Reviewed(_) | DrainStage::Tried(_));
        let is_proven = matches!(&self.stage, DrainStage::Tried(job) if job.is_done);
        let start = Outcome::CloseAndSend(Intent::StartWorker { queues: self.queues.clone() });
        match key {
            _ if matches!(self.stage, DrainStage::Refused(_)) => close_on_any_leave(key),
            Key::Char('i') if matches!(self.stage, DrainStage::Reviewed(_)) => {
                self.shows_notes = !self.shows_notes;
                Outcome::Stay
            }
            Key::Char('a') if asks => start,
            Key::Enter | Key::Char('y') if is_proven => start,
            Key::Enter | Key::Char('y' | 'o') if asks => {
                self.enter(DrainStage::Trying);
                Outcome::Send(Intent::TryOneJob { queues: self.tables.clone() })
            }
            Key::Esc | Key::Char('n' | 'q') => Outcome::Close,
            _ if !asks => Outcome::TooEarly,
            _ => Outcome::Unused,
        }
    }
}

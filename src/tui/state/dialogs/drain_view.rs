//! The dialog that starts a worker on a hand-written table, in three steps: check and type the command, one job, all.

use super::command_view::CommandView;
use super::drain_plan::{DrainPlan, PlanLine};
use super::outcome::{Outcome, close_on_any_leave};
use crate::config::keys::Key;
use crate::model::{FailedRuns, FirstJob, Intent, LeftOut, UnrecordedFailure};
use crate::tui::state::editor::Cursor;

const PAGE: usize = 10;

#[derive(Clone, Debug, PartialEq)]
pub struct DrainView {
    pub(in crate::tui) queues: Vec<String>,
    /// The hand-written ones among them.
    pub(in crate::tui) tables: Vec<String>,
    pub(in crate::tui) stage: DrainStage,
    pub(in crate::tui) plan: DrainPlan,
    pub(in crate::tui) top: usize,
    /// Whether the first step was confirmed for all jobs, and not for one.
    pub(super) runs_all: bool,
}

/// A key only chooses the next stage. `drain_steps.rs` sends what that stage needs, and takes the answers.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::tui) enum DrainStage {
    Unread,
    Reading,
    /// The first step.
    Reviewed,
    /// A person wants to change this line, in the dialog about the table.
    Changing(PlanLine),
    /// The worker's writes can harm a job. Only a key of its own goes on.
    Differs,
    Confirmed,
    CheckingCommand,
    Saving,
    Refused(String),
    Trying,
    Tried(FirstJob),
    /// The worker has stopped at this job.
    Failed {
        job: UnrecordedFailure,
        is_trial: bool,
    },
    /// The worker has stopped after failures in a row.
    KeepsFailing(FailedRuns),
    GoingOn {
        runs: FailedRuns,
        left_out: Option<LeftOut>,
    },
    /// The worker has stopped, because the profile doesn't say when a job has failed for good.
    FailedWithoutRule(FailedRuns),
    AskingForRule,
}

impl DrainView {
    pub(in crate::tui::state) fn new(plan: DrainPlan, queues: Vec<String>, tables: Vec<String>) -> Self {
        Self { queues, tables, stage: DrainStage::Unread, plan, top: 0, runs_all: false }
    }

    pub(in crate::tui::state) fn enter(&mut self, stage: DrainStage) {
        self.stage = stage;
        self.top = 0;
    }

    /// Whether letters and arrows belong to the lines of the first step.
    pub(super) fn is_editing(&self) -> bool {
        self.stage == DrainStage::Reviewed
    }

    /// Whether the first step offers to run all jobs at once. A new profile and a typed command get a trial.
    pub(in crate::tui) fn may_skip_trial(&self) -> bool {
        self.plan.command.is_none() && self.plan.proposal.is_none()
    }

    /// Returns whether the command's field is there.
    pub(in crate::tui::state) fn edit_command(&mut self, edit: impl FnOnce(&mut CommandView)) -> bool {
        let is_editing = self.is_editing();
        let Some(command) = self.plan.command.as_mut().filter(|_| is_editing) else { return false };
        edit(command);
        self.plan.trouble = command.trouble.take();
        self.plan.line = PlanLine::Command;
        true
    }

    pub(super) fn key(&mut self, key: Key) -> Outcome {
        match self.stage.clone() {
            DrainStage::Reviewed => self.plan_key(key),
            DrainStage::Tried(_)
            | DrainStage::Failed { .. }
            | DrainStage::KeepsFailing(_)
            | DrainStage::FailedWithoutRule(_)
                if key == Key::Char('c') =>
            {
                self.enter(DrainStage::Unread);
                Outcome::Stay
            }
            DrainStage::Refused(_) if key == Key::Char('c') && self.tables.len() == 1 => {
                self.enter(DrainStage::Changing(PlanLine::Takes));
                Outcome::Stay
            }
            DrainStage::Refused(_) => close_on_any_leave(key),
            _ if key == Key::Esc => Outcome::Close,
            DrainStage::Differs => {
                match key {
                    Key::Char('i') => self.enter(DrainStage::Confirmed),
                    Key::Char('c') => self.enter(DrainStage::Unread),
                    _ => return Outcome::Unused,
                }
                Outcome::Stay
            }
            DrainStage::Tried(job) => self.tried_key(key, job.is_done),
            DrainStage::Failed { job, is_trial } => self.failed_key(key, job, is_trial),
            DrainStage::KeepsFailing(runs) => self.streak_key(key, runs),
            DrainStage::FailedWithoutRule(_) => match key {
                Key::Char('t') => {
                    self.enter(DrainStage::AskingForRule);
                    Outcome::Stay
                }
                Key::Char('n' | 'q') => Outcome::Close,
                _ => Outcome::Unused,
            },
            DrainStage::Trying if matches!(key, Key::Char('n' | 'q')) => Outcome::Close,
            _ => Outcome::TooEarly,
        }
    }

    fn plan_key(&mut self, key: Key) -> Outcome {
        let may_skip_trial = self.may_skip_trial();
        let plan = &mut self.plan;
        match (key, plan.line) {
            (Key::Esc, _) => return Outcome::Close,
            (Key::Tab, _) => plan.shows_more = !plan.shows_more,
            (Key::PageUp, _) => self.top = self.top.saturating_sub(PAGE),
            (Key::PageDown, _) => self.top += PAGE,
            (Key::Up | Key::Down, _) => {
                plan.move_line(if key == Key::Up { -1 } else { 1 });
                self.top = 0;
            }
            (Key::Left | Key::Right | Key::Enter, PlanLine::Order) => {
                plan.change_jobs_at_once(key != Key::Left)
            }
            (Key::Left, PlanLine::Types) => plan.move_type(-1),
            (Key::Right, PlanLine::Types) => plan.move_type(1),
            (Key::Enter | Key::Char(' '), PlanLine::Types) => plan.toggle_type(),
            (Key::Enter, PlanLine::Command) => self.confirm(false),
            (Key::Enter, line) => self.enter(DrainStage::Changing(line)),
            (Key::Char('a'), _) if may_skip_trial => self.confirm(true),
            _ => match &mut plan.command {
                Some(command) if Cursor::takes(key) => {
                    (plan.line, plan.trouble) = (PlanLine::Command, None);
                    self.top = 0;
                    return command.key(key);
                }
                None if matches!(key, Key::Char('n' | 'q')) => return Outcome::Close,
                _ => return Outcome::Unused,
            },
        }
        Outcome::Stay
    }

    fn confirm(&mut self, runs_all: bool) {
        self.plan.trouble = self.plan.lack().map(str::to_owned);
        self.runs_all = runs_all;
        if self.plan.trouble.is_some() {
            self.enter(DrainStage::Reviewed);
        } else if self.plan.reviews.iter().any(|review| !review.harms.is_empty()) {
            self.enter(DrainStage::Differs);
        } else {
            self.enter(DrainStage::Confirmed);
        }
    }

    /// Enter goes on with all jobs only after one was done.
    fn tried_key(&mut self, key: Key, is_done: bool) -> Outcome {
        let all = Outcome::CloseAndSend(Intent::StartWorker { queues: self.queues.clone() });
        match key {
            Key::Char('a') => all,
            Key::Enter | Key::Char('y') if is_done => all,
            Key::Enter | Key::Char('y' | 'o') => self.try_one_job(),
            Key::Char('n' | 'q') => Outcome::Close,
            _ => Outcome::Unused,
        }
    }

    fn failed_key(&mut self, key: Key, job: UnrecordedFailure, is_trial: bool) -> Outcome {
        match key {
            Key::Char('t') => self.try_one_job(),
            Key::Char('s') if is_trial => {
                self.enter(DrainStage::Trying);
                Outcome::Send(Intent::SkipJob { job, queues: self.tables.clone(), is_trial })
            }
            Key::Char('s') => {
                Outcome::CloseAndSend(Intent::SkipJob { job, queues: self.queues.clone(), is_trial })
            }
            Key::Char('n' | 'q') => Outcome::Close,
            _ => Outcome::Unused,
        }
    }

    /// The dialog opens by itself, so an Enter may have been meant for something else.
    fn streak_key(&mut self, key: Key, runs: FailedRuns) -> Outcome {
        let left_out = match (key, runs.job_type.clone()) {
            (Key::Char('t'), _) => None,
            (Key::Char('l'), Some(job_type)) => Some(LeftOut { queue: runs.queue.clone(), job_type }),
            (Key::Char('n' | 'q'), _) => return Outcome::Close,
            _ => return Outcome::Unused,
        };
        self.enter(DrainStage::GoingOn { runs, left_out });
        Outcome::Stay
    }

    fn try_one_job(&mut self) -> Outcome {
        self.enter(DrainStage::Trying);
        Outcome::Send(Intent::TryOneJob { queues: self.tables.clone() })
    }
}

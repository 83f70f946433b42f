//! The first step of a drain: its lines, and what a person has changed in them.

use super::command_view::CommandView;
use crate::model::{LeftOut, WorkReview};

#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::tui) struct DrainPlan {
    pub reviews: Vec<WorkReview>,
    pub line: PlanLine,
    /// `None` if a flag or the configuration names the command.
    pub command: Option<CommandView>,
    /// The command that was last used for these queues.
    pub last_command: String,
    /// The selected one of [`DrainPlan::types`].
    pub type_at: usize,
    pub left_out: Vec<LeftOut>,
    /// `None` until a person changes it.
    pub jobs_at_once: Option<usize>,
    /// The text of the profile, while it isn't saved.
    pub proposal: Option<String>,
    pub assumptions: Vec<String>,
    /// Why the last try didn't start.
    pub trouble: Option<String>,
    pub shows_more: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::tui) enum PlanLine {
    Takes,
    Order,
    Types,
    Holds,
    Writes,
    #[default]
    Command,
}

impl DrainPlan {
    /// The types of all queues that would run, unless they're left out.
    pub(in crate::tui) fn types(&self) -> Vec<LeftOut> {
        let mut all = Vec::new();
        for review in &self.reviews {
            for due in review.due.iter().flat_map(|due| &due.types) {
                all.push(LeftOut { queue: review.queue.clone(), job_type: due.name.clone() });
            }
        }
        all
    }

    /// Takes a new review. A type that's left out stays so, also while none of its jobs is due.
    pub(super) fn show(&mut self, reviews: Vec<WorkReview>) {
        self.reviews = reviews;
        self.line = PlanLine::Command;
        self.type_at = 0;
    }

    /// The profile can be changed only if there's one table.
    pub(super) fn move_line(&mut self, by: isize) {
        let mut lines = vec![
            PlanLine::Takes,
            PlanLine::Order,
            PlanLine::Types,
            PlanLine::Holds,
            PlanLine::Writes,
            PlanLine::Command,
        ];
        if self.reviews.len() != 1 {
            lines = vec![PlanLine::Order, PlanLine::Types, PlanLine::Command];
        }
        if self.types().is_empty() {
            lines.retain(|line| *line != PlanLine::Types);
        }
        let at = lines.iter().position(|line| *line == self.line).unwrap_or(0);
        self.line = lines[at.saturating_add_signed(by).min(lines.len() - 1)];
    }

    pub(super) fn move_type(&mut self, by: isize) {
        self.type_at = self.type_at.saturating_add_signed(by).min(self.types().len().saturating_sub(1));
    }

    /// To the next larger or smaller of some usual numbers. After the largest comes 1.
    pub(super) fn change_jobs_at_once(&mut self, is_more: bool) {
        const USUAL: [usize; 5] = [1, 2, 5, 10, 20];
        let proposed = self.reviews.iter().map(|review| review.jobs_at_once).max();
        let now = self.jobs_at_once.or(proposed).unwrap_or(1);
        let next = if is_more {
            USUAL.into_iter().find(|jobs| *jobs > now)
        } else {
            USUAL.into_iter().rfind(|jobs| *jobs < now)
        };
        self.jobs_at_once = Some(next.unwrap_or(1));
    }

    pub(super) fn toggle_type(&mut self) {
        let Some(selected) = self.types().into_iter().nth(self.type_at) else { return };
        match self.left_out.iter().position(|left| *left == selected) {
            Some(at) => drop(self.left_out.remove(at)),
            None => self.left_out.push(selected),
        }
        self.trouble = None;
    }

    /// What keeps a job from running.
    pub(super) fn lack(&self) -> Option<&'static str> {
        let types = self.types();
        if self.command.as_ref().is_some_and(|command| command.typed.trim().is_empty()) {
            return Some("Type the command that runs one job.");
        }
        let has_types = self.reviews.iter().all(|review| review.due.is_some()) && !types.is_empty();
        (has_types && types.iter().all(|it| self.left_out.contains(it)))
            .then_some("All types are left out.")
    }
}

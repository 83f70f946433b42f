//! The problems at the top of the screen: their cursor, and the keys that act from a row.

use std::sync::Arc;

use super::listing::lists::{List, arrange};
use super::listing::selection::Selection;
use super::listing::sessions::SessionLine;
use super::listing::table::Row;
use super::{App, Screen, culprit};
use crate::config::keys::Action;
use crate::diagnosis::{Finding, Problem, Stage};
use crate::model::{JobAction, LinkState, Now};
use crate::tui::state::QueueState;

impl App {
    /// The problems of the moment on the screen, worst first.
    pub(crate) fn problem_rows(&self, now: Now) -> Arc<[Problem]> {
        self.queue().map(|queue| self.problems_of(queue, now)).unwrap_or_default()
    }

    pub(in crate::tui) fn problems_of(&self, queue: &QueueState, now: Now) -> Arc<[Problem]> {
        if matches!(self.world().link, LinkState::Down { .. }) {
            return Arc::default();
        }
        let assessment = queue.assessment(&self.setup, self.shown_now(now).mono);
        assessment.map(|assessment| assessment.problems.clone()).unwrap_or_default()
    }

    pub(crate) fn selected_problem(&self) -> Option<&Problem> {
        let key = self.table(List::Problems).selection.key()?;
        self.problem_lines.iter().find(|row| row.key() == *key)
    }

    /// The worst problem, unless the cursor is among the problems. Its key works from every other list.
    fn top_problem(&self) -> Option<&Problem> {
        let is_elsewhere = self.list() != List::Problems && !self.board.is_open;
        self.problem_lines.first().filter(|row| is_elsewhere && row.stage != Stage::Recovering)
    }

    /// Whether the key of `action` changes the jobs of the top problem, because the selected row has none for it.
    pub(crate) fn goes_to_top_problem(&self, action: JobAction) -> bool {
        let key = Action::Job(action);
        let offers = |row: &Problem| match action {
            JobAction::Release => row.summary.takes(key) && !row.is_quiet(),
            JobAction::Retry => {
                let is_on_cause = self.list() == List::Causes && self.selected_cause().is_some();
                !is_on_cause && row.summary.recommends(key)
            }
            JobAction::GiveUp | JobAction::Postpone => {
                self.screen == Screen::Overview && row.summary.recommends(key)
            }
            JobAction::RunNow => self.list() != List::Jobs && row.summary.recommends(key),
        };
        self.top_problem().is_some_and(offers) && !self.row_has(action)
    }

    /// The session that the problem under the cursor offers to end. On other lists than the sessions, that of the top one.
    pub(crate) fn session_of_problem(&self) -> Option<&SessionLine> {
        let row = match self.list() {
            List::Problems => self.selected_problem()?,
            List::Sessions => return None,
            _ => self.top_problem()?,
        };
        let pid = row.summary.idle_session?;
        self.sessions.iter().find(|line| line.session().is_some_and(|session| session.pid == pid))
    }

    /// The row that `action` would change: the selected one if it has such jobs, or else the first that shows this key.
    pub(crate) fn problem_for(&self, action: JobAction) -> Option<&Problem> {
        if self.list() != List::Problems {
            return self.top_problem().filter(|_| self.goes_to_top_problem(action));
        }
        let selected = self.selected_problem()?;
        let key = Action::Job(action);
        if selected.summary.takes(key) {
            return Some(selected);
        }
        if action.puts_aside() {
            return None;
        }
        let safe = self.problem_lines.iter().find(|row| row.summary.recommends(key));
        if action != JobAction::Release || selected.summary.stuck.is_some() {
            return safe;
        }
        // The preview says whether these jobs may still run.
        safe.or_else(|| self.problem_lines.iter().find(|row| row.summary.takes(key) && !row.is_quiet()))
    }

    /// The row that a finding's runbook is about: the selected one, or else its worst.
    pub(crate) fn problem_of(&self, finding: &Finding) -> Option<&Problem> {
        let mut rows = self.selected_problem().into_iter().chain(self.problem_lines.iter());
        rows.find(|row| row.with_consequences().any(|it| it.finding == finding))
    }
}

/// Puts the cursor on the finding's row, if that offers this key.
pub(super) fn select_for_remedy(app: &mut App, finding: &Finding, key: Action) -> bool {
    let Some(row) = app.problem_of(finding).filter(|row| row.summary.takes(key)).map(Row::key) else {
        return false;
    };
    super::navigation::show_screen(app, Screen::Overview);
    app.table_mut(List::Problems).selection.aim_at(row);
    arrange(app, List::Problems);
    true
}

/// Moves the cursor to the problem whose stuck jobs a release is about to list.
pub(super) fn select_stuck_jobs(app: &mut App) {
    if app.list() == List::Problems
        && let Some(row) = app.problem_for(JobAction::Release).map(Row::key)
    {
        app.table_mut(List::Problems).selection.aim_at(row);
        arrange(app, List::Problems);
    }
}

pub(super) fn refresh(app: &mut App, now: Now) {
    app.problem_lines = app.problem_rows(now);
    arrange(app, List::Problems);
    if app.table(List::Problems).selection.is_gone() {
        app.table_mut(List::Problems).selection = Selection::default();
        arrange(app, List::Problems);
    }
}

/// Passes a key that means nothing for a problem on to the list of types. Once a person works in a list, a new problem
/// doesn't take the cursor away.
pub(super) fn yield_focus(app: &mut App, action: Action, now: Now) {
    if !app.shows(Screen::Overview) {
        return;
    }
    let is_for_lists = matches!(action, Action::Filter | Action::Sort | Action::Reverse);
    if app.list() != List::Problems {
        let moves = matches!(
            action,
            Action::Up | Action::Down | Action::PageUp | Action::PageDown | Action::Top | Action::Bottom
        );
        app.has_left_problems |= is_for_lists || moves || action.is_about_a_row();
        return;
    }
    let is_for_type = action == Action::Pause
        || action == Action::Job(JobAction::Retry) && app.problem_for(JobAction::Retry).is_none();
    if is_for_lists || is_for_type {
        app.has_left_problems = true;
        app.focus = List::Types;
    }
    if is_for_type {
        culprit::select_for_verdict(app, Action::Show(Screen::Jobs), now);
        app.table_mut(List::Types).selection.hold();
    }
}

//! The problems at the top of the screen: their cursor, and the keys that act from a row.

use std::sync::Arc;

use super::dialogs::start_operation;
use super::listing::lists::{List, arrange};
use super::listing::selection::Selection;
use super::listing::sessions::SessionLine;
use super::listing::table::Row;
use super::{App, Screen, culprit, notice};
use crate::config::keys::Action;
use crate::diagnosis::{Problem, Step};
use crate::model::{Intent, JobAction, JobMatch, Now};

impl App {
    /// The problems of the moment on the screen, worst first.
    pub(crate) fn problem_rows(&self, now: Now) -> Arc<[Problem]> {
        let Some(queue) = self.queue() else { return Arc::default() };
        self.judge(queue, now, |inputs| queue.problems.rows(inputs))
    }

    pub(crate) fn selected_problem(&self) -> Option<&Problem> {
        let key = self.table(List::Problems).selection.key()?;
        self.problem_lines.iter().find(|row| row.key() == *key)
    }

    /// The session that the problem under the cursor offers to end.
    pub(super) fn session_of_problem(&self) -> Option<&SessionLine> {
        if self.list() != List::Problems {
            return None;
        }
        let Step::EndSession(pid) = self.selected_problem()?.summary.step else { return None };
        self.sessions.iter().find(|line| line.session().is_some_and(|session| session.pid == pid))
    }

    /// The row that `action` would change: the selected one if it has such jobs, or else the first that shows this key.
    pub(crate) fn problem_for(&self, action: JobAction) -> Option<&Problem> {
        let selected = self.selected_problem()?;
        let step = match action {
            JobAction::Release if selected.summary.stuck.is_some() => return Some(selected),
            JobAction::Retry if selected.summary.failed.is_some() => return Some(selected),
            JobAction::Release => Step::Release,
            JobAction::Retry => Step::Retry,
            _ => return None,
        };
        self.problem_lines.iter().find(|row| row.summary.step == step)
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

/// Asks the user to confirm `action` on the jobs of a problem.
pub(super) fn act(app: &mut App, action: JobAction, now: Now) -> Option<Intent> {
    if action == JobAction::Release && app.frozen.is_some() {
        notice(app, "other workers may run these jobs by now; return to the present first", now);
        return None;
    }
    let Some(only) = jobs_for(app, action) else {
        notice(app, format!("the selected problem has no jobs to {}", action.word()), now);
        return None;
    };
    start_operation::on_matching(app, action, only, now)
}

fn jobs_for(app: &App, action: JobAction) -> Option<JobMatch> {
    let summary = &app.problem_for(action)?.summary;
    if action == JobAction::Release {
        Some(summary.stuck.as_ref()?.to_match())
    } else {
        summary.failed.clone()
    }
}

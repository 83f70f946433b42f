//! The one key of a problem's row, and the hints below the rows.

use crate::config::keys::{Action, Scope};
use crate::diagnosis::{Problem, Stage, Step};
use crate::model::{JobAction, Screen};
use crate::tui::hints::{is_allowed, is_here, key_label, would_help};
use crate::tui::paint::Piece;
use crate::tui::state::lists::List;
use crate::tui::state::table::Row;
use crate::tui::state::{aim_of, can_work_here};
use crate::tui::{Role, Ui};

const RELEASE: Action = Action::Job(JobAction::Release);
const GIVE_UP: Action = Action::Job(JobAction::GiveUp);

#[derive(Clone, Copy)]
pub(super) struct Offer {
    pub action: Action,
    word: &'static str,
    /// Whether the key works only after its row has been selected.
    pub needs_cursor: bool,
    /// The row also has abandoned jobs, and the key that releases them.
    with_release: bool,
}

impl Offer {
    pub(super) fn new(action: Action, word: &'static str) -> Self {
        Self { action, word, needs_cursor: false, with_release: false }
    }

    /// An action without a key appears as its command in the palette.
    pub(super) fn pieces(self, ui: Ui<'_>) -> Vec<Piece> {
        let key = ui.app.keys().binding(self.action).and_then(|binding| binding.keys.first());
        let key = key.map_or_else(|| format!(":{}", self.action.name()), key_label);
        let role = if self.needs_cursor { Role::Dim } else { Role::Key };
        let mut pieces = vec![ui.piece(key, role), ui.piece(format!(" {}", self.word), Role::Dim)];
        if self.with_release {
            pieces.push(ui.piece("  ", Role::Dim));
            pieces.extend(Self::new(RELEASE, JobAction::Release.word()).pieces(ui));
        }
        pieces
    }
}

fn works_here(ui: Ui<'_>, action: Action) -> bool {
    would_help(ui, action) && ui.app.keys().binding(action).is_some_and(|binding| is_here(ui, binding))
}

/// The safe next step, from where the cursor is.
pub(super) fn of_row(ui: Ui<'_>, row: &Problem, is_selected: bool) -> Option<Offer> {
    if row.stage == Stage::Recovering {
        return None;
    }
    let is_target = ui.app.problem_for(JobAction::GiveUp).is_some_and(|target| target.key() == row.key());
    if row.summary.step == Step::Show && is_target && row.summary.is_flood && works_here(ui, GIVE_UP) {
        return Some(Offer::new(GIVE_UP, JobAction::GiveUp.word()));
    }
    if ui.app.list() != List::Problems {
        return from_anywhere(ui, row).or_else(|| toward_culprit(ui, row));
    }
    let look = Offer { needs_cursor: !is_selected, ..Offer::new(Action::Open, "look") };
    let action = match row.summary.step {
        Step::Show => return toward_culprit(ui, row),
        Step::Look => return Some(look),
        Step::Release => JobAction::Release,
        Step::Retry => JobAction::Retry,
        Step::EndSession(_) | Step::StartWorker | Step::Wake => {
            let with_release = row.summary.step == Step::StartWorker
                && is_selected
                && row.summary.stuck.as_ref().is_some_and(|stuck| stuck.are_abandoned)
                && works_here(ui, RELEASE);
            return match remedy(ui, row.summary.step, is_selected) {
                Some(offer) => Some(Offer { with_release, ..offer }),
                None if with_release => Some(Offer::new(RELEASE, JobAction::Release.word())),
                None if row.summary.stuck.is_some() => Some(look),
                None => toward_culprit(ui, row),
            };
        }
    };
    if !works_here(ui, Action::Job(action)) {
        return Some(look);
    }
    let needs_cursor = ui.app.problem_for(action).is_none_or(|target| target.key() != row.key());
    Some(Offer { needs_cursor, ..Offer::new(Action::Job(action), action.word()) })
}

/// The key of the top row, which works from other lists unless their selected row takes it.
fn from_anywhere(ui: Ui<'_>, row: &Problem) -> Option<Offer> {
    let is_target = |action| ui.app.problem_for(action).is_some_and(|target| target.key() == row.key());
    let action = match row.summary.step {
        Step::Release if is_target(JobAction::Release) => RELEASE,
        Step::Retry if is_target(JobAction::Retry) => Action::Job(JobAction::Retry),
        Step::EndSession(pid) => {
            let session = ui.app.session_of_problem()?.session()?;
            return remedy(ui, row.summary.step, session.pid == pid);
        }
        _ => return None,
    };
    Some(Offer::new(action, ui.app.keys().binding(action)?.short)).filter(|_| works_here(ui, action))
}

/// The key of a step that changes no job, if it works on this queue.
fn remedy(ui: Ui<'_>, step: Step, is_selected: bool) -> Option<Offer> {
    let action = match step {
        Step::EndSession(_) if is_selected => Action::Terminate,
        // The same key stops a worker that runs. Without a command, it says how to give one.
        Step::StartWorker if !ui.app.live().worker.is_on() && can_work_here(ui.app) => Action::Worker,
        Step::Wake => Action::Wake,
        _ => return None,
    };
    let word = ui.app.keys().binding(action)?.short;
    works_here(ui, action).then(|| Offer::new(action, word))
}

/// The key that selects the culprit. Once the cursor is there, the key that the runbook has for it.
fn toward_culprit(ui: Ui<'_>, row: &Problem) -> Option<Offer> {
    let app = ui.app;
    let show = row.finding.key();
    let action = match aim_of(app, &row.summary.culprits, show) {
        Some(aim) if app.list() == aim.list && app.table(aim.list).selection.is_on(&aim.key) => {
            let retry = (row.summary.step == Step::Retry).then_some(Action::Job(JobAction::Retry));
            row.finding
                .actions()
                .chain(retry)
                .find(|action| action.is_about_a_row() && works_here(ui, *action))?
        }
        None if show.screen() == Some(app.screen()) => return None,
        _ => show,
    };
    let word = if action == Action::Causes { "why" } else { app.keys().binding(action)?.short };
    Some(Offer::new(action, word))
}

/// The key that resumes the selected type if it's paused, or that leads to it.
pub(super) fn resume(ui: Ui<'_>) -> Option<Offer> {
    let app = ui.app;
    if app.selected_pause()?.is_read_only || !is_allowed(ui, app.keys().binding(Action::Pause)?) {
        return None;
    }
    // From a problem, the key would pause its culprit.
    if app.offers(Scope::Types) && app.list() != List::Problems {
        return Some(Offer::new(Action::Pause, "resume"));
    }
    Some(Offer::new(Action::Show(Screen::Jobs), "paused jobs"))
}

/// The key for a guessed table, or for another table that looks like a queue.
pub(super) fn table(ui: Ui<'_>) -> Option<Offer> {
    let app = ui.app;
    if app.playing().is_some() {
        return None;
    }
    if app.facts().is_some_and(|facts| facts.is_guessed) {
        return Some(Offer::new(Action::Table, "how pgwake reads this table"));
    }
    let has_other = app.live().offers.iter().any(|offer| offer.doubt.is_none());
    has_other.then(|| Offer::new(Action::Table, "another table looks like a queue"))
}

//! The one key of a problem's row, and the hints below the rows.

use crate::config::keys::{Action, Scope};
use crate::diagnosis::{NextStep, Problem, Remedy, Stage};
use crate::model::Screen;
use crate::text::width;
use crate::tui::hints::{is_allowed, is_here, key_label, usable, would_help};
use crate::tui::paint::{Piece, pieces_width};
use crate::tui::state::lists::List;
use crate::tui::state::table::Row;
use crate::tui::state::{Aim, aim_of};
use crate::tui::{Role, Ui};

#[derive(Clone, Copy)]
pub(super) struct Offer {
    pub action: Action,
    word: &'static str,
    /// Whether the key works only after its row has been selected.
    pub needs_cursor: bool,
    /// A second key that the row shows.
    next: Option<Action>,
}

impl Offer {
    pub(super) fn new(action: Action, word: &'static str) -> Self {
        Self { action, word, needs_cursor: false, next: None }
    }

    fn of_key(ui: Ui<'_>, action: Action) -> Option<Self> {
        Some(Self::new(action, ui.app.keys().binding(action)?.short))
    }

    /// An action without a key appears as its command in the palette.
    pub(super) fn pieces(self, ui: Ui<'_>) -> Vec<Piece> {
        let key = ui.app.keys().binding(self.action).and_then(|binding| binding.keys.first());
        let key = key.map_or_else(|| format!(":{}", self.action.name()), key_label);
        let role = if self.needs_cursor { Role::Dim } else { Role::Key };
        let mut pieces = vec![ui.piece(key, role), ui.piece(format!(" {}", self.word), Role::Dim)];
        if let Some(next) = self.next.and_then(|action| Self::of_key(ui, action)) {
            pieces.push(ui.piece("  ", Role::Dim));
            pieces.extend(next.pieces(ui));
        }
        pieces
    }
}

fn works_here(ui: Ui<'_>, action: Action) -> bool {
    would_help(ui, action) && ui.app.keys().binding(action).is_some_and(|binding| is_here(ui, binding))
}

/// What stands at the end of a problem's line: a key, a few words, or a key with its condition.
#[derive(Clone, Default)]
pub(super) struct Ending {
    pub words: String,
    pub offer: Option<Offer>,
    /// The key that shows the culprit. It's left out unless there's room.
    pub place: Option<Offer>,
}

impl Ending {
    pub(super) fn of_key(offer: Option<Offer>) -> Self {
        Self { offer, ..Self::default() }
    }

    pub(super) fn width(&self, ui: Ui<'_>) -> usize {
        width(&self.words) + self.offer.map_or(0, |offer| pieces_width(&offer.pieces(ui)))
    }
}

/// The next step of a problem: a safe key, or else words. The key that shows the culprit follows the words.
pub(super) fn of_row(ui: Ui<'_>, row: &Problem, is_selected: bool) -> Ending {
    let offer = key_of_row(ui, row, is_selected);
    let acts = |offer: Offer| {
        !matches!(offer.action, Action::Show(_) | Action::Causes | Action::Open | Action::Table)
    };
    let words = match row.next_step() {
        None => return Ending::of_key(offer),
        Some(_) if offer.is_some_and(acts) => return Ending::of_key(offer),
        Some(NextStep::Do(words) | NextStep::Wait(words)) => words,
        Some(NextStep::ReleaseIfGone { has_one_worker })
            if !usable(ui, &[Remedy::Release]).is_empty()
                && (ui.app.list() == List::Problems || reaches(ui, row, Remedy::Release, false)) =>
        {
            let needs_cursor = !reaches(ui, row, Remedy::Release, is_selected);
            let offer = Some(Offer { needs_cursor, ..Offer::new(Remedy::Release.key(), "releases") });
            return Ending { words: NextStep::if_gone(has_one_worker).to_owned(), offer, place: None };
        }
        Some(NextStep::ReleaseIfGone { .. }) => row.finding.step.to_owned(),
    };
    Ending { words, offer: None, place: offer }
}

/// The safe key, from where the cursor is.
fn key_of_row(ui: Ui<'_>, row: &Problem, is_selected: bool) -> Option<Offer> {
    if row.stage == Stage::Recovering {
        return None;
    }
    let mut safe = safe_remedies(ui, row);
    if ui.app.list() != List::Problems {
        // The keys of the top row work from other lists, unless their selected row takes them.
        return match safe.first() {
            Some(Remedy::StartWorker | Remedy::Wake) | None => toward_culprit(ui, row),
            Some(best) if reaches(ui, row, *best, false) => Offer::of_key(ui, best.key()),
            Some(_) => toward_culprit(ui, row),
        };
    }
    safe.retain(|remedy| {
        reaches(ui, row, *remedy, is_selected)
            || matches!(remedy, Remedy::Release | Remedy::Retry | Remedy::RunNow)
    });
    let Some(&best) = safe.first() else {
        if row.summary.stuck.is_some() || row.summary.may_retry {
            return Some(Offer { needs_cursor: !is_selected, ..Offer::of_key(ui, Action::Open)? });
        }
        return toward_culprit(ui, row);
    };
    let next = match best {
        Remedy::StartWorker if is_selected => safe.get(1).map(|remedy| remedy.key()),
        // A pause only stops the damage.
        Remedy::Pause => Some(row.finding.key()),
        _ => None,
    };
    Some(Offer {
        needs_cursor: !reaches(ui, row, best, is_selected),
        next,
        ..Offer::of_key(ui, best.key())?
    })
}

fn safe_remedies(ui: Ui<'_>, row: &Problem) -> Vec<Remedy> {
    let mut remedies = usable(ui, &row.summary.remedies);
    // The remedy of a consequence doesn't help while the cause lasts.
    remedies.retain(|remedy| row.summary.is_safe(*remedy) && row.finding.remedies.contains(remedy));
    remedies
}

/// Whether the remedy's key would act on this row, from where the cursor is.
fn reaches(ui: Ui<'_>, row: &Problem, remedy: Remedy, is_selected: bool) -> bool {
    match remedy.key() {
        Action::Job(action) => ui.app.problem_for(action).is_some_and(|target| target.key() == row.key()),
        Action::Terminate => {
            let session = ui.app.session_of_problem().and_then(|line| line.session());
            session.is_some_and(|session| Some(session.pid) == row.summary.idle_session)
        }
        Action::Pause => is_selected,
        _ => true,
    }
}

/// The key that selects the culprit. Once the cursor is there, the key that acts on it.
fn toward_culprit(ui: Ui<'_>, row: &Problem) -> Option<Offer> {
    let app = ui.app;
    let show = row.finding.key();
    let action = match aim_of(app, &row.summary.culprits, show) {
        Some(Aim { list, key: Some(key) })
            if app.list() == list && app.table(list).selection.is_on(&key) =>
        {
            // Stopping a busy session is no remedy, but a last resort for a person who has looked at it.
            let last_resorts =
                row.finding.actions().filter(|key| matches!(key, Action::CancelQuery | Action::Terminate));
            let mut keys = safe_remedies(ui, row).into_iter().map(Remedy::key).chain(last_resorts);
            keys.find(|action| action.is_about_a_row() && works_here(ui, *action))?
        }
        None | Some(Aim { key: None, .. }) if show.screen() == Some(app.screen()) => return None,
        _ => show,
    };
    Offer::of_key(ui, action)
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

/// The key for the evidence of a verdict that has no row. The key bar of the other screens has it for their rows.
pub(super) fn explain(ui: Ui<'_>) -> Option<Offer> {
    Offer::of_key(ui, Action::Details).filter(|_| ui.app.explains_verdict() && ui.app.sample().is_some())
}

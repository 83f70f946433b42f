//! Key hints: runbook steps for the worst problem, and the most useful keys at the bottom of every screen.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::paint::{self, Piece, shorten};
use super::state::lists::List;
use super::state::{Msg, Screen, can_work_here, start_operation};
use super::widgets::rows::key_hints;
use super::{Role, Ui};
use crate::config::keys::{Action, Binding, Scope};
use crate::diagnosis::find;
use crate::model::{JobAction, Play, Sample};
use crate::text::width;

struct Hint<'a> {
    binding: &'a Binding,
    keys: String,
    word: &'a str,
    /// When space is tight, the hint with the highest rank is dropped first.
    rank: u8,
}

impl Hint<'_> {
    fn cells(&self) -> usize {
        width(&self.keys) + width(self.word) + 3
    }
}

/// Draws `pieces`, followed by as many hints as fit. Clicking a hint presses its key.
fn draw_hints(ui: Ui<'_>, buf: &mut Buffer, area: Rect, mut pieces: Vec<Piece>, mut hints: Vec<Hint<'_>>) {
    let room = usize::from(area.width).saturating_sub(paint::pieces_width(&pieces));
    while hints.iter().map(Hint::cells).sum::<usize>() > room {
        let Some(at) = (0..hints.len()).max_by_key(|i| (hints[*i].rank, *i)) else { break };
        hints.remove(at);
    }
    for hint in hints {
        let x = area.x + paint::pieces_width(&pieces) as u16;
        if let Some(key) = hint.binding.keys.first() {
            ui.zones.borrow_mut().add(Rect { x, width: hint.cells() as u16 - 2, ..area }, Msg::Key(*key));
        }
        pieces.push(ui.piece(&hint.keys, Role::Key));
        pieces.push(ui.piece(format!(" {}  ", hint.word), Role::Dim));
    }
    paint::draw_line(buf, area.x, area.y, area.width, &pieces);
}

/// Draws the keys for the worst problem's runbook steps, and returns whether there are any. A key that works on another
/// screen is prefixed with that screen's key: `5 K end session`.
pub(super) fn draw_steps(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> bool {
    let found = find(ui.app.diagnosis(ui.now).name);
    let resume: &[Action] = match ui.app.selected_pause().filter(|pause| !pause.is_read_only) {
        None => &[],
        Some(_) if ui.app.offers(Scope::Types) => &[Action::Pause],
        Some(_) => &[Action::Show(Screen::Jobs), Action::Pause],
    };
    let about_tables = table_hint(ui);
    if found.is_none() && resume.is_empty() {
        let has_hint = about_tables.is_some();
        about_tables
            .into_iter()
            .for_each(|hint| draw_hints(ui, buf, area, vec![ui.piece("   ", Role::Text)], vec![hint]));
        return has_hint;
    }
    let actions = found.iter().flat_map(|(_, finding)| finding.actions()).chain(resume.iter().copied());
    let mut hints: Vec<Hint<'_>> = Vec::new();
    let mut screen: Option<&Binding> = None;
    let actions = actions.filter(|action| would_help(ui, *action));
    for binding in actions.filter_map(|action| ui.app.keys().binding(action)) {
        let keys = ui.app.keys().key_text(binding.action);
        let word = if binding.action == Action::Pause { "resume" } else { binding.short };
        let hint = Hint { binding, keys, word, rank: hints.len() as u8 + 1 };
        if let Action::Show(shown) = binding.action {
            screen = Some(binding);
            if shown != ui.app.screen() {
                hints.push(hint);
            }
        } else if is_here(ui, binding) {
            hints.push(hint);
        } else if let Some(screen) = screen.filter(|_| is_allowed(ui, binding)) {
            hints.retain(|h| h.binding != screen);
            let keys = format!("{} {}", ui.app.keys().key_text(screen.action), hint.keys);
            hints.push(Hint { binding: screen, keys, ..hint });
        }
    }
    if let Some(hint) = about_tables {
        hints.retain(|other| other.binding != hint.binding);
        hints.insert(0, hint);
    }
    if let Some(binding) = ui.app.keys().binding(Action::Alerts) {
        hints.retain(|h| h.binding != binding);
        hints.push(Hint {
            binding,
            keys: ui.app.keys().key_text(Action::Alerts),
            word: "all steps",
            rank: 0,
        });
    }
    draw_hints(ui, buf, area, vec![ui.piece("   ", Role::Text)], hints);
    true
}

/// The key for a guessed table, or for another table that looks like a queue.
fn table_hint(ui: Ui<'_>) -> Option<Hint<'_>> {
    let word = match ui.app.facts() {
        _ if ui.app.playing().is_some() => return None,
        Some(facts) if facts.is_guessed => "how pgwake reads this table",
        _ if ui.app.live().offers.iter().any(|offer| offer.doubt.is_none()) => {
            "another table looks like a queue"
        }
        _ => return None,
    };
    let binding = ui.app.keys().binding(Action::Table)?;
    Some(Hint { binding, keys: ui.app.keys().key_text(Action::Table), word, rank: 0 })
}

/// Whether a key of a runbook would do anything in this queue.
fn would_help(ui: Ui<'_>, action: Action) -> bool {
    ui.app.sample().is_none_or(|s| match action {
        Action::Worker => s.ways.library.is_none(),
        _ if is_refused(s, action) => false,
        Action::ReleaseExpired => s.counts.expired.current() != Some(&0),
        Action::Job(JobAction::Release) => s.counts.running.current() != Some(&0),
        _ => true,
    })
}

/// Whether the queue's profile doesn't offer what the key does.
fn is_refused(sample: &Sample, action: Action) -> bool {
    let ways = &sample.ways;
    match action {
        Action::Job(action) => ways.refused.contains(&action),
        Action::ReleaseExpired => ways.lacks_lease_ends || ways.refused.contains(&JobAction::Release),
        Action::RetryAll => ways.refused.contains(&JobAction::Retry),
        _ => false,
    }
}

/// Whether the key works on this screen, with the row that is selected.
fn is_here(ui: Ui<'_>, binding: &Binding) -> bool {
    is_allowed(ui, binding)
        && ui.app.offers(binding.scope)
        && !matches!(binding.action, Action::Job(action) if !start_operation::fits_selected(ui.app, action))
}

fn is_allowed(ui: Ui<'_>, binding: &Binding) -> bool {
    match binding.action {
        Action::CancelQuery | Action::Terminate => ui.app.setup().read_only.is_none(),
        action => !action.changes() || ui.app.read_only().is_none(),
    }
}

/// Whether the footer shows the key.
fn is_offered(ui: Ui<'_>, binding: &Binding) -> bool {
    let app = ui.app;
    let is_useful = match binding.action {
        // The Wake-ups screen has no list.
        Action::Filter | Action::Sort => app.screen() != Screen::WakeUps,
        Action::NextList => {
            app.screen() == Screen::Overview || matches!(app.list(), List::Types | List::Causes)
        }
        // The line below the verdict has it when it matters.
        Action::Table => false,
        Action::Worker => app.live().worker.is_on() || can_work_here(app),
        Action::NextQueue => app.world().queues.len() > 1,
        Action::Freeze => app.playing().is_none(),
        Action::ReleaseExpired => {
            app.sample().is_some_and(|s| s.counts.expired.value().is_none_or(|expired| *expired > 0))
        }
        // the tabs already show the keys that switch screens
        action => action.screen().is_none(),
    };
    let is_useful = is_useful && app.sample().is_none_or(|sample| !is_refused(sample, binding.action));
    !binding.short.is_empty() && !binding.keys.is_empty() && is_useful && is_here(ui, binding)
}

fn footer_hint<'a>(ui: Ui<'a>, binding: &'a Binding) -> Hint<'a> {
    let (word, rank) = match binding.action {
        // a frozen screen always shows how to unfreeze it
        Action::Freeze if ui.app.frozen_for(ui.now).is_some() => ("follow", 0),
        Action::Play(Play::PauseOrGoOn) if ui.app.playing().is_some_and(|p| p.paused) => {
            ("resume", binding.rank)
        }
        Action::Job(JobAction::Retry) if ui.app.list() == List::Causes => {
            ("retry in batches", binding.rank)
        }
        Action::RetryAll if ui.app.jobs_view().is_some_and(|view| view.query.cause.is_some()) => {
            ("retry in batches", binding.rank)
        }
        Action::Worker if ui.app.live().worker.is_on() => ("stop worker", binding.rank),
        Action::Pause if ui.app.selected_pause().is_some() => ("resume", binding.rank),
        _ => (binding.short, binding.rank),
    };
    let keys = binding.keys.first().map(ToString::to_string).unwrap_or_default();
    Hint { binding, keys, word, rank }
}

/// The bottom line: a notice, the filter being typed, or the most useful keys.
pub(super) fn draw_footer(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let caption = ui.app.playing().and_then(|playing| playing.caption);
    if let Some(text) = ui.app.notice(ui.now).or(caption) {
        paint::draw_text(buf, area.x, area.y, area.width, &format!(" ▶ {text}"), ui.style(Role::Accent));
        return;
    }
    if ui.app.is_typing() {
        let filter = &ui.app.table(ui.app.list()).filter;
        let mut pieces = vec![ui.piece(" /", Role::Key), ui.piece(format!("{filter}▏  "), Role::Accent)];
        let enter = if ui.app.would_search() { "search all jobs" } else { "keep" };
        pieces.extend(key_hints(ui, &[("Enter", enter), ("Esc", "show all")]));
        paint::draw_line(buf, area.x, area.y, area.width, &pieces);
        return;
    }
    let hints = ui.app.keys().iter().filter(|b| is_offered(ui, b)).map(|b| footer_hint(ui, b)).collect();
    let why = ui.app.read_only().map(|why| {
        let is_guess = ui.app.setup().read_only.is_none() && ui.app.facts().is_some_and(|f| f.is_guessed);
        let key = ui.app.keys().key_text(Action::Table);
        let why = if is_guess { format!("guessed; {key} saves a profile") } else { why };
        // the reason must leave room for the keys
        let why = shorten(&why, usize::from(area.width / 3));
        ui.piece(format!("read only: {why}  "), Role::Warn)
    });
    let pieces = std::iter::once(ui.piece(" ", Role::Text)).chain(why).collect();
    draw_hints(ui, buf, area, pieces, hints);
}

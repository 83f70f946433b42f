//! Key hints: which keys work here, and the most useful keys at the bottom of every screen.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::paint::{self, Piece, shorten};
use super::state::lists::List;
use super::state::{Msg, Screen, can_work_here, may_ask, start_operation};
use super::widgets::rows::key_hints;
use super::widgets::text_field;
use super::{Role, Ui};
use crate::config::keys::{Action, Binding, Key};
use crate::diagnosis::Remedy;
use crate::model::{JobAction, Play, Sample};
use crate::text::width;

const SEARCH_FORMS: &str = "also name=value, 03:00..03:15";

/// More keys in one line aren't read. The help and the command palette have the rest.
const MOST_HINTS: usize = 9;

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
    while hints.len() > MOST_HINTS || hints.iter().map(Hint::cells).sum::<usize>() > room {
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

/// Whether a key of a runbook would do anything in this queue.
pub(super) fn would_help(ui: Ui<'_>, action: Action) -> bool {
    ui.app.sample().is_none_or(|s| match action {
        Action::Worker if is_guess(ui) => true,
        Action::Worker => match ui.app.facts().and_then(|facts| facts.work.as_ref()) {
            Some(work) => work.refusal.is_none(),
            None => s.ways.library.is_none(),
        },
        _ if is_refused(s, action) => false,
        Action::ReleaseExpired => s.counts.expired.current() != Some(&0),
        Action::Job(JobAction::Release) => s.shown_running().current() != Some(&0),
        _ => true,
    })
}

/// The remedies whose keys this dashboard and this queue wouldn't refuse.
pub(super) fn usable(ui: Ui<'_>, remedies: &[Remedy]) -> Vec<Remedy> {
    let is_usable = |remedy: &Remedy| {
        // The same key stops a worker that runs. Without a command, it says how to give one.
        if *remedy == Remedy::StartWorker && (ui.app.live().worker.is_on() || !can_work_here(ui.app)) {
            return false;
        }
        would_help(ui, remedy.key())
            && ui.app.keys().binding(remedy.key()).is_some_and(|binding| is_allowed(ui, binding))
    };
    remedies.iter().copied().filter(is_usable).collect()
}

/// Whether the bar begins with the keys that release and drain.
fn leads_with_both_keys(ui: Ui<'_>) -> bool {
    // Before the first sample, they couldn't know their jobs.
    (ui.app.shows(Screen::Overview) || ui.app.shows(Screen::Leases)) && ui.app.sample().is_some()
}

/// Puts the best key of the selected problem first, and then those that release and drain. They stay when space is tight.
fn put_in_order(ui: Ui<'_>, hints: &mut [Hint<'_>]) {
    let mut first = Vec::new();
    if let Some(row) = ui.app.selected_problem().filter(|_| ui.app.list() == List::Problems) {
        let best =
            usable(ui, &row.summary.remedies).into_iter().find(|remedy| row.summary.is_safe(*remedy));
        first.extend(best.map(Remedy::key));
    }
    if leads_with_both_keys(ui) {
        first.extend([Action::Job(JobAction::Release), Action::Worker]);
    }
    let place = |hint: &Hint<'_>| first.iter().position(|action| *action == hint.binding.action);
    hints.sort_by_key(|hint| place(hint).unwrap_or(usize::MAX));
    for hint in hints.iter_mut().filter(|hint| place(hint).is_some()) {
        hint.rank = 0;
    }
}

/// Whether the queue's profile doesn't offer what the key does.
pub(super) fn is_refused(sample: &Sample, action: Action) -> bool {
    let ways = &sample.ways;
    match action {
        Action::Job(JobAction::Release) if sample.row_locks.is_some() => false,
        Action::Job(action) => ways.refused.contains(&action),
        Action::ReleaseExpired => ways.lacks_lease_ends || ways.refused.contains(&JobAction::Release),
        Action::Pause => {
            ways.refuses_pause
                && sample.pauses.value().into_iter().flatten().all(|pause| pause.is_read_only)
        }
        Action::Wake => ways.refuses_wake_up,
        _ => action.on_whole_list().is_some_and(|action| ways.refused.contains(&action)),
    }
}

/// Whether the key works on this screen, with the row that is selected.
pub(super) fn is_here(ui: Ui<'_>, binding: &Binding) -> bool {
    is_allowed(ui, binding)
        && match binding.action {
            // It says so if there's nothing to release.
            Action::Job(JobAction::Release) if leads_with_both_keys(ui) => true,
            Action::Job(action) => start_operation::fits_selected(ui.app, action),
            _ => ui.app.offers(binding.scope),
        }
}

pub(super) fn is_allowed(ui: Ui<'_>, binding: &Binding) -> bool {
    match binding.action {
        Action::CancelQuery | Action::Terminate => ui.app.setup().read_only.is_none(),
        Action::Job(_) | Action::Worker if is_guess(ui) => true,
        action => !action.changes() || ui.app.read_only().is_none(),
    }
}

/// Whether the keys that write lead to a profile first.
fn is_guess(ui: Ui<'_>) -> bool {
    may_ask(ui.app) && ui.app.facts().is_some_and(|facts| facts.is_guessed)
}

/// Whether the key is of use now: on this queue, this screen and this row.
pub(super) fn is_offered(ui: Ui<'_>, binding: &Binding, columns: u16) -> bool {
    let app = ui.app;
    let is_useful = match binding.action {
        action if !app.allows(action) => false,
        Action::Queues => app.board().is_none() && (app.world().queues.len() > 1 || app.is_in_fleet()),
        Action::Filter | Action::Sort | Action::Details if app.board().is_some() => true,
        // The Wake-ups screen has no list.
        Action::Filter | Action::Sort => app.screen() != Screen::WakeUps,
        Action::Open | Action::SlowMotion if app.screen() == Screen::WakeUps => {
            app.has_reported_steps() || app.story(ui.now).is_some()
        }
        // A wide terminal shows the details anyway.
        Action::Details => app.screen() != Screen::WakeUps && !app.has_pane(columns),
        Action::Pause if app.list() == List::Problems => {
            app.selected_pause().is_some()
                || app.selected_problem().is_some_and(|row| row.summary.offers(Action::Pause))
        }
        Action::Pause => app.list() != List::Leases && app.selected_type().is_some(),
        Action::Payload => {
            matches!(app.list(), List::Jobs | List::Leases) || app.row_has(JobAction::GiveUp)
        }
        Action::NextList => {
            app.screen() == Screen::Overview
                || matches!(app.list(), List::Types | List::Recurring | List::Causes)
        }
        Action::Table => is_guess(ui),
        Action::Worker => app.live().worker.is_on() || app.live().awaited.is_some() || can_work_here(app),
        // The session of a problem's row is idle.
        Action::CancelQuery => app.list() == List::Sessions,
        Action::Job(JobAction::Release) if leads_with_both_keys(ui) => true,
        // The top row shows these keys. Beside a flood, it has only the one that postpones.
        Action::Job(JobAction::GiveUp) if app.goes_to_top_problem(JobAction::Postpone) => true,
        Action::Job(action) if app.goes_to_top_problem(action) => false,
        Action::Terminate => matches!(app.list(), List::Sessions | List::Problems),
        Action::GiveUpAll | Action::PostponeAll | Action::RunAllNow => {
            let action = binding.action.on_whole_list();
            app.jobs().iter().any(|job| action.is_some_and(|action| action.applies_to(job.state)))
        }
        Action::RetryAll => {
            app.sample().is_none_or(|s| s.counts.failed.exact_value() != Some(&0))
                || app.jobs().iter().any(|job| app.adds_attempt(JobAction::Retry, job))
        }
        Action::ReleaseExpired if app.list() == List::Jobs => false,
        Action::NextQueue => app.world().queues.len() > 1,
        Action::Freeze => app.playing().is_none(),
        Action::ReleaseExpired => {
            let is_held_up =
                app.queue().is_some_and(|it| it.roster().does_lock_explain(it.roster().taken_at));
            !is_held_up
                && app.sample().is_some_and(|s| s.counts.expired.value().is_none_or(|expired| *expired > 0))
        }
        // the tabs already show the keys that switch screens
        action => action.screen().is_none(),
    };
    let is_useful = is_useful && app.sample().is_none_or(|sample| !is_refused(sample, binding.action));
    !binding.short.is_empty() && !binding.keys.is_empty() && is_useful && is_here(ui, binding)
}

/// The bar has the keys of the selected row, and few others. The help and the palette have them all.
fn belongs_in_bar(ui: Ui<'_>, action: Action) -> bool {
    let app = ui.app;
    let is_remedy = || {
        app.list() == List::Problems && app.selected_problem().is_some_and(|row| row.summary.offers(action))
    };
    match action {
        Action::Worker => {
            leads_with_both_keys(ui)
                || app.live().worker.is_on()
                || app.live().awaited.is_some()
                || app.shows(Screen::Workers)
        }
        // The verdict has it.
        Action::Details => !app.shows(Screen::Overview),
        // A healthy type has waiting jobs in one second and none in the next.
        Action::Job(JobAction::GiveUp | JobAction::RunNow) if app.shows(Screen::Overview) => {
            app.list() != List::Types
                || app.selected_type().is_some_and(|line| app.type_mark(&line.job_type).is_some())
        }
        Action::Job(JobAction::Postpone) => {
            is_remedy()
                || app.list() == List::Types && app.shows(Screen::Jobs)
                || app.selected_trait().is_some()
        }
        Action::Wake => app.shows(Screen::WakeUps) || is_remedy(),
        Action::Freeze => app.frozen_for(ui.now).is_some(),
        Action::Queues => app.is_in_fleet(),
        Action::Sort => app.board().is_some(),
        // At 80 columns, it would take the place of the key that ends a session.
        Action::Table => app.list() != List::Sessions,
        Action::Causes
        | Action::NextQueue
        | Action::Earlier
        | Action::Report
        | Action::Theme
        | Action::Palette => false,
        _ => true,
    }
}

/// A key in front of a word. A digit gets brackets, or it would read as a count.
pub(super) fn key_label(key: &Key) -> String {
    if matches!(key, Key::Char('0'..='9')) { format!("[{key}]") } else { key.to_string() }
}

fn footer_hint<'a>(ui: Ui<'a>, binding: &'a Binding) -> Hint<'a> {
    let (word, rank) = match binding.action {
        // a frozen screen always shows how to unfreeze it
        Action::Freeze if ui.app.frozen_for(ui.now).is_some() => ("follow", 0),
        Action::Play(Play::PauseOrGoOn) if ui.app.playing().is_some_and(|p| p.paused) => {
            ("resume", binding.rank)
        }
        Action::Job(JobAction::Retry) if ui.app.list() == List::Types => (binding.short, 6),
        Action::Job(JobAction::GiveUp) if ui.app.list() != List::Jobs => (binding.short, 3),
        // It takes the place of a retry for jobs that wait for their next attempt.
        Action::Job(JobAction::RunNow)
            if ui.app.list() == List::Causes && !ui.app.row_has(JobAction::Retry) =>
        {
            (binding.short, binding.rank)
        }
        Action::Job(JobAction::RunNow) if ui.app.list() != List::Jobs => (binding.short, 7),
        Action::Details if ui.app.list() == List::Causes => (binding.short, 1),
        Action::Payload if ui.app.common_jobs().is_some() => ("hide", 2),
        Action::Payload if !matches!(ui.app.list(), List::Jobs | List::Leases) => ("in common", 3),
        Action::Open if ui.app.selected_trait().is_some() => ("find these", binding.rank),
        Action::Queues => ("back to the fleet", 1),
        Action::Worker if ui.app.live().worker.is_on() => ("stop draining", 2),
        Action::Worker if ui.app.live().awaited.is_some() => ("stop now", 2),
        Action::Pause if ui.app.selected_pause().is_some() => ("resume", binding.rank),
        _ => (binding.short, binding.rank),
    };
    let keys = binding.keys.first().map(key_label).unwrap_or_default();
    Hint { binding, keys, word, rank }
}

/// The bottom line: a notice, the filter being typed, or the most useful keys.
pub(super) fn draw_footer(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let caption = ui.app.playing().and_then(|playing| playing.caption);
    if let Some(text) = ui.app.notice(ui.now).or(caption) {
        let (mark, role) =
            if ui.app.notes_success(ui.now) { ("✔", Role::Ok) } else { ("▶", Role::Accent) };
        paint::draw_text(buf, area.x, area.y, area.width, &format!(" {mark} {text}"), ui.style(role));
        return;
    }
    if let Some(target) = ui.app.board().and_then(|board| board.opening.as_ref()) {
        let mut pieces = vec![ui.piece(format!(" ▶ opening {target} …  "), Role::Accent)];
        pieces.extend(key_hints(ui, &[(&ui.app.keys().key_text(Action::Back), "cancel")]));
        paint::draw_line(buf, area.x, area.y, area.width, &pieces);
        return;
    }
    if ui.app.is_typing() {
        let filter = &ui.app.table(ui.app.list()).filter;
        let mut pieces = vec![ui.piece(" /", Role::Key)];
        pieces.extend(text_field::line(
            ui,
            filter,
            ui.app.filter_cursor(),
            usize::from(area.width).saturating_sub(2),
        ));
        pieces.push(ui.piece("  ", Role::Text));
        let enter = if ui.app.would_search() { "search all jobs" } else { "keep" };
        pieces.extend(key_hints(ui, &[("Enter", enter), ("Esc", "show all")]));
        if ui.app.can_search() {
            pieces.push(ui.piece(SEARCH_FORMS, Role::Dim));
        }
        paint::draw_line(buf, area.x, area.y, area.width, &pieces);
        return;
    }
    let mut hints: Vec<Hint<'_>> = ui
        .app
        .keys()
        .iter()
        .filter(|b| is_offered(ui, b, area.width) && belongs_in_bar(ui, b.action))
        .map(|b| footer_hint(ui, b))
        .collect();
    put_in_order(ui, &mut hints);
    let why = ui.app.read_only().filter(|_| !is_guess(ui)).map(|why| {
        // the reason must leave room for the keys
        let why = shorten(&why, usize::from(area.width / 3));
        ui.piece(format!("read only: {why}  "), Role::Warn)
    });
    let mut pieces: Vec<Piece> = std::iter::once(ui.piece(" ", Role::Text)).chain(why).collect();
    if let Some(progress) = ui.app.long_action_text() {
        let stop = key_hints(ui, &[(&ui.app.keys().key_text(Action::StopAction), "stop")]);
        let room = usize::from(area.width).saturating_sub(paint::pieces_width(&stop) + 5);
        pieces = vec![ui.piece(format!(" ▶ {}  ", shorten(&progress, room)), Role::Accent)];
        pieces.extend(stop);
    }
    draw_hints(ui, buf, area, pieces, hints);
}

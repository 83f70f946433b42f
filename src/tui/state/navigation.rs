//! Navigation: cursor, sort order, screens, opening the selected row and going back.

use super::dialogs::dialog::Dialog;
use super::jobs::{open_cause, open_job, open_selected_job, open_type};
use super::listing::board;
use super::listing::lists::{List, arrange};
use super::listing::selection::Selection;
use super::listing::table::Table;
use super::workers_page::{WORKERS_PAGE, tab_of};
use super::{App, LIST_CHROME, Screen, arrange_lists, change_filter, notice};
use crate::config::keys::Action;
use crate::diagnosis::find;
use crate::diagnosis::views::queue_row::RowKind;
use crate::model::{Intent, Now, Place};

/// Moves the cursor to a row without scrolling, or opens the row if the cursor is there. `top` is the first visible row.
pub(super) fn select_row(app: &mut App, list: List, row: usize, top: usize, now: Now) -> Option<Intent> {
    let selection = &app.table(list).selection;
    if list == app.list() && selection.key().is_some() && selection.row() == row {
        // keep the cursor on this item, even if the list is reordered before the next key press
        app.table_mut(list).selection.hold();
        return open_selected(app, now);
    }
    if list != app.list() || app.screen == Screen::Overview {
        focus_on(app, list);
    }
    let table = app.table_mut(list);
    table.selection.choose(row, top, table.order.len());
    arrange(app, list);
    None
}

/// Sorts by a column, or reverses the order if the list is sorted by it.
pub(super) fn sort_by(app: &mut App, list: List, column: usize) {
    let table = app.table_mut(list);
    let reverse = table.sort == Some(column) && !table.reverse;
    (table.sort, table.reverse) = (Some(column), reverse);
    arrange(app, list);
}

pub(super) fn next_list(app: &mut App) {
    let next = match (app.list(), app.screen) {
        (List::Types, Screen::Overview) if app.table(List::Workers).total > 0 => List::Workers,
        (List::Types | List::Workers, Screen::Overview) => List::Tiles,
        (List::Leases, _) => List::Workers,
        (List::Workers, Screen::Workers) => List::Sessions,
        (List::Sessions, _) => List::Leases,
        (List::Types, _) if !app.schedules.is_empty() => List::Recurring,
        (List::Types | List::Recurring, _) => List::Causes,
        (List::Tiles, _) => List::Problems,
        (List::Causes | List::Problems, _) => List::Types,
        _ => return,
    };
    focus_on(app, next);
}

/// While there are no problems, the types stand in for them.
fn focus_on(app: &mut App, list: List) {
    if WORKERS_PAGE.contains(&app.screen) && list != List::Problems {
        app.screen = match list {
            List::Leases => Screen::Leases,
            List::Sessions => Screen::Sessions,
            _ => Screen::Workers,
        };
        return;
    }
    if list == List::Problems {
        app.screen = Screen::Overview;
    }
    if app.screen == Screen::Overview {
        app.has_left_problems = list != List::Problems;
    }
    app.focus = if list == List::Problems { List::Types } else { list };
}

/// Shows a screen. Unless the user has moved the cursor, it returns to the first row, which is the most urgent.
pub(super) fn show_screen(app: &mut App, screen: Screen) {
    (app.screen, app.board.is_open) = (screen, false);
    app.has_left_problems = false;
    if screen == Screen::Jobs {
        (app.focus, app.jobs) = (List::Types, None);
    }
    let list = app.list();
    app.table_mut(list).selection.release();
    arrange(app, list);
    // The caller may look for a row at once.
    arrange_for_screen(app);
}

/// The Overview has fewer types and workers than their own screens.
pub(super) fn arrange_for_screen(app: &mut App) {
    arrange(app, List::Types);
    arrange(app, List::Workers);
}

pub(super) fn switch_screen(app: &mut App, by: isize) {
    if std::mem::take(&mut app.board.is_open) {
        return;
    }
    let tabs = Vec::from_iter(Screen::ALL.into_iter().filter(|screen| tab_of(*screen) == *screen));
    let at = tabs.iter().position(|tab| *tab == tab_of(app.screen)).unwrap_or(0);
    app.screen = tabs[(at + tabs.len()).saturating_add_signed(by) % tabs.len()];
}

pub(super) fn page_height(app: &App) -> isize {
    let mut rows = app.size.1.saturating_sub(LIST_CHROME + app.rows_below_list(app.size));
    if WORKERS_PAGE.iter().any(|screen| app.shows(*screen)) {
        rows = app.table(app.list()).drawn_lines.unwrap_or(rows / 3);
    }
    isize::try_from(rows.max(1)).unwrap_or(1)
}

pub(super) fn move_cursor(app: &mut App, by: isize) {
    let list = app.list();
    let height = page_height(app).unsigned_abs();
    let table = app.table_mut(list);
    table.selection.step(by, table.order.len(), height);
    arrange(app, list);
    // at the newest line, the cursor follows new lines again
    let table = app.table_mut(list);
    if list == List::Events && by < 0 && table.selection.row() == 0 && table.order.first() == Some(&0) {
        table.selection = Selection::default();
        arrange(app, list);
    }
}

pub(super) fn sort_list(app: &mut App, now: Now) {
    let list = app.list();
    let table = app.table_mut(list);
    let next = table.sort.map_or(0, |column| column + 1);
    let next =
        (next..table.heads.len()).find(|at| table.heads[*at].is_some() && !table.undrawn.contains(at));
    (table.sort, table.reverse) = (next, false);
    arrange(app, list);
    show_order(app, list, now);
}

pub(super) fn reverse_list(app: &mut App, now: Now) {
    let list = app.list();
    let table = app.table_mut(list);
    table.reverse = !table.reverse;
    arrange(app, list);
    show_order(app, list, now);
}

fn show_order(app: &mut App, list: List, now: Now) {
    let table = app.table(list);
    let head = table.sort.and_then(|at| table.heads[at]);
    let by = head.map_or("default order".to_owned(), |head| format!("sorted by {head}"));
    notice(app, format!("{by}{}", if table.reverse { ", descending" } else { "" }), now);
}

/// Whether there's no row to open.
pub(super) fn is_list_empty(app: &App, now: Now) -> bool {
    match app.list() {
        List::Problems | List::Tiles => false,
        _ if app.screen == Screen::WakeUps && app.job_of_path(now).is_some() => false,
        _ if app.shows(Screen::WakeUps) && !app.has_reported_steps() => true,
        list => app.table(list).selection.key().is_none(),
    }
}

pub(super) fn open_selected(app: &mut App, now: Now) -> Option<Intent> {
    match app.list() {
        List::Queues => return open_row(app),
        List::Problems => app.dialog = Some(Dialog::Details { top: 0 }),
        List::Recurring if app.selected_type().is_none() => app.dialog = Some(Dialog::Details { top: 0 }),
        List::Types | List::Recurring => return open_type(app, now),
        List::Causes => return open_cause(app, now),
        List::Jobs | List::Leases => return open_selected_job(app, now),
        List::Workers => {
            let job = if app.screen == Screen::WakeUps { app.job_of_path(now) } else { None };
            if let Some((queue, id)) = job {
                return open_job(app, queue, id, now);
            }
            let key = app.table(List::Workers).selection.key();
            let line = key.and_then(|key| app.worker_named(&key.id)).cloned();
            app.dialog = line.map(|l| Dialog::Worker(Box::new(l)));
        }
        List::Tiles => app.dialog = Some(Dialog::Details { top: 0 }),
        List::Sessions => {
            app.dialog = app.selected_session().map(|line| Dialog::Session(Box::new(line.clone())));
        }
        List::Events => {
            let line = app.selected_event();
            if let Some((queue, id)) = line.and_then(|l| l.job.clone()) {
                return open_job(app, queue, id, now);
            }
            let alert = line.and_then(|l| find(l.alert?));
            app.dialog = match alert {
                Some((alert, _)) => Some(Dialog::Runbook { alert, top: 0, listed: false }),
                None => line.map(|l| Dialog::Text {
                    title: format!("Event at {}", app.dated_clock(l.wall, now.wall)),
                    lines: vec![l.on_screen().to_owned()],
                    intent: None,
                }),
            };
        }
    }
    None
}

/// Opens the dashboard of the selected row in the table of all queues, or folds or unfolds the healthy ones.
fn open_row(app: &mut App) -> Option<Intent> {
    let row = app.selected_row()?;
    let place = Place { target: row.target.clone(), queue: row.queue.clone() };
    if row.kind == RowKind::Healthy {
        app.board.is_folded ^= true;
        return None;
    }
    if app.is_fleet() {
        app.board.opening = Some(place.target.clone());
        return Some(Intent::Open(Some(place)));
    }
    let at = app.world().queues.iter().position(|queue| queue.name == place.queue);
    show_queue(app, at.unwrap_or(app.current));
    show_screen(app, Screen::Overview);
    app.came_from_board = true;
    None
}

/// Shows the table of all queues. In a fleet, that's the fleet's table, so this dashboard ends.
pub(super) fn show_all_queues(app: &mut App, now: Now) -> Option<Intent> {
    if !app.is_in_fleet() {
        if !app.board.is_open {
            board::open(app);
        }
        return None;
    }
    if app.world.worker.is_on() {
        let key = app.keys().key_text(Action::Worker);
        notice(app, format!("the worker would end with this dashboard; stop it first with {key}"), now);
        return None;
    }
    (app.quit, app.goes_back) = (true, true);
    Some(Intent::Quit)
}

pub(super) fn show_leases_of(app: &mut App, name: String) {
    app.only_holder = Some(name);
    app.screen = Screen::Leases;
    *app.table_mut(List::Leases) = Table::default();
    arrange_lists(app);
}

pub(super) fn go_back(app: &mut App, now: Now) -> Option<Intent> {
    let list = app.list();
    if app.board.opening.take().is_some() {
        return Some(Intent::Open(None));
    } else if app.frozen.is_some() {
        toggle_freeze(app, now);
    } else if !app.table(list).filter.is_empty() {
        change_filter(app, String::clear);
    } else if let Some(view) = app.jobs.as_mut().filter(|view| list == List::Jobs && view.is_searching()) {
        view.is_stopped = true;
    } else if app.board.is_open {
        app.board.is_open = app.is_fleet();
        app.came_from_board = false;
    } else if (app.screen == Screen::Jobs
        && (app.jobs.take().is_some()
            || matches!(std::mem::take(&mut app.focus), List::Causes | List::Recurring)))
        || (app.screen == Screen::Leases && app.only_holder.take().is_some())
    {
        arrange_lists(app);
    } else if app.screen != Screen::Overview {
        app.screen = Screen::Overview;
    } else if list != List::Problems && !app.problem_lines.is_empty() {
        focus_on(app, List::Problems);
    } else if app.is_in_fleet() {
        return show_all_queues(app, now);
    } else {
        app.board.is_open = app.came_from_board;
    }
    None
}

pub(super) fn toggle_freeze(app: &mut App, now: Now) {
    if app.frozen.take().is_none() {
        app.frozen = Some(Box::new((app.world.clone(), now)));
    }
    arrange_lists(app);
}

/// With up to this many queues, the next-queue key cycles through them. With more, it opens a list.
pub(super) const FEW: usize = 2;

pub(super) fn next_queue(app: &mut App, now: Now) {
    let n = app.world().queues.len();
    if n < 2 {
        return notice(app, "there is no other queue in this database", now);
    }
    if n > FEW {
        app.dialog = Some(super::dialogs::dialog::Dialog::Palette(
            super::dialogs::command_palette::Palette::of_queues(app),
        ));
        return;
    }
    show_queue(app, (app.current + 1) % n);
}

pub(super) fn show_queue(app: &mut App, at: usize) {
    app.current = at.min(app.world().queues.len().saturating_sub(1));
    app.awaited = None;
    app.has_left_problems = false;
    app.only_holder = None;
    app.jobs = None;
    let all_queues = std::mem::take(app.table_mut(List::Queues));
    app.lists = Default::default();
    *app.table_mut(List::Queues) = all_queues;
    arrange_lists(app);
}

/// Replays the last few seconds of the Wake-ups screen in slow motion, or returns to the present.
pub(super) fn toggle_slow_motion(app: &mut App, now: Now) {
    app.slow = match app.slow {
        None => Some((now.mono, app.steps_until(now) - super::timeline::REPLAYED)),
        Some(_) => None,
    };
}

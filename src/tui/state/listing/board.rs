//! The table of all queues: those of this database, or those of a fleet.

use std::collections::HashSet;
use std::time::Duration;

use super::lists::{List, arrange};
use super::queue_lines::{Fold, QueueLine, keep_order, put_in_order};
use crate::config::keys::Action;
use crate::diagnosis::views::queue_row::{self, QueueRow};
use crate::diagnosis::{FleetView, Level, Phase, is_server_wide};
use crate::model::{Intent, Now};
use crate::tui::state::setup::FleetPart;
use crate::tui::state::{App, QueueState};

/// After a key, the rows keep their places for this long.
const READING: Duration = Duration::from_secs(15);
/// Otherwise they move at most this often, unless there's a new problem.
const BETWEEN_MOVES: Duration = Duration::from_secs(10);
/// The verdicts of a database with more queues than this are made at most once in `BETWEEN_VERDICTS`.
const MANY: usize = 32;
const BETWEEN_VERDICTS: Duration = Duration::from_millis(900);

#[derive(Clone, Debug, Default)]
pub(crate) struct Board {
    pub(in crate::tui::state) is_open: bool,
    /// The fleet, without its rows.
    pub fleet: Option<FleetView>,
    /// Worst first.
    pub rows: Vec<QueueRow>,
    pub(in crate::tui::state) lines: Vec<QueueLine>,
    pub is_folded: bool,
    /// The member whose dashboard is about to open.
    pub opening: Option<String>,
    /// In a member's dashboard: the problems of the other members, worst first.
    elsewhere: Vec<QueueRow>,
    /// What the lines were put in order for: the fold, the sorted column and its direction.
    order: Option<(Fold, Option<usize>, bool)>,
    has_new_problem: bool,
    /// These three are monotonic.
    key_at: Option<Duration>,
    moved_at: Duration,
    judged_at: Option<Duration>,
}

/// The worst problem that isn't the shown queue's.
pub(crate) struct Elsewhere {
    pub row: QueueRow,
    /// Other queues with a problem.
    pub more: usize,
}

impl App {
    /// The table of all queues, if it's on the screen.
    pub(crate) fn board(&self) -> Option<&Board> {
        Some(&self.board).filter(|board| board.is_open)
    }

    pub(crate) fn is_fleet(&self) -> bool {
        self.setup.fleet == Some(FleetPart::Table)
    }

    pub(crate) fn is_in_fleet(&self) -> bool {
        matches!(self.setup.fleet, Some(FleetPart::Member(_)))
    }

    pub(crate) fn queue_lines(&self) -> Vec<&QueueLine> {
        self.table(List::Queues).order.iter().filter_map(|at| self.board.lines.get(*at)).collect()
    }

    pub(crate) fn selected_row(&self) -> Option<&QueueRow> {
        self.selected(List::Queues, &self.board.lines).map(|line| &line.row)
    }

    /// Whether a key works here. Nothing changes a database from the table of all queues.
    pub(crate) fn allows(&self, action: Action) -> bool {
        use Action::*;
        match action {
            _ if !self.board.is_open => true,
            Up | Down | PageUp | PageDown | Top | Bottom | Open | Details | Back | Filter | Sort
            | Reverse => true,
            StopAction | Queues | Copy | Report | Theme | Redraw | Suspend | Help | Quit => true,
            Show(_) | NextScreen | PreviousScreen | Freeze | SaveRecording | Play(_) => !self.is_fleet(),
            Earlier | Later | MuchEarlier | MuchLater => !self.is_fleet(),
            _ => false,
        }
    }

    pub(crate) fn trouble_elsewhere(&self, now: Now) -> Option<Elsewhere> {
        let here: Vec<(Level, &QueueState)> = self.other_queues_in_trouble().collect();
        let worst = here.iter().rev().max_by_key(|(level, _)| *level);
        let worst = worst.map(|(_, queue)| self.row_of(queue, now));
        let candidates = self.board.elsewhere.first().cloned().into_iter().chain(worst);
        let row = candidates.max_by_key(QueueRow::level).filter(|row| row.level() >= Level::Warn)?;
        Some(Elsewhere { row, more: here.len() + self.board.elsewhere.len() - 1 })
    }

    fn row_of(&self, queue: &QueueState, now: Now) -> QueueRow {
        let mono = self.shown_now(now).mono;
        QueueRow::of_queue(queue, queue.facts(&self.setup, mono), &self.world().link, mono)
    }

    fn other_queues_in_trouble(&self) -> impl Iterator<Item = (Level, &QueueState)> {
        let others = self.world().queues.iter().enumerate().filter(|(at, _)| *at != self.current);
        others.filter(|_| self.world().link_refusal().is_none()).filter_map(|(_, queue)| {
            let alerts =
                queue.alerts.all().filter(|(it, state)| state.phase != Phase::Ok && !is_server_wide(it));
            Some((alerts.map(|(finding, _)| finding.level).max()?, queue))
        })
    }
}

/// Shows the table, with the cursor on the worst row.
pub(in crate::tui::state) fn open(app: &mut App) {
    app.board =
        Board { is_open: true, elsewhere: std::mem::take(&mut app.board.elsewhere), ..Board::default() };
    *app.table_mut(List::Queues) = Default::default();
}

pub(in crate::tui::state) fn note_key(app: &mut App, now: Now) {
    if app.board.is_open {
        app.board.key_at = Some(now.mono);
    }
}

/// Takes the newest view of the fleet. A new problem rings the bell.
pub(in crate::tui::state) fn on_fleet(app: &mut App, mut view: FleetView, now: Now) -> Option<Intent> {
    let mut rows = std::mem::take(&mut view.rows);
    if let Some(FleetPart::Member(own)) = &app.setup.fleet {
        rows.retain(|row| row.level() >= Level::Warn && row.target != own.target);
        rows.retain(|row| !row.covers.contains(&own.target));
        app.board.elsewhere = rows;
        return None;
    }
    let was_told = app.board.fleet.as_ref().is_some_and(|before| before.news == view.news);
    if !was_told && let Some(news) = &view.news {
        crate::tui::state::notice(app, news, now);
    }
    let was_complete = app.board.fleet.replace(view).is_some_and(|before| before.awaited == 0);
    (set_rows(&mut app.board, rows) && was_complete).then_some(Intent::Alarm)
}

/// Returns whether one of the rows has a new problem.
fn set_rows(board: &mut Board, rows: Vec<QueueRow>) -> bool {
    let is_problem = |row: &&QueueRow| row.level() >= Level::Warn;
    let known: HashSet<_> = board.rows.iter().filter(is_problem).map(QueueRow::identity).collect();
    let is_new = rows.iter().filter(is_problem).any(|row| !known.contains(&row.identity()));
    board.has_new_problem |= is_new;
    board.rows = rows;
    is_new
}

/// Brings the table up to date, if it's on the screen.
pub(in crate::tui::state) fn refresh(app: &mut App, now: Now) {
    if !app.board.is_open {
        return;
    }
    if !app.is_fleet() {
        let shown = app.shown_now(now).mono;
        let is_recent = app.board.judged_at.is_some_and(|at| at.abs_diff(shown) < BETWEEN_VERDICTS);
        if !is_recent || app.world().queues.len() <= MANY {
            let rows = own_rows(app, now);
            set_rows(&mut app.board, rows);
            app.board.judged_at = Some(shown);
        }
    }
    make_lines(app, now.mono);
    arrange(app, List::Queues);
}

fn own_rows(app: &App, now: Now) -> Vec<QueueRow> {
    let queues = &app.world().queues;
    let of_queue = |queue: &QueueState| app.row_of(queue, now);
    let of_server = app
        .queue()
        .zip(app.finding_facts(now))
        .and_then(|(queue, facts)| QueueRow::of_server("server", queue, facts, app.shown_now(now).mono));
    let is_up = app.world().link_refusal().is_none();
    let mut rows: Vec<QueueRow> = queues.iter().map(of_queue).chain(of_server.filter(|_| is_up)).collect();
    rows.iter_mut().for_each(|row| row.is_stale |= !is_up);
    queue_row::sort(&mut rows);
    if let Some(server) = &app.world().server {
        rows.sort_by_key(|row| (std::cmp::Reverse(row.level()), server.is_guessed(&row.queue)));
    }
    rows
}

fn make_lines(app: &mut App, mono: Duration) {
    let (table, board) = (&app.lists[List::Queues as usize], &mut app.board);
    let fold = if !table.filter.is_empty() || table.sort.is_some() {
        Fold::None
    } else if board.is_folded {
        Fold::Closed
    } else {
        Fold::Open
    };
    let selected = table.selection.key().filter(|_| table.selection.is_on_purpose());
    let wanted = put_in_order(&board.rows, fold, selected);
    let is_asked_for = board.order.replace((fold, table.sort, table.reverse)) != board.order;
    let is_read = board.key_at.is_some_and(|at| at.abs_diff(mono) < READING);
    let is_filling = |row: &QueueRow| row.verdict.name == "connecting";
    let is_due = board.has_new_problem
        || board.moved_at.abs_diff(mono) >= BETWEEN_MOVES
        || board.lines.iter().any(|line| is_filling(&line.row));
    if is_asked_for || is_due && !is_read {
        (board.lines, board.moved_at, board.has_new_problem) = (wanted, mono, false);
    } else {
        board.lines = keep_order(std::mem::take(&mut board.lines), wanted, &board.rows);
    }
}

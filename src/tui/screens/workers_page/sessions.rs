//! Sessions that block or might block the queue, and server-wide figures.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Section, age_note};
use crate::diagnosis::{Level, Problem, describe_notify_lock};
use crate::model::{
    Quality, Sample, Screen, Session, SessionMark, Trouble, VacuumBlocker, VacuumBlockerKind,
};
use crate::text::{age, bytes_count, count, counted, fit, millis};
use crate::tui::paint::{Badge, Piece};
use crate::tui::state::lists::{ColumnName, List, SessionColumn};
use crate::tui::state::sessions::{Held, SessionLine, oldest_snapshot};
use crate::tui::state::table::Column;
use crate::tui::widgets::column_widths::favour;
use crate::tui::widgets::grid::{self, Grid, Look, Widths, filter_title};
use crate::tui::widgets::reading::{empty_list, format_reading, row_role};
use crate::tui::{Role, Ui};

/// Without the focus, the sessions that only listen are counted, and not listed. The others come first, so a click finds its row.
fn listed(ui: Ui<'_>) -> Vec<&SessionLine> {
    let mut rows = ui.app.sessions();
    rows.retain(|line| ui.app.shows(Screen::Sessions) || !line.only_listens());
    rows
}

pub(super) fn section(ui: Ui<'_>) -> Section {
    let table = ui.app.table(List::Sessions);
    let listeners = table.order.len() - listed(ui).len();
    let mut notes = title_notes(ui);
    if listeners > 0 {
        let verb = if listeners == 1 { "listens" } else { "listen" };
        notes.push(ui.piece(format!(" · {} {verb}", count(listeners as u64)), Role::Dim));
    }
    Section {
        screen: Screen::Sessions,
        notes,
        // There, a session comes and goes with each job.
        rows: if ui.app.holds_by_lock() { table.most_rows } else { table.total } - listeners,
        empty: empty_list(ui.app.sample().map(|s| &s.sessions), empty_text(ui.app.sample())),
        footnotes: match ui.app.shows(Screen::Sessions) {
            true => Vec::from_iter(warning_line(ui).into_iter().chain(server_line(ui))),
            false => Vec::new(),
        },
    }
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, inner: Rect, empty: (String, Role)) {
    let columns = columns(ui, inner.width);
    let grid = Grid { list: List::Sessions, columns: &columns, rows: listed(ui), empty };
    grid.draw(ui, buf, inner, Look { mark: None, wrapped: None, graphs: None }, |line, w| row(ui, line, w));
}

/// A column of words has room for them, or is left out. The details have all.
fn columns(ui: Ui<'_>, room: u16) -> Vec<Column<SessionLine>> {
    let table = ui.app.table(List::Sessions);
    let mut columns = SessionColumn::columns();
    favour(&mut columns, SessionColumn::Application, room / 4, table, room);
    for at in [SessionColumn::State, SessionColumn::User].map(ColumnName::index) {
        columns[at].cells = columns[at].cells.max(table.widest.get(at).copied().unwrap_or(0));
    }
    columns[SessionColumn::Query.index()].cells = usize::from(room.saturating_sub(64)).clamp(10, 32);
    columns
}

/// The NOTIFY commit lock, the notification queue, and what a sample costs.
fn server_line(ui: Ui<'_>) -> Option<Vec<Piece>> {
    let s = ui.app.sample()?;
    let is_current = !ui.app.is_stale(ui.now);
    let lock = format_reading(ui, &s.notify_lock, describe_notify_lock);
    let blocks = is_current && s.notify_lock.current().is_some_and(|l| l.waiters > 0);
    let name = if lock.role == Role::Unknown { "NOTIFY commit lock " } else { "" };
    let mut line = Vec::new();
    if s.notify_lock.current().is_none_or(|it| it.holder.is_some() || it.waiters > 0) {
        line.push(ui.piece(name, Role::Dim));
        line.push(ui.piece(lock.value, if blocks { Role::Warn } else { Role::Dim }));
        line.extend(lock.note.map(|note| ui.piece(format!(" {note}"), Role::Unknown)));
        line.push(ui.piece(" · ", Role::Dim));
    }
    let full_in = s.vitals.queue_usage.current().and_then(|usage| s.evidence.full_in(*usage));
    if let Some(left) = full_in.filter(|_| is_current) {
        line.push(ui.piece(format!("notification queue full in {} · ", age(left)), Role::Warn));
    }
    let cost = format!(
        "sampled every {}, in {}",
        age(s.cost.effective_ms as f64 / 1e3),
        millis(Some(s.cost.pass_ms))
    );
    line.push(ui.piece(cost, Role::Dim));
    Some(line)
}

/// Warns about sessions hidden from this role (with the GRANT to fix it), or else the snapshot that holds back VACUUM.
fn warning_line(ui: Ui<'_>) -> Option<Vec<Piece>> {
    let hidden = ui.app.sample().and_then(|s| s.evidence.hidden.value()).filter(|h| h.sessions > 0);
    if let Some(h) = hidden {
        // kept short, so that the whole GRANT fits in 60 columns
        let count = ui.piece(format!("{} hidden · ", count(h.sessions)), Role::Warn);
        return Some(vec![count, ui.piece(h.grant(), Role::Accent)]);
    }
    let name = ui.piece("holds back VACUUM: ", Role::Dim);
    let backlog = ui.app.backlog()?;
    if let Some(why) = backlog.vacuum_blockers.trouble().filter(|why| **why != Trouble::NotYet) {
        return Some(vec![name, ui.piece(format!("— {why}"), Role::Unknown)]);
    }
    let line = ui.app.sessions().into_iter().find(|l| l.is_oldest)?;
    let blocker = oldest_snapshot(backlog.vacuum_blockers.value()?)?;
    let xids = count(blocker.xids?.unsigned_abs());
    let lasted = blocker.seconds.map_or_else(String::new, |s| format!(", {}", age(s)));
    let owner = match line.session() {
        Some(s) => format!("pid {} ({})", s.pid, s.application),
        None => blocker.name.clone(),
    };
    let old = format!(", {xids} transactions{lasted} old: dead rows pile up");
    Some(vec![name, ui.piece(owner, Role::Warn), ui.piece(old, Role::Dim)])
}

/// An empty list isn't good news while sessions are hidden.
fn empty_text(sample: Option<&Sample>) -> &'static str {
    match sample.and_then(|s| s.evidence.hidden.value()) {
        Some(h) if h.sessions > 0 => "this role can't see all sessions, so one may block",
        _ => "no session blocks another",
    }
}

fn title_notes(ui: Ui<'_>) -> Vec<Piece> {
    let mut pieces = filter_title(ui, List::Sessions);
    let Some(s) = ui.app.sample() else { return pieces };
    let used = format_reading(ui, &s.connections, |(used, most)| format!("{used} of {most}"));
    let is_full =
        !ui.app.is_stale(ui.now) && s.connections.value().is_some_and(|(used, most)| used * 10 >= most * 9);
    pieces.push(
        ui.piece(format!(" · {} connections", used.value), if is_full { Role::Warn } else { Role::Dim }),
    );
    if let Some(all) = s.sessions.value() {
        let long = all.iter().filter(|s| s.marks.contains(&SessionMark::LongTransaction)).count();

        if long > 0 {
            let limit = age(ui.app.setup().thresholds.long_transaction_s);
            let transactions = Quality::of_list(s.are_sessions_cut()).counted(long as u64, "transaction");
            pieces.push(ui.piece(format!(" · {transactions} over {limit}"), Role::Warn));
        }
    }
    pieces.extend(age_note(ui, &s.sessions));
    pieces
}

/// Why a session is listed. Its mark is no worse than that of the verdict.
pub(in crate::tui) fn reason(ui: Ui<'_>, line: &SessionLine) -> (String, Role) {
    let (text, level) = worst_reason(line);
    let Some(level) = level else { return (format!("● {text}"), Role::Dim) };
    let worst = ui.app.problem_rows(ui.now).first().map_or(Level::Ok, Problem::level);
    let Badge { symbol, role } = Badge::of_mark(level.min(worst));
    (format!("{symbol} {text}"), role)
}

/// The level is the worst that the session can have.
fn worst_reason(line: &SessionLine) -> (String, Option<Level>) {
    let s = match &line.held {
        Held::Session(s) => s,
        Held::VacuumBlocker(p) => return pin_reason(p, line),
    };
    let has = |m| s.marks.contains(&m);
    let (text, level) = if has(SessionMark::NotReading) {
        ("does not read", Some(Level::Critical))
    } else if has(SessionMark::LongTransaction) && has(SessionMark::ProbableListener) {
        ("listener is stuck", Some(Level::Critical))
    } else if has(SessionMark::NotifyHolder) && line.behind > 0 {
        ("NOTIFY lock", Some(Level::Critical))
    } else if line.behind > 0 {
        return (format!("blocks {}", count(line.behind as u64)), Some(Level::Critical));
    } else if has(SessionMark::Blocking) {
        ("blocks others", Some(Level::Critical))
    } else if has(SessionMark::NotifyWaiter) {
        ("waits to commit", Some(Level::Warn))
    } else if has(SessionMark::Blocked) {
        ("waits for a lock", Some(Level::Warn))
    } else if line.is_oldest && s.marks != [SessionMark::HoldsRows] {
        ("holds back VACUUM", Some(Level::Warn))
    } else if has(SessionMark::IdleInTransaction) {
        ("idle in transaction", Some(Level::Warn))
    } else if has(SessionMark::LongTransaction) {
        ("long transaction", Some(Level::Warn))
    } else if has(SessionMark::NotifyHolder) {
        ("NOTIFY lock", None)
    } else if has(SessionMark::HoldsRows) {
        ("holds jobs", None)
    } else if has(SessionMark::IdleWithLock) {
        ("suspect: has a lock", None)
    } else if has(SessionMark::HoldsLocks) {
        ("may hold jobs", None)
    } else if s.is_listener_of_pgwake() {
        ("listens", None)
    } else {
        ("probably listens", None)
    };
    (text.to_owned(), level)
}

fn pin_reason(p: &VacuumBlocker, line: &SessionLine) -> (String, Option<Level>) {
    let (text, level) = match p.kind {
        VacuumBlockerKind::Prepared if line.behind > 0 => {
            return (format!("prepared, blocks {}", count(line.behind as u64)), Some(Level::Critical));
        }
        VacuumBlockerKind::Prepared => ("prepared, not ended", Some(Level::Warn)),
        _ if line.is_oldest => ("holds back VACUUM", Some(Level::Warn)),
        VacuumBlockerKind::Slot if p.pid.is_none() => ("unused slot", Some(Level::Warn)),
        VacuumBlockerKind::Slot => ("slot", None),
        VacuumBlockerKind::Standby => ("standby", None),
        VacuumBlockerKind::Session => ("old snapshot", Some(Level::Warn)),
    };
    (text.to_owned(), level)
}

/// The lock a session waits for and for how long, or its wait event.
pub(in crate::tui) fn waits_for(s: &Session) -> String {
    match &s.lock {
        Some(lock) => {
            let lasted = lock.seconds.map_or_else(String::new, |a| format!("{} ", age(a)));
            format!("{lasted}{}", lock.what)
        }
        None => s.wait.clone().unwrap_or_else(|| if s.hidden { "—" } else { "none" }.to_owned()),
    }
}

/// Indents a session below the one that blocks it. A sorted or filtered list has no such tree.
fn tree_indent(ui: Ui<'_>, line: &SessionLine) -> String {
    let table = ui.app.table(List::Sessions);
    let is_tree = table.sort.is_none() && !table.reverse && table.filter.is_empty();
    match line.depth {
        0 => String::new(),
        _ if !is_tree => String::new(),
        n => format!("{}└ ", "  ".repeat((n - 1).min(4))),
    }
}

fn row(ui: Ui<'_>, line: &SessionLine, w: Widths<'_, SessionColumn>) -> Vec<Vec<Piece>> {
    let role = row_role(ui, |s| &s.sessions);
    let (why, why_role) = reason(ui, line);
    let why = vec![ui.piece(why, if role == Role::Dim { Role::Dim } else { why_role })];
    let hidden = |t: Option<&String>| t.map_or("—".to_owned(), Clone::clone);
    let s = match &line.held {
        Held::Session(s) => s,
        Held::VacuumBlocker(p) => {
            let pid = p.pid.map_or_else(|| "none".to_owned(), |pid| pid.to_string());
            let lasted = p.seconds.map_or_else(|| "—".to_owned(), age);
            let keeps = [
                p.xids.map(|n| format!("{} old", counted(n.unsigned_abs(), "transaction"))),
                p.retained.map(|n| format!("keeps {} of WAL", bytes_count(n))),
            ];
            let keeps = keeps.into_iter().flatten().collect::<Vec<_>>().join(", ");
            return w.row(|column, cells| match column {
                SessionColumn::Pid => grid::right_cell(ui, &pid, cells, Role::Dim),
                SessionColumn::Why => why.clone(),
                SessionColumn::Transaction => grid::right_cell(ui, &lasted, cells, role),
                SessionColumn::Application => grid::text_cell(ui, &p.name, cells, role),
                SessionColumn::State => grid::text_cell(ui, &p.about, cells, role),
                SessionColumn::User => Vec::new(),
                SessionColumn::Wait => grid::text_cell(ui, "", cells, role),
                SessionColumn::Query => vec![ui.piece(fit(&keeps, cells), Role::Dim)],
            });
        }
    };
    let none = if s.hidden { "—" } else { "none" };
    let lasted = s.transaction_age.map_or_else(|| none.to_owned(), age);
    let program = format!("{}{}", tree_indent(ui, line), s.application);
    let user = match &s.database {
        Some(other) => format!("{}@{other}", s.user),
        None => s.user.clone(),
    };
    w.row(|column, cells| match column {
        SessionColumn::Pid => grid::right_cell(ui, &s.pid.to_string(), cells, role),
        SessionColumn::Why => why.clone(),
        SessionColumn::Transaction => grid::right_cell(ui, &lasted, cells, role),
        SessionColumn::Application => grid::text_cell(ui, &program, cells, role),
        SessionColumn::State => grid::text_cell(ui, &hidden(s.state.as_ref()), cells, role),
        SessionColumn::User => grid::text_cell(ui, &user, cells, role),
        SessionColumn::Wait => grid::text_cell(ui, &waits_for(s), cells, role),
        SessionColumn::Query => vec![ui.piece(fit(&hidden(s.query.as_ref()), cells), Role::Dim)],
    })
}

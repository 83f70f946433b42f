//! Timelines of commits, wake-ups, workers and waiting jobs, one below the other.

use chrono::{DateTime, TimeDelta, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::NAME;
use crate::diagnosis::series::Curve;
use crate::model::{Guide, Lesson, LessonAction, SessionStage, Step, Who};
use crate::text::{count, counted, fit_middle, rate};
use crate::tui::paint::{self, Piece};
use crate::tui::state::QueueState;
use crate::tui::state::lists::{List, WorkerLine};
use crate::tui::state::timeline::Cell;
use crate::tui::widgets::chart::spark;
use crate::tui::{Role, Ui};

const LIVE_MS: i64 = 100;
/// Milliseconds per column, of which a lesson gets the fewest that show all of it.
const SCALES: [i64; 12] = [10, 20, 50, 75, 100, 150, 200, 300, 500, 1000, 2000, 5000];
/// Cells for the totals to the right of the timelines, from this width of the screen.
const TOTALS: usize = 16;
const WIDE: u16 = 110;
/// Workers that are shown even if space is tight.
const FEW: usize = 4;
const TALLEST: u16 = 3;
/// Columns between two labels of the time axis.
const AXIS_STEP: usize = 20;
const EIGHTHS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// The stretch of time that the timelines show.
pub(super) struct Window {
    /// Boundaries of the columns, oldest first. There is at least one.
    edges: Vec<DateTime<Utc>>,
    column_ms: i64,
    has_totals: bool,
    is_live: bool,
}

fn columns_in(width: u16) -> usize {
    usize::from(width).saturating_sub(4 + NAME + 1 + if width >= WIDE { TOTALS } else { 0 })
}

impl Window {
    fn new(first: DateTime<Utc>, column_ms: i64, width: u16, known_until: DateTime<Utc>) -> Self {
        let edge = |n: usize| first + TimeDelta::milliseconds(column_ms * n as i64);
        let mut edges: Vec<_> = (0..=columns_in(width)).map(edge).collect();
        edges.truncate(edges.partition_point(|edge| *edge <= known_until).max(1));
        Self { edges, column_ms, has_totals: width >= WIDE, is_live: false }
    }

    /// The last seconds. Columns begin at multiples of their length, so that the timelines scroll evenly.
    pub(super) fn live(ui: Ui<'_>, width: u16) -> Self {
        let newest = ui.app.steps_until(ui.now);
        let back = newest.timestamp_millis().rem_euclid(LIVE_MS) + LIVE_MS * columns_in(width) as i64;
        // Nothing is known about the time after a stale sample.
        let stale = ui.app.sample().filter(|_| ui.app.is_stale(ui.now));
        let known_until = stale.map_or(newest, |sample| sample.taken_at);
        Self {
            is_live: true,
            ..Self::new(newest - TimeDelta::milliseconds(back), LIVE_MS, width, known_until)
        }
    }

    /// The same for a line that has no total at its end.
    pub(super) fn of_one_line(ui: Ui<'_>, width: u16) -> Self {
        Self::live(ui, if width >= WIDE { width + TOTALS as u16 } else { width })
    }

    /// A whole lesson. It grows to the right until the lesson ends.
    pub(super) fn of_lesson(
        since: DateTime<Utc>,
        until: Option<DateTime<Utc>>,
        newest: DateTime<Utc>,
        width: u16,
    ) -> Self {
        let lasts_ms = (until.unwrap_or(newest) - since).num_milliseconds();
        let finest = if until.is_some() { 0 } else { LIVE_MS };
        let fits = |ms: &i64| *ms >= finest && ms * columns_in(width) as i64 >= lasts_ms;
        let column_ms = SCALES.into_iter().find(fits).unwrap_or(SCALES[SCALES.len() - 1]);
        let end = until.map_or(newest, |until| newest.min(until + TimeDelta::milliseconds(column_ms)));
        Self::new(since, column_ms, width, end)
    }

    pub(super) fn scale(&self) -> String {
        format!(" · one column is {} ms", count(self.column_ms.unsigned_abs()))
    }

    fn columns(&self) -> usize {
        self.edges.len() - 1
    }

    /// A time after the last column gives the number of columns.
    fn column_of(&self, at: DateTime<Utc>) -> usize {
        self.edges.partition_point(|edge| *edge <= at).saturating_sub(1)
    }

    fn end(&self) -> DateTime<Utc> {
        self.edges[self.columns()]
    }
}

/// A symbol in each column.
type Row = Vec<(char, Role)>;

/// One timeline.
struct Lane {
    name: String,
    /// Its rows, from top to bottom. The name and the total stand beside the last.
    rows: Vec<Row>,
    total: String,
}

pub(super) struct Lanes<'a> {
    queue: Option<&'a QueueState>,
    workers: Vec<&'a WorkerLine>,
    window: Window,
    /// Only the demo's producers report their commits.
    has_commits: bool,
    lesson: Option<Lesson>,
    actions: &'a [LessonAction],
}

impl<'a> Lanes<'a> {
    pub(super) fn live(ui: Ui<'a>, window: Window) -> Self {
        // A worker that was dead all along would be a row of crosses.
        let is_shown = |worker: &&WorkerLine| {
            let is_recent = worker.row.as_ref().is_some_and(|row| row.seen_at > window.edges[0]);
            worker.reports_steps() && (ui.app.is_stale(ui.now) || !worker.is_dead || is_recent)
        };
        let workers = ui.app.workers().into_iter().filter(is_shown).collect();
        let queue = ui.app.queue();
        let has_commits = queue.is_some_and(|queue| queue.steps.knows(&Who::Producer));
        Self { queue, workers, window, has_commits, lesson: None, actions: &[] }
    }

    pub(super) fn of_lesson(ui: Ui<'a>, guide: &'a Guide, window: Window) -> Self {
        let takes_part = |worker: &&WorkerLine| worker.row.is_some() && worker.counts_as_alive;
        let mut workers = Vec::new();
        if guide.lesson.is_none_or(Lesson::has_workers) {
            workers.extend(ui.app.workers().into_iter().filter(takes_part));
        }
        let actions = &guide.script.actions;
        Self { queue: ui.app.queue(), workers, window, has_commits: true, lesson: guide.lesson, actions }
    }

    /// Rows if each of `workers` is `tall` rows high.
    fn rows(&self, workers: usize, tall: u16) -> u16 {
        let workers = u16::try_from(workers).unwrap_or(u16::MAX).saturating_mul(tall);
        let wakeups_and_waiting = if self.window.is_live { 1 + waiting_rows(tall) } else { 0 };
        workers.saturating_add(
            u16::from(self.has_commits) + self.sessions().len() as u16 + wakeups_and_waiting,
        )
    }

    fn sessions(&self) -> &'static [&'static str] {
        self.lesson.map_or(&[], Lesson::sessions)
    }

    pub(super) fn least_rows(&self) -> u16 {
        self.rows(self.workers.len().min(FEW), 1)
    }

    /// The height of a worker's timeline within `room` rows. Tall ones come with a time axis.
    fn tall(&self, room: u16) -> u16 {
        (2..=TALLEST).rev().find(|tall| self.rows(self.workers.len(), *tall) < room).unwrap_or(1)
    }

    /// How many of `room` rows the timelines can use.
    pub(super) fn rows_within(&self, room: u16) -> u16 {
        self.rows(self.workers.len(), self.tall(room)).saturating_add(1).min(room)
    }

    pub(super) fn draw(&self, ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
        let Some(queue) = self.queue else { return };
        let tall = self.tall(area.height);
        let mut lanes: Vec<Lane> = self.has_commits.then(|| self.commits(queue)).into_iter().collect();
        lanes.extend(self.sessions().iter().map(|name| self.session(ui, name)));
        lanes.extend(self.window.is_live.then(|| self.wakeups(ui, queue)));
        let room = usize::from(area.height.saturating_sub(self.rows(0, tall)) / tall).max(1);
        let selected = ui.app.table(List::Workers).selection.row();
        let first = (selected + 1).min(self.workers.len()).saturating_sub(room);
        lanes.extend(self.workers.iter().skip(first).take(room).map(|w| self.worker(ui, queue, w, tall)));
        lanes.extend(self.window.is_live.then(|| self.waiting(ui, queue, waiting_rows(tall))));
        lanes.push(self.axis());
        let rows = lanes.iter().flat_map(|lane| {
            lane.rows
                .iter()
                .enumerate()
                .map(move |(at, row)| (row, (at + 1 == lane.rows.len()).then_some(lane)))
        });
        let left = area.x + NAME as u16 + 1;
        for (y, (row, labelled)) in (area.y..area.bottom()).zip(rows) {
            // Cell by cell, because measuring thousands of symbols as text would slow down the frame.
            for (x, (symbol, role)) in (left..area.right()).zip(row).filter(|(_, cell)| cell.0 != ' ') {
                if let Some(cell) = buf.cell_mut((x, y)) {
                    cell.set_char(*symbol).set_style(ui.style(*role));
                }
            }
            let Some(lane) = labelled else { continue };
            paint::draw_text(
                buf,
                area.x,
                y,
                area.width,
                &fit_middle(&lane.name, NAME),
                ui.style(Role::Text),
            );
            if self.window.has_totals && self.window.is_live {
                let cells = TOTALS as u16 - 2;
                paint::draw_text(
                    buf,
                    area.right().saturating_sub(cells),
                    y,
                    cells,
                    &lane.total,
                    ui.style(Role::Dim),
                );
            }
        }
    }

    /// Only the wake-ups, behind the time that the line shows.
    pub(super) fn draw_wake_ups(&self, ui: Ui<'_>, buf: &mut Buffer, line: Rect) {
        let Some(queue) = self.queue else { return };
        let seconds = (self.window.columns() as i64 * self.window.column_ms + 500) / 1_000;
        let mut pieces = vec![ui.piece(format!("{:NAME$} ", format!("last {seconds} s")), Role::Dim)];
        pieces.extend(
            self.wakeups(ui, queue).rows.concat().into_iter().map(|(symbol, role)| ui.piece(symbol, role)),
        );
        paint::draw_lines(buf, line, &[pieces]);
    }

    fn commits(&self, queue: &QueueState) -> Lane {
        let Window { edges, column_ms, .. } = &self.window;
        let jobs = queue.steps.counts(&Who::Producer, edges);
        let mut row = marks(&jobs, '◆');
        // A lesson's statements are spelled out.
        let steps = queue.steps.of(&Who::Producer, edges[0], self.window.end());
        let mut free = 0;
        for moment in steps.filter(|_| !self.window.is_live) {
            let word = match &moment.step {
                Step::Did(text) if text.ends_with("ROLLBACK") => "ROLLBACK",
                Step::Did(text) if text.starts_with("BEGIN") => "BEGIN",
                Step::Committed { .. } => "◆COMMIT",
                _ => continue,
            };
            let at = usize::try_from((moment.at - edges[0]).num_milliseconds() / column_ms).unwrap_or(0);
            // Of commits in quick succession, only the first has room for its word.
            if at >= free {
                let end = (at + word.chars().count()).min(row.len());
                let is_clear = jobs.get(at + 1..end).is_some_and(|rest| rest.iter().all(|n| *n == 0));
                if is_clear {
                    row[at..end]
                        .iter_mut()
                        .zip(word.chars())
                        .for_each(|(cell, c)| *cell = (c, Role::Accent));
                    free = end;
                }
            }
        }
        let name = if self.window.is_live { "commits" } else { "producer" };
        Lane { name: name.to_owned(), rows: vec![row], total: counted(jobs.iter().sum(), "job") }
    }

    /// Explains the marks of the workers, on the lower edge of the panel. A lesson's legend has only the marks that it shows.
    pub(super) fn draw_legend(&self, ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
        use Cell::{Asleep, Debouncing, FoundNothing, Gone, Timer, Woken, Working};
        let Some(queue) = self.queue else { return };
        let mut used = Vec::new();
        for worker in &self.workers {
            if self.window.is_live {
                used.extend([Asleep, Woken, Timer, Working, FoundNothing, Debouncing]);
            } else {
                used.extend(queue.steps.cells(&Who::Worker(worker.name.clone()), &self.window.edges));
            }
            used.extend(worker.is_dead.then_some(Gone));
        }
        used.extend(
            self.actions.iter().any(|action| action.stage == Some(SessionStage::Woken)).then_some(Woken),
        );
        let room = area.width.saturating_sub(4);
        let mut pieces: Vec<Piece> = Vec::new();
        for cell in [Asleep, Woken, Timer, Working, FoundNothing, Debouncing, Gone]
            .into_iter()
            .filter(|cell| used.contains(cell))
        {
            let (symbol, role, meaning) = legend_entry(ui, cell);
            let symbol = if cell == Working { "▂▄▆".to_owned() } else { symbol.to_string() };
            let entry = [ui.piece(format!(" {symbol} "), role), ui.piece(format!("{meaning} "), Role::Dim)];
            if paint::pieces_width(&pieces) + paint::pieces_width(&entry) <= usize::from(room) {
                pieces.extend(entry);
            }
        }
        paint::draw_line(buf, area.x + 2, area.bottom().saturating_sub(1), room, &pieces);
    }

    /// One of a lesson's own sessions. Each stage lasts until the next one begins.
    fn session(&self, ui: Ui<'_>, name: &str) -> Lane {
        let who = Who::Worker(name.to_owned());
        let columns = self.window.columns();
        let mut row = vec![(' ', Role::Dim); columns];
        let mut wakeups = Vec::new();
        for action in self.actions.iter().filter(|action| action.who == who) {
            let Some(stage) = action.stage else { continue };
            let at = self.window.column_of(action.at);
            let (text, fill, role) = match stage {
                SessionStage::FoundNothing => ("○ scan ", '·', Role::Text),
                SessionStage::Listening => ("LISTEN ", '─', Role::Accent),
                SessionStage::InTransaction => ("in a transaction ", '─', Role::Warn),
                SessionStage::Working => ("", '▄', Role::Ok),
                SessionStage::Lent => ("with the worker ", '·', Role::Text),
                SessionStage::InPool => ("in the pool ", '─', Role::Warn),
                SessionStage::Stalled => ("stalls ", '·', Role::Warn),
                SessionStage::Dead => ("✖ dead ", ' ', Role::Warn),
                SessionStage::Idle => ("", ' ', Role::Dim),
                SessionStage::Woken => {
                    wakeups.push(at);
                    continue;
                }
            };
            row.truncate(at);
            row.extend(labelled(text, fill, role, columns - at));
        }
        let (symbol, role, _) = legend_entry(ui, Cell::Woken);
        for at in wakeups {
            if let Some(cell) = row.get_mut(at) {
                *cell = (symbol, role);
            }
        }
        Lane { name: name.to_owned(), rows: vec![row], total: String::new() }
    }

    /// An arrow for each wake-up, and a digit for several in one column.
    fn wakeups(&self, ui: Ui<'_>, queue: &QueueState) -> Lane {
        let mut heard = queue.steps.counts(&Who::Dashboard, &self.window.edges);
        // The demo's dashboard times them all along.
        let timed_from = ui.app.wake_ups_timed_from.filter(|_| !self.has_commits);
        let untimed = timed_from
            .map_or(0, |at| self.window.edges.partition_point(|edge| *edge < at).min(heard.len()));
        heard[..untimed].fill(0);
        let mut row = marks(&heard, '↓');
        for (cell, wakeups) in row.iter_mut().zip(&heard).filter(|(_, wakeups)| **wakeups > 1) {
            cell.0 = u32::try_from(*wakeups).ok().and_then(|n| char::from_digit(n, 10)).unwrap_or('+');
        }
        row[..untimed].fill((' ', Role::Dim));
        // The sum would lack the wake-ups from before the screen was opened.
        let total = if untimed == 0 { counted(heard.iter().sum(), "wake-up") } else { String::new() };
        Lane { name: "wake-ups".to_owned(), rows: vec![row], total }
    }

    /// A worker's bars are as high as the number of jobs that it holds.
    fn worker(&self, ui: Ui<'_>, queue: &QueueState, worker: &WorkerLine, tall: u16) -> Lane {
        let (name, edges) = (worker.name.clone(), &self.window.edges);
        let who = Who::Worker(name.clone());
        let mut cells = queue.steps.cells(&who, edges);
        // A stale sample can't prove that a worker is dead.
        if let Some(row) = worker.row.as_ref().filter(|_| !ui.app.is_stale(ui.now) && worker.is_dead) {
            let known = edges.partition_point(|edge| *edge <= row.seen_at).min(cells.len());
            cells[known..].fill(Cell::Gone);
        }
        let running = queue.steps.running(&who, edges);
        let most = running.iter().copied().max().unwrap_or(0);
        // The highest bar leaves a gap to the timeline above.
        let full = if tall > 1 { u64::from(tall - 1) * 8 } else { 6 };
        let symbol = |level: u16, cell: Cell, jobs: u64| match (cell, legend_entry(ui, cell)) {
            (Cell::Working, _) => (bar((jobs.max(1) * full).div_ceil(most.max(3)), level), Role::Ok),
            (_, (symbol, role, _)) if level == 0 => (symbol, role),
            _ => (' ', Role::Ok),
        };
        let line = |level| cells.iter().zip(&running).map(|(cell, n)| symbol(level, *cell, *n)).collect();
        let total = if most > 0 { format!("up to {}", counted(most, "job")) } else { String::new() };
        let mut rows: Vec<Row> = (0..tall).rev().map(line).collect();
        if self.lesson == Some(Lesson::NobodyListens) {
            let first = queue.steps.of(&who, edges[0], self.window.end()).next();
            let started = first.map_or(self.window.columns(), |step| self.window.column_of(step.at));
            for row in &mut rows {
                row[..started].fill((' ', Role::Dim));
            }
            rows[usize::from(tall) - 1].splice(..started, labelled("stopped ", ' ', Role::Dim, started));
        }
        Lane { name, rows, total }
    }

    fn waiting(&self, ui: Ui<'_>, queue: &QueueState, tall: u16) -> Lane {
        let ago = ui.app.server_now(ui.now) - self.window.end();
        let newest = ui.app.shown_now(ui.now).mono.saturating_sub(ago.to_std().unwrap_or_default());
        let column = std::time::Duration::from_millis(self.window.column_ms.unsigned_abs());
        let ready = queue.series.columns(Curve::Ready, self.window.columns(), column, newest);
        let most = ready.iter().flatten().copied().reduce(f64::max);
        // A few waiting jobs are normal, and stay flat.
        let full = most.unwrap_or(0.0).max(20.0);
        let per_job = f64::from(tall * 8 - 2) / full;
        let symbol = |level, jobs: &Option<f64>| jobs.map_or(' ', |n| bar(1 + (n * per_job) as u64, level));
        let line = |level| ready.iter().map(|jobs| (symbol(level, jobs), Role::Spark)).collect();
        Lane {
            name: "jobs waiting".to_owned(),
            rows: match tall {
                1 => vec![spark(&ready, full).chars().map(|c| (c, Role::Spark)).collect()],
                _ => (0..tall).rev().map(line).collect(),
            },
            total: most
                .filter(|most| *most > 0.0)
                .map_or_else(String::new, |most| format!("up to {}", count(most as u64))),
        }
    }

    /// Seconds before the newest column, or since the lesson began.
    fn axis(&self) -> Lane {
        let Window { column_ms, is_live, .. } = self.window;
        let columns = self.window.columns();
        let mut row = vec![(' ', Role::Dim); columns];
        for step in (0..=columns).step_by(AXIS_STEP) {
            let seconds = (step as i64 * column_ms) as f64 / 1e3;
            let (at, label) = if is_live {
                (columns - step, format!("└ {seconds} s ago"))
            } else {
                (step, format!("└ {seconds} s"))
            };
            if let Some(cells) = row.get_mut(at..at + label.chars().count()) {
                cells.iter_mut().zip(label.chars()).for_each(|(cell, c)| cell.0 = c);
            }
        }
        Lane { name: String::new(), rows: vec![row], total: String::new() }
    }
}

fn labelled(text: &str, fill: char, role: Role, columns: usize) -> Row {
    text.chars().chain(std::iter::repeat(fill)).take(columns).map(|symbol| (symbol, role)).collect()
}

fn waiting_rows(tall: u16) -> u16 {
    tall * 2 - 1
}

/// `mark` in each column that counts anything.
fn marks(counts: &[u64], mark: char) -> Row {
    counts.iter().map(|n| if *n == 0 { ('·', Role::Dim) } else { (mark, Role::Accent) }).collect()
}

/// The part of a bar that lies in the row `level` rows above its base.
fn bar(eighths: u64, level: u16) -> char {
    EIGHTHS[eighths.saturating_sub(u64::from(level) * 8).min(8) as usize]
}

/// `channel` is its name, unless the chain is on the screen.
pub(super) fn draw_live(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    lanes: &Lanes<'_>,
    channel: Option<&Piece>,
) {
    let heard = ui.app.finding_facts(ui.now).and_then(|facts| facts.heard).filter(|_| channel.is_some());
    let heard = heard.map_or_else(String::new, |heard| format!(" · wake-ups {}", rate(heard.per_second)));
    let title = [
        channel.cloned().unwrap_or_else(|| ui.piece("Live", Role::Title)),
        ui.piece(heard, Role::Dim),
        ui.piece(lanes.window.scale(), Role::Dim),
        ui.piece(", the newest is on the right", Role::Dim),
    ];
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    if inner.height > 0 {
        lanes.draw(ui, buf, inner);
        lanes.draw_legend(ui, buf, area);
    }
}

/// Symbol, colour and legend text for a worker's activity.
fn legend_entry(ui: Ui<'_>, cell: Cell) -> (char, Role, &'static str) {
    match cell {
        Cell::Unknown => (' ', Role::Dim, ""),
        // In ASCII, a line would look like a bar.
        Cell::Asleep if ui.theme.is_ascii() => ('z', Role::Dim, "asleep"),
        Cell::Asleep => ('─', Role::Border, "asleep"),
        Cell::Woken => ('◉', Role::Accent, "woken by NOTIFY"),
        Cell::Debouncing => ('░', Role::Accent, "about to claim"),
        Cell::Timer => ('◷', Role::Warn, "by its timer"),
        Cell::Working => ('▄', Role::Ok, "jobs held"),
        Cell::FoundNothing => ('○', Role::Text, "no job left"),
        Cell::Gone => ('✖', Role::Warn, "dead"),
    }
}

//! The graph of a lease holder, of a type, or of all those that have no line. Each has its own scale.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::axis::Axis;
use super::graphs::{alert_style, dim};
use super::lock_band;
use crate::diagnosis::Level;
use crate::model::{Rebuilt, Stretch, TypeStretch};
use crate::text::rate;
use crate::tui::state::{Columns, HeldThen, Load, QueueState, Track, Tracks};
use crate::tui::widgets::chart::{Bar, draw_bars};
use crate::tui::{Role, Ui};

/// One job more or less isn't a jump over the whole line.
const FEW_HELD: f32 = 3.0;

/// The rows that one graph stands for.
#[derive(Clone, Copy)]
pub(in crate::tui) enum Subject<'a> {
    One(&'a str),
    AllBut(&'a [&'a str]),
}

impl Subject<'_> {
    fn has(self, name: &str) -> bool {
        match self {
            Self::One(own) => own == name,
            Self::AllBut(names) => !names.contains(&name),
        }
    }
}

type Loads = Vec<Option<Load>>;

#[derive(Default)]
pub(in crate::tui) struct RowGraph {
    bars: Vec<Option<Bar>>,
    /// The top of its scale.
    top: String,
}

impl RowGraph {
    pub(in crate::tui) fn is_empty(&self) -> bool {
        self.bars.iter().flatten().all(|bar| bar.share <= 0.0)
    }
}

/// Returns the top of the scale. A single line is red where most attempts failed, and a higher graph has the failures on top.
pub(in crate::tui) fn draw(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    axis: Axis,
    graph: RowGraph,
) -> Option<String> {
    let is_empty = graph.is_empty();
    let RowGraph { mut bars, top } = graph;
    for bar in bars.iter_mut().flatten().filter(|_| area.height == 1) {
        bar.failed = (bar.failed > 0.5).into();
    }
    draw_bars(buf, area, &bars, ui.style(Role::Failed));
    lock_band::draw(ui, buf, area, axis, None);
    (!is_empty && !top.is_empty()).then_some(top)
}

/// The jobs that it held, in the alert's colour while one was stuck.
pub(in crate::tui) fn of_holder(ui: Ui<'_>, axis: Axis, subject: Subject<'_>) -> RowGraph {
    let Some(queue) = ui.app.queue() else { return RowGraph::default() };
    let is_client = matches!(subject, Subject::One(name) if ui.app.worker_named(name).is_some_and(|line| line.is_only_client));
    let tracks = if is_client { &queue.row_history.clients } else { &queue.row_history.holders };
    let loads = watched(tracks, axis.columns(), subject);
    let held = queue.row_history.leases.read(axis.columns(), |span| subject.has(&span.holder));
    let jobs = Vec::from_iter(loads.iter().zip(&held).map(|(load, then)| running(*load, *then)));
    let least_top = if held.iter().any(|then| then.level.is_some()) { 1.0 } else { FEW_HELD };
    let top = jobs.iter().flatten().copied().fold(least_top, f32::max);
    let mut bars = Vec::new();
    for (at, ((load, then), jobs)) in (0..).zip(loads.into_iter().zip(held).zip(jobs)) {
        let level = then.level.max(load.filter(|load| load.bad >= 0.5).map(|_| Level::Ok));
        let style = stuck_style(ui, axis, at, level)
            .unwrap_or_else(|| style_of(ui, jobs.unwrap_or(0.0), Role::Spark));
        bars.push(jobs.map(|jobs| Bar { share: f64::from(jobs / top), failed: 0.0, style }));
    }
    RowGraph { bars, top: if is_client { "claims".to_owned() } else { format!("{top:.0} held") } }
}

fn stuck_style(ui: Ui<'_>, axis: Axis, column: u16, level: Option<Level>) -> Option<Style> {
    alert_style(ui, axis, column, |marks| marks.leases, Some(level?))
}

/// For a time that wasn't watched, it's the leases that have lasted since.
fn running(watched: Option<Load>, then: HeldThen) -> Option<f32> {
    watched.map(|load| load.usual).or((then.leases > 0).then_some(then.leases as f32))
}

/// Its attempts, with the failures in red. Where successes leave no trace, its running jobs take their place.
pub(in crate::tui) fn of_type(ui: Ui<'_>, axis: Axis, subject: Subject<'_>) -> RowGraph {
    let Some(queue) = ui.app.queue() else { return RowGraph::default() };
    let has_successes = queue.row_history.has_successes;
    let loads = loads_of_type(queue, axis.columns(), subject);
    let height = |load: &Load| if has_successes { load.usual + load.bad } else { load.usual };
    let top = loads
        .iter()
        .flatten()
        .map(height)
        .fold(if has_successes { f32::MIN_POSITIVE } else { FEW_HELD }, f32::max);
    let most_failures = loads.iter().flatten().map(|load| load.bad).fold(f32::MIN_POSITIVE, f32::max);
    let bar = |load: Load| {
        let mut share = height(&load) / top;
        let mut failed = load.bad / (load.usual + load.bad).max(f32::MIN_POSITIVE);
        if load.bad > 0.0 && !has_successes {
            (share, failed) = (share.max(load.bad / most_failures), 1.0);
        }
        let style = style_of(ui, share, if has_successes { Role::Done } else { Role::Spark });
        Bar { share: share.into(), failed: failed.into(), style }
    };
    let mut bars = Vec::from_iter(loads.into_iter().map(|load| load.map(bar)));
    if !has_successes && matches!(subject, Subject::One(name) if ui.app.type_mark(name).is_some()) {
        let held = queue.row_history.leases.read(axis.columns(), |span| subject.has(&span.job_type));
        for (at, (bar, then)) in (0..).zip(bars.iter_mut().zip(held)) {
            if let Some((bar, style)) = bar.as_mut().zip(stuck_style(ui, axis, at, then.level)) {
                bar.style = style;
            }
        }
    }
    RowGraph { bars, top: if has_successes { rate(top.into()) } else { format!("{top:.0} running") } }
}

/// A zero is a faint line.
fn style_of(ui: Ui<'_>, height: f32, role: Role) -> Style {
    if height > 0.0 { dim(ui, role) } else { ui.style(Role::Border) }
}

fn watched(tracks: &Tracks, columns: Columns, subject: Subject<'_>) -> Loads {
    let read = |track: Option<&Track>| {
        track.map_or_else(|| vec![None; columns.count], |track| track.read(columns))
    };
    match subject {
        Subject::One(name) => read(tracks.of(name)),
        Subject::AllBut(names) => {
            let mut rest = tracks.total.read(columns);
            for name in names {
                for (rest, own) in rest.iter_mut().zip(read(tracks.of(name))) {
                    *rest = rest.map(|rest| without(rest, own.unwrap_or_default()));
                }
            }
            rest
        }
    }
}

/// Less than a hundredth is left by rounding.
fn without(all: Load, part: Load) -> Load {
    let rest = |all: f32, part: f32| if all - part > all / 100.0 { all - part } else { 0.0 };
    Load { usual: rest(all.usual, part.usual), bad: rest(all.bad, part.bad) }
}

/// What pgwake has watched, and before that what the table remembers.
fn loads_of_type(queue: &QueueState, columns: Columns, subject: Subject<'_>) -> Loads {
    let mut loads = watched(&queue.row_history.types, columns, subject);
    let unwatched = Vec::from_iter((0..columns.count).filter(|at| loads[*at].is_none()));
    add_rebuilt(&mut loads, queue, columns, subject);
    if !queue.row_history.has_successes {
        let held = queue.row_history.leases.read(columns, |span| subject.has(&span.job_type));
        for at in unwatched.iter().copied().filter(|at| held[*at].leases > 0) {
            loads[at].get_or_insert_default().usual = held[at].leases as f32;
        }
        let failing = queue.row_history.failing.read(columns, |name| subject.has(name));
        for (load, is_failing) in loads.iter_mut().zip(failing) {
            if let Some(load) = load.as_mut().filter(|_| !is_failing) {
                load.bad = 0.0;
            }
        }
        // A lone failure says nothing about the jobs that ran beside it.
        for at in unwatched {
            loads[at].take_if(|load| *load == Load::default());
        }
    }
    loads
}

fn add_rebuilt(loads: &mut Loads, queue: &QueueState, columns: Columns, subject: Subject<'_>) {
    let Some((past, read_at)) = queue.series.rebuilt_past() else { return };
    // A recording may be older than the past of types.
    if past.types.is_empty() {
        return;
    }
    let ends = Vec::from_iter(
        past.types.iter().filter(|of| subject.has(&of.job_type)).map(|of| of.ends.as_slice()),
    );
    for (at, load) in loads.iter_mut().enumerate().filter(|(_, load)| load.is_none()) {
        let start_ago_s = read_at.as_secs_f64() - columns.from_s - at as f64 * columns.width_s;
        let first = ((start_ago_s - columns.width_s).max(0.0) / Stretch::SECONDS) as usize;
        let end = (start_ago_s.max(0.0) / Stretch::SECONDS).ceil() as usize;
        *load = rebuilt(past, &ends, first..end.min(past.stretches.len()), queue.row_history.has_successes);
    }
}

/// `None` if the rows of that time don't show all successes. Only a graph that has none may show the failures alone.
fn rebuilt(
    past: &Rebuilt,
    ends: &[&[TypeStretch]],
    stretches: std::ops::Range<usize>,
    needs_successes: bool,
) -> Option<Load> {
    let has_successes = past.stretches.get(stretches.clone())?.iter().any(|stretch| stretch.done.is_some());
    let seconds = stretches.len() as f32 * Stretch::SECONDS as f32;
    let mut load = Load::default();
    for of_type in ends {
        let first = of_type.partition_point(|stretch| stretch.at < stretches.start);
        for stretch in of_type[first..].iter().take_while(|stretch| stretch.at < stretches.end) {
            load.usual += stretch.done as f32 / seconds;
            load.bad += stretch.failed as f32 / seconds;
        }
    }
    (has_successes || load.bad > 0.0 && !needs_successes).then_some(load)
}

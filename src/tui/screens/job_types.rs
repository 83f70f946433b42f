//! The list of job types: their counts, rates and trends.

use ratatui::buffer::Buffer;

use super::sections::{NARROWEST_GRAPH, Sections};
use crate::diagnosis::views::remembered::{UNKNOWN, ended_jobs, reach, time_ago};
use crate::model::{Backlog, JobGroups, JobState, Quality, TableFacts};
use crate::text::{age, ago, at_most_ago, bytes_count, count, counted, millis, percent, rate, width};
use crate::tui::paint::{self, Piece};
use crate::tui::state::Screen;
use crate::tui::state::lists::{COUNTED, ColumnName, List, TypeColumn, TypeLine};
use crate::tui::state::table::Column;
use crate::tui::widgets::column_widths::{favour, least_room};
use crate::tui::widgets::figures::row_graphs::{self, Subject};
use crate::tui::widgets::grid::{self, Graphs, Grid, Look, Widths, filter_title};
use crate::tui::widgets::reading::{SAME_MOMENT_S, empty_list, format_cap, whole_seconds, with_quality};
use crate::tui::{Role, Ui};

/// The rates are those of a minute, so a few seconds hardly change them.
const RATES_ARE_STALE_S: f64 = 30.0;
/// In a smaller table, dead rows slow nothing down.
const LARGE_TABLE_BYTES: u64 = 10_000_000;

/// `lines` includes the heading.
pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, page: &mut Sections, lines: u16) {
    let mut title = vec![ui.piece("Jobs by type", Role::Title)];
    title.extend(title_notes(ui));
    page.heading(ui, buf, &title, ui.app.list() == List::Types && ui.app.selected_trait().is_none());
    let footnotes = footnotes(ui);
    let place = page.take(lines.saturating_sub(1 + footnotes.len() as u16));
    let columns = columns(ui, place.texts.width);
    let grid = Grid { list: List::Types, columns: &columns, rows: ui.app.types(), empty: without_rows(ui) };
    let graph = |line: &TypeLine| row_graphs::of_type(ui, place.axis, Subject::One(&line.job_type));
    let draw =
        |buf: &mut Buffer, area, line: &TypeLine| row_graphs::draw(ui, buf, area, place.axis, graph(line));
    let is_empty = |line: &TypeLine| graph(line).is_empty();
    let look = Look {
        mark: Some(&|line: &TypeLine| ui.app.type_mark(&line.job_type)),
        wrapped: None,
        graphs: Some(Graphs { area: place.graphs, draw: &draw, may_grow: true, is_empty: &is_empty }),
    };
    grid.draw(ui, buf, place.texts, look, |line, w| type_row(ui, line, w));
    paint::draw_lines(buf, page.take_wide(footnotes.len() as u16), &footnotes);
}

pub(super) fn footnotes(ui: Ui<'_>) -> Vec<Vec<Piece>> {
    let facts = ui.app.backlog().and_then(|backlog| backlog.table.value());
    Vec::from_iter(facts.filter(|it| it.table_bytes >= LARGE_TABLE_BYTES).map(|it| table_size(ui, it)))
}

/// The columns that matter most come first, and the graphs get up to a third. A tall row has further lines for its figures.
pub(super) fn graph_cells(ui: Ui<'_>, room: u16, is_tall: bool) -> u16 {
    let needed = least_room(&columns(ui, room), ui.app.table(List::Types), if is_tall { 0 } else { 2 });
    let cells = room.saturating_sub(needed + 2).min(room / 3);
    if cells < NARROWEST_GRAPH { 0 } else { cells }
}

fn without_rows(ui: Ui<'_>) -> (String, Role) {
    match ui.app.groups() {
        None => ("loading: jobs are counted every few seconds".to_owned(), Role::Unknown),
        Some(b) => empty_list(Some(b.ready()), "no jobs waiting, running or failed"),
    }
}

pub(super) fn columns(ui: Ui<'_>, room: u16) -> Vec<Column<TypeLine>> {
    let mut columns = TypeColumn::columns();
    favour(&mut columns, TypeColumn::Name, room / 3, ui.app.table(List::Types), room);
    for (column, name) in columns.iter_mut().zip(TypeColumn::ALL) {
        column.rank = match name {
            TypeColumn::DoneRate | TypeColumn::RunP50 => 1,
            TypeColumn::WaitP50 | TypeColumn::LastDone => 2,
            TypeColumn::Running | TypeColumn::FailRate => 3,
            TypeColumn::DoneInDay | TypeColumn::FailedInDay | TypeColumn::Scheduled => 4,
            TypeColumn::WaitP95 | TypeColumn::RunP95 => 5,
            _ => column.rank,
        };
    }
    columns
}

/// Age of the per-type counts in seconds, and whether they are stale.
fn age_of_counts(ui: Ui<'_>) -> Option<(f64, bool)> {
    let (_, at) = ui.app.queue()?.sample.as_ref()?;
    let seconds = ui.app.shown_now(ui.now).mono.saturating_sub(*at).as_secs_f64();
    Some((seconds, ui.app.is_stale(ui.now)))
}

/// What's said beside the list's title: its filter, and what it lacks.
pub(super) fn title_notes(ui: Ui<'_>) -> Vec<Piece> {
    let is_brief = ui.app.screen() == Screen::Overview;
    let mut pieces = filter_title(ui, List::Types);
    let Some(b) = ui.app.groups() else { return pieces };
    if let Some(cut) =
        JobState::ALL.iter().filter_map(|state| b.jobs_in(*state).value()).find(|of| of.is_cut)
    {
        pieces.push(ui.piece(format!(" · list cut at {}", cut.types.len()), Role::Accent));
    }
    if let Some(looked) = b.ready().value().filter(|l| l.more && l.types.iter().all(|of| !of.is_estimate)) {
        let text = format!(" · first {} ready jobs only", format_cap(looked.seen));
        pieces.push(ui.piece(text, Role::Accent));
    }
    pieces.extend(ages(ui, b));
    let past = ui.app.sample().and_then(|sample| reach(&sample.activity.past, sample.taken_at));
    if let Some(text) = past.filter(|_| !is_brief) {
        pieces.push(ui.piece(format!(" · {text}"), Role::Dim));
    } else if !is_brief && let Some(done) = b.jobs_in(JobState::Done).value().filter(|done| done.seen > 0) {
        let text = format!(" · times of the last {} done", counted(done.seen, "job"));
        pieces.push(ui.piece(text, Role::Dim));
    }
    let optional =
        [JobState::Blocked, JobState::Cancelled].into_iter().filter(|s| !b.jobs_in(*s).is_unread());
    let table = ui.app.table(List::Types);
    let unread = COUNTED
        .into_iter()
        .filter(|s| !table.hidden.contains(&s.word()))
        .chain(optional)
        .filter_map(|s| Some((s, b.jobs_in(s).trouble()?)));
    let mut problems: Vec<String> = unread.map(|(s, why)| format!("{}: {why}", s.word())).collect();
    problems.extend(ui.app.backlog().into_iter().flat_map(table_problems));
    pieces.extend(problems.into_iter().map(|text| ui.piece(format!(" · {text}"), Role::Warn)));
    pieces
}

/// Dates the counts and the rates of the types, if they're older than the sample.
fn ages(ui: Ui<'_>, b: &JobGroups) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let (Some((seconds, is_old)), Some(sample)) = (age_of_counts(ui), ui.app.sample()) else {
        return pieces;
    };
    let earlier = |state: JobState| {
        let at =
            b.jobs_in(state).at().filter(|at| (sample.taken_at - *at).as_seconds_f64() > SAME_MOMENT_S)?;
        Some((at, state))
    };
    if is_old {
        pieces.push(ui.piece(format!(" · counted {}", ago(seconds)), Role::Warn));
    } else if let Some((at, state)) = JobState::OPEN_OR_FAILED.into_iter().filter_map(earlier).min() {
        let seconds = (ui.app.server_now(ui.now) - at).as_seconds_f64();
        pieces.push(ui.piece(format!(" · {} jobs as of {}", state.word(), ago(seconds)), Role::Dim));
    }
    if let Some(at) = sample.activity.attempts.at()
        && (sample.taken_at - at).as_seconds_f64() > RATES_ARE_STALE_S
    {
        let seconds = (ui.app.server_now(ui.now) - at).as_seconds_f64();
        pieces.push(ui.piece(format!(" · {} old", whole_seconds(seconds)), Role::Dim));
    }
    pieces
}

fn last_done(ui: Ui<'_>, line: &TypeLine) -> String {
    let now = ui.app.server_now(ui.now);
    match ui.app.sample().zip(line.last_success) {
        Some((sample, at)) if sample.may_miss_successes() => at_most_ago((now - at).as_seconds_f64()),
        _ => time_ago(line.last_success, now),
    }
}

/// Jobs that can't be claimed, unknown states, and triggers that put rows into notifications.
fn table_problems(b: &Backlog) -> Vec<String> {
    let mut out = Vec::new();
    if let Some(i) = b.inconsistent.value() {
        let n = i.without_due + i.for_ever;
        let more = if i.more { "≥" } else { "" };
        if n > 0 {
            out.push(format!("{more}{} can't be claimed", count(n)));
        }
        if i.parked > 0 {
            out.push(format!("{more}{} parked forever", count(i.parked)));
        }
        out.extend(i.unknown_states.iter().map(|(state, _)| format!("unknown status {state}")));
    }
    let triggers = b.triggers.value().into_iter().flatten().filter(|t| t.carries_row);
    out.extend(triggers.map(|t| format!("trigger {} sends row data", t.name)));
    out
}

pub(super) fn type_row(ui: Ui<'_>, line: &TypeLine, w: Widths<'_, TypeColumn>) -> Vec<Vec<Piece>> {
    let Some(b) = ui.app.groups() else { return Vec::new() };
    let is_old = age_of_counts(ui).is_some_and(|(_, is_old)| is_old);
    let role = if is_old { Role::Dim } else { Role::Text };
    let jobs = |state, found, cells| count_cell(ui, b, line, state, found, cells);
    let time = |ms: Option<f64>, cells: usize| {
        grid::right_cell(ui, &millis(ms), cells, if ms.is_some() { role } else { Role::Unknown })
    };
    let queue = line.named_queue.as_deref();
    let shown_queue = if w.of(TypeColumn::Queue) > 0 { queue } else { None };
    let kind = ui.app.short_type(&line.job_type, shown_queue);
    let mark = b.ready().value().map_or("", |ready| ready.quality_of_ages().mark());
    let (oldest, oldest_role) = match line.oldest {
        _ if ui.app.pause_of(&line.job_type).is_some() => ("paused".to_owned(), Role::Accent),
        None if b.ready().value().is_none_or(|ready| ready.may_miss_types()) => {
            ("?".to_owned(), Role::Unknown)
        }
        None => (if line.jobs[0].is_some() { "?" } else { "" }.to_owned(), Role::Dim),
        Some(s) if ui.app.is_type_late(&line.job_type) && !is_old => {
            (format!("{mark}{}", age(s)), Role::Warn)
        }
        Some(s) => (format!("{mark}{}", age(s)), role),
    };
    let day = line.record.as_ref().map(|record| record.last_day).unwrap_or_default();
    w.row(|column, cells| match column {
        TypeColumn::Name => grid::text_cell(
            ui,
            if kind.is_empty() { "(no type)" } else { &kind },
            cells,
            grid::marked_role(ui, ui.app.type_mark(&line.job_type), role),
        ),
        TypeColumn::Queue => grid::text_cell(ui, queue.unwrap_or("—"), cells, role),
        TypeColumn::Ready => jobs(JobState::Ready, line.jobs[0], cells),
        TypeColumn::Oldest => grid::right_cell(ui, &oldest, cells, oldest_role),
        TypeColumn::Running => jobs(JobState::Running, line.jobs[2], cells),
        TypeColumn::DoneRate if let Some(least) = line.least_done => {
            grid::right_cell(ui, &format!("≥{}", rate(least).trim_end_matches("/s")), cells, role)
        }
        TypeColumn::RunP50 if let Some(longest_s) = line.longest_usual_run_s => {
            grid::right_cell(ui, &format!("≤{}", age(longest_s.max(0.1))), cells, role)
        }
        TypeColumn::DoneRate => rate_cell(ui, line.rates.and_then(|rates| rates.done), cells, Role::Text),
        TypeColumn::FailRate => rate_cell(ui, line.rates.map(|rates| rates.failed), cells, Role::Failed),
        TypeColumn::Failed if line.retrying > 0 && line.jobs[3] <= Some(0) && has_all_failed(b) => {
            retrying_cell(ui, b, line, cells)
        }
        TypeColumn::Failed => jobs(JobState::Failed, line.jobs[3], cells),
        TypeColumn::GivenUp => given_up_cell(ui, b, line, cells),
        TypeColumn::Scheduled => jobs(JobState::Scheduled, line.jobs[1], cells),
        TypeColumn::Blocked => jobs(JobState::Blocked, line.blocked, cells),
        TypeColumn::Cancelled => jobs(JobState::Cancelled, line.cancelled, cells),
        TypeColumn::WaitP50 => time(line.times.wait.p50, cells),
        TypeColumn::WaitP95 => time(line.times.wait.p95, cells),
        TypeColumn::RunP50 => time(line.run_ms(), cells),
        TypeColumn::RunP95 => time(line.times.run.p95, cells),
        TypeColumn::LastDone => known_cell(ui, &last_done(ui, line), cells, role),
        TypeColumn::DoneInDay => known_cell(ui, &ended_jobs(day.successes, day), cells, role),
        TypeColumn::FailedInDay => known_cell(
            ui,
            &ended_jobs(day.deaths, day),
            cells,
            if day.deaths == Some(0) { Role::Dim } else { Role::Warn },
        ),
    })
}

fn has_all_failed(b: &JobGroups) -> bool {
    b.failed().current().is_some_and(|failed| !failed.may_miss_types())
}

/// `↻232`: none has failed for good yet, and these wait for a retry.
fn retrying_cell(ui: Ui<'_>, b: &JobGroups, line: &TypeLine, cells: usize) -> Vec<Piece> {
    let is_whole = [b.ready(), b.scheduled()].iter().all(|jobs| jobs.value().is_none_or(|all| !all.more));
    let jobs = match line.retrying {
        jobs @ ..1_000 => with_quality(Quality::of_list(!is_whole), &count(jobs)),
        jobs => format!("~{}k", (jobs + 500) / 1_000),
    };
    grid::right_cell(
        ui,
        &format!("↻{jobs}"),
        cells,
        grid::marked_role(ui, ui.app.type_mark(&line.job_type), Role::Dim),
    )
}

fn known_cell(ui: Ui<'_>, text: &str, cells: usize, role: Role) -> Vec<Piece> {
    grid::right_cell(ui, text, cells, if text == UNKNOWN { Role::Unknown } else { role })
}

/// They need no attention, so they don't have the colour of failed jobs.
fn given_up_cell(ui: Ui<'_>, b: &JobGroups, line: &TypeLine, cells: usize) -> Vec<Piece> {
    if line.jobs[3].is_none() && b.failed().value().is_some_and(|failed| failed.is_cut) {
        return grid::right_cell(ui, "?", cells, Role::Unknown);
    }
    let quality = b.failed().value().map_or(Quality::Exact, |failed| failed.quality_of(&line.key));
    grid::right_cell(
        ui,
        &with_quality(quality, &quality.digits(line.given_up.unwrap_or(0))),
        cells,
        Role::Dim,
    )
}

fn count_cell(
    ui: Ui<'_>,
    b: &JobGroups,
    line: &TypeLine,
    state: JobState,
    found: Option<u64>,
    cells: usize,
) -> Vec<Piece> {
    let reading = b.jobs_in(state);
    let Some(counted) = reading.value() else { return grid::right_cell(ui, "—", cells, Role::Unknown) };
    if found.is_none() && counted.may_miss_types() {
        return grid::right_cell(ui, "?", cells, Role::Unknown);
    }
    let quality = if found.is_some() { counted.quality_of(&line.key) } else { Quality::Exact };
    let is_old = ui.app.is_stale(ui.now)
        || !reading.is_current()
        || age_of_counts(ui).is_some_and(|(_, is_old)| is_old);
    let jobs = found.unwrap_or(0);
    let role = match state {
        _ if jobs == 0 || is_old => Role::Dim,
        JobState::Failed if ui.app.type_mark(&line.job_type).is_some() => Role::Warn,
        _ => Role::Text,
    };
    let mut text = with_quality(quality, &quality.digits(jobs));
    if width(&text) > cells {
        text = with_quality(quality, &format_cap(jobs / 1_000 * 1_000));
    }
    grid::right_cell(ui, &text, cells, role)
}

fn rate_cell(ui: Ui<'_>, per_second: Option<f64>, cells: usize, role: Role) -> Vec<Piece> {
    let Some(per_second) = per_second else { return grid::right_cell(ui, "—", cells, Role::Unknown) };
    let is_whole =
        ui.app.sample().and_then(|s| s.activity.attempts.value()).is_some_and(|all| all.is_whole);
    let quality = if is_whole { Quality::Exact } else { Quality::Estimate };
    let role = if per_second == 0.0 || ui.app.is_stale(ui.now) { Role::Dim } else { role };
    grid::right_cell(ui, &with_quality(quality, rate(per_second).trim_end_matches("/s")), cells, role)
}

/// Dead rows come first, because many of them make claims slow.
fn table_size(ui: Ui<'_>, t: &TableFacts) -> Vec<Piece> {
    let share = |dead: u64| dead as f64 / (dead + t.live.unwrap_or(0)).max(1) as f64;
    let (dead, role) = match t.dead {
        None => ("—".to_owned(), Role::Unknown),
        Some(n) if share(n) > 0.5 && n > 10_000 => {
            (format!("~{} ({})", count(n), percent(share(n))), Role::Warn)
        }
        Some(n) => (format!("~{} ({})", count(n), percent(share(n))), Role::Dim),
    };
    let vacuum = match (t.vacuuming, t.autovacuumed) {
        (true, _) => "running now".to_owned(),
        (false, Some(at)) => ago((ui.app.server_now(ui.now) - at).as_seconds_f64()),
        (false, None) => "never".to_owned(),
    };
    let table = bytes_count(t.table_bytes);
    let indexes = bytes_count(t.index_bytes);
    vec![
        ui.piece("dead rows ", Role::Dim),
        ui.piece(dead, role),
        ui.piece(format!(" · autovacuum {vacuum} · table {table} · indexes {indexes}"), Role::Dim),
    ]
}

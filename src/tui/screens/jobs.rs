//! Jobs by type and by cause of failure. Each row opens a list of individual jobs. Lists never fetch payloads.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use crate::config::keys::Action;
use crate::diagnosis::why_job_waits::is_growing;
use crate::model::{Backlog, Cause, JobRow, JobState, Quality, Reading, TableFacts, kind_within};
use crate::text::{age, ago, bytes_count, count, counted, fit, fit_apart, millis, percent};
use crate::tui::paint::{self, Piece, shorten_middle};
use crate::tui::state::lists::{COUNTED, List, TypeLine};
use crate::tui::state::table::Row;
use crate::tui::state::{JobsView, Screen};
use crate::tui::widgets::grid::{self, Grid, filter_title};
use crate::tui::widgets::reading::{
    cause_jobs, empty_list, format_cap, format_reading, title_note, whole_seconds,
};
use crate::tui::{Role, Ui};

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if let Some(view) = ui.app.jobs_view() {
        return draw_jobs(ui, buf, area, view);
    }
    // each panel gets the rows it needs; if both don't fit, the causes get at most half
    let causes = (ui.app.causes().len() as u16 + 3).min(area.height / 2).max(4);
    let types = (ui.app.types().len() as u16 + 4).clamp(5, area.height.saturating_sub(causes).max(5));
    let [types, causes] = Layout::vertical([Constraint::Length(types), Constraint::Min(0)]).areas(area);
    draw_types(ui, buf, types);
    draw_causes(ui, buf, causes);
}

pub(super) fn draw_types(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let is_current = ui.app.list() == List::Types;
    let border = if is_current { Role::Focus } else { Role::Border };
    let inner = paint::draw_padded_panel(ui, buf, area, &types_title(ui), border);
    let empty = match ui.app.backlog() {
        None => ("loading: jobs are counted every few seconds".to_owned(), Role::Unknown),
        Some(b) => empty_list(Some(&b.ready), "no jobs waiting, running or failed"),
    };
    let below = u16::from(ui.app.screen() == Screen::Jobs);
    let [rows, below] = Layout::vertical([Constraint::Min(0), Constraint::Length(below)]).areas(inner);
    let grid = Grid { list: List::Types, columns: TypeLine::COLUMNS, rows: ui.app.types(), empty };
    grid.draw(ui, buf, rows, |line, w| {
        ui.app.backlog().map_or_else(Vec::new, |backlog| type_row(ui, backlog, line, w))
    });
    if let Some(facts) = ui.app.backlog().and_then(|b| b.table.value()).filter(|_| below.height > 0) {
        paint::draw_line(buf, below.x, below.y, below.width, &table_size(ui, facts));
    }
}

/// Age of the per-type counts in seconds, and whether they are stale.
fn backlog_age(ui: Ui<'_>) -> Option<(f64, bool)> {
    let (backlog, at) = ui.app.queue()?.backlog.as_ref()?;
    let seconds = ui.app.shown_now(ui.now).mono.saturating_sub(*at).as_secs_f64();
    Some((seconds, seconds > backlog.interval_ms as f64 / 500.0 + 5.0))
}

fn types_title(ui: Ui<'_>) -> Vec<Piece> {
    let mut pieces = vec![ui.piece("Jobs by type", Role::Title)];
    pieces.extend(filter_title(ui, List::Types));
    let Some(b) = ui.app.backlog() else { return pieces };
    if let Some(looked) = b.ready.value().filter(|l| l.more) {
        let text = if looked.types.iter().any(|of| of.is_estimate) {
            " · ready jobs by a sample".to_owned()
        } else {
            format!(" · oldest {} ready jobs only", format_cap(looked.seen))
        };
        pieces.push(ui.piece(text, Role::Accent));
    }
    if let Some((seconds, is_old)) = backlog_age(ui) {
        let role = if is_old { Role::Warn } else { Role::Dim };
        match ready_then_and_now(ui, b) {
            Some((then, now)) => {
                pieces.push(ui.piece(format!(" · {} ready {}", count(then), ago(seconds)), role));
                pieces.push(ui.piece(format!(", {} now", count(now)), role));
            }
            None => pieces.push(ui.piece(format!(" · {}", ago(seconds)), role)),
        }
    }
    if let Some(done) = b.done.value().filter(|done| done.seen > 0) {
        let text = format!(" · times of the last {} done", counted(done.seen, "job"));
        pieces.push(ui.piece(text, Role::Dim));
    }
    let optional =
        [JobState::Blocked, JobState::Cancelled].into_iter().filter(|s| !b.jobs_in(*s).is_unread());
    let unread = COUNTED.into_iter().chain(optional).filter_map(|s| Some((s, b.jobs_in(s).trouble()?)));
    let mut problems: Vec<String> = unread.map(|(s, why)| format!("{}: {why}", s.word())).collect();
    problems.extend(table_problems(b));
    pieces.extend(problems.into_iter().map(|text| ui.piece(format!(" · {text}"), Role::Warn)));
    pieces
}

/// The ready jobs of all types that aren't paused, and the newer count of the sample, if the two differ.
fn ready_then_and_now(ui: Ui<'_>, b: &Backlog) -> Option<(u64, u64)> {
    let types = b.ready.value().filter(|ready| !ready.more)?.types.iter();
    let then = types.filter(|of| ui.app.pause_of(&of.job_type).is_none()).map(|of| of.jobs).sum();
    let ready = &ui.app.sample()?.counts.ready;
    let now = *ready.current().filter(|_| ready.quality() == Quality::Exact)?;
    (then != now).then_some((then, now))
}

/// Jobs that can't be claimed, unknown states, and triggers that put rows into notifications.
fn table_problems(b: &Backlog) -> Vec<String> {
    let mut out = Vec::new();
    if let Some(i) = b.inconsistent.value() {
        let (n, more) = (i.without_due + i.for_ever, if i.more { "≥" } else { "" });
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

fn type_row(ui: Ui<'_>, b: &Backlog, line: &TypeLine, w: &[usize]) -> Vec<Vec<Piece>> {
    let is_old = backlog_age(ui).is_some_and(|(_, is_old)| is_old);
    let role = if is_old { Role::Dim } else { Role::Text };
    let jobs = |state: JobState, found: Option<u64>, cells: usize| {
        let reading = b.jobs_in(state);
        let Some(counted) = reading.value() else {
            return grid::right_cell(ui, "—", cells, Role::Unknown);
        };
        if found.is_none() && counted.may_miss_types() {
            return grid::right_cell(ui, "?", cells, Role::Unknown);
        }
        let quality = if found.is_some() { counted.quality_of(&line.key) } else { Quality::Exact };
        let n = found.unwrap_or(0);
        let role = match (n, reading.is_current()) {
            (0, _) | (_, false) => Role::Dim,
            _ if state == JobState::Failed && !is_old => Role::Warn,
            _ => role,
        };
        grid::right_cell(ui, &quality.count(n), cells, role)
    };
    let time = |ms: Option<f64>, cells: usize| {
        grid::right_cell(ui, &millis(ms), cells, if ms.is_some() { role } else { Role::Unknown })
    };
    let queue = line.named_queue.as_deref();
    let kind = kind_within(&line.job_type, queue.filter(|_| w[1] > 0));
    let (oldest, oldest_role) = match line.oldest {
        _ if ui.app.pause_of(&line.job_type).is_some() => ("paused".to_owned(), Role::Accent),
        None if b.ready.value().is_none_or(|ready| ready.may_miss_types()) => {
            ("?".to_owned(), Role::Unknown)
        }
        None => (if line.jobs[0].is_some() { "?" } else { "none" }.to_owned(), Role::Dim),
        Some(s) if s > ui.app.setup().thresholds.oldest_ready_s && !is_old => (age(s), Role::Warn),
        Some(s) => (age(s), role),
    };
    vec![
        grid::text_cell(ui, if kind.is_empty() { "(no type)" } else { kind }, w[0], role),
        grid::text_cell(ui, queue.unwrap_or("—"), w[1], role),
        jobs(JobState::Ready, line.jobs[0], w[2]),
        grid::right_cell(ui, &oldest, w[3], oldest_role),
        jobs(JobState::Running, line.jobs[2], w[4]),
        jobs(JobState::Failed, line.jobs[3], w[5]),
        jobs(JobState::Scheduled, line.jobs[1], w[6]),
        jobs(JobState::Blocked, line.blocked, w[7]),
        jobs(JobState::Cancelled, line.cancelled, w[8]),
        time(line.times.wait.p50, w[9]),
        time(line.times.wait.p95, w[10]),
        time(line.times.run.p50, w[11]),
        time(line.times.run.p95, w[12]),
    ]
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
    let (table, indexes) = (bytes_count(t.table_bytes), bytes_count(t.index_bytes));
    vec![
        ui.piece("dead rows ", Role::Dim),
        ui.piece(dead, role),
        ui.piece(format!(" · autovacuum {vacuum} · table {table} · indexes {indexes}"), Role::Dim),
    ]
}

pub(super) fn draw_causes(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let is_current = ui.app.list() == List::Causes;
    let mut title = vec![ui.piece("Why jobs failed", Role::Title)];
    title.extend(filter_title(ui, List::Causes));
    if let Some(failed) =
        ui.app.sample().map(|s| &s.counts.failed).filter(|failed| failed.value().is_some())
    {
        let jobs = format_reading(ui, failed, |n| {
            format!("{} job{}", failed.quality().digits(*n), if *n == 1 { "" } else { "s" })
        });
        let how = if failed.value() == Some(&0) { "" } else { " for good" };
        title.push(ui.piece(format!(" · {}{how}", jobs.value), jobs.role));
    }
    let all = ui.app.backlog().and_then(|b| b.causes.value()).map_or(&[][..], |found| &found.causes);
    let retrying: u64 = all.iter().map(|cause| cause.retrying).sum();
    if retrying > 0 {
        title.push(ui.piece(format!(" · {} to be retried", count(retrying)), Role::Text));
    }
    let cancelled = ui.app.sample().and_then(|s| s.counts.cancelled.as_ref());
    if let Some(cancelled) = cancelled.filter(|jobs| jobs.value().is_some_and(|n| *n > 0)) {
        let jobs = format_reading(ui, cancelled, |n| count(*n));
        title.push(ui.piece(format!(" · not counting {} cancelled", jobs.value), Role::Dim));
    }
    let causes = ui.app.backlog().map(|b| &b.causes);
    if let Some(found) = causes.and_then(|c| c.value()).filter(|c| c.more) {
        let text = if found.total.is_current() {
            " · by a sample".to_owned()
        } else {
            format!(" · newest {} failed jobs only", format_cap(found.seen))
        };
        title.push(ui.piece(text, Role::Accent));
    }
    title.extend(causes.filter(|c| c.value().is_some() && !c.is_current()).and_then(|c| title_note(ui, c)));
    let border = if is_current { Role::Focus } else { Role::Border };
    let inner = paint::draw_padded_panel(ui, buf, area, &title, border);
    let empty = match ui.app.sample().and_then(|s| s.counts.failed.current()) {
        Some(0) => ("no job has failed for good".to_owned(), Role::Dim),
        Some(_) if causes.is_some_and(Reading::is_current) => {
            ("loading: errors are read every few seconds".to_owned(), Role::Unknown)
        }
        _ => empty_list(causes, "no job has failed for good"),
    };
    let grid = Grid { list: List::Causes, columns: Cause::COLUMNS, rows: ui.app.causes(), empty };
    grid.draw(ui, buf, inner, |cause, w| cause_row(ui, cause, all, w));
}

fn cause_row(ui: Ui<'_>, cause: &Cause, all: &[Cause], w: &[usize]) -> Vec<Vec<Piece>> {
    let now = ui.app.server_now(ui.now);
    let types = if cause.types == 1 { cause.job_type.clone() } else { counted(cause.types, "type") };
    let since = cause.first.map_or_else(|| "—".to_owned(), |at| ui.app.clock(at));
    let last = match cause.newest() {
        None => ui.piece("—", Role::Unknown),
        Some(_) if is_growing(cause, now) => ui.piece("still growing", Role::Warn),
        Some(at) => ui.piece(ago((now - at).as_seconds_f64()), Role::Dim),
    };
    let text = if cause.cause.is_empty() { "(no error was recorded)" } else { &cause.cause };
    vec![
        grid::right_cell(ui, &cause_jobs(ui, cause), w[0], Role::Warn),
        vec![ui.piece(fit_apart(text, all.iter().map(|other| other.cause.as_str()), w[1]), Role::Text)],
        grid::text_cell(ui, &types, w[2], Role::Text),
        vec![ui.piece(since, Role::Dim)],
        vec![last],
    ]
}

fn draw_jobs(ui: Ui<'_>, buf: &mut Buffer, area: Rect, view: &JobsView) {
    let name = if view.title.is_empty() { "(no type)" } else { &view.title };
    let what = match (&view.query.cause, &view.query.key) {
        (Some(_), _) => "Failed: ",
        (_, Some(_)) => "Jobs of ",
        _ => "Jobs that match ",
    };
    let mut title = vec![ui.piece(format!("{what}{}", shorten_middle(name, 40)), Role::Title)];
    title.extend(filter_title(ui, List::Jobs));
    if let Some(pause) = ui.app.selected_pause() {
        let lasted = pause.lasted(ui.app.server_now(ui.now));
        let since = lasted.map_or_else(String::new, |lasted| format!(" {}", ago(lasted)));
        let key = ui.app.keys().key_text(Action::Pause);
        let resume = if pause.is_read_only { String::new() } else { format!(", {key} resumes") };
        title.push(ui.piece(format!(" · paused{since}{}{resume}", pause.by_whom()), Role::Warn));
    }
    let mut empty = ("loading …".to_owned(), Role::Dim);
    if let Some((answer, at)) = &view.list {
        let jobs = answer.jobs.value().map_or(&[][..], Vec::as_slice);
        let is_cut = jobs.chunk_by(|a, b| a.state == b.state).any(|of| of.len() as u64 >= answer.limit);
        let most = if is_cut { format!(", at most {} of each state", answer.limit) } else { String::new() };
        let all = format!("{}{most}", counted(jobs.len() as u64, "job"));
        let searched = format!("among the first {} of each state", format_cap(answer.searched));
        title.push(ui.piece(format!(" · {all} {searched}"), Role::Dim));
        let old = ui.now.mono.saturating_sub(*at).as_secs_f64();
        title.push(ui.piece(format!(" · read {}", ago(old)), Role::Dim));
        let hint = crate::tui::hints::PAYLOAD_SEARCH;
        empty = empty_list(Some(&answer.jobs), &format!("no job matches · {hint} · looked {searched}"));
    }
    title.push(ui.piece(" · Esc back", Role::Dim));
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Focus);
    let grid = Grid { list: List::Jobs, columns: JobRow::COLUMNS, rows: ui.app.jobs(), empty };
    grid.draw(ui, buf, inner, |job, w| row(ui, job, w));
}

/// `▶ running`, in the colour of the state.
pub(in crate::tui) fn state_cell(ui: Ui<'_>, job: &JobRow, is_expired: bool) -> Piece {
    let (mark, word, role) = match job.state {
        Some(JobState::Running) if is_expired => ("✖", "expired", Role::Critical),
        Some(JobState::Running) => ("▶", "running", Role::Ok),
        Some(JobState::Ready) => ("●", "ready", Role::Text),
        Some(JobState::Scheduled) => ("○", "scheduled", Role::Dim),
        Some(JobState::Failed) => ("✖", "failed", Role::Warn),
        Some(JobState::Done) => ("✔", "done", Role::Dim),
        Some(JobState::Cancelled) => ("✖", "cancelled", Role::Dim),
        Some(JobState::Blocked) => ("○", "blocked", Role::Text),
        None => ("?", "unknown", Role::Unknown),
    };
    ui.piece(format!("{mark} {word}"), role)
}

fn row(ui: Ui<'_>, job: &JobRow, w: &[usize]) -> Vec<Vec<Piece>> {
    let running = job.state == Some(JobState::Running);
    // Workers renew leases, so compare expiries with the time the list was read, not with the current time.
    let read_at = ui.app.jobs_view().and_then(|view| view.list.as_ref()).map(|(list, _)| list.taken_at);
    let now = read_at.filter(|_| running).unwrap_or_else(|| ui.app.live_server_now(ui.now));
    let left = job.due.map(|due| (due - now).as_seconds_f64());
    let due = match (job.state, left) {
        (Some(JobState::Failed | JobState::Done | JobState::Cancelled | JobState::Blocked), _) => {
            "—".to_owned()
        }
        (_, None)
            if ui.app.sample().is_some_and(|s| {
                if running { s.ways.lacks_lease_ends } else { s.ways.lacks_due_times }
            }) =>
        {
            "—".to_owned()
        }
        (_, None) => "never".to_owned(),
        (_, Some(s)) if s > 0.0 && running => format!("{} left", whole_seconds(s)),
        (_, Some(s)) if s > 0.0 => format!("in {}", whole_seconds(s)),
        (_, Some(s)) => ago(-s),
    };
    let holder = job.holder.as_deref().unwrap_or("");
    let error = job.error.as_deref().unwrap_or("");
    vec![
        grid::text_cell(ui, &job.id, w[0], Role::Text),
        vec![state_cell(ui, job, running && left.is_some_and(|s| s <= 0.0))],
        grid::right_cell(ui, &due, w[2], Role::Text),
        grid::right_cell(ui, &job.runs_text(), w[3], Role::Text),
        grid::text_cell(ui, holder, w[4], Role::Text),
        vec![ui.piece(fit(error, w[5]), Role::Dim)],
    ]
}

//! Lists of single jobs: those of a type, a cause or a search, and the latest of the selected type.

use std::cmp::Reverse;

use chrono::{DateTime, TimeDelta, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::sections::Sections;
use crate::config::keys::Action;
use crate::diagnosis::views::sums;
use crate::model::{Holder, JobList, JobRow, JobState, SearchProgress};
use crate::text::{age, ago, clean, counted, fit, width, wrap};
use crate::tui::paint::{self, Piece, shorten_middle};
use crate::tui::state::JobsView;
use crate::tui::state::lists::{ColumnName, JobColumn, List};
use crate::tui::widgets::column_widths::favour;
use crate::tui::widgets::grid::{self, Grid, Look, Widths, Wrapped, filter_title};
use crate::tui::widgets::reading::{empty_list, whole_seconds};
use crate::tui::{Role, Ui};

const BAR: usize = 20;

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, view: &JobsView) {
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
    let mut notes = Vec::new();
    if let Some((list, at)) = &view.list {
        title.extend(count_title(ui, list));
        if !list.progress.is_running {
            let old = ui.now.mono.saturating_sub(*at).as_secs_f64();
            title.push(ui.piece(format!(" · read {}", ago(old)), Role::Dim));
        }
        let none = if list.progress.is_running {
            "none in the rows that were read"
        } else if list.progress.unrecorded.is_empty() {
            "no job matches"
        } else {
            "no job is known to match"
        };
        empty = empty_list(Some(&list.jobs), none);
        notes = self::notes(ui, view, list, usize::from(area.width.saturating_sub(6)).max(1));
    }
    title.push(ui.piece(if view.is_searching() { " · Esc stops" } else { " · Esc back" }, Role::Dim));
    let mut inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Focus);
    // A list of finished jobs has nothing to sum up.
    if let Some(common) = ui
        .app
        .common_jobs()
        .filter(|it| it.found.as_ref().is_some_and(|found| found.jobs > 1 || found.trouble.is_some()))
    {
        let height = super::common::height(common).min(inner.height / 2);
        inner.height -= height;
        super::common::draw(ui, buf, Rect { y: inner.bottom(), height, ..area }, common);
    }
    for note in notes.iter().take(usize::from(inner.height.saturating_sub(3))) {
        paint::draw_line(buf, inner.x + 1, inner.y, inner.width.saturating_sub(1), note);
        inner = Rect { y: inner.y + 1, height: inner.height - 1, ..inner };
    }
    let ends = ui.app.jobs().into_iter().filter_map(|job| job.ended);
    let mut columns = grid::columns_fitting(JobColumn::Ended, ends.map(|at| ui.clock(at)));
    // The pane has the figures that give way, but only one job's error.
    if ui.app.has_pane(buf.area.width) {
        favour(&mut columns, JobColumn::Error, inner.width / 3, ui.app.table(List::Jobs), inner.width);
    }
    let grid = Grid { list: List::Jobs, columns: &columns, rows: ui.app.jobs(), empty };
    let look = Look {
        graphs: None,
        mark: Some(&|job| ui.app.job_mark(job)),
        wrapped: Some(Wrapped {
            column: JobColumn::Error.index(),
            text: |job| job.error.as_deref().unwrap_or(""),
            indent: 0,
        }),
    };
    grid.draw(ui, buf, inner, look, |job, w| row(ui, job, w));
}

/// A list that couldn't be read has no number.
fn count_title(ui: Ui<'_>, list: &JobList) -> Option<Piece> {
    let (jobs, progress) = (list.jobs.value()?, &list.progress);
    let more = match progress.is_cut {
        true => " shown, more match",
        false if progress.is_running || progress.unread.is_some() => " so far",
        false => "",
    };
    Some(ui.piece(format!(" · {}{more}", counted(jobs.len() as u64, "job")), Role::Dim))
}

/// The lines above the list: how the text was understood, how far the search is, and the sums.
fn notes(ui: Ui<'_>, view: &JobsView, list: &JobList, width: usize) -> Vec<Vec<Piece>> {
    let progress = &list.progress;
    let mut lines = Vec::new();
    for line in understood(ui, list).iter().flat_map(|text| wrap(text, width)) {
        lines.push(vec![ui.piece(line, Role::Dim)]);
    }
    if !progress.is_running && list.jobs.value().is_some_and(Vec::is_empty) {
        for line in progress.unknown_fields.iter().chain(&progress.hint).flat_map(|hint| wrap(hint, width))
        {
            lines.push(vec![ui.piece(line, Role::Accent)]);
        }
    }
    let share = progress.share.unwrap_or(1.0);
    if progress.is_running {
        let full = (share * BAR as f64) as usize;
        let end = if view.is_stopped { ", and then you stopped the search" } else { "" };
        lines.push(vec![
            ui.piece("━".repeat(full), Role::Accent),
            ui.piece("─".repeat(BAR.saturating_sub(full)), Role::Border),
            ui.piece(format!(" {:.0}% of the table read{end}", (share * 100.0).floor()), Role::Text),
        ]);
    }
    if let Some(why) = progress.unread.as_ref().filter(|_| list.jobs.value().is_some()) {
        lines.push(vec![ui.piece(format!("not all jobs were searched: {why}"), Role::Unknown)]);
    }
    for line in progress.unrecorded.iter().flat_map(|lack| wrap(&clean(lack), width)) {
        lines.push(vec![ui.piece(line, Role::Unknown)]);
    }
    if progress.lacks_done_jobs && list.jobs.value().is_some_and(Vec::is_empty) {
        lines.push(vec![ui.piece(SearchProgress::DONE_JOBS_UNSEARCHED, Role::Unknown)]);
    }
    for text in progress.sums.iter().flat_map(sums::lines) {
        lines.push(vec![ui.piece(text, Role::Text)]);
    }
    lines
}

fn understood(ui: Ui<'_>, list: &JobList) -> Option<String> {
    let query = &list.query;
    let mut parts = list.progress.read_as.clone();
    if query.cause.is_none() {
        parts.extend(query.state.map(|state| format!("the state is {}", state.word())));
    }
    let clock = |at| ui.clock(at);
    for (verb, ends) in [
        ("added", [query.added_since, query.added_before]),
        ("ended", [query.ended_since, query.ended_before]),
    ] {
        parts.extend(match ends.map(|end| end.map(clock)) {
            [Some(since), Some(before)] => Some(format!("{verb} from {since} to {before}")),
            [Some(since), None] => Some(format!("{verb} since {since}")),
            [None, Some(before)] => Some(format!("{verb} before {before}")),
            [None, None] => None,
        });
    }
    (!parts.is_empty()).then(|| parts.join(" · "))
}

/// Those of the selected type that have ended or failed, the newest first. The counts say enough about the others.
pub(super) fn latest_jobs(ui: Ui<'_>) -> Vec<&JobRow> {
    let Some((list, _)) = ui.app.latest_jobs().and_then(|view| view.list.as_ref()) else {
        return Vec::new();
    };
    let has_ended = |job: &&JobRow| job.error.is_some() || job.state.is_some_and(JobState::is_finished);
    let mut jobs = Vec::from_iter(list.jobs.value().into_iter().flatten().filter(has_ended));
    jobs.sort_by_key(|job| Reverse(last_change(job, list.taken_at)));
    jobs
}

/// They have no cursor. `lines` includes the heading.
pub(super) fn draw_latest(ui: Ui<'_>, buf: &mut Buffer, page: &mut Sections, lines: u16) {
    let Some(view) = ui.app.latest_jobs() else { return };
    let name = if view.title.is_empty() { "(no type)" } else { &view.title };
    let open = ui.app.keys().key_text(Action::Open);
    let title = [
        ui.piece(format!("Latest jobs of {}", shorten_middle(name, 40)), Role::Title),
        ui.piece(format!(" · {open} lists more"), Role::Dim),
    ];
    page.heading(ui, buf, &title, false);
    let inner = page.take_wide(lines - 1);
    let jobs = latest_jobs(ui);
    let id_width =
        jobs.iter().map(|job| width(&job.id)).max().unwrap_or(0).min(usize::from(inner.width / 6).max(12));
    for (y, job) in (inner.y..inner.bottom()).zip(jobs) {
        paint::draw_line(
            buf,
            inner.x + 3,
            y,
            inner.width.saturating_sub(3),
            &latest_line(ui, job, id_width),
        );
    }
}

/// When it ended, started or became due. `None` for a job that's still to come.
fn last_change(job: &JobRow, now: DateTime<Utc>) -> Option<DateTime<Utc>> {
    match (job.state, job.ran_s) {
        (Some(JobState::Running), Some(seconds)) => {
            now.checked_sub_signed(TimeDelta::try_milliseconds((seconds * 1e3) as i64)?)
        }
        _ => job.ended.max(job.due.filter(|due| *due <= now)),
    }
}

fn latest_line(ui: Ui<'_>, job: &JobRow, id_width: usize) -> Vec<Piece> {
    let (state, style) = state_cell(ui, job, false);
    let now = ui.app.live_server_now(ui.now);
    let when = match (job.state, job.ended, job.due) {
        (Some(state), Some(ended), _) if state.is_finished() => {
            format!("ended {}", ago((now - ended).as_seconds_f64()))
        }
        (Some(JobState::Ready), _, Some(due)) => format!("due {}", ago((now - due).as_seconds_f64())),
        (Some(JobState::Scheduled), _, Some(due)) => {
            format!("due in {}", whole_seconds((due - now).as_seconds_f64().max(0.0)))
        }
        _ => String::new(),
    };
    let ran = job.ran_s.map_or_else(String::new, |seconds| format!("ran {}", age(seconds)));
    vec![
        ui.piece(format!("{}  ", grid::fit_id(&job.id, &job.job_type, id_width)), Role::Text),
        (fit(&state, 13), style),
        ui.piece(format!("{}{}", fit(&when, 15), fit(&ran, 12)), Role::Text),
        ui.piece(job.error.clone().unwrap_or_default(), Role::Dim),
    ]
}

/// `▶ running`, in the colour of the state.
pub(in crate::tui) fn state_cell(ui: Ui<'_>, job: &JobRow, is_expired: bool) -> Piece {
    let (mark, word, role) = match job.state {
        Some(JobState::Running) if is_expired => ("▶", "expired", Role::Warn),
        Some(JobState::Running) => ("▶", "running", grid::marked_role(ui, ui.app.job_mark(job), Role::Ok)),
        Some(JobState::Ready) => ("●", "ready", Role::Text),
        Some(JobState::Scheduled) => ("○", "scheduled", Role::Dim),
        Some(JobState::Failed) => ("×", "failed", Role::Warn),
        Some(JobState::Done) => ("✔", "done", Role::Dim),
        Some(JobState::Cancelled) => ("×", "cancelled", Role::Dim),
        Some(JobState::Blocked) => ("○", "blocked", Role::Text),
        None => ("?", "unknown", Role::Unknown),
    };
    ui.piece(format!("{mark} {word}"), role)
}

fn row(ui: Ui<'_>, job: &JobRow, w: Widths<'_, JobColumn>) -> Vec<Vec<Piece>> {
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
    let ended = job.ended.map(|at| ui.clock(at)).unwrap_or_default();
    let holder = job.holder.as_deref().filter(|name| Holder::is_name(name)).unwrap_or("");
    let error = job.error.as_deref().unwrap_or("");
    w.row(|column, cells| match column {
        JobColumn::Id => grid::text_cell(
            ui,
            &grid::fit_id(&job.id, &job.job_type, cells),
            cells,
            grid::marked_role(ui, ui.app.job_mark(job), Role::Text),
        ),
        JobColumn::Type => grid::text_cell(ui, &ui.app.short_type(&job.job_type, None), cells, Role::Text),
        JobColumn::State => vec![state_cell(ui, job, running && left.is_some_and(|s| s <= 0.0))],
        JobColumn::Due => grid::right_cell(ui, &due, cells, Role::Text),
        JobColumn::Ended => grid::right_cell(ui, &ended, cells, Role::Text),
        JobColumn::Ran => grid::right_cell(ui, &job.ran_s.map(age).unwrap_or_default(), cells, Role::Text),
        JobColumn::Attempts => grid::right_cell(ui, &job.runs_text(), cells, Role::Text),
        JobColumn::Worker => grid::text_cell(ui, holder, cells, Role::Text),
        JobColumn::Error => vec![ui.piece(fit(error, cells), Role::Dim)],
        JobColumn::Payload => vec![ui.piece(fit(ui.app.payload_of(&job.id), cells), Role::Text)],
    })
}

//! The causes for which jobs have failed.

use ratatui::buffer::Buffer;

use super::sections::Sections;
use crate::diagnosis::views::cause_start::start_of_cause;
use crate::diagnosis::views::why_job_waits::is_growing;
use crate::model::{Cause, Quality, Reading};
use crate::text::{ago, count, counted, fit_apart, width};
use crate::tui::paint::Piece;
use crate::tui::state::lists::{CauseColumn, ColumnName, List};
use crate::tui::widgets::grid::{self, Grid, Look, Widths, Wrapped, filter_title};
use crate::tui::widgets::reading::{
    SAME_MOMENT_S, cause_jobs, empty_list, format_cap, format_reading, title_note,
};
use crate::tui::{Role, Ui};

/// Once it has had a row, it stays. Otherwise it's there only when a person asks for it.
pub(super) fn is_shown(ui: Ui<'_>) -> bool {
    let may_have_failed = ui.app.sample().is_some_and(|sample| {
        let failed = &sample.counts.failed;
        failed.value() > Some(&0) || failed.trouble().is_some_and(|why| !why.is_unasked())
    });
    may_have_failed || ui.app.table(List::Causes).most_rows > 0 || ui.app.list() == List::Causes
}

/// About how many more lines the causes need when they wrap. They have at least a third of the panel's width.
pub(super) fn further_lines(ui: Ui<'_>, columns: u16) -> u16 {
    let cells = usize::from(columns / 3).max(1);
    let lines: usize = ui.app.causes().iter().map(|cause| width(&cause.cause) / cells).sum();
    u16::try_from(lines).unwrap_or(u16::MAX)
}

/// `lines` includes the heading.
pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, page: &mut Sections, lines: u16) {
    let is_current = ui.app.list() == List::Causes;
    let mut title = vec![ui.piece("Why jobs failed", Role::Title)];
    title.extend(filter_title(ui, List::Causes));
    let all = ui.app.causes_read().map_or(&[][..], |found| &found.causes);
    let failed = ui.app.sample().map(|sample| sample.counts.failed.clone()).unwrap_or_default();
    title.extend(failed_title(ui, &failed));
    let retrying: u64 = all.iter().map(|cause| cause.retrying).sum();
    if retrying > 0 {
        let is_cut = ui.app.causes_read().is_some_and(|found| found.is_cut);
        let jobs = Quality::of_list(is_cut).count(retrying);
        title.push(ui.piece(format!(" · {jobs} to be retried"), Role::Text));
    }
    let cancelled = ui.app.sample().and_then(|s| s.counts.cancelled.as_ref());
    if let Some(cancelled) = cancelled.filter(|jobs| jobs.value().is_some_and(|n| *n > 0)) {
        let jobs = format_reading(ui, cancelled, |n| count(*n));
        title.push(ui.piece(format!(" · not counting {} cancelled", jobs.value), Role::Dim));
    }
    let causes = ui.app.groups().map(|groups| &groups.causes);
    if let Some(found) = causes.and_then(|c| c.value()).filter(|c| c.is_cut) {
        title.push(ui.piece(format!(" · list cut at {}", found.causes.len()), Role::Accent));
    }
    if let Some(found) = causes.and_then(|c| c.value()).filter(|c| c.more && !c.total.is_current()) {
        let text = format!(" · newest {} failed jobs only", format_cap(found.seen));
        title.push(ui.piece(text, Role::Accent));
    }
    title.extend(causes.filter(|c| c.value().is_some() && !c.is_current()).and_then(|c| title_note(ui, c)));
    if !all.is_empty()
        && failed.value() != Some(&all.iter().map(|cause| cause.jobs).sum())
        && let Some(causes) = causes
        && causes.is_current()
        && let Some(at) = causes.at()
    {
        let seconds = (ui.app.server_now(ui.now) - at).as_seconds_f64();
        if seconds > SAME_MOMENT_S {
            title.push(ui.piece(format!(" · grouped {}", ago(seconds)), Role::Dim));
        }
    }
    page.heading(ui, buf, &title, is_current);
    let inner = page.take_wide(lines - 1);
    let lack = ui.app.sample().and_then(|s| s.ways.lack_of_failures.as_deref());
    let none = lack.unwrap_or("no job has failed for good");
    let empty = match ui.app.sample().and_then(|s| s.counts.failed.current()) {
        Some(0) => (none.to_owned(), Role::Dim),
        Some(_) if causes.is_some_and(Reading::is_current) => {
            ("loading: errors are read every few seconds".to_owned(), Role::Unknown)
        }
        _ => empty_list(causes, none),
    };
    let columns = grid::columns_fitting(CauseColumn::Since, all.iter().map(|cause| since_text(ui, cause)));
    let grid = Grid { list: List::Causes, columns: &columns, rows: ui.app.causes(), empty };
    let look = Look {
        graphs: None,
        mark: Some(&|cause| ui.app.cause_mark(cause)),
        wrapped: Some(Wrapped {
            column: CauseColumn::Cause.index(),
            text: |cause| &cause.cause,
            indent: 0,
        }),
    };
    grid.draw(ui, buf, inner, look, |cause, w| cause_row(ui, cause, all, w));
}

/// ` · 49 failed for good · 500 given up`.
fn failed_title(ui: Ui<'_>, failed: &Reading<u64>) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let Some(&total) = failed.value().filter(|jobs| **jobs > 0 || !failed.is_bound()) else {
        return pieces;
    };
    let counted = ui.app.sample().and_then(|sample| sample.counts.given_up.as_ref());
    let given_up = counted.and_then(Reading::value).copied().unwrap_or(0);
    let is_known = counted.and_then(Reading::exact_value).is_some();
    if given_up > 0 && !is_known {
        // Not all jobs were read, so the two can't be told apart.
        let jobs = format_reading(ui, failed, |jobs| failed.quality().digits(*jobs));
        return vec![ui.piece(format!(" · {} failed or given up", jobs.value), jobs.role)];
    }
    let own = total.saturating_sub(given_up);
    if own > 0 || given_up == 0 {
        let jobs = format_reading(ui, failed, |_| failed.quality().digits(own));
        pieces.push(ui.piece(format!(" · {} failed for good", jobs.value), jobs.role));
    }
    if given_up > 0 {
        pieces.push(ui.piece(format!(" · {} given up", count(given_up)), Role::Dim));
    }
    pieces
}

fn since_text(ui: Ui<'_>, cause: &Cause) -> String {
    let Some(since) = start_of_cause(cause, &ui.app.problem_rows(ui.now)) else { return "—".to_owned() };
    format!("{}{}", if since.or_earlier { "≤" } else { "" }, ui.clock(since.at))
}

fn cause_row(ui: Ui<'_>, cause: &Cause, all: &[Cause], w: Widths<'_, CauseColumn>) -> Vec<Vec<Piece>> {
    let now = ui.app.server_now(ui.now);
    let types = if cause.types == 1 {
        ui.app.short_type(&cause.job_type, None).into_owned()
    } else {
        counted(cause.types, "type")
    };
    let last = match cause.newest() {
        None => ui.piece("—", Role::Unknown),
        Some(_) if is_growing(cause, now) && !cause.given_up => ui.piece("still growing", Role::Warn),
        Some(at) => ui.piece(ago((now - at).as_seconds_f64()), Role::Dim),
    };
    let text = if cause.cause.is_empty() { "(no error was recorded)" } else { &cause.cause };
    w.row(|column, cells| match column {
        CauseColumn::Jobs => grid::right_cell(ui, &cause_jobs(ui, cause), cells, Role::Warn),
        CauseColumn::Cause => {
            vec![ui.piece(fit_apart(text, all.iter().map(|other| other.cause.as_str()), cells), Role::Text)]
        }
        CauseColumn::Type => grid::text_cell(ui, &types, cells, Role::Text),
        CauseColumn::Since => vec![ui.piece(since_text(ui, cause), Role::Dim)],
        CauseColumn::Last => vec![last.clone()],
    })
}

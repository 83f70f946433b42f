//! The details of the selected row: in a pane beside the list if the terminal is wide, and in full in a dialog.

mod events;
mod jobs;
mod page;
mod problems;
mod queues;
mod sessions;
mod tiles;
mod workers;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

use super::screens::crowding::is_crowded;
use super::screens::events::draw_latest;
use super::state::PANE_FROM;
use super::state::lists::List;
use super::widgets::figures;
use super::widgets::rows::Rows;
use super::{Role, Ui, paint};
use crate::config::keys::Action;
use crate::diagnosis::ShownFacts;
use page::Page;

/// The dialog shows at most this many rows.
const MOST_ROWS: usize = 1_000;
/// The title of a pane that adds to the verdict.
const EVIDENCE: &str = "Evidence";

/// Draws the pane and the charts as far as the terminal has room for them, and returns the area for the lists.
pub(super) fn draw_around(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    if !ui.app.has_pane(area.width) {
        return area;
    }
    let left = draw_beside(ui, buf, area);
    let rows = ui.app.rows_below_list((buf.area.width, buf.area.height));
    if rows == 0 || left.height < rows * 2 {
        return left;
    }
    let [lists, charts] = Layout::vertical([Constraint::Min(0), Constraint::Length(rows)]).areas(left);
    let shapes = figures::Shapes::of(ui, rows);
    let spare = rows.saturating_sub(figures::SMALLEST + u16::from(shapes.has_notify_queue));
    let heights = figures::Heights::new(spare, shapes);
    figures::draw(ui, buf, charts, heights);
    lists
}

/// The pane's share of this many columns. It gives way to text that the lists would cut.
fn width(ui: Ui<'_>, columns: u16) -> u16 {
    let usual = (columns / 5 * 2).min(124);
    if columns >= PANE_FROM && is_crowded(ui, columns - usual) { usual.min(columns / 3) } else { usual }
}

/// Draws the pane on the right of `area`, and returns the rest.
fn draw_beside(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    let width = width(ui, area.width);
    draw(ui, buf, Rect { x: area.right() - width, width, ..area });
    Rect { width: area.width - width, ..area }
}

fn draw(ui: Ui<'_>, buf: &mut Buffer, pane: Rect) {
    let (title, rows) = fitting(ui, usize::from(pane.width - 4), pane.height.saturating_sub(2).into());
    let inner = paint::draw_padded_panel(ui, buf, pane, &[ui.piece(title, Role::Title)], Role::Border);
    paint::draw_lines(buf, inner, &rows);
}

/// Draws the details below their title, if more than a line of them fits. The latest events get the lines that are left.
pub(super) fn draw_unframed(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let mut used = 0;
    if area.height >= 3 {
        let (title, mut rows) = fitting(ui, area.width.into(), usize::from(area.height - 1));
        if !rows.is_empty() {
            rows.insert(0, vec![ui.piece(title, Role::Title)]);
            paint::draw_lines(buf, area, &rows);
            used = area.height.min(rows.len() as u16 + 1);
        }
    }
    // Without a row, the details have the events.
    if used == 0 || ui.app.table(ui.app.list()).selection.key().is_some() {
        draw_latest(ui, buf, Rect { y: area.y + used, height: area.height - used, ..area });
    }
}

/// The title, and at most `room` rows.
fn fitting(ui: Ui<'_>, cells: usize, room: usize) -> (String, Rows) {
    let (title, mut rows) = describe(Page::new(ui, cells, room));
    if rows.len() > room {
        rows.truncate(room.saturating_sub(1));
        let key = ui.app.keys().key_text(Action::Details);
        let key = if key.is_empty() { ":details".to_owned() } else { key };
        rows.push(vec![
            ui.piece("… ", Role::Dim),
            ui.piece(key, Role::Key),
            ui.piece(" shows all", Role::Dim),
        ]);
    }
    (title, rows)
}

/// Draws the verdict of the row that's selected in the table of all queues.
pub(super) fn draw_verdict_of_row(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if let Some(row) = ui.app.selected_row() {
        paint::draw_lines(buf, area, &queues::brief(ui, row, area.width.into(), area.height.into()));
    }
}

/// The title and all rows, for a dialog that scrolls.
pub(super) fn in_full(ui: Ui<'_>, cells: usize) -> (String, Rows) {
    let (title, rows) = describe(Page::new(ui, cells, MOST_ROWS));
    let has_row = ui.app.table(ui.app.list()).selection.key().is_some();
    if !ui.app.explains_verdict() || !has_row || ui.app.diagnosis(ui.now).since.is_some() {
        return (title, rows);
    }
    let mut page = Page::new(ui, cells, MOST_ROWS);
    let headline = verdict(&mut page);
    page.heading(&title);
    page.rows.extend(rows);
    (headline, page.rows)
}

/// Adds the evidence that the screen doesn't show, and returns the title.
fn verdict(page: &mut Page<'_>) -> String {
    let found = page.ui.app.diagnosis(page.ui.now);
    let shown = if page.is_in_full() {
        String::new()
    } else {
        [&[found.brief], &found.notes[..]].concat().join(" · ")
    };
    for fact in ShownFacts::of(&shown).new_in(&found.detail) {
        page.text(fact, Role::Text);
    }
    if page.is_in_full() { found.headline } else { EVIDENCE.to_owned() }
}

fn describe(mut page: Page<'_>) -> (String, Rows) {
    let app = page.ui.app;
    let title = match app.list() {
        List::Types => app.selected_type().map(|line| jobs::job_type(&mut page, line)),
        List::Recurring => app.selected_schedule().map(|of| jobs::schedule(&mut page, of)),
        List::Causes => app.selected_cause().map(|cause| jobs::cause(&mut page, cause)),
        List::Jobs => app.selected_job().map(|job| jobs::job(&mut page, job)),
        List::Leases => app.selected_lease().map(|lease| workers::lease(&mut page, lease)),
        List::Workers => app.selected_worker().map(|line| workers::worker(&mut page, line)),
        List::Sessions => app.selected_session().map(|line| sessions::session(&mut page, line)),
        List::Events => app.selected_event().map(|line| events::event(&mut page, line)),
        List::Tiles => app.selected_tile().map(|tile| tiles::tile(&mut page, tile)),
        List::Problems => app.selected_problem().map(|row| problems::problem(&mut page, row)),
        List::Queues => app.selected_row().map(|row| queues::row(&mut page, row)),
    };
    let title = title.unwrap_or_else(|| without_row(&mut page));
    (title, page.rows)
}

/// A list may be empty, and the room is better used for how the queue is doing.
fn without_row(page: &mut Page<'_>) -> String {
    let app = page.ui.app;
    if app.table(app.list()).selection.is_gone() {
        page.text("The selected row has left the list.", Role::Dim);
        page.gap();
    }
    let title = match app.problem_rows(page.ui.now).first() {
        Some(worst) => problems::problem(page, worst),
        None => {
            let title = verdict(page);
            problems::work(page);
            title
        }
    };
    events::list_recent(page);
    title
}

//! The dashboard.
//!
//! * `state` holds all that the dashboard knows, in an [`App`]. Only `update` changes it, for a key, an event or a tick. It does no
//!   I/O: it returns intents, and their results come back as events.
//! * [`draw`] only reads the `App`. It draws the top lines and the verdict, then the open one of the `screens`, then any dialog.
//! * A screen divides its area, and fills the parts with `widgets`: graphs, lists and details. Dialogs are widgets, too.
//! * `terminal` reads the keys, and restores the terminal at the end.

mod click_areas;
mod frame;
mod hints;
mod paint;
mod panes;
mod problems;
mod screens;
pub mod screenshot;
pub mod state;
mod tabs;
pub mod terminal;
mod theme;
mod widgets;

pub use click_areas::Zones;

pub use theme::{Role, Theme, ThemeError, Themes};

use std::cell::RefCell;

use chrono::{DateTime, Utc};
use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use state::dialog::Dialog;
use state::operation_popup::Phase;
use state::{App, Screen};

use crate::model::Now;

/// Columns and rows of the smallest terminal that the screens fit into.
pub const SMALLEST: (u16, u16) = (60, 18);

#[derive(Clone, Copy)]
struct Ui<'a> {
    app: &'a App,
    now: Now,
    theme: &'a Theme,
    zones: &'a RefCell<Zones>,
}

impl Ui<'_> {
    fn style(&self, role: Role) -> Style {
        self.theme.style(role)
    }

    /// The time of day, after its day unless that's today.
    fn clock(&self, at: DateTime<Utc>) -> String {
        self.app.dated_clock(at, self.now.wall)
    }

    fn piece(&self, text: impl Into<String>, role: Role) -> paint::Piece {
        (text.into(), self.style(role))
    }
}

#[cfg(feature = "internals")]
pub fn draw(frame: &mut Frame<'_>, app: &App, now: Now, theme: &Theme) {
    draw_zones(frame, app, now, theme);
}

/// Draws one frame and returns its clickable areas.
pub fn draw_zones(frame: &mut Frame<'_>, app: &App, now: Now, theme: &Theme) -> Zones {
    let zones = RefCell::<Zones>::default();
    draw_all(frame, Ui { app, now, theme, zones: &zones });
    // clicks are ignored while a dialog is open, so that nothing is confirmed by accident
    let mut zones = zones.into_inner();
    zones.cursor = app.row_at_cursor();
    if app.dialog().is_some() { zones.without_clicks() } else { zones }
}

fn draw_all(frame: &mut Frame<'_>, ui: Ui<'_>) {
    let Ui { app, theme, .. } = ui;
    let area = frame.area();
    let buf = frame.buffer_mut();
    if area.width < SMALLEST.0 || area.height < SMALLEST.1 {
        let (w, h) = SMALLEST;
        let text = format!("terminal too small ({}x{}, needs {w}x{h})", area.width, area.height);
        paint::draw_text(buf, area.x, area.y, area.width, &text, ui.style(Role::Warn));
        return theme.fill_background(buf);
    }
    let below_verdict = screen(ui, buf, area);
    if let Some(dialog) = app.dialog() {
        // The top line keeps its colours, because they may warn of production.
        // A result may stay open for long, so it doesn't grey out a new alarm.
        let is_result =
            matches!(dialog, Dialog::Operation(popup) if matches!(popup.phase, Phase::Over { .. }));
        let top = if is_result { below_verdict } else { 1 };
        paint::dim(ui, buf, Rect { y: area.y + top, height: area.height - top, ..area });
        widgets::dialog::draw(ui, buf, area, dialog);
        // A tall dialog covers the footer, which says why a key did nothing.
        if app.notice(ui.now).is_some() {
            let footer = Rect { y: area.bottom() - 1, height: 1, ..area };
            paint::clear(buf, footer);
            hints::draw_footer(ui, buf, footer);
        }
    }
    theme.fill_background(buf);
    if theme.is_ascii() {
        paint::to_ascii(buf);
    }
}

/// Returns the number of lines up to the end of the verdict.
fn screen(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> u16 {
    let row = |y: u16| Rect::new(area.x, area.y + y, area.width, 1);
    hints::draw_footer(ui, buf, row(area.height - 1));
    let below = |top: u16| Rect::new(area.x, area.y + top, area.width, area.height - top - 1);
    if let Some(board) = ui.app.board().filter(|_| ui.app.is_fleet()) {
        screens::queues::draw_fleet_status(ui, buf, row(0), board);
        screens::queues::draw(ui, buf, below(1), board);
        return 1;
    }
    frame::draw_status(ui, buf, row(0));
    tabs::draw(ui, buf, row(1));
    if let Some(board) = ui.app.board() {
        screens::queues::draw(ui, buf, below(2), board);
        return 1;
    }
    let used = problems::draw(ui, buf, Rect { height: if area.height < 24 { 3 } else { 5 }, ..row(2) });
    // A lesson needs every line of a small terminal.
    let has_lesson = ui.app.world().guide.as_ref().is_some_and(|(guide, _)| guide.lesson.is_some());
    let body =
        widgets::guide::draw(ui, buf, below(2 + if has_lesson { used } else { used.max(problems::LINES) }));
    let body = panes::draw_around(ui, buf, body);
    match ui.app.screen() {
        Screen::Overview => screens::overview::draw(ui, buf, body),
        Screen::Jobs => screens::jobs::draw(ui, buf, body),
        Screen::Leases | Screen::Workers | Screen::Sessions => screens::workers_page::draw(ui, buf, body),
        Screen::WakeUps => screens::wakeups::draw(ui, buf, body),
        Screen::Events => screens::events::draw(ui, buf, body),
    }
    2 + used
}

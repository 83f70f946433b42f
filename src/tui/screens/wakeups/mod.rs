//! The Wake-ups screen: a job's steps in milliseconds, a timeline per worker, and how much waiting wake-ups save.

mod jobs;
mod lanes;
mod lesson;
mod waits;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::widgets::figures;
use crate::tui::{Role, Ui, paint};
use lanes::{Lanes, Window};

/// Width of the column that says who acts, in cells.
const NAME: usize = 14;
/// Rows for the steps of one job, with their frame.
const ONE_JOB: u16 = 5 + 2;
const FRAME: u16 = 2;
const NO_STEPS: u16 = FRAME + 2;
/// The fewest rows for a chart.
const CHART: u16 = 9;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if let Some(story) = ui.app.story(ui.now) {
        return lesson::draw(ui, buf, area, &story);
    }
    let area = draw_chain(ui, buf, area);
    let lanes = Lanes::live(ui, Window::live(ui, area.width));
    // When space is tight, the timelines come first, then the steps, then the waits.
    let least = (lanes.least_rows() + FRAME).min(area.height);
    let least = if area.height - least <= FRAME { area.height } else { least };
    let value = match (area.height - least).saturating_sub(ONE_JOB) {
        rows if rows < waits::HEIGHT - 1 => 0,
        rows => rows.min(waits::HEIGHT),
    };
    let spare = (area.height - least).saturating_sub(ONE_JOB + value);
    let height = (lanes.rows_within((least + spare * 3 / 5).saturating_sub(FRAME)) + FRAME).max(least);
    let top = Rect { height: area.height.saturating_sub(height + value), ..area };
    let middle = Rect { y: top.bottom(), height, ..area }.intersection(area);
    // A library's workers report no steps, and one line says so.
    if ui.app.facts().is_some_and(|facts| facts.library.is_some()) && top.height >= NO_STEPS + CHART {
        jobs::draw(ui, buf, Rect { height: NO_STEPS, ..top });
        figures::draw(ui, buf, Rect { y: top.y + NO_STEPS, height: top.height - NO_STEPS, ..top }, 0);
    } else {
        jobs::draw(ui, buf, top);
    }
    lanes::draw_live(ui, buf, middle, &lanes);
    waits::draw(ui, buf, Rect { y: middle.bottom(), height: value, ..area });
}

/// Says in one line which link is missing between a commit and its claim, or how long they take. Returns the rest of the area.
fn draw_chain(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    let chain = ui.app.finding_facts(ui.now).and_then(|facts| facts.describe_chain());
    let Some(chain) = chain else { return area };
    if area.height <= ONE_JOB {
        return area;
    }
    let role = if chain.is_fault { Role::Warn } else { Role::Text };
    paint::draw_lines(
        buf,
        Rect { height: 1, ..area },
        &[vec![ui.piece(format!("  {}", chain.text), role)]],
    );
    Rect { y: area.y + 1, height: area.height - 1, ..area }
}

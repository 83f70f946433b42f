//! The Wake-ups screen: a job's steps in milliseconds, a timeline per worker, and how much waiting wake-ups save.
//! Where no worker reports its steps, it shows what pgwake itself hears.

mod heard;
mod jobs;
mod lanes;
mod lesson;
mod listeners;
mod type_waits;
mod waits;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::describe_chain;
use crate::tui::{Role, Ui, paint};
use lanes::{Lanes, Window};

/// Width of the column that says who acts, in cells.
const NAME: usize = 14;
/// Rows for the steps of one job, with their frame.
const ONE_JOB: u16 = 5 + 2;
const FRAME: u16 = 2;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if let Some(story) = ui.app.story(ui.now) {
        return lesson::draw(ui, buf, area, &story);
    }
    if !ui.app.has_reported_steps() {
        let rest = match heard::why_nothing(ui) {
            Some(why) => draw_sentence(ui, buf, area, &why, Role::Text),
            None => {
                let area = draw_chain(ui, buf, area);
                heard::draw(ui, buf, area, type_waits::height(ui))
            }
        };
        return type_waits::draw(ui, buf, rest);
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
    jobs::draw(ui, buf, top);
    lanes::draw_live(ui, buf, middle, &lanes);
    waits::draw(ui, buf, Rect { y: middle.bottom(), height: value, ..area });
}

/// Says in one line which link is missing between a commit and its claim, or how long they take. Returns the rest of the area.
fn draw_chain(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    let chain = ui.app.finding_facts(ui.now).and_then(describe_chain);
    let Some(chain) = chain else { return area };
    if area.height <= ONE_JOB {
        return area;
    }
    let role = if chain.is_fault { Role::Warn } else { Role::Text };
    draw_sentence(ui, buf, area, &chain.text, role)
}

/// Returns the rest of the area.
fn draw_sentence(ui: Ui<'_>, buf: &mut Buffer, area: Rect, text: &str, role: Role) -> Rect {
    let lines = paint::wrap(text, usize::from(area.width.saturating_sub(3)));
    paint::draw_lines(
        buf,
        area,
        &Vec::from_iter(lines.iter().map(|line| vec![ui.piece(format!("  {line}"), role)])),
    );
    let used = (lines.len() as u16).min(area.height);
    Rect { y: area.y + used, height: area.height - used, ..area }
}

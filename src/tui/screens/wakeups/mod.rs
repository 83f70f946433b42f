//! The Wake-ups screen: a job's steps in milliseconds, a timeline per worker, and how much waiting wake-ups save.
//! Where no worker reports its steps, it shows what pgwake itself hears.

mod chain;
mod channel;
mod heard;
mod jobs;
mod lanes;
mod lesson;
mod listeners;
mod waits;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::diagnosis::describe_links;
use crate::tui::{Role, Ui, paint};
use channel::Channel;
use lanes::{Lanes, Window};
use listeners::Listeners;

/// Width of the column that says who acts, in cells.
const NAME: usize = 14;
/// Rows for the steps of one job, with their frame.
const ONE_JOB: u16 = 5 + 2;
const FRAME: u16 = 2;
/// In fewer rows, the steps of one job show the chain.
const CHAIN_FROM: u16 = 26;

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    if let Some(story) = ui.app.story(ui.now) {
        return lesson::draw(ui, buf, area, &story);
    }
    let channel = Channel::of(ui);
    if !ui.app.has_reported_steps() {
        return heard::draw(ui, buf, area, &channel);
    }
    let is_broken =
        ui.app.finding_facts(ui.now).is_some_and(|facts| describe_links(facts).missing.is_some());
    let has_chain = area.height >= CHAIN_FROM || is_broken && area.height > ONE_JOB * 2;
    let area = if has_chain { draw_chain(ui, buf, area, &channel) } else { area };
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
    lanes::draw_live(ui, buf, middle, &lanes, channel.title.first().filter(|_| !has_chain));
    waits::draw(ui, buf, Rect { y: middle.bottom(), height: value, ..area });
}

/// Returns the rest of the area.
fn draw_chain(ui: Ui<'_>, buf: &mut Buffer, area: Rect, channel: &Channel) -> Rect {
    let height = chain::LINES + FRAME;
    let inner = paint::draw_padded_panel(ui, buf, Rect { height, ..area }, &channel.title, Role::Border);
    chain::draw(ui, buf, inner, &Listeners::find(ui));
    Rect { y: area.y + height, height: area.height - height, ..area }
}

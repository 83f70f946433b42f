//! What happened in a lesson, as steps and as timelines. Both stay when the lesson is over.

use chrono::{DateTime, Utc};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::jobs::{shorten, step};
use super::lanes::{Lanes, Window, draw_legend};
use crate::model::Step;
use crate::tui::{Role, Ui, paint};

/// The timelines give way, unless this many steps fit beside them.
const FEWEST_STEPS: usize = 4;

/// What the lesson itself did, such as BEGIN and COMMIT.
fn is_action(step: &Step) -> bool {
    matches!(step, Step::Did(_) | Step::Committed { .. })
}

pub(super) fn draw(
    ui: Ui<'_>,
    buf: &mut Buffer,
    area: Rect,
    since: DateTime<Utc>,
    until: Option<DateTime<Utc>>,
) {
    let Some(queue) = ui.app.queue() else { return };
    let newest = ui.app.steps_until(ui.now);
    let mut story = queue.steps.story(since, until.map_or(newest, |until| until.min(newest)));
    let window = Window::of_lesson(since, until, newest, area.width);
    let mut title = vec![ui.piece("What happened", Role::Title), ui.piece(window.scale(), Role::Dim)];
    let lanes = Lanes::of_lesson(ui, window);
    let rows = usize::from(area.height.saturating_sub(2));
    let needed = story.iter().filter(|line| is_action(&line.step)).count().max(FEWEST_STEPS);
    let least = usize::from(lanes.least_rows());
    let lane_rows = if rows < least + needed {
        title.pop();
        0
    } else {
        let room = rows.saturating_sub(story.len().max(needed) + 1).max(least);
        lanes.rows_within(u16::try_from(room).unwrap_or(u16::MAX))
    };
    shorten(&mut story, rows - usize::from(lane_rows), is_action);
    let inner = paint::draw_padded_panel(ui, buf, area, &title, Role::Border);
    let steps: Vec<_> = story.iter().map(|line| step(ui, line, None)).collect();
    let lane_rows = lane_rows.min(inner.height);
    let gap = u16::from(lane_rows > 0 && usize::from(lane_rows) + steps.len() < usize::from(inner.height));
    let below = Rect { y: inner.y + lane_rows + gap, height: inner.height - lane_rows - gap, ..inner };
    paint::draw_lines(buf, below, &steps);
    if lane_rows > 0 {
        lanes.draw(ui, buf, Rect { height: lane_rows, ..inner });
        draw_legend(ui, buf, area);
    }
}

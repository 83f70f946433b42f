//! What pgwake sees of a queue whose workers report nothing: the chain, its figures and the listeners, on one time axis.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::chain::{self, LATELY_S, has_lately, rate_of};
use super::channel::Channel;
use super::lanes::{Lanes, Window};
use super::listeners::Listeners;
use crate::diagnosis::series::Curve;
use crate::text::{millis, percent};
use crate::tui::screens::sections::{FRAME, Sections};
use crate::tui::widgets::figures::{self, Picture, listener_graphs, notify_queue};
use crate::tui::widgets::reading::{format_reading, whole_seconds};
use crate::tui::{Role, Ui, paint};

const NAME: usize = 19;
const FIGURE: usize = 10;
/// Cells for the names, the figures and their notes.
const TEXTS: u16 = 51;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Row {
    Added,
    WakeUps,
    Wait,
    Claimed,
    NotifyQueue,
}

pub(super) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect, channel: &Channel) {
    let room = area.width.saturating_sub(FRAME);
    let listeners = Listeners::find(ui);
    let mut page = Sections::draw(ui, buf, area, room.saturating_sub(TEXTS + 1));
    page.heading(ui, buf, &channel.title, false);
    match &channel.why_silent {
        Some(why) => {
            let lines = Vec::from_iter(
                paint::wrap(why, room.into()).into_iter().map(|it| vec![ui.piece(it, Role::Text)]),
            );
            paint::draw_lines(buf, page.take_wide(lines.len() as u16), &lines);
        }
        None => {
            chain::draw(ui, buf, page.take_wide(chain::LINES), &listeners);
            Lanes::live(ui, Window::of_one_line(ui, area.width)).draw_wake_ups(ui, buf, page.take_wide(1));
        }
    }
    let mut rows = vec![Row::Added];
    rows.extend(channel.why_silent.is_none().then_some(Row::WakeUps));
    rows.extend(describe_wait(ui).map(|_| Row::Wait));
    rows.extend(channel.why_silent.is_some().then_some(Row::Claimed));
    rows.extend(channel.is_in_use.then_some(Row::NotifyQueue));
    // Each row has a rule and a line.
    let least = rows.len() as u16 * 2;
    let for_listeners =
        listeners.height().min(page.lines_left().saturating_sub(least).max(page.lines_left() / 3));
    let has_rules = page.lines_left() - for_listeners >= least;
    let mut spare = (page.lines_left() - for_listeners).saturating_sub(least);
    let is_filling = ui.app.assessment(ui.now).is_some_and(|it| it.blamed.notify_queue.is_some());
    let grows = |row: &Row| *row != Row::NotifyQueue || is_filling;
    for (at, row) in rows.iter().enumerate() {
        let growing = rows[at..].iter().filter(|row| grows(row)).count() as u16;
        let more = if grows(row) { spare.div_ceil(growing) } else { 0 };
        spare -= more;
        let rule = if has_rules { page.heading(ui, buf, &[], false) } else { None };
        let place = page.take(1 + more);
        if let Some((rule, top)) = rule.zip(row.draw(ui, buf, place, channel.why_silent.is_none())) {
            figures::draw_scale(ui, buf, Rect { y: rule.y, height: 1, ..place.graphs }, &top);
        }
    }
    listeners.draw(ui, buf, &mut page);
}

impl Row {
    /// Returns the top of its scale. The chain has the two rates, if it's there.
    fn draw(
        self,
        ui: Ui<'_>,
        buf: &mut Buffer,
        Picture { texts, graphs, axis }: Picture,
        has_chain: bool,
    ) -> Option<String> {
        let rate = |curve| if has_chain { String::new() } else { rate_of(ui, curve) };
        let (name, figure, note) = match self {
            Self::Added => ("Jobs added", rate(Curve::Arrived), String::new()),
            Self::WakeUps => ("Wake-ups", rate(Curve::WakeUps), String::new()),
            Self::Claimed => (
                "Jobs claimed",
                format_reading(ui, &figures::claimed(ui), |it| crate::text::rate(*it)).value,
                String::new(),
            ),
            Self::Wait => {
                let Wait { figure, note } = describe_wait(ui)?;
                ("Wait of a new job", figure, note)
            }
            Self::NotifyQueue => {
                let usage =
                    format_reading(ui, &ui.app.sample()?.vitals.queue_usage, |share| percent(*share));
                (
                    "Notification queue",
                    usage.value,
                    format!("warns at {:.0}%", ui.app.setup().thresholds.queue_usage_warn * 100.0),
                )
            }
        };
        let line = vec![
            ui.piece(format!("{name:NAME$}"), Role::Text),
            ui.piece(format!("{figure:>FIGURE$}  "), Role::Title),
            ui.piece(note, Role::Dim),
        ];
        paint::draw_lines(buf, texts, &[line]);
        match self {
            Self::Added => listener_graphs::draw_rate(ui, buf, graphs, axis, Curve::Arrived),
            Self::WakeUps => listener_graphs::draw_rate(ui, buf, graphs, axis, Curve::WakeUps),
            Self::Claimed => listener_graphs::draw_rate(ui, buf, graphs, axis, Curve::Claimed),
            Self::Wait => listener_graphs::draw_waits(ui, buf, graphs, axis),
            Self::NotifyQueue => Some(notify_queue::draw_graph(ui, buf, graphs, axis)),
        }
    }
}

struct Wait {
    figure: String,
    note: String,
}

/// By the leases that pgwake has seen, or else a bound by the oldest job of each sample. `None` if the table dates no job.
fn describe_wait(ui: Ui<'_>) -> Option<Wait> {
    let (queue, sample) = ui.app.queue().zip(ui.app.sample())?;
    let seen = queue.seen_waits.lately();
    if seen.p50.is_some() {
        return Some(Wait { figure: millis(seen.p50), note: format!("p95 {}", millis(seen.p95)) });
    }
    let has_claims = has_lately(ui, Curve::Claimed);
    match *sample.vitals.oldest_ready.value()? {
        Some(oldest_s) if oldest_s > LATELY_S as f64 || !has_claims => {
            return Some(Wait { figure: format!("≥{}", whole_seconds(oldest_s)), note: String::new() });
        }
        None if !has_claims && !has_lately(ui, Curve::Arrived) => {
            return Some(Wait { figure: "—".to_owned(), note: "no job is seen".to_owned() });
        }
        _ => {}
    }
    let lately = figures::Axis::with_span(ui, LATELY_S, LATELY_S as u16).read(ui, Curve::OldestReady);
    let longest_s = lately.iter().filter_map(|column| column.value).fold(0.0, f64::max);
    let bound_s = (longest_s + sample.cost.effective_ms as f64 / 1e3).ceil();
    Some(Wait { figure: format!("under {}", whole_seconds(bound_s)), note: String::new() })
}

//! The text of one problem, or of the verdict, broken into the lines that it gets.

use super::keys::{self, Offer};
use crate::diagnosis::Diagnosis;
use crate::diagnosis::{Level, Problem, Stage};
use crate::text::{width, wrap};
use crate::tui::Ui;
use crate::tui::paint::{pieces_width, shorten_middle};

/// Cells to the left of the title, and of the lines below it.
pub(super) const INDENT: u16 = 3;
/// Cells to the right of the key.
pub(super) const MARGIN: u16 = 1;
/// From this many columns, a start says how long ago it was.
const WIDE: u16 = 100;

pub(super) struct Entry {
    /// `None` for a problem that's over or ignored.
    pub level: Option<Level>,
    pub is_pending: bool,
    pub title: String,
    /// The start and the damage.
    head: String,
    /// It begins on the next line, unless all fits into one.
    rest: Vec<String>,
    /// The consequences, which are left out unless they fit whole.
    effects: Option<String>,
    pub offer: Option<Offer>,
    /// Its place among the problems.
    pub place: Option<usize>,
    pub is_selected: bool,
}

impl Entry {
    pub(super) fn of_verdict(verdict: Diagnosis) -> Self {
        Self {
            level: Some(verdict.level),
            is_pending: verdict.is_pending,
            title: verdict.headline,
            head: verdict.detail,
            rest: Vec::new(),
            effects: None,
            offer: None,
            place: None,
            is_selected: false,
        }
    }

    pub(super) fn of_problem(
        ui: Ui<'_>,
        row: &Problem,
        place: usize,
        is_selected: bool,
        columns: u16,
    ) -> Self {
        let summary = &row.summary;
        let mut head = Vec::from_iter(describe_time(ui, row, columns));
        if matches!(row.stage, Stage::Pending | Stage::Ignored) {
            head.insert(0, row.stage.word().to_owned());
        }
        let mut rest = Vec::new();
        if summary.damage.is_empty() {
            head.push(summary.evidence.clone());
        } else {
            head.push(summary.damage.clone());
            rest.push(summary.error.as_ref().unwrap_or(&summary.evidence).clone());
        }
        if place == 0
            && let Some(assumption) = ui.app.sample().and_then(|s| s.ways.zone_assumption.clone())
        {
            // A narrow screen cuts the end.
            const WIDE: u16 = 140;
            if columns < WIDE {
                head.insert(head.len() - 1, "time zone assumed".to_owned());
            } else {
                rest.push(assumption);
            }
        }
        if place == 0
            && let Some(assumption) = ui.app.sample().and_then(|s| s.ways.ready_assumption.clone())
        {
            rest.insert(0, assumption);
        }
        let effects: Vec<&str> = row.consequences.iter().map(|it| it.summary.title.as_str()).collect();
        let link = if row.is_proven_cause() { "as a result," } else { "also:" };
        Self {
            level: (!row.is_quiet()).then(|| row.level()),
            is_pending: row.stage == Stage::Pending,
            title: shorten_middle(&summary.title, usize::from(columns / 2).max(36)),
            head: head.join(" · "),
            rest,
            effects: (!effects.is_empty()).then(|| format!("{link} {}", effects.join(", "))),
            offer: keys::of_row(ui, row, is_selected),
            place: Some(place),
            is_selected,
        }
    }

    pub(super) fn add(&mut self, text: String) {
        self.rest.push(text);
    }

    /// Cells between the title and the key.
    pub(super) fn room_beside(&self, ui: Ui<'_>, columns: u16) -> usize {
        let key = self.offer.map_or(0, |offer| pieces_width(&offer.pieces(ui)) + 2 + usize::from(MARGIN));
        usize::from(columns - INDENT).saturating_sub(width(&self.title) + 2 + key)
    }

    /// The text beside the title, and the lines below. The last one is too long if `most` lines aren't enough.
    pub(super) fn lines(&self, ui: Ui<'_>, columns: u16, most: usize) -> Vec<String> {
        let room = self.room_beside(ui, columns);
        let mut whole = self.head.clone();
        for part in &self.rest {
            whole += &format!(" · {part}");
        }
        if let Some(effects) = &self.effects {
            let lines = self.break_up(format!("{whole} · {effects}"), room, columns, most);
            let last_room = if lines.len() == 1 { room } else { usize::from(columns - INDENT) };
            if lines.last().is_some_and(|last| width(last) <= last_room) {
                return lines;
            }
        }
        let mut lines = self.break_up(whole, room, columns, most);
        // A fact that doesn't fit is left out whole, if another one stays.
        let last_room = if lines.len() == 1 { room } else { usize::from(columns - INDENT) };
        let least = if lines.len() == 1 { self.head.len() + 1 } else { 1 };
        if let Some(last) = lines.last_mut() {
            let end = last_fitting(last, " · ", last_room);
            if end >= least {
                last.truncate(end);
            }
        }
        lines
    }

    fn break_up(&self, whole: String, room: usize, columns: u16, most: usize) -> Vec<String> {
        /// Fewer cells of a sentence than this say nothing.
        const USEFUL: usize = 20;
        if width(&whole) <= room || most == 1 && width(&self.head) + USEFUL <= room {
            return vec![whole];
        }
        if most == 1 {
            return vec![self.head.clone()];
        }
        // A sentence that wraps around the key is hard to read, so it does that only for lack of room.
        let mut lines = break_at(&whole, last_fitting(&self.head, " · ", room), columns);
        if lines.len() > most || lines[0].is_empty() {
            lines = break_at(&whole, last_fitting(&self.head, " ", room), columns);
        }
        if lines.len() > most {
            let last = lines.split_off(most - 1).join(" ");
            lines.push(last);
        }
        lines
    }
}

fn break_at(text: &str, at: usize, columns: u16) -> Vec<String> {
    let (beside, below) = text.split_at(at);
    let mut lines = vec![beside.trim_end_matches(" ·").to_owned()];
    lines.extend(wrap(below.trim_start_matches([' ', '·']), usize::from(columns - INDENT)));
    lines
}

/// The end of the last part that fits into `cells`.
fn last_fitting(text: &str, separator: &str, cells: usize) -> usize {
    if width(text) <= cells {
        return text.len();
    }
    let gaps = text.match_indices(separator).map(|(at, _)| at);
    gaps.take_while(|at| width(&text[..*at]) <= cells).last().unwrap_or(0)
}

fn describe_time(ui: Ui<'_>, row: &Problem, columns: u16) -> Option<String> {
    let since = row.since?;
    let now = ui.app.server_now(ui.now);
    let start = ui.app.short_clock(since.at, now);
    let mark = if since.or_earlier { "≤" } else { "" };
    Some(match row.until {
        Some(until) => format!("{mark}{start} to {}", ui.app.short_clock(until, now)),
        None if columns >= WIDE => since.describe(&start, now),
        None => format!("since {mark}{start}"),
    })
}

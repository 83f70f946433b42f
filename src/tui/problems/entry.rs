//! The text of one problem, or of the verdict.

use super::drain;
use super::keys::{self, Ending};
use crate::diagnosis::{Diagnosis, Level, Problem, Stage};
use crate::text::width;
use crate::tui::Ui;
use crate::tui::paint::shorten_middle;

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
    /// The facts for the title's line. One that doesn't fit is left out.
    beside: Vec<String>,
    /// The first entry has it below the title.
    pub sentence: Option<String>,
    pub ending: Ending,
    /// Its place among the problems.
    pub place: Option<usize>,
    pub is_selected: bool,
}

impl Entry {
    pub(super) fn of_verdict(ui: Ui<'_>, verdict: &Diagnosis, columns: u16) -> Self {
        let mut entry = Self {
            level: Some(verdict.level),
            is_pending: verdict.is_pending,
            title: drain::title(ui, verdict).map_or_else(|| verdict.headline.clone(), str::to_owned),
            beside: vec![verdict.brief.clone()],
            sentence: None,
            ending: Ending::of_key(keys::explain(ui)),
            place: None,
            is_selected: false,
        };
        if width(&verdict.brief) > entry.room_beside(ui, columns) {
            entry.ending = Ending::default();
        }
        if width(&verdict.brief) > entry.room_beside(ui, columns) {
            entry.sentence = entry.beside.pop();
        }
        entry
    }

    pub(super) fn of_problem(
        ui: Ui<'_>,
        row: &Problem,
        place: usize,
        is_selected: bool,
        columns: u16,
    ) -> Self {
        let summary = &row.summary;
        let mut beside = Vec::from_iter(row.warning.clone());
        if row.stage == Stage::Ignored {
            beside.push(row.stage.word().to_owned());
        }
        beside.extend(describe_time(ui, row, columns));
        // The sentence has the damage of stuck jobs, and the title that of a problem that's over.
        if !summary.damage.is_empty() && summary.stuck.is_none() && row.stage != Stage::Over {
            beside.insert(if row.is_quiet() { 0 } else { beside.len() }, summary.damage.clone());
        }
        let mut entry = Self {
            level: (!row.is_quiet()).then(|| row.level()),
            is_pending: row.stage == Stage::Pending,
            title: shorten_middle(
                &ui.app.with_short_types(drain::title_of_row(ui, row).unwrap_or(&summary.title)),
                usize::from(columns / 2).max(36),
            ),
            beside,
            sentence: Some(
                summary.error.clone().unwrap_or_else(|| ui.app.with_short_types(&row.sentence())),
            ),
            ending: keys::of_row(ui, row, is_selected),
            place: Some(place),
            is_selected,
        };
        if entry.ending.place.is_some() {
            let (short, facts) = (entry.ending.clone(), entry.text_beside(ui, columns, place > 0));
            entry.ending = Ending { words: format!("{}  ", short.words), offer: short.place, place: None };
            if facts.is_empty() || entry.text_beside(ui, columns, place > 0) != facts {
                entry.ending = short;
            }
        }
        // A key never stands without its condition.
        if usize::from(INDENT + MARGIN) + width(&entry.title) + 2 + entry.ending.width(ui) > columns.into()
            && !entry.ending.words.is_empty()
        {
            entry.ending = Ending::of_key(entry.ending.place);
        }
        entry
    }

    /// Cells between the title and the key.
    fn room_beside(&self, ui: Ui<'_>, columns: u16) -> usize {
        let key = match self.ending.width(ui) {
            0 => 0,
            cells => cells + 2 + usize::from(MARGIN),
        };
        usize::from(columns - INDENT).saturating_sub(width(&self.title) + 2 + key)
    }

    /// The text beside the title. An entry of one line ends with its sentence, if there's room.
    pub(super) fn text_beside(&self, ui: Ui<'_>, columns: u16, is_one_line: bool) -> String {
        let sentence = self.sentence.iter().filter(|_| is_one_line);
        fitting(self.beside.iter().chain(sentence), self.room_beside(ui, columns))
    }
}

/// Joins the facts that fit whole.
pub(super) fn fitting<'a>(facts: impl IntoIterator<Item = &'a String>, cells: usize) -> String {
    let mut line = String::new();
    for fact in facts {
        let longer = if line.is_empty() { fact.clone() } else { format!("{line} · {fact}") };
        if width(&longer) <= cells {
            line = longer;
        }
    }
    line
}

fn describe_time(ui: Ui<'_>, row: &Problem, columns: u16) -> Option<String> {
    let since = row.since?;
    let now = ui.app.server_now(ui.now);
    let start = ui.app.short_clock(since.at, now);
    Some(match row.until {
        Some(until) if since.or_earlier => format!("until {}", ui.app.short_clock(until, now)),
        Some(until) if ui.app.short_clock(until, now) == start => format!("at {start}"),
        Some(until) => format!("{start} to {}", ui.app.short_clock(until, now)),
        None if columns >= WIDE => since.describe(&start, now),
        None if since.or_earlier => format!("{start} or earlier"),
        None => format!("since {start}"),
    })
}

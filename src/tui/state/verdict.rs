//! Wraps the verdict, and keeps its rows for a while after it gets shorter, so that the screen below doesn't jump.

use std::time::Duration;

use super::App;
use crate::diagnosis::headline::Diagnosis;
use crate::model::Now;
use crate::text::{width, wrap};

/// Rows that the verdict no longer needs are given back after this long.
const KEPT_FOR: Duration = Duration::from_secs(30);
/// The verdict takes at most one row in this many.
const SHARE: u16 = 5;
const MOST_ROWS: u16 = 4;

/// The verdict's detail, broken into rows.
pub(crate) struct VerdictText {
    /// The part beside the headline.
    pub beside: String,
    /// The last of these is too long if the terminal has too few rows.
    pub below: Vec<String>,
}

impl VerdictText {
    /// Cells to the left of the rows below the headline.
    pub(crate) const INDENT: u16 = 3;

    pub(crate) fn new(diagnosis: &Diagnosis, (columns, rows): (u16, u16)) -> Self {
        // the symbol, and the gaps around it and the headline
        let room = usize::from(columns).saturating_sub(width(&diagnosis.headline) + 5);
        let (beside, rest) = split_words(&diagnosis.detail, room);
        let mut below = wrap(rest, usize::from(columns.saturating_sub(Self::INDENT)));
        let most = usize::from((rows / SHARE).clamp(2, MOST_ROWS)) - 1;
        if below.len() > most {
            let last = below.split_off(most - 1).join(" ");
            below.push(last);
        }
        Self { beside: beside.to_owned(), below }
    }

    pub(crate) fn rows(&self) -> u16 {
        1 + self.below.len() as u16
    }
}

/// Splits `text` after the last word that fits into `cells`.
fn split_words(text: &str, cells: usize) -> (&str, &str) {
    if width(text) <= cells {
        return (text, "");
    }
    let gaps = text.match_indices(' ').map(|(at, _)| at);
    let (first, rest) =
        text.split_at(gaps.take_while(|at| width(&text[..*at]) <= cells).last().unwrap_or(0));
    (first, rest.trim_start())
}

/// The rows that the verdict needed lately.
#[derive(Clone, Debug, Default)]
pub(super) struct Room {
    size: (u16, u16),
    rows: u16,
    /// When it last needed all of them (monotonic).
    needed_at: Duration,
}

impl App {
    /// The rows that are reserved for the verdict in a terminal of this size.
    pub(crate) fn verdict_rows(&self, size: (u16, u16)) -> u16 {
        if self.verdict_room.size == size { self.verdict_room.rows } else { 0 }
    }
}

pub(super) fn measure(app: &mut App, now: Now) {
    let rows = VerdictText::new(&app.diagnosis(now), app.size).rows();
    let room = &app.verdict_room;
    // A replay can go back in time.
    if room.size != app.size || rows >= room.rows || now.mono.abs_diff(room.needed_at) > KEPT_FOR {
        app.verdict_room = Room { size: app.size, rows, needed_at: now.mono };
    }
}

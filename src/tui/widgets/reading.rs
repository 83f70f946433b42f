//! A reading as text: the value and its quality, or why there is none.

use crate::model::{Cause, Quality, Reading, Sample, Trouble};
use crate::text::{age, count};
use crate::tui::paint::Piece;
use crate::tui::{Role, Ui};

/// Figures that were read up to this many seconds before the sample aren't dated.
pub(in crate::tui) const SAME_MOMENT_S: f64 = 2.5;

/// `1m58s`, `42s`: whole seconds, for countdowns.
pub(in crate::tui) fn whole_seconds(seconds: f64) -> String {
    match seconds.max(0.0).floor() {
        // as `1m ago` beside it does
        s if s > 60.0 && s < 120.0 => format!("1m{:02}s", s - 60.0),
        s => age(s).replace(".0s", "s"),
    }
}

/// `limit 10%`, or `limit 0.5%`.
pub(in crate::tui) fn percent_limit(share: f64) -> String {
    format!("limit {}%", (share * 1e6).round() / 1e4)
}

pub(in crate::tui) struct ReadingText {
    /// The value with its quality marker (`≥`, `~`), or `—`.
    pub value: String,
    /// Why the value is stale or missing: `no privilege`, `14s old, timed out`.
    pub note: Option<String>,
    pub role: Role,
}

pub(in crate::tui) fn format_reading<T>(
    ui: Ui<'_>,
    reading: &Reading<T>,
    text: impl Fn(&T) -> String,
) -> ReadingText {
    let Some(value) = reading.value() else {
        let note = reading.trouble().map(ToString::to_string);
        return ReadingText { value: "—".to_owned(), note, role: Role::Unknown };
    };
    let value = with_quality(reading.quality(), &text(value));
    let old = || how_old(ui, reading);
    match reading.trouble() {
        Some(why) => ReadingText { value, note: Some(why_old(ui, reading, why)), role: Role::Dim },
        None if ui.app.is_stale(ui.now) => ReadingText { value, note: Some(old()), role: Role::Dim },
        None => ReadingText { value, note: None, role: Role::Text },
    }
}

/// `14s old, timed out`.
pub(in crate::tui) fn why_old<T>(ui: Ui<'_>, reading: &Reading<T>, why: &Trouble) -> String {
    match why {
        // "14s old, locked" would read as the age of a lock.
        Trouble::Locked => "from before the lock".to_owned(),
        _ => format!("{}, {why}", how_old(ui, reading)),
    }
}

/// `14s old`.
pub(in crate::tui) fn how_old<T>(ui: Ui<'_>, reading: &Reading<T>) -> String {
    match reading.at() {
        Some(at) => format!("{} old", whole_seconds((ui.app.server_now(ui.now) - at).num_seconds() as f64)),
        None => "old".to_owned(),
    }
}

/// A figure with the mark of its quality. "At least 0" says nothing, so it's `?`.
pub(in crate::tui) fn with_quality(quality: Quality, figure: &str) -> String {
    if quality == Quality::AtLeast && matches!(figure, "0" | "0/s" | "<0.1/s" | "0.0s" | "none") {
        return "?".to_owned();
    }
    if matches!(figure, "0" | "0/s") {
        return figure.to_owned();
    }
    format!("{}{figure}", quality.mark_of(figure))
}

/// Returns a formatter for counts. A count that stopped at a round limit is abbreviated, as in `10k`.
pub(in crate::tui) fn format_count(reading: &Reading<u64>) -> impl Fn(&u64) -> String {
    let quality = reading.quality();
    move |n| if quality == Quality::AtLeast { format_cap(*n) } else { quality.digits(*n) }
}

/// The number of jobs with this cause, with its quality.
pub(in crate::tui) fn cause_jobs(ui: Ui<'_>, cause: &Cause) -> String {
    let all = ui.app.causes_read();
    all.map_or(Quality::Exact, |all| all.quality_of(cause)).count(cause.all_jobs())
}

/// `10k`, `500`: the number at which a count stopped.
pub(in crate::tui) fn format_cap(n: u64) -> String {
    if (1_000..1_000_000).contains(&n) && n.is_multiple_of(1_000) {
        format!("{}k", n / 1_000)
    } else {
        count(n)
    }
}

/// ` · 14s old, timed out` for the title of a list; nothing when `reading` is of the sample's moment.
pub(in crate::tui) fn title_note<T>(ui: Ui<'_>, reading: &Reading<T>) -> Option<Piece> {
    match format_reading(ui, reading, |_| String::new()).note {
        Some(note) => Some(ui.piece(format!(" · {note}"), Role::Warn)),
        None => {
            is_earlier(ui, reading).then(|| ui.piece(format!(" · {}", how_old(ui, reading)), Role::Dim))
        }
    }
}

/// Whether it has rested, and is clearly older than the sample.
pub(in crate::tui) fn is_earlier<T>(ui: Ui<'_>, reading: &Reading<T>) -> bool {
    let times = ui.app.sample().zip(reading.at());
    times.is_some_and(|(sample, at)| (sample.taken_at - at).as_seconds_f64() > SAME_MOMENT_S)
}

/// Placeholder for a list without rows: `none` if the list is known to be empty, otherwise why the data is missing.
pub(in crate::tui) fn empty_list<T>(reading: Option<&Reading<T>>, none: &str) -> (String, Role) {
    match reading.map(|r| (r.value(), r.trouble())) {
        None => ("no data yet".to_owned(), Role::Unknown),
        Some((None, Some(why))) => (format!("— {why}"), Role::Unknown),
        Some(_) => (none.to_owned(), Role::Dim),
    }
}

/// Whether the reading that `part` selects is stale, or the whole sample is.
pub(in crate::tui) fn is_old<T>(ui: Ui<'_>, part: impl Fn(&Sample) -> &Reading<T>) -> bool {
    ui.app.is_stale(ui.now) || ui.app.sample().is_some_and(|s| !part(s).is_current())
}

/// The theme role for a list's rows: dim while the data is stale.
pub(in crate::tui) fn row_role<T>(ui: Ui<'_>, part: impl Fn(&Sample) -> &Reading<T>) -> Role {
    if is_old(ui, part) { Role::Dim } else { Role::Text }
}

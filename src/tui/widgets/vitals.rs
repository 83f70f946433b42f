//! The four vital signs of a queue in one line. Bad ones come first.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::reading::{ReadingText, format_reading, whole_seconds};
use crate::config::Thresholds;
use crate::diagnosis::figures::{CLAIM_SUCCESS, Figure, OLDEST, QUEUE_USAGE, RECOVERY, Unit};
use crate::diagnosis::{FINDINGS, Level, Range, Verdict};
use crate::model::{Reading, Trouble};
use crate::text::{age, count, percent};
use crate::tui::paint::{self, Piece, level_symbol, pieces_width};
use crate::tui::{Role, Ui};

const VITALS: [&str; 4] = [OLDEST, QUEUE_USAGE, CLAIM_SUCCESS, RECOVERY];

pub(in crate::tui) fn draw(ui: Ui<'_>, buf: &mut Buffer, area: Rect) {
    let known = VITALS.into_iter().filter_map(Figure::find);
    let mut vitals: Vec<_> = known.map(|figure| (level(ui, figure), figure)).collect();
    vitals.sort_by_key(|(level, _)| std::cmp::Reverse(*level));
    let mut pieces = Vec::new();
    // if the line doesn't fit, drop the limits, then shorten each name to two words, and to one
    for (has_limits, words) in [(true, usize::MAX), (false, usize::MAX), (false, 2), (false, 1)] {
        let describe = |(level, figure): &(Level, &Figure)| {
            stand_in(ui, figure, words).unwrap_or_else(|| describe(ui, *level, figure, has_limits, words))
        };
        pieces = vitals.iter().flat_map(describe).collect();
        if pieces_width(&pieces) <= usize::from(area.width) + 2 {
            break;
        }
    }
    paint::draw_line(buf, area.x, area.y, area.width, &pieces);
}

/// What pgwake can see of workers that don't report a vital sign. These figures have no limit.
fn stand_in(ui: Ui<'_>, figure: &Figure, words: usize) -> Option<Vec<Piece>> {
    let sample = ui.app.sample().filter(|sample| is_not_reported(&(figure.read)(sample)))?;
    let pair = |name: &str, value: ReadingText| {
        [ui.piece(format!(" {name} "), Role::Dim), ui.piece(format!("{} ", value.value), value.role)]
    };
    match figure.name {
        CLAIM_SUCCESS if sample.clients.claims.is_current() => {
            let claims = &sample.clients.claims;
            let names = match words {
                1 | 2 => ["claims/s", "jobs/claim"],
                _ => ["claims per second", "jobs per claim"],
            };
            let number = |n: &f64| format!("{n:.*}", usize::from(*n < 100.0));
            let jobs = match claims.current()?.jobs_per_claim {
                Some(jobs) => claims.map(|_| jobs),
                None => Reading::default(),
            };
            let per_second = format_reading(ui, &claims.map(|claims| claims.per_second), number);
            Some([pair(names[0], per_second), pair(names[1], format_reading(ui, &jobs, number))].concat())
        }
        RECOVERY => {
            let number = |n: &i64| count(n.unsigned_abs());
            Some(pair("reconnects", format_reading(ui, &sample.vitals.reconnects, number)).to_vec())
        }
        _ => None,
    }
}

fn is_not_reported<T>(reading: &Reading<T>) -> bool {
    matches!((reading.value(), reading.trouble()), (None, Some(Trouble::NotApplicable(_))))
}

/// Says at the bottom of `area` why figures about workers that don't report are unknown. Returns the rest.
pub(in crate::tui) fn draw_reasons(ui: Ui<'_>, buf: &mut Buffer, area: Rect) -> Rect {
    const MIN_HEIGHT: u16 = 12;
    let Some(sample) = ui.app.sample().filter(|_| area.height >= MIN_HEIGHT) else { return area };
    let (vitals, claims) = (&sample.vitals, &sample.clients.claims);
    let is_silent = is_not_reported(&vitals.recovery_p95);
    let reasons = [
        ("claim success", vitals.claim_success.trouble()),
        ("claims per second", claims.trouble().filter(|_| sample.workers.value().is_none())),
        ("reconnects", vitals.reconnects.trouble()),
    ];
    let line = |(name, why): (&str, Option<&Trouble>)| match why {
        Some(Trouble::NotApplicable(why)) if is_silent => Some(vec![
            ui.piece(format!(" {name} "), Role::Dim),
            ui.piece(format!("— {why}"), Role::Unknown),
        ]),
        _ => None,
    };
    let lines: Vec<Vec<Piece>> = reasons.into_iter().filter_map(line).collect();
    let height = u16::try_from(lines.len()).unwrap_or(0);
    paint::draw_lines(buf, Rect { y: area.bottom() - height, height, ..area }, &lines);
    Rect { height: area.height - height, ..area }
}

/// ` ✔ no job waits `, or ` ▲ oldest ready 1m40s (limit 60s) `.
fn describe(ui: Ui<'_>, level: Level, figure: &Figure, has_limit: bool, words: usize) -> Vec<Piece> {
    let reading = ui.app.sample().map_or_else(Reading::default, |s| (figure.read)(s));
    let value = format_reading(ui, &reading, |v| match v {
        None => nothing_measured(figure).to_owned(),
        Some(v) if figure.unit == Unit::Percent => percent(*v / 100.0),
        Some(v) => age(*v),
    });
    let role = if level > Level::Unknown { Role::for_level(level) } else { value.role };
    let symbol = ui.piece(format!(" {} ", level_symbol(level)), Role::for_level(level));
    if reading.value() == Some(&None) {
        return vec![symbol, ui.piece(format!("{} ", value.value), role)];
    }
    let range = limit(figure, &ui.app.setup().thresholds);
    let (word, bound) = if range.end.is_finite() { ("limit", range.end) } else { ("needs", range.start) };
    let limit = match figure.unit {
        _ if !has_limit || reading.value().is_none() => String::new(),
        Unit::Percent => format!("({word} {bound:.0}%) "),
        _ => format!("({word} {}) ", whole_seconds(bound)),
    };
    let name = match (words, figure.name) {
        (2, QUEUE_USAGE) => figure.title,
        (2, CLAIM_SUCCESS) => "claims ok",
        (1 | 2, _) => figure.title.split(' ').next().unwrap_or_default(),
        _ => figure.title,
    };
    vec![
        symbol,
        ui.piece(format!("{name} "), Role::Dim),
        ui.piece(format!("{} ", value.value), role),
        ui.piece(limit, Role::Dim),
    ]
}

/// Why a figure that was read has no value.
fn nothing_measured(figure: &Figure) -> &'static str {
    match figure.name {
        OLDEST => "no job waits",
        CLAIM_SUCCESS => "no claims",
        _ => "no reconnects",
    }
}

/// The figure's warning limit. `pgwake check` has none for the claim success rate, because its findings
/// judge it, so that figure uses the configured threshold.
fn limit(figure: &Figure, thresholds: &Thresholds) -> Range {
    let (warning, _) = (figure.limits)(thresholds);
    warning.unwrap_or_else(|| Range::at_least(thresholds.claim_success * 100.0))
}

fn level(ui: Ui<'_>, figure: &Figure) -> Level {
    let Some(facts) = ui.app.finding_facts(ui.now).filter(|_| !ui.app.is_stale(ui.now)) else {
        return Level::Unknown;
    };
    let Some(value) = (figure.read)(facts.sample).current().copied() else { return Level::Unknown };
    let findings = FINDINGS.iter().filter(|finding| finding.rates(figure.name));
    let bad = findings.filter(|finding| finding.judge(facts).verdict == Verdict::Bad);
    // A finding may tolerate a harmless value. Still warn if the value violates the limit shown next to it.
    let is_met = value.is_none_or(|value| !limit(figure, facts.limits).alerts(value));
    bad.map(|finding| finding.level).max().unwrap_or(if is_met { Level::Ok } else { Level::Warn })
}

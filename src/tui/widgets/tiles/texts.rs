//! The two lines of each tile.

use std::time::Duration;

use crate::diagnosis::figures::{CLAIM_SUCCESS, OLDEST, QUEUE_USAGE};
use crate::diagnosis::series::Curve;
use crate::diagnosis::{Facts, Level, Verdict};
use crate::model::{Holder, Quality, Reading, Sample};
use crate::text::{age, count, counted, percent, rate, wrap};
use crate::tui::paint::level_symbol;
use crate::tui::state::Tile;
use crate::tui::widgets::chart::spark;
use crate::tui::widgets::reading::{format_count, format_reading, whole_seconds};
use crate::tui::{Role, Ui};

/// The time that one cell of a trend stands for.
const TREND_STEP: Duration = Duration::from_secs(5);

pub(super) struct Line {
    /// The longest first. The first that fits is shown.
    pub wordings: Vec<String>,
    pub role: Role,
}

impl Line {
    fn new<T: Into<String>>(wordings: impl IntoIterator<Item = T>, role: Role) -> Self {
        Self { wordings: wordings.into_iter().map(Into::into).collect(), role }
    }

    /// Gives a bad figure its mark and colour.
    fn marked(self, level: Level) -> Self {
        if level < Level::Warn {
            return self;
        }
        let symbol = level_symbol(level);
        Self::new(self.wordings.iter().map(|text| format!("{symbol} {text}")), Role::for_level(level))
    }
}

pub(super) fn lines(ui: Ui<'_>, tile: Tile, cells: usize) -> [Line; 2] {
    let Some(facts) = ui.app.finding_facts(ui.now) else {
        return [Line::new(["—"], Role::Unknown), Line::new(["no data yet", "no data"], Role::Unknown)];
    };
    match tile {
        Tile::Queue => queue(ui, facts),
        Tile::Oldest => oldest(ui, facts, cells),
        Tile::Leases => leases(ui, facts, cells),
        Tile::Claims => claims(ui, facts, cells),
        Tile::Reconnects => reconnects(ui, facts.sample),
    }
}

fn queue(ui: Ui<'_>, facts: Facts<'_>) -> [Line; 2] {
    let Sample { counts, vitals, .. } = facts.sample;
    let ready = format_reading(ui, &counts.ready, format_count(&counts.ready));
    let mut first = Line::new([format!("{} ready", ready.value), ready.value], ready.role);
    for more in other_waiting(ui, facts.sample) {
        first.wordings.insert(0, format!("{} · {more}", first.wordings[0]));
    }
    let usage = format_reading(ui, &vitals.queue_usage, |share| percent(*share)).value;
    let whole = format_reading(ui, &vitals.queue_usage, |share| format!("{:.0}%", share * 100.0)).value;
    let is_beyond =
        vitals.queue_usage.current().is_some_and(|share| *share > facts.limits.queue_usage_warn);
    let wordings = [
        format!("NOTIFY queue {usage}"),
        format!("NOTIFY {usage}"),
        format!("NOTIFY {whole}"),
        "NOTIFY".to_owned(),
    ];
    let second = Line::new(wordings, Role::Dim).marked(level(ui, QUEUE_USAGE, is_beyond));
    [first, if is_beyond { second } else { note_or(ready.note, second) }]
}

/// `12 paused`, `3 blocked`, `40 scheduled`.
fn other_waiting(ui: Ui<'_>, sample: &Sample) -> Vec<String> {
    let mut all = Vec::new();
    if let paused @ 1.. = paused_jobs(ui) {
        all.push(format!("{} paused", count(paused)));
    }
    for (word, jobs) in
        [("blocked", sample.counts.blocked.as_ref()), ("scheduled", Some(&sample.counts.scheduled))]
    {
        if let Some(jobs) = jobs
            && jobs.value() > Some(&0)
        {
            all.push(format!("{} {word}", format_reading(ui, jobs, format_count(jobs)).value));
        }
    }
    all
}

pub(in crate::tui) fn paused_jobs(ui: Ui<'_>) -> u64 {
    if let Some(jobs) = ui.app.sample().and_then(|sample| sample.counts.paused.as_ref()?.value()) {
        return *jobs;
    }
    // An older recording has only the types.
    let Some(ready) = ui.app.backlog().and_then(|backlog| backlog.ready.value()) else { return 0 };
    let types = ready.types.iter().chain(&ready.beyond);
    types.filter(|it| ui.app.pause_of(&it.job_type).is_some()).map(|it| it.jobs).sum()
}

fn oldest(ui: Ui<'_>, facts: Facts<'_>, cells: usize) -> [Line; 2] {
    let reading = &facts.sample.vitals.oldest_ready;
    let limit_s = facts.thresholds().oldest_ready_s;
    let text = format_reading(ui, reading, |oldest| age(oldest.unwrap_or(0.0)));
    let first = match reading.value() {
        None => return unknown(text.note, cells),
        Some(None) if reading.is_bound() => Line::new(["none found"], Role::Unknown),
        Some(None) => Line::new(["no job waits"], text.role),
        Some(Some(seconds)) => {
            let with_limit = |word: &str| format!("{}, {word} {}", text.value, whole_seconds(limit_s));
            Line::new([with_limit("limit"), with_limit("max"), text.value.clone()], text.role)
                .marked(level(ui, OLDEST, *seconds > limit_s))
        }
    };
    [first, note_or(text.note, trend(ui, Curve::OldestReady, limit_s, cells))]
}

fn leases(ui: Ui<'_>, facts: Facts<'_>, cells: usize) -> [Line; 2] {
    let running = facts.sample.shown_running();
    let text = format_reading(ui, running, format_count(running));
    if running.value().is_none() {
        return unknown(text.note, cells);
    }
    let held = text.value;
    if facts.sample.row_locks.is_some() {
        let wordings = match named_holders(facts.sample) {
            0 => vec!["none seen".to_owned()],
            holders => vec![
                format!("{held} held by ≥{}", counted(holders, "worker")),
                format!("{held} held"),
                held,
            ],
        };
        return [Line::new(wordings, text.role), note_or(text.note, Line::new(["row locks"], Role::Dim))];
    }
    let mut wordings = Vec::new();
    if let holders @ 1.. = named_holders(facts.sample) {
        let listed: u64 =
            facts.sample.shown_holders().value().into_iter().flatten().map(|holder| holder.held).sum();
        let is_cut = facts.sample.activity.are_leases_cut && running.exact_value() != Some(&listed);
        let mark = if is_cut { "≥" } else { "" };
        wordings.push(format!("{held} held by {mark}{}", counted(holders, "worker")));
    }
    wordings.extend([format!("{held} held"), held]);
    [Line::new(wordings, text.role), note_or(text.note, stuck_leases(ui))]
}

pub(in crate::tui) fn named_holders(sample: &Sample) -> u64 {
    sample
        .shown_holders()
        .value()
        .into_iter()
        .flatten()
        .filter(|holder| Holder::is_name(&holder.name))
        .count() as u64
}

fn stuck_leases(ui: Ui<'_>) -> Line {
    let reading = ui.app.lease_counts(ui.now);
    let Some(leases) = reading.current() else {
        return Line::new(reading.trouble().map(|why| format!("— {why}")), Role::Unknown);
    };
    let quality = reading.quality();
    let mut kinds = Vec::new();
    for (number, word) in
        [(leases.orphaned, "abandoned"), (leases.expired, "expired"), (leases.long, "long")]
    {
        if number > 0 {
            kinds.push(format!("{} {word}", quality.count(number)));
        }
    }
    if !kinds.is_empty() {
        let level = if leases.abandoned() > 0 { Level::Critical } else { Level::Warn };
        let all = quality.count(leases.abandoned() + leases.long);
        return Line::new([kinds.join(", "), format!("{all} stuck"), all], Role::Warn).marked(level);
    }
    if quality != Quality::Exact {
        return Line::new(["none found stuck", "not all read", "part read"], Role::Dim);
    }
    if leases.undated > 0 {
        return Line::new(["ages unknown", "no ages"], Role::Dim);
    }
    Line::new(["none is stuck", "0 stuck"], Role::Dim)
}

/// Jobs claimed per second. Once the samples stop, it's the last known rate.
pub(in crate::tui) fn claimed(ui: Ui<'_>) -> Reading<f64> {
    let Some(queue) = ui.app.queue() else { return Reading::default() };
    let Some((sample, arrived)) = &queue.sample else { return Reading::default() };
    queue.series.claimed(sample, *arrived)
}

fn claims(ui: Ui<'_>, facts: Facts<'_>, cells: usize) -> [Line; 2] {
    let claimed = claimed(ui);
    let speed = format_reading(ui, &claimed, |jobs| rate(*jobs));
    let per_second = Line::new([format!("{} claimed", speed.value), speed.value], speed.role);
    let success = &facts.sample.vitals.claim_success;
    if let Some(share) = success.value() {
        // The application's own workers don't report their claims.
        let mut per_second = per_second;
        if facts.sample.ways.is_foreign {
            per_second = Line::new(["only pgwake's worker", "pgwake's only", "pgwake's"], Role::Dim);
        }
        let text = format_reading(ui, success, |share| percent(share.unwrap_or(0.0)));
        let Some(share) = share else {
            return [Line::new(["no claims"], text.role), note_or(text.note, per_second)];
        };
        let wordings = [format!("{} succeed", text.value), format!("{} ok", text.value), text.value];
        let level = level(ui, CLAIM_SUCCESS, *share < facts.limits.claim_success);
        return [Line::new(wordings, text.role).marked(level), note_or(text.note, per_second)];
    }
    let success = match facts.sample.clients.claim_success.current() {
        Some(Some(share)) => {
            let share = format!("~{:.0}%", share * 100.0);
            Line::new([format!("{share} succeed"), format!("{share} ok"), share], Role::Text)
        }
        Some(None) => Line::new(["no claims"], Role::Text),
        None if claimed.value().is_none() => return unknown(speed.note, cells),
        None => return [per_second, Line::new(["success unknown", "ok: unknown", "ok: ?"], Role::Dim)],
    };
    [success, per_second]
}

fn reconnects(ui: Ui<'_>, sample: &Sample) -> [Line; 2] {
    let all = ui.app.queue().map(|queue| &queue.reconnects);
    let total = count(all.map_or(0, |all| all.total()));
    // Workers that don't report may reconnect unseen.
    let is_whole = sample.vitals.reconnects.exact_value().is_some() && !sample.ways.is_foreign;
    let first = match total.as_str() {
        _ if all.is_some_and(|all| all.uncertain > 0) => {
            Line::new([format!("probably {total}"), format!("~{total}")], Role::Text)
        }
        _ if is_whole => Line::new([total], Role::Text),
        "0" if !sample.watches_reconnects() => {
            let why = ["no session is watched", "none watched", "unwatched"];
            return [Line::new(["— unknown"], Role::Unknown), Line::new(why, Role::Dim)];
        }
        "0" => Line::new(["none noticed", "none seen"], Role::Text),
        _ => Line::new([format!("at least {total}"), format!("≥{total}")], Role::Text),
    };
    if let Some(last) = all.and_then(|all| all.last_at()) {
        let time = ui.app.short_clock(last, sample.taken_at);
        return [first, Line::new([format!("the last at {time}"), format!("at {time}"), time], Role::Dim)];
    }
    let time =
        ui.app.short_clock(all.and_then(|all| all.since).unwrap_or(sample.taken_at), sample.taken_at);
    [first, Line::new([format!("since {time}"), format!("from {time}"), time], Role::Dim)]
}

/// The reason takes both lines.
fn unknown(why: Option<String>, cells: usize) -> [Line; 2] {
    let mut rows = wrap(&format!("— {}", why.unwrap_or_default()), cells).into_iter();
    let first = Line::new(rows.next(), Role::Unknown);
    [first, Line::new([rows.collect::<Vec<_>>().join(" ")], Role::Unknown)]
}

/// The reason why a figure is old or missing takes the place of the second line.
fn note_or(note: Option<String>, line: Line) -> Line {
    note.map_or(line, |note| Line::new([note], Role::Unknown))
}

/// A full cell stands for `least`, or for the peak if that's higher.
fn trend(ui: Ui<'_>, curve: Curve, least: f64, cells: usize) -> Line {
    let now = ui.app.shown_now(ui.now).mono;
    let series = ui.app.series();
    let columns =
        series.map(|s| s.columns(curve, cells.saturating_sub(1), TREND_STEP, now)).unwrap_or_default();
    let full = columns.iter().flatten().copied().fold(least, f64::max);
    Line::new([spark(&columns, full)], Role::Spark)
}

fn level(ui: Ui<'_>, figure: &str, is_beyond_limit: bool) -> Level {
    let Some(assessment) = ui.app.assessment(ui.now).filter(|_| !ui.app.is_stale(ui.now)) else {
        return Level::Unknown;
    };
    let bad =
        assessment.verdicts.all().filter(|(it, judged)| it.rates(figure) && judged.verdict == Verdict::Bad);
    // A finding may tolerate a harmless value. The tile still marks it.
    bad.map(|(finding, _)| finding.level).max().unwrap_or(if is_beyond_limit {
        Level::Warn
    } else {
        Level::Ok
    })
}

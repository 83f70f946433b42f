//! The figure and the note of each row.

use crate::diagnosis::series::Curve;
use crate::diagnosis::{Facts, Level, RareJobs, oldest_text};
use crate::model::{Holder, Quality, Reading, Sample};
use crate::text::{ago, count, percent, rate, width};
use crate::tui::paint::Badge;
use crate::tui::state::{FigureMarks, Tile};
use crate::tui::widgets::reading::{
    format_count, format_reading, how_old, is_earlier, percent_limit, whole_seconds, why_old, with_quality,
};
use crate::tui::{Role, Ui};

/// After this many seconds without a start, the rate of claims is 0, whatever its average.
const STANDSTILL_S: f64 = 10.0;

pub(super) struct Text {
    /// The longest first.
    wordings: Vec<String>,
    pub role: Role,
}

impl Text {
    fn new<T: Into<String>>(wordings: impl IntoIterator<Item = T>, role: Role) -> Self {
        Self { wordings: wordings.into_iter().map(Into::into).collect(), role }
    }

    fn none() -> Self {
        Self { wordings: Vec::new(), role: Role::Dim }
    }

    fn marked(self, mark: Option<Level>) -> Self {
        let Some(Badge { symbol, role }) = mark.map(Badge::of_mark) else { return self };
        Self::new(self.wordings.iter().map(|text| format!("{symbol} {text}")), role)
    }

    /// The first wording that fits, or else the shortest.
    pub(super) fn fitting(&self, cells: usize) -> &str {
        let fitting = self.wordings.iter().find(|text| width(text) <= cells);
        fitting.or(self.wordings.last()).map_or("", String::as_str)
    }
}

pub(super) struct Texts {
    pub figure: Text,
    pub note: Text,
}

impl Texts {
    /// The details have the reason.
    fn unknown() -> Self {
        Self { figure: Text::new(["—"], Role::Unknown), note: Text::new(["unknown"], Role::Dim) }
    }

    /// If the last read has failed, the age of the figure takes the place of the note. One that rests has it if there's room.
    fn dated<T>(mut self, ui: Ui<'_>, reading: &Reading<T>) -> Self {
        if let Some(why) = reading.trouble() {
            self.figure.role = Role::Dim;
            self.note = Text::new([why_old(ui, reading, why), how_old(ui, reading)], Role::Unknown);
        } else if self.note.wordings.is_empty() && is_earlier(ui, reading) {
            self.note = Text::new([how_old(ui, reading)], Role::Dim);
        }
        self
    }
}

pub(super) fn of(ui: Ui<'_>, tile: Tile, has_notify_row: bool) -> Texts {
    let Some((facts, assessment)) = ui.app.finding_facts(ui.now).zip(ui.app.assessment(ui.now)) else {
        return Texts { note: Text::none(), ..Texts::unknown() };
    };
    let marks = if ui.app.is_stale(ui.now) { FigureMarks::default() } else { FigureMarks::of(&assessment) };
    match tile {
        Tile::Done => done(ui),
        Tile::Queue if has_notify_row => waiting_jobs(ui, facts.sample),
        Tile::Queue => queue(ui, facts.sample, marks.notify_queue),
        Tile::Oldest => oldest(ui, facts, marks.oldest),
        Tile::Leases => leases(ui, facts.sample, marks.leases),
        Tile::Claims => claims(ui, facts, marks.claims),
        Tile::Reconnects => reconnects(ui, facts.sample),
    }
}

fn queue(ui: Ui<'_>, sample: &Sample, mark: Option<Level>) -> Texts {
    let Sample { counts, vitals, .. } = sample;
    // The last digits of a harmless share would never hold still.
    let show =
        |share: &f64| if mark.is_some() { percent(*share) } else { format!("{:.0}%", share * 100.0) };
    let usage = format_reading(ui, &vitals.queue_usage, show).value;
    let mut note =
        Text::new([format!("notify buffer {usage}"), format!("notify {usage}"), usage], Role::Dim);
    for more in other_waiting(ui, sample) {
        note.wordings.insert(0, format!("{} · {more}", note.wordings[0]));
    }
    let ready = format_reading(ui, &counts.ready, format_count(&counts.ready));
    let figure = Text::new([format!("{} ready", ready.value), ready.value], ready.role);
    let texts = Texts { figure, note: note.marked(mark) };
    match counts.ready.value() {
        _ if mark.is_some() => texts,
        None => Texts::unknown(),
        Some(_) => texts.dated(ui, &counts.ready),
    }
}

/// Queue without its note on the notification queue.
fn waiting_jobs(ui: Ui<'_>, sample: &Sample) -> Texts {
    if sample.counts.ready.value().is_none() {
        return Texts::unknown();
    }
    let others = other_waiting(ui, sample);
    let note = Text::new((0..=others.len()).rev().map(|parts| others[..parts].join(" · ")), Role::Dim);
    Texts { note, ..queue(ui, sample, None) }.dated(ui, &sample.counts.ready)
}

pub(super) fn notify_queue(ui: Ui<'_>) -> Texts {
    let Some((facts, assessment)) = ui.app.finding_facts(ui.now).zip(ui.app.assessment(ui.now)) else {
        return Texts::unknown();
    };
    let usage = &facts.sample.vitals.queue_usage;
    let Some(share) = usage.value() else { return Texts::unknown() };
    let mark = assessment.blamed.notify_queue.filter(|_| !ui.app.is_stale(ui.now));
    let figure = Text::new([percent(*share)], Role::Text).marked(mark);
    let limit = percent_limit(facts.limits.queue_usage_warn);
    Texts { figure, note: Text::new([limit], Role::Dim) }.dated(ui, usage)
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
    ui.app.sample().and_then(|sample| sample.counts.paused.as_ref()?.value()).copied().unwrap_or(0)
}

fn oldest(ui: Ui<'_>, facts: Facts<'_>, mark: Option<Level>) -> Texts {
    let reading = &facts.sample.vitals.oldest_ready;
    let Some(age) = oldest_text(reading) else { return Texts::unknown() };
    let limit = format!("limit {}", whole_seconds(facts.thresholds().oldest_ready_s));
    let figure = Text::new([age], Role::Text).marked(mark);
    Texts { figure, note: Text::new([limit], Role::Dim) }.dated(ui, reading)
}

fn leases(ui: Ui<'_>, sample: &Sample, mark: Option<Level>) -> Texts {
    let running = sample.shown_running();
    let held = match running.value() {
        None => return Texts::unknown(),
        // Workers take the first due rows, and none of those is locked.
        Some(0) if sample.row_locks.is_some() => "0".to_owned(),
        Some(_) => format_reading(ui, running, format_count(running)).value,
    };
    let figure = Text::new([format!("{held} held"), held], Role::Text);
    let note = if sample.row_locks.is_some() { Text::none() } else { stuck_leases(ui, mark) };
    Texts { figure, note }.dated(ui, running)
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

fn stuck_leases(ui: Ui<'_>, mark: Option<Level>) -> Text {
    let reading = ui.app.lease_counts(ui.now);
    match reading.current() {
        None => Text::new(["ages unknown"], Role::Dim),
        Some(leases) if leases.stuck() > 0 => {
            Text::new([format!("{} stuck", reading.quality().count(leases.stuck()))], Role::Dim)
                .marked(mark)
        }
        Some(_) if mark.is_some() => blamed_leases(ui).marked(mark),
        Some(_) if reading.quality() != Quality::Exact => Text::new(["not all read"], Role::Dim),
        Some(leases) if leases.undated > 0 => Text::new(["ages unknown"], Role::Dim),
        Some(_) => Text::none(),
    }
}

/// None of them is stuck by a limit.
fn blamed_leases(ui: Ui<'_>) -> Text {
    let Some((sample, assessment)) = ui.app.sample().zip(ui.app.assessment(ui.now)) else {
        return Text::none();
    };
    let leases = assessment.blamed.leases.len() as u64;
    let jobs = sample.quality_of_leases().count(leases);
    let wordings = match (sample.counts.ready.value(), leases) {
        (Some(0), _) => [format!("{jobs} not finishing"), format!("{jobs} too long")],
        (_, 1) => [format!("{jobs} blocks others"), format!("{jobs} in the way")],
        _ => [format!("{jobs} block others"), format!("{jobs} in the way")],
    };
    Text::new(wordings, Role::Dim)
}

/// Jobs claimed per second. Once the samples stop, it's the last known rate.
pub(in crate::tui) fn claimed(ui: Ui<'_>) -> Reading<f64> {
    let Some(queue) = ui.app.queue() else { return Reading::default() };
    let Some((sample, arrived)) = &queue.sample else { return Reading::default() };
    queue.series.claimed(sample, *arrived)
}

fn claims(ui: Ui<'_>, facts: Facts<'_>, mark: Option<Level>) -> Texts {
    let Sample { vitals, clients, .. } = facts.sample;
    let claimed = claimed(ui);
    let is_reported = vitals.claim_success.value().is_some();
    let success = if is_reported { &vitals.claim_success } else { &clients.claim_success };
    let is_still = facts.quiet_s().is_none_or(|quiet| quiet >= STANDSTILL_S);
    let do_jobs_wait = vitals.oldest_ready.current().copied().flatten() >= Some(STANDSTILL_S);
    let has_stopped =
        do_jobs_wait && is_still && (facts.quiet_s().is_some() || claimed.value() == Some(&0.0));
    let speed =
        if has_stopped { rate(0.0) } else { format_reading(ui, &claimed, |jobs| rate(*jobs)).value };
    let speed = match speed.strip_suffix("/s") {
        Some(jobs) => vec![format!("{jobs} jobs/s"), speed],
        None => vec![speed],
    };
    let no_claims =
        || Texts { figure: Text::new([rate(0.0)], Role::Text), note: Text::new(["no claims"], Role::Dim) };
    let is_rare = !has_stopped && rare_jobs(ui).is_some();
    match success.value() {
        Some(None) | None if is_rare => {
            Texts { figure: Text::new(["—"], Role::Dim), note: Text::new(["too few jobs"], Role::Dim) }
        }
        Some(Some(share)) => {
            let share = if is_reported { percent(*share) } else { format!("~{:.0}%", share * 100.0) };
            let figure = Text::new([format!("{share} ok"), share], Role::Text).marked(mark);
            let note = if claimed.value().is_some() && !is_rare || has_stopped {
                Text::new(speed, Role::Dim)
            } else {
                Text::none()
            };
            Texts { figure, note }.dated(ui, success)
        }
        Some(None) if is_still => no_claims(),
        _ if has_stopped => no_claims(),
        _ if claimed.value().is_none() => Texts::unknown(),
        _ => Texts {
            figure: Text::new(speed, Role::Text),
            note: Text::new(["success unknown", ""], Role::Dim),
        },
    }
}

fn reconnects(ui: Ui<'_>, sample: &Sample) -> Texts {
    let Some(all) = ui.app.queue().map(|queue| &queue.reconnects) else { return Texts::unknown() };
    let total = count(all.of_workers);
    // Workers that don't report may reconnect unseen.
    let is_whole = sample.vitals.reconnects.exact_value().is_some() && !sample.ways.is_foreign;
    let figure = match all.of_workers {
        _ if all.uncertain > 0 => format!("~{total}"),
        _ if is_whole => total,
        0 if !sample.watches_reconnects() => return Texts::unknown(),
        0 => total,
        _ => format!("≥{total}"),
    };
    let (word, at) = match all.recent_of_workers().map(|(one, _)| one.at).max() {
        Some(last) => ("last", last),
        None => ("since", all.since.unwrap_or(sample.taken_at)),
    };
    let time = ui.app.short_clock(at, sample.taken_at);
    Texts {
        figure: Text::new([figure], Role::Text),
        note: Text::new([format!("{word} {time}"), time], Role::Dim),
    }
}

pub(super) fn rare_jobs(ui: Ui<'_>) -> Option<RareJobs> {
    RareJobs::of(ui.app.sample()?)
}

/// The jobs that succeed, the attempts that fail, and the jobs that arrive.
fn done(ui: Ui<'_>) -> Texts {
    let Some((queue, (sample, arrived))) = ui.app.queue().and_then(|it| Some((it, it.sample.as_ref()?)))
    else {
        return Texts { note: Text::none(), ..Texts::unknown() };
    };
    if let Some(jobs) = rare_jobs(ui) {
        let last = ago((ui.app.server_now(ui.now) - jobs.last_success).as_seconds_f64());
        let figure = Text::new([jobs.rate()], Role::Text);
        return Texts { figure, note: Text::new([format!("last {last}"), last], Role::Dim) };
    }
    let now = if ui.app.is_stale(ui.now) { *arrived } else { ui.app.shown_now(ui.now).mono };
    let shown = |reading: &Reading<f64>, value: f64| {
        with_quality(Quality::of_list(reading.is_bound()), &rate(value))
    };
    let mut texts = match queue.series.rate(Curve::Done, now).or(sample.flow.done.value().copied()) {
        Some(done) => {
            Texts { figure: Text::new([shown(&sample.flow.done, done)], Role::Text), note: Text::none() }
        }
        None => Texts::unknown(),
    };
    if let Some(failed) = queue.series.rate(Curve::Failed, now).filter(|failed| *failed > 0.0) {
        texts.note = Text::new([format!("{} fail", shown(&sample.flow.failed, failed))], Role::Failed);
    }
    let arrivals = &sample.flow.arrived;
    if let Some(arrived) = queue.series.rate(Curve::Arrived, now)
        && arrivals.is_current()
        && (arrived > 0.0 || !arrivals.is_bound())
    {
        let arrived = format!("{} in", shown(arrivals, arrived));
        match texts.note.wordings.first() {
            Some(failed) if texts.note.role == Role::Failed => {
                texts.note.wordings.insert(0, format!("{failed} · {arrived}"))
            }
            _ => texts.note = Text::new([arrived], Role::Dim),
        }
    }
    if sample.flow.done.value().is_some() && sample.flow.done.trouble().is_some() {
        return texts.dated(ui, &sample.flow.done);
    }
    if sample.old_done_s().is_some() {
        texts.figure.role = Role::Dim;
        texts.note = Text::new([how_old(ui, &sample.flow.done)], Role::Dim);
    }
    texts
}

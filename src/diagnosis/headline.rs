//! The verdict at the top of the screen: is work getting done, and if not, why?

use std::time::Duration;

use super::alerts::QueueAlerts;
use super::facts::{Facts, quantity};
use super::finding::{Finding, Judged, Level, Verdict};
use super::series::{Curve, Series};
use crate::model::{ErrorDetails, LinkState, Quality, Trouble};
use crate::text::{age, clean, counted, rate};

/// Averaging window for the forecast of when the queue will be empty.
const FORECAST_SPAN: Duration = Duration::from_secs(30);
/// The headline says "every job fails" after this many failed attempts and no success within [`FORECAST_SPAN`].
const MIN_FAILURES: f64 = 5.0;
/// Arrival and completion rates that differ by less than this share count as equal.
const NOISE: f64 = 0.05;
/// Jobs that have been ready for longer than this many seconds count as waiting.
const WAITS: f64 = 3.0;

#[derive(Clone, Copy, Debug)]
pub struct Inputs<'a> {
    /// `None` before the first sample.
    pub facts: Option<Facts<'a>>,
    pub alerts: &'a QueueAlerts,
    pub series: &'a Series,
    pub link: &'a LinkState,
    pub mono: Duration,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Diagnosis {
    /// Name of the finding, or `disconnected`, `connecting`, `healthy`, `failing`, `recovering`, `falling-behind`,
    /// `waiting`, `paused`, `unknown`.
    pub name: &'static str,
    pub level: Level,
    pub headline: String,
    pub detail: String,
}

fn answer(
    name: &'static str,
    level: Level,
    headline: impl Into<String>,
    detail: impl Into<String>,
) -> Diagnosis {
    Diagnosis { name, level, headline: headline.into(), detail: detail.into() }
}

/// Reports the most serious problem or, if there is none, how well work is getting done.
pub fn diagnose(e: &Inputs<'_>) -> Diagnosis {
    if let LinkState::Down { loss, since, retry_at } = e.link {
        return disconnected(e, loss, *since, *retry_at);
    }
    let Some(facts) = e.facts else {
        let headline = if *e.link == LinkState::Up { "waiting for the first sample" } else { "connecting" };
        return answer("connecting", Level::Unknown, headline, "nothing is known yet");
    };
    let mut found = worst_finding(facts, e.alerts).unwrap_or_else(|| flow(facts, e));
    let names: Vec<&str> = facts.pauses().iter().map(|pause| pause.job_type.as_str()).collect();
    let paused = match names.as_slice() {
        [] => return found,
        all if all.contains(&"") => "the whole queue is paused".to_owned(),
        [only] => format!("paused: {}", clean(only)),
        [first, others @ ..] => format!("paused: {} and {} more", clean(first), others.len()),
    };
    if found.level > Level::Ok {
        found.detail += &format!(" · {paused}");
        return found;
    }
    if names.contains(&"") {
        (found.name, found.headline) = ("paused", "paused".to_owned());
    }
    found.detail = format!("{paused} · {}", found.detail);
    found
}

fn disconnected(
    e: &Inputs<'_>,
    loss: &ErrorDetails,
    since: Duration,
    retry_at: Option<Duration>,
) -> Diagnosis {
    let next = match retry_at {
        Some(at) if at > e.mono => {
            format!("next attempt in {:.0}s · ", (at - e.mono).as_secs_f64().ceil())
        }
        Some(_) => "trying now · ".to_owned(),
        None => String::new(),
    };
    let lasted = age(e.mono.saturating_sub(since).as_secs_f64().floor());
    let lasted = lasted.strip_suffix(".0s").map_or(lasted.clone(), |s| format!("{s}s"));
    // The reason comes last, because it may be long, and a narrow screen cuts the end.
    let old = if e.facts.is_some() { "numbers are stale · " } else { "" };
    answer("disconnected", Level::Critical, format!("disconnected {lasted}"), format!("{next}{old}{loss}"))
}

/// Lists findings that are bad or still firing. Higher levels come first, and within a level those that are bad now.
/// Findings that can't be checked come last.
pub fn problems(facts: Facts<'_>, alerts: &QueueAlerts) -> Vec<(&'static Finding, Judged)> {
    let judged = alerts.all().map(|(finding, state)| (finding, state.phase, finding.judge(facts)));
    let mut found: Vec<_> = judged
        .filter(|(_, phase, judged)| judged.verdict == Verdict::Bad || phase.is_firing())
        .map(|(finding, _, judged)| (finding, judged))
        .collect();
    found.sort_by_key(|(finding, judged)| {
        (
            judged.verdict.why_unjudged().is_some(),
            std::cmp::Reverse(finding.level),
            judged.verdict != Verdict::Bad,
        )
    });
    found
}

fn worst_finding(facts: Facts<'_>, alerts: &QueueAlerts) -> Option<Diagnosis> {
    let found = problems(facts, alerts);
    let (finding, judged) = found.first()?;
    // An alert that can't be checked stays up, unless the reason is that the server is now a standby.
    if let Some(why) = judged.verdict.why_unjudged().filter(|why| *why != Trouble::ONLY_PRIMARY) {
        let detail = format!("this may still be true, but can't be checked: {why}");
        return Some(answer(finding.name, finding.level, finding.title, detail));
    }
    if judged.verdict != Verdict::Bad {
        let detail = format!("last problem: {} · now {}", finding.title, judged.figure);
        return Some(answer("recovering", Level::Warn, "recovering", detail));
    }
    let also = found.get(1).filter(|(_, judged)| judged.verdict == Verdict::Bad);
    let also = also.map_or_else(String::new, |(finding, _)| format!(" · also: {}", finding.title));
    Some(answer(finding.name, finding.level, finding.title, format!("{}{also}", judged.detail)))
}

fn flow(facts: Facts<'_>, e: &Inputs<'_>) -> Diagnosis {
    let s = facts.sample;
    let ready = &s.counts.ready;
    let unknown = |detail: String| answer("unknown", Level::Unknown, "unknown", detail);
    let (Some(waiting), Some(text)) = (ready.current(), quantity(ready)) else {
        let why = ready.trouble().map_or_else(|| "not read yet".to_owned(), ToString::to_string);
        return unknown(format!("ready jobs could not be counted: {why}"));
    };
    if s.evidence.row_security.current() == Some(&true) {
        return unknown(format!("{text} ready; row security may hide others from this role"));
    }
    let (arrived, done) = (e.series.rate(Curve::Arrived, e.mono), e.series.rate(Curve::Done, e.mono));
    let show = |r: Option<f64>| r.map_or_else(|| "—".to_owned(), rate);
    let rates = format!("{} in · {} done", show(arrived), show(done));
    let mean = |figure| e.series.mean(figure, FORECAST_SPAN, e.mono);
    let fails = |failed: &f64| {
        failed * FORECAST_SPAN.as_secs_f64() >= MIN_FAILURES && mean(Curve::Done) == Some(0.0)
    };
    // Say "every job fails" only if all lease holders send heartbeats. A silent worker might be succeeding.
    let all_report = s.holders.current().is_some_and(|all| all.iter().all(|h| h.heartbeat.is_some()));
    if let Some(failed) = mean(Curve::Failed).filter(fails).filter(|_| all_report)
        && e.series.length(e.mono) >= FORECAST_SPAN
    {
        let waiting = if *waiting > 0 { format!(" · {}", facts.waiting()) } else { String::new() };
        let detail = format!("every job fails, {}{waiting} · {rates}", rate(failed));
        return answer("failing", Level::Warn, "failing", detail);
    }
    if *waiting == 0 {
        let running = match facts.at_work().unwrap_or(0) {
            0 => String::new(),
            _ if s.counts.running.quality() == Quality::AtLeast => {
                format!("{} running · ", quantity(&s.counts.running).unwrap_or_default())
            }
            running => format!("{} running · ", counted(running, "job")),
        };
        let next = match s.next_scheduled.current() {
            Some(Some(seconds)) => format!("next scheduled in {}", age(*seconds)),
            Some(None) if s.counts.scheduled.current().is_some_and(|n| *n > 0) => {
                "scheduled jobs will never become due".to_owned()
            }
            Some(None) => "nothing scheduled".to_owned(),
            None => "next unknown".to_owned(),
        };
        return answer("healthy", Level::Ok, "healthy", format!("{rates} · {running}{next}"));
    }
    let oldest = &s.vitals.oldest_ready;
    if !oldest.is_current() && done.is_none_or(|done| done <= 0.0) {
        let why = oldest.trouble().map_or_else(|| "not read yet".to_owned(), ToString::to_string);
        return unknown(format!("{text} ready, wait time unknown: {why} · {rates}"));
    }
    if facts.oldest() >= WAITS && done.is_none_or(|done| done <= 0.0) {
        return answer("waiting", Level::Unknown, "waiting", format!("{} · {rates}", facts.waiting()));
    }
    let growth = arrived.zip(done).map(|(arrived, done)| arrived - done);
    let grows = growth.filter(|growth| *growth > NOISE * done.unwrap_or(0.0));
    if let Some(growth) = grows.filter(|_| facts.oldest() > facts.limits.oldest_ready_s / 6.0) {
        let detail = format!("{} · {rates}, grows by {}", facts.waiting(), rate(growth));
        return answer("falling-behind", Level::Warn, "falling behind", detail);
    }
    let shrinks = mean(Curve::Done).zip(mean(Curve::Arrived));
    let end =
        shrinks.filter(|(done, arrived)| growth.is_some_and(|g| g < 0.0) && done - arrived > NOISE * done);
    let end = end.map_or_else(String::new, |(done, arrived)| {
        let seconds = *waiting as f64 / (done - arrived);
        format!(" · empty in {}", roughly(seconds, ready.quality() == Quality::Exact))
    });
    answer("healthy", Level::Ok, "healthy", format!("{rates} · {}{end}", facts.waiting()))
}

/// Rounds a forecast coarsely so that it doesn't flicker: `<10s`, `~40s`, `~3m`, `~25m`, `~2h`, `~3d`. If the job count is
/// only a lower bound, the forecast gets a `≥` and is rounded down.
fn roughly(seconds: f64, exact: bool) -> String {
    let (mark, round): (_, fn(f64) -> f64) = if exact { ("~", f64::ceil) } else { ("≥", f64::floor) };
    let steps = |by: f64| round(seconds / by) * by;
    match seconds {
        ..10.0 if exact => "<10s".to_owned(),
        ..10.0 => format!("{mark}{:.0}s", steps(1.0)),
        _ if steps(10.0) < 60.0 => format!("{mark}{:.0}s", steps(10.0)),
        _ if steps(60.0) < 600.0 => format!("{mark}{:.0}m", steps(60.0) / 60.0),
        _ if steps(300.0) < 3600.0 => format!("{mark}{:.0}m", steps(300.0) / 60.0),
        _ if steps(3600.0) < 86_400.0 => format!("{mark}{:.0}h", steps(3600.0) / 3600.0),
        _ => format!("{mark}{:.0}d", steps(86_400.0) / 86_400.0),
    }
}

//! Which way a backlog goes, and when it will be gone.

use std::time::Duration;

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::type_flow::outflow;
use crate::diagnosis::state::series::Rates;
use crate::model::Quality;
use crate::model::constants::{GROWTH_JOBS, RATE_NOISE, SMALLEST_BACKLOG, WORKED_OFF_WITHIN_S};

impl Facts<'_> {
    /// The time that the workers need for one more job, beside those that arrive. Only a backlog shows how fast they can be.
    pub(crate) fn spare_time_per_job(&self) -> Option<Duration> {
        let is_backlog = self.awaited_ready() >= Some(SMALLEST_BACKLOG) && self.standstill().is_none();
        let spare = self.trend.now.done.filter(|_| is_backlog)? - self.inflow()?;
        Duration::try_from_secs_f64(1.0 / spare).ok()
    }

    /// Seconds until the backlog is gone. A lower bound of the count promises nothing.
    pub(in crate::diagnosis) fn worked_off_in_s(&self) -> Option<f64> {
        if self.sample.counts.ready.is_bound() { None } else { backlog_lasts_s(*self) }
    }
}

/// `empty in ~3m`. `None` unless the backlog was seen to shrink.
pub(in crate::diagnosis) fn forecast(facts: Facts<'_>) -> Option<String> {
    let seconds = empty_in_s(facts).filter(|_| is_decline_measured(facts))?;
    let ready = &facts.sample.counts.ready;
    let is_by_flow = ready.quality() != Quality::Exact;
    Some(match (ready.is_bound(), is_by_flow && facts.sample.flow.done.is_bound()) {
        (true, true) => "shrinks".to_owned(),
        (false, true) => format!("empty in {} or sooner", roughly(seconds, true)),
        (is_bound, false) => format!("empty in {}", roughly(seconds, !is_bound)),
    })
}

/// A guess may put off a page, but it's no ground for good news. Estimates are compared by the measured flow.
fn is_decline_measured(facts: Facts<'_>) -> bool {
    facts.trend.has_declined || facts.sample.counts.ready.quality() != Quality::Exact
}

/// By the last seconds, or by the last minutes. A few new jobs between two slow runs don't end that.
pub(in crate::diagnosis) fn is_backlog_shrinking(facts: Facts<'_>) -> bool {
    let grows = facts.trend.ready_growth >= Some(GROWTH_JOBS);
    empty_in_s(facts).is_some()
        || backlog_lasts_s(facts).is_some() && !grows && facts.standstill().is_none()
}

/// The page and the forecast both go by this.
fn backlog_lasts_s(facts: Facts<'_>) -> Option<f64> {
    let ready = &facts.sample.counts.ready;
    if ready.quality() == Quality::Exact {
        return Some(facts.awaited_ready()? as f64 / facts.sample.activity.pace.as_ref()?.shrinks_by?);
    }
    // Two estimates can't be compared, so only the flow shows a trend. In a large table, that's an average over a long
    // time, which outlasts the workers.
    if facts.sample.survey.is_some() && facts.standstill().is_some() {
        return None;
    }
    let by_now = surplus(facts.trend.now)?;
    // The longer average may be from before the backlog, when little was done.
    let rate = if facts.trend.is_long { surplus(facts.trend.longer).unwrap_or(by_now) } else { by_now };
    Some(*ready.current()? as f64 / rate)
}

/// The rate is one of minutes, so that the page stays steady. A forecast ends as soon as the backlog stands or grows.
pub(in crate::diagnosis) fn empty_in_s(facts: Facts<'_>) -> Option<f64> {
    let is_backlog = facts.waits().longest_s > facts.shortest_patience(None);
    let stays =
        is_backlog && !facts.trend.has_shrunk && facts.sample.counts.ready.quality() == Quality::Exact;
    let has_rates = facts.trend.now.done.is_some() && facts.trend.now.arrived.is_some();
    if stays
        || has_rates && surplus(facts.trend.now).is_none()
        || facts.trend.ready_growth.is_some_and(|growth| growth > 0.0)
    {
        return None;
    }
    backlog_lasts_s(facts)
}

/// `catching up, empty in ~4m`, or `growing`. `None` for a few jobs without a forecast.
pub(in crate::diagnosis) fn direction(facts: Facts<'_>) -> Option<String> {
    if let Some((seconds, end)) = empty_in_s(facts).zip(forecast(facts)) {
        return Some(format!("{}, {end}", word_for_shrinking(seconds)));
    }
    if facts.awaited_ready() < Some(SMALLEST_BACKLOG) {
        return None;
    }
    if is_backlog_shrinking(facts) || facts.trend.has_shrunk && facts.standstill().is_none() {
        return Some(if is_decline_measured(facts) { "shrinking" } else { "trend unknown" }.to_owned());
    }
    let outflow = outflow(facts).filter(|_| !facts.sample.flow.done.is_bound());
    let by_rates =
        facts.inflow().zip(outflow).map(|(inflow, outflow)| inflow - outflow * (1.0 + RATE_NOISE));
    let word = match facts.trend.ready_growth.or(by_rates) {
        Some(growth) if growth > 0.0 => "growing",
        Some(_) => "not shrinking",
        None => "trend unknown",
    };
    Some(word.to_owned())
}

/// The direction of a backlog that will be gone after these seconds.
pub(in crate::diagnosis) fn describe_end(seconds: f64) -> String {
    format!("{}, empty in {}", word_for_shrinking(seconds), roughly(seconds, true))
}

/// "Catching up" means that the backlog is gone within the hour.
fn word_for_shrinking(lasts_s: f64) -> &'static str {
    if lasts_s <= WORKED_OFF_WITHIN_S { "catching up" } else { "shrinking slowly" }
}

/// By how many jobs a second more get done than arrive, if that's more than noise.
fn surplus(rates: Rates) -> Option<f64> {
    let done = rates.done?;
    let surplus = done - rates.arrived?;
    (surplus > RATE_NOISE * done).then_some(surplus)
}

/// Rounds a forecast coarsely so that it doesn't flicker: `<10s`, `~40s`, `~3m`, `~25m`, `~2h`, `~3d`. If the job count is
/// only a lower bound, the forecast gets a `≥` and is rounded down.
fn roughly(seconds: f64, exact: bool) -> String {
    let (mark, round): (_, fn(f64) -> f64) = if exact { ("~", f64::ceil) } else { ("≥", f64::floor) };
    // Rounding up would add too much to hours and days.
    let round = if exact && seconds >= 3600.0 { f64::round } else { round };
    let steps = |by: f64| round(seconds / by) * by;
    match seconds {
        ..10.0 if exact => "<10s".to_owned(),
        ..10.0 => format!("{mark}{:.0}s", steps(1.0)),
        _ if steps(10.0) < 60.0 => format!("{mark}{:.0}s", steps(10.0)),
        _ if steps(60.0) < 600.0 => format!("{mark}{:.0}m", steps(60.0) / 60.0),
        _ if steps(300.0) < 3600.0 => format!("{mark}{:.0}m", steps(300.0) / 60.0),
        _ if exact && steps(1800.0) < 10_800.0 => format!("{mark}{}h", steps(1800.0) / 3600.0),
        _ if steps(3600.0) < 86_400.0 => format!("{mark}{:.0}h", steps(3600.0) / 3600.0),
        _ => format!("{mark}{:.0}d", steps(86_400.0) / 86_400.0),
    }
}

//! Which way a backlog goes, and when it will be gone.

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::series::Rates;
use crate::model::constants::{GROWTH_JOBS, LARGE_BACKLOG, RATE_NOISE, SENTENCE_CELLS, SMALLEST_BACKLOG};
use crate::model::{Quality, TypeCount};
use crate::text::{ago, width};

impl Facts<'_> {
    /// `empty in ~3m`. `None` unless the backlog shrinks.
    pub(in crate::diagnosis) fn forecast(&self) -> Option<String> {
        let seconds = self.empty_in_s()?;
        let ready = &self.sample.counts.ready;
        let is_by_flow = ready.quality() != Quality::Exact;
        Some(match (ready.is_bound(), is_by_flow && self.sample.flow.done.is_bound()) {
            (true, true) => "shrinks".to_owned(),
            (false, true) => format!("empty in {} or sooner", roughly(seconds, true)),
            (is_bound, false) => format!("empty in {}", roughly(seconds, !is_bound)),
        })
    }

    /// By the last seconds, or by the last minutes. A few new jobs between two slow runs don't end that.
    pub(in crate::diagnosis) fn is_backlog_shrinking(&self) -> bool {
        let grows = self.trend.ready_growth >= Some(GROWTH_JOBS);
        self.empty_in_s().is_some()
            || self.backlog_lasts_s().is_some() && !grows && self.standstill().is_none()
    }

    /// `catching up, empty in ~4m`, or `growing`. `None` for a few jobs without a forecast.
    pub(in crate::diagnosis) fn direction(&self) -> Option<String> {
        if let Some(end) = self.forecast() {
            return Some(format!("catching up, {end}"));
        }
        if self.awaited_ready() < Some(SMALLEST_BACKLOG) {
            return None;
        }
        if self.is_backlog_shrinking() || self.trend.has_shrunk && self.standstill().is_none() {
            return Some("shrinking".to_owned());
        }
        let outflow = self.outflow().filter(|_| !self.sample.flow.done.is_bound());
        let by_rates =
            self.inflow().zip(outflow).map(|(inflow, outflow)| inflow - outflow * (1.0 + RATE_NOISE));
        let word = match self.trend.ready_growth.or(by_rates) {
            Some(growth) if growth > 0.0 => "growing",
            Some(_) => "not shrinking",
            None => "trend unknown",
        };
        Some(word.to_owned())
    }

    /// Seconds until the backlog is gone. A lower bound of the count promises nothing.
    pub(in crate::diagnosis) fn worked_off_in_s(&self) -> Option<f64> {
        if self.sample.counts.ready.is_bound() { None } else { self.backlog_lasts_s() }
    }

    /// The page and the forecast both go by this.
    fn backlog_lasts_s(&self) -> Option<f64> {
        let ready = &self.sample.counts.ready;
        if ready.quality() == Quality::Exact {
            return Some(self.awaited_ready()? as f64 / self.sample.activity.pace.as_ref()?.shrinks_by?);
        }
        // Two estimates can't be compared, so only the flow shows a trend. In a large table, that's an average over a long
        // time, which outlasts the workers.
        if self.sample.survey.is_some() && self.standstill().is_some() {
            return None;
        }
        let by_now = surplus(self.trend.now)?;
        // The longer average may be from before the backlog, when little was done.
        let rate = if self.trend.is_long { surplus(self.trend.longer).unwrap_or(by_now) } else { by_now };
        Some(*ready.current()? as f64 / rate)
    }

    /// Whether the backlog will last for longer than a job may wait, at the pace at which jobs get done.
    pub(in crate::diagnosis) fn has_long_backlog(&self) -> bool {
        let jobs = self.awaited_ready().unwrap_or(0);
        let Some(done) = self.trend.now.done.filter(|done| *done > 0.0) else { return false };
        let mut seconds = jobs as f64 / done;
        // Many jobs that each wait only a moment are no backlog, however slowly their number falls.
        if self.oldest() > self.shortest_patience(None) {
            seconds = seconds.max(self.empty_in_s().unwrap_or(0.0));
        }
        let limit_s = self.wait_limit(self.main_type().map(|of| of.job_type.as_str()));
        jobs >= LARGE_BACKLOG && !self.sample.flow.done.is_bound() && seconds > limit_s
    }

    /// The type of most ready jobs.
    fn main_type(&self) -> Option<&TypeCount> {
        let all: u64 = self.ready_types().map(|of| of.jobs).sum();
        self.ready_types()
            .find(|of| of.jobs >= SMALLEST_BACKLOG && of.jobs * 2 > all && !of.job_type.is_empty())
    }

    /// `50,000 ready, mostly letter · growing · the oldest for 40s`. `late` is a type that's beyond its own limit, in words.
    pub(in crate::diagnosis) fn about_backlog(&self, late: Option<String>) -> String {
        self.describe_backlog(late, self.direction())
    }

    /// The verdict's sentence has room for two facts. So the first says the most about the cause, and the second is the direction.
    pub(in crate::diagnosis) fn describe_backlog(
        &self,
        late: Option<String>,
        direction: Option<String>,
    ) -> String {
        let culprit = self.type_in_the_way();
        let mut facts = Vec::from_iter(culprit.as_ref().map(|found| self.describe_dominant(found)));
        facts.extend(self.about_slower_runs());
        let has_cause = !facts.is_empty();
        facts.extend(late);
        match self.main_type().filter(|_| culprit.is_none() || self.largest_line().is_some()) {
            Some(of) => {
                facts.push(format!("{}, mostly {}", self.about_ready(), of.job_type));
                facts.extend(self.about_oldest());
                // A flood may be younger than the oldest job.
                if of.edge.is_some() && self.wait_of(of) < self.oldest() / 2.0 {
                    facts.push(format!("the first {} job is from {}", of.job_type, ago(self.wait_of(of))));
                }
            }
            None => facts.push(self.waiting()),
        }
        if let Some(direction) = direction {
            // Only a cause may push the direction out.
            let is_too_long = width(&facts[0]) + width(&direction) + " · ".chars().count() > SENTENCE_CELLS;
            facts.insert(usize::from(has_cause || !is_too_long), direction);
        }
        facts.join(" · ")
    }

    /// The rate is one of minutes, so that the page stays steady. A forecast ends as soon as the backlog stands or grows.
    fn empty_in_s(&self) -> Option<f64> {
        let is_backlog = self.oldest() > self.shortest_patience(None);
        let stays =
            is_backlog && !self.trend.has_shrunk && self.sample.counts.ready.quality() == Quality::Exact;
        let has_rates = self.trend.now.done.is_some() && self.trend.now.arrived.is_some();
        if stays
            || has_rates && surplus(self.trend.now).is_none()
            || self.trend.ready_growth.is_some_and(|growth| growth > 0.0)
        {
            return None;
        }
        self.backlog_lasts_s()
    }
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

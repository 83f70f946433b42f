//! A bounded history of figures, with gaps kept as gaps.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crate::diagnosis::state::jobs::claimed::{ClaimParts, RunningJobs};
use crate::diagnosis::state::wake_ups::chain::{Chain, ChainWatch};
use crate::model::{DoneSource, Reading, Rebuilt, Sample, Stretch};

/// Number of points to keep: an hour at one sample per second, about 750 kB.
const KEEP: usize = 3600;

/// Rates are averages over this time.
const RATE_SPAN: Duration = Duration::from_secs(10);

const FIRST_MINUTE: Duration = Duration::from_secs(60);
/// A done job stays in the rate for this long. An insert that isn't committed yet looks like one for a sample or two.
const WORK_LASTS: Duration = Duration::from_secs(3);

/// The rebuilt backlog may differ from the first sample by this share, or by this many jobs.
const JUMP_SHARE: f64 = 0.25;
const JUMP_JOBS: f64 = 500.0;

/// A queue counts as silent if jobs arrived within this window but no wake-up did.
const HEARD_SPAN: Duration = Duration::from_millis(1_800);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Curve {
    Arrived,
    Done,
    Failed,
    /// Age of the oldest ready job, seconds; 0 when nothing is ready.
    OldestReady,
    WakeUps,
    Ready,
    /// Jobs claimed per second.
    Claimed,
    /// Growth of the running jobs per second.
    RunningGrowth,
    /// Leases per second that were seen to begin.
    NewLeases,
    /// Leases that are held.
    Held,
    /// The share of claims that got a job. 0 while there are none.
    ClaimSuccess,
    /// The share of the server's notification queue that's in use.
    NotifyQueue,
}

/// The figures of one sample. A figure without a current reading is `None`.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Point {
    /// Arrival, by the monotonic clock.
    at: Duration,
    /// How long this point stays valid if no newer point follows.
    lasts: Duration,
    values: [Option<f64>; 12],
    /// The difference of two estimates says nothing about growth.
    is_ready_exact: bool,
    /// Whether the samples just before had jobs and no wake-up. A lone wake-up, such as a health check, doesn't end that.
    follows_silence: bool,
}

impl Point {
    fn is_silent(&self) -> bool {
        self.values[Curve::WakeUps as usize].is_some_and(|wake_ups| wake_ups == 0.0 || self.follows_silence)
    }

    fn has_unannounced_jobs(&self) -> bool {
        self.values[Curve::WakeUps as usize] == Some(0.0)
            && self.values[Curve::Arrived as usize] > Some(0.0)
    }

    fn exact_ready(&self) -> Option<f64> {
        if self.is_ready_exact { self.values[Curve::Ready as usize] } else { None }
    }
}

/// Growth came at once if one sample brought this share of it.
const AT_ONCE: f64 = 0.8;

/// The time over which [`Trend::longer`] is averaged.
pub(in crate::diagnosis) const TREND_SPAN: Duration = Duration::from_secs(30);

/// Shorter than [`RATE_SPAN`], so that a burst that's still in the rate of arrivals doesn't count as growth.
const GROWTH_SPAN: Duration = Duration::from_secs(7);
/// How far back [`Trend::has_declined`] looks for a peak.
const DECLINE_SPAN: Duration = Duration::from_secs(300);
/// How far back [`Heard::was_heard`] looks.
const WAS_HEARD_SPAN: Duration = Duration::from_secs(300);
/// After this many samples with jobs and without a wake-up, one wake-up proves nothing.
const SILENT_SAMPLES: usize = 4;

/// Jobs per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Rates {
    pub arrived: Option<f64>,
    pub done: Option<f64>,
    pub failed: Option<f64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Trend {
    /// As every screen shows them.
    pub now: Rates,
    pub longer: Rates,
    /// Whether the samples go back as far as `longer` should.
    pub is_long: bool,
    /// By how many jobs the ready ones have grown in the last few seconds, if the samples go back that far.
    pub ready_growth: Option<f64>,
    /// Whether fewer jobs are ready than a few seconds ago, or than in the first sample.
    pub has_shrunk: bool,
    /// Whether the ready jobs have kept falling since their peak, by more than chance explains.
    pub has_declined: bool,
    /// Whether nearly all of the recent growth came at once.
    pub is_burst: bool,
    /// Whether `now` may still count seconds in which nothing got done.
    pub has_stood: bool,
}

/// Summary of the wake-ups that pgwake recently received for a queue.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Heard {
    pub per_second: f64,
    /// Whether jobs arrived without a wake-up.
    pub is_silent: bool,
    /// Peak age of the oldest ready job in the recent samples. A fallback scan may have just claimed that job.
    pub longest_wait_s: f64,
    /// Whether the queue is silent now, but had wake-ups in the last minutes.
    pub was_heard: bool,
    /// While the queue is silent: how long jobs waited while a claim followed each wake-up.
    pub wait_before_s: Option<f64>,
    /// While the queue is silent: how long jobs wait for a poll.
    pub wait_since_s: f64,
    pub chain: Chain,
}

#[derive(Clone, Debug, Default)]
pub struct Series {
    points: VecDeque<Point>,
    /// Those before a gap in a history. Nothing is concluded from them.
    earlier: VecDeque<Point>,
    running: RunningJobs,
    pub(in crate::diagnosis) chain: ChainWatch,
    /// The rates of the newest sample that are averages already, because they come from the table's record.
    done_rate: Option<f64>,
    failure_rate: Option<f64>,
    /// The time before the first point, and when it was read (monotonic).
    past: Option<(Arc<Reading<Rebuilt>>, Duration)>,
}

/// One column of a chart.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Column {
    pub value: Option<f64>,
    /// Whether it's from before the first sample, and was rebuilt from the table.
    pub is_rebuilt: bool,
}

impl Series {
    pub(in crate::diagnosis) fn only_for_charts(mut self) -> Self {
        self.earlier.append(&mut self.points);
        Self { earlier: self.earlier, ..Self::default() }
    }

    pub(crate) fn set_past(&mut self, past: Reading<Rebuilt>, at: Duration) {
        self.past = Some((Arc::new(past), at));
        self.doubt_rebuilt_backlog();
    }

    /// The jobs that still wait show how a backlog grew only if no others have left it. So if jobs got done in the first minute,
    /// the backlog is unknown for the time whose finished jobs are deleted.
    fn doubt_rebuilt_backlog(&mut self) {
        let has_worked = self.has_worked_in_first_minute();
        let Some((past, _)) = &mut self.past else { return };
        let is_guessed = |stretch: &Stretch| stretch.done.is_none() && stretch.waiting.is_some();
        if !has_worked || !past.value().is_some_and(|past| past.stretches.iter().any(is_guessed)) {
            return;
        }
        for stretch in Arc::make_mut(past).current_mut().into_iter().flat_map(|past| &mut past.stretches) {
            if is_guessed(stretch) {
                (stretch.waiting, stretch.oldest_s) = (None, None);
            }
        }
    }

    fn has_worked_in_first_minute(&self) -> bool {
        let Some(first) = self.points.front() else { return false };
        let mut idle_at = None;
        for point in self.points.iter().take_while(|point| point.at <= first.at + FIRST_MINUTE) {
            let Some(done) = point.values[Curve::Done as usize] else { continue };
            if done == 0.0 {
                idle_at = Some(point.at);
            } else if idle_at.is_none_or(|at| point.at >= at + WORK_LASTS) {
                return true;
            }
        }
        false
    }

    pub(crate) fn past(&self) -> Option<&Reading<Rebuilt>> {
        self.past.as_ref().map(|(past, _)| past.as_ref())
    }

    /// The past from the table, and when it was read (monotonic).
    pub(crate) fn rebuilt_past(&self) -> Option<(&Rebuilt, Duration)> {
        let (past, at) = self.past.as_ref()?;
        Some((past.value()?, *at))
    }

    /// Seconds that a chart could fill, from samples and from the table.
    pub(crate) fn known_s(&self, now: Duration) -> f64 {
        let past = self.past.as_ref().and_then(|(past, at)| {
            // A few old failures outlive all other rows of their time, and fill no chart.
            let known = past.value()?.stretches.iter().take_while(|it| it.done.or(it.waiting).is_some());
            let length = Some(known.count() as f64 * Stretch::SECONDS).filter(|length| *length > 0.0)?;
            Some(length + now.as_secs_f64() - at.as_secs_f64())
        });
        let sampled = self.earlier.front().map_or(self.length(now), |first| now.saturating_sub(first.at));
        sampled.as_secs_f64().max(past.unwrap_or(0.0))
    }

    /// [`Series::columns`], with the time before the first sample filled from the table.
    pub(crate) fn chart(
        &self,
        curve: Curve,
        columns: usize,
        width: Duration,
        now: Duration,
    ) -> Vec<Column> {
        let first =
            self.earlier.front().or(self.points.front()).map_or(now, |first| first.at).as_secs_f64();
        let width_s = width.as_secs_f64().max(0.001);
        let newest = (now.as_secs_f64() / width_s).floor();
        let column = |(at, value): (usize, Option<f64>)| {
            let from = (newest - (columns - 1 - at) as f64) * width_s;
            let is_before = value.is_none() && from < first;
            let rebuilt = is_before.then(|| self.rebuilt(curve, from, from + width_s)).flatten();
            Column { value: value.or(rebuilt), is_rebuilt: rebuilt.is_some() }
        };
        self.columns(curve, columns, width, now).into_iter().enumerate().map(column).collect()
    }

    /// The value of `curve` between two monotonic times, which are negative before the program started.
    fn rebuilt(&self, curve: Curve, from: f64, to: f64) -> Option<f64> {
        let (past, at) = self.past.as_ref()?;
        let stretch_of = |time: f64| (at.as_secs_f64() - time).max(0.0) / Stretch::SECONDS;
        let (first, end) = (stretch_of(to) as usize, stretch_of(from).ceil() as usize);
        let stretches = past.value()?.stretches.iter().take(end).skip(first);
        // A failed attempt was a claim and held a lease, so without it a zero is no figure.
        let counts_attempts = matches!(curve, Curve::Failed | Curve::Claimed | Curve::Held);
        let is_zero_known =
            !counts_attempts || !past.value()?.may_lack_failures(first as f64 * Stretch::SECONDS);
        let is_known = |value: &f64| is_zero_known || *value > 0.0;
        let of: fn(&Stretch) -> Option<u64> = match curve {
            Curve::Ready | Curve::OldestReady if !self.past_meets_present() => return None,
            Curve::OldestReady => {
                return stretches.filter_map(|s| s.oldest_s).max().map(|seconds| seconds as f64);
            }
            Curve::Held => {
                return stretches.filter_map(|s| s.running).max().map(|jobs| jobs as f64).filter(is_known);
            }
            Curve::Ready => return stretches.filter_map(|s| s.waiting).max().map(|jobs| jobs as f64),
            Curve::Arrived => |s| s.arrived,
            Curve::Done => |s| s.done,
            Curve::Failed => |s| s.failed,
            Curve::Claimed => |s| Some(s.done? + s.failed.unwrap_or(0)),
            _ => return None,
        };
        mean(&stretches.filter_map(of).map(|jobs| jobs as f64 / Stretch::SECONDS).collect::<Vec<_>>())
            .filter(is_known)
    }

    /// Whether the rebuilt backlog ends about where the first sample begins. If not, the two count different jobs, and
    /// the chart would jump at the moment when pgwake started.
    fn past_meets_present(&self) -> bool {
        let (Some((past, read_at)), Some(first)) = (&self.past, self.points.front()) else { return true };
        let stretch = (read_at.saturating_sub(first.at).as_secs_f64() / Stretch::SECONDS) as usize;
        let rebuilt = past.value().and_then(|past| past.stretches.get(stretch)?.waiting);
        match (rebuilt, first.values[Curve::Ready as usize]) {
            (Some(rebuilt), Some(live)) => {
                (rebuilt as f64 - live).abs() <= (live * JUMP_SHARE).max(JUMP_JOBS)
            }
            _ => true,
        }
    }

    /// Adds the current readings of a sample that arrived at `at`. `wakeups` is the number of wake-ups per second since
    /// the previous sample.
    pub fn push(&mut self, sample: &Sample, wakeups: Option<f64>, at: Duration) {
        // If no job is ready, the age is zero, not unknown.
        let oldest = sample.vitals.oldest_ready.current().map(|o| o.unwrap_or(0.0));
        let claims = self.running.add(sample);
        let claim_success =
            sample.vitals.claim_success.current().or(sample.clients.claim_success.current());
        let point = Point {
            follows_silence: self.ends_in_silence(),
            at,
            lasts: Duration::from_millis(sample.cost.effective_ms.max(200)).mul_f64(2.5),
            values: [
                sample.flow.arrived.current().copied(),
                sample.flow.done.current().copied(),
                sample.flow.failed.current().copied(),
                oldest,
                wakeups,
                sample.counts.ready.current().map(|n| *n as f64),
                claims.claimed(),
                claims.running_growth,
                claims.new_leases,
                sample.shown_running().current().map(|jobs| *jobs as f64),
                claim_success.map(|share| share.unwrap_or(0.0)),
                sample.vitals.queue_usage.current().copied(),
            ],
            is_ready_exact: sample.counts.ready.exact_value().is_some(),
        };
        if self.points.len() == KEEP {
            self.points.pop_front();
        }
        self.points.push_back(point);
        let is_recorded = sample.activity.done_source == Some(DoneSource::EndTimes);
        self.done_rate = sample.flow.done.current().copied().filter(|_| is_recorded);
        self.failure_rate = sample.failure_rate();
        if self.length(at) <= FIRST_MINUTE {
            self.doubt_rebuilt_backlog();
        }
    }

    pub(in crate::diagnosis) fn forget_before(&mut self, at: Duration) {
        self.points.retain(|p| p.at >= at);
    }

    pub fn forget_after(&mut self, at: Duration) {
        self.points.retain(|p| p.at <= at);
        self.earlier.retain(|p| p.at <= at);
        self.done_rate = None;
        self.failure_rate = None;
    }

    /// Splits `curve` into `columns` buckets of length `width`, ending at `now`. An empty bucket repeats the previous
    /// point while that point is valid (`Point::lasts`), and is a gap after that. Buckets are aligned to multiples of
    /// `width`, so the chart scrolls by whole columns.
    pub fn columns(
        &self,
        curve: Curve,
        columns: usize,
        width: Duration,
        now: Duration,
    ) -> Vec<Option<f64>> {
        let width = width.max(Duration::from_millis(1));
        let column = |ago: usize| {
            let from = width
                * u32::try_from((now.as_nanos() / width.as_nanos()).checked_sub(ago as u128)?).ok()?;
            let is_earlier = self.points.front().is_none_or(|first| first.at >= from + width);
            let all = if is_earlier { &self.earlier } else { &self.points };
            let first = all.partition_point(|p| p.at < from);
            let points = all.range(first..).take_while(|p| p.at < from + width);
            let known: Vec<f64> = points.filter_map(|p| p.values[curve as usize]).collect();
            if !known.is_empty() {
                let largest = known.iter().copied().fold(f64::MIN, f64::max);
                let is_bad =
                    matches!(curve, Curve::OldestReady | Curve::Ready | Curve::Held | Curve::NotifyQueue);
                return if is_bad { Some(largest) } else { mean(&known) };
            }
            let before = all.get(first.checked_sub(1)?)?;
            let next = all.get(first).map_or(Duration::MAX, |next| next.at);
            before.values[curve as usize].filter(|_| next.min(before.at + before.lasts) > from)
        };
        (0..columns).rev().map(column).collect()
    }

    /// Age of the oldest point.
    pub fn length(&self, now: Duration) -> Duration {
        self.points.front().map_or(Duration::ZERO, |first| now.saturating_sub(first.at))
    }

    /// Jobs per second as every screen shows them.
    pub fn rate(&self, curve: Curve, now: Duration) -> Option<f64> {
        let counted = self.mean(curve, RATE_SPAN, now)?;
        Some(match curve {
            Curve::Done => self.done_rate.unwrap_or(counted),
            Curve::Failed => self.failure_rate.unwrap_or(counted),
            _ => counted,
        })
    }

    /// Jobs claimed per second, by the rates that every screen shows. `sample` is the newest.
    pub(crate) fn claimed(&self, sample: &Sample, now: Duration) -> Reading<f64> {
        let parts = ClaimParts {
            done: self.rate(Curve::Done, now),
            failed: self.rate(Curve::Failed, now),
            running_growth: self.rate(Curve::RunningGrowth, now),
            new_leases: self.rate(Curve::NewLeases, now),
        };
        match parts.claimed() {
            Some(rate) if parts.done.is_none() || sample.flow.done.is_bound() => {
                Reading::at_least(rate, sample.taken_at)
            }
            Some(rate) => Reading::estimate(rate, sample.taken_at),
            None => sample.flow.done.trouble().cloned().map(Reading::unknown).unwrap_or_default(),
        }
    }

    pub fn trend(&self, now: Duration) -> Trend {
        let rates = |of: &dyn Fn(Curve) -> Option<f64>| Rates {
            arrived: of(Curve::Arrived),
            done: of(Curve::Done),
            failed: of(Curve::Failed),
        };
        let earlier = self.points.iter().rev().find(|point| point.at + GROWTH_SPAN <= now);
        Trend {
            now: rates(&|curve| self.rate(curve, now)),
            longer: rates(&|curve| self.mean(curve, TREND_SPAN, now)),
            is_long: self.length(now) >= TREND_SPAN,
            ready_growth: earlier.and_then(|earlier| self.ready_growth(earlier)),
            has_shrunk: earlier
                .or(self.points.front())
                .and_then(|from| self.ready_growth(from))
                .is_some_and(|jobs| jobs < 0.0),
            has_declined: self.has_declined(now),
            is_burst: self.is_burst(now),
            has_stood: self.has_stood(now),
        }
    }

    fn has_declined(&self, now: Duration) -> bool {
        let (mut ready, mut arrived) = (Vec::new(), Vec::new());
        let recent = self.points.iter().rev().take_while(|point| point.at + DECLINE_SPAN >= now);
        for (point, before) in recent.zip(self.points.iter().rev().skip(1).map(Some).chain([None])) {
            let Some(jobs) = point.exact_ready() else { continue };
            let seconds = before.map_or(0.0, |before| point.at.saturating_sub(before.at).as_secs_f64());
            ready.push(jobs);
            arrived.push(point.values[Curve::Arrived as usize].unwrap_or(0.0) * seconds);
        }
        // Both are newest first.
        let most = ready.iter().copied().fold(0.0, f64::max);
        let Some(peak) = ready.iter().position(|jobs| *jobs == most).filter(|peak| *peak > 1) else {
            return false;
        };
        // Of n jobs that arrive at random, √n more or fewer are chance.
        let chance = 3.0 * arrived[..peak].iter().sum::<f64>().max(1.0).sqrt();
        // A worker that claims in batches makes the number fall at one go, and then rise.
        let (later, earlier) = ready[..peak].split_at(peak / 2);
        most - ready[0] >= chance && mean(later) < mean(earlier)
    }

    /// Whether nothing got done in the span before that of the rates.
    fn has_stood(&self, now: Duration) -> bool {
        let recent = self.points.iter().rev().take_while(|point| point.at + RATE_SPAN * 2 > now);
        let mut before = recent.filter(|point| point.at + RATE_SPAN <= now).peekable();
        before.peek().is_some() && before.all(|point| point.values[Curve::Done as usize] == Some(0.0))
    }

    fn is_burst(&self, now: Duration) -> bool {
        let mut growth = 0.0;
        let mut largest: f64 = 0.0;
        let newest_first = self.points.iter().rev();
        for (step, (later, earlier)) in newest_first.clone().zip(newest_first.skip(1)).enumerate() {
            let (Some(is), Some(was)) = (later.exact_ready(), earlier.exact_ready()) else { return false };
            growth += is - was;
            largest = largest.max(is - was);
            if step > 0 && earlier.at + RATE_SPAN <= now {
                return largest > 0.0 && largest >= growth * AT_ONCE;
            }
        }
        false
    }

    fn ready_growth(&self, earlier: &Point) -> Option<f64> {
        Some(self.points.back()?.exact_ready()? - earlier.exact_ready()?)
    }

    /// Recent wake-ups. `None` if pgwake wasn't listening during the last two samples, or if those samples are stale.
    pub fn heard(&self, now: Duration) -> Option<Heard> {
        self.points.back().filter(|newest| newest.at + newest.lasts >= now)?;
        let is_recent = |(i, p): &(usize, &Point)| *i < 2 || p.at + HEARD_SPAN >= now;
        let newest = self.points.iter().rev().enumerate().take_while(is_recent).map(|(_, point)| point);
        let recent: Vec<&Point> =
            newest.take_while(|p| p.values[Curve::WakeUps as usize].is_some()).collect();
        let all = |curve: Curve| recent.iter().filter_map(move |p| p.values[curve as usize]);
        let per_second = all(Curve::WakeUps).sum::<f64>() / recent.len() as f64;
        // A single job may be counted one sample before its wake-up, or after it.
        let had_jobs = all(Curve::Arrived).filter(|jobs| *jobs > 0.0).count() > 1;
        let is_silent = had_jobs && recent.iter().all(|point| point.is_silent());
        let chain = self.chain.chain();
        (recent.len() > 1).then_some(Heard {
            chain,
            per_second,
            is_silent,
            wait_before_s: if is_silent { chain.claimed_within_s } else { None },
            wait_since_s: if is_silent { chain.polling.map_or(0.0, |polling| polling.wait_s) } else { 0.0 },
            was_heard: is_silent
                && self.mean(Curve::WakeUps, WAS_HEARD_SPAN, now).is_some_and(|mean| mean > 0.0),
            longest_wait_s: all(Curve::OldestReady).fold(0.0, f64::max),
        })
    }

    fn ends_in_silence(&self) -> bool {
        self.points.len() >= SILENT_SAMPLES
            && self.points.iter().rev().take(SILENT_SAMPLES).all(Point::has_unannounced_jobs)
    }

    /// The mean of `curve` over the last `span`, or `None` if there are no values.
    pub fn mean(&self, curve: Curve, span: Duration, now: Duration) -> Option<f64> {
        let from = now.saturating_sub(span);
        let points = self.points.iter().rev().take_while(|p| p.at >= from);
        let known: Vec<f64> = points.filter_map(|p| p.values[curve as usize]).collect();
        mean(&known)
    }
}

fn mean(values: &[f64]) -> Option<f64> {
    (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the rebuilt backlog outlasts these rates of done jobs, one for each second.
    fn keeps_backlog(rates: &[f64]) -> bool {
        let mut sample = Sample::default();
        let stretches = vec![Stretch { waiting: Some(300), ..Stretch::default() }];
        let mut series = Series::default();
        series.set_past(
            Reading::exact(Rebuilt { stretches, ..Rebuilt::default() }, sample.taken_at),
            Duration::ZERO,
        );
        for (second, rate) in (0..).zip(rates) {
            sample.flow.done = Reading::estimate(*rate, sample.taken_at);
            series.push(&sample, None, Duration::from_secs(second));
        }
        series.rebuilt_past().unwrap().0.stretches[0].waiting.is_some()
    }

    #[test]
    fn rebuilt_claims_are_blank_where_failed_attempts_may_be_missing() {
        let claims = |done, lacks_failures, overwritten_s| {
            let stretches = vec![Stretch { done: Some(done), failed: Some(0), ..Stretch::default() }; 12];
            let past = Rebuilt { stretches, lacks_failures, overwritten_s, ..Rebuilt::default() };
            let mut series = Series::default();
            series.set_past(Reading::exact(past, Sample::default().taken_at), Duration::ZERO);
            [-10.0, -50.0].map(|from| series.rebuilt(Curve::Claimed, from, from + 5.0))
        };
        assert_eq!(claims(0, false, None), [Some(0.0); 2]);
        assert_eq!(claims(0, true, None), [None; 2]);
        assert_eq!(claims(0, false, Some(30.0)), [None, Some(0.0)]);
        assert_eq!(claims(5, true, None), [Some(1.0); 2]);
    }

    #[test]
    fn only_real_work_puts_the_rebuilt_backlog_in_doubt() {
        assert!(keeps_backlog(&[0.0, 0.0, 0.2, 0.0, 0.0, 0.2, 0.2, 0.0]));
        assert!(!keeps_backlog(&[0.0, 0.0, 0.2, 0.2, 0.2, 0.2, 0.2, 0.0]));
        assert!(!keeps_backlog(&[3.0]));
    }
}

//! A bounded history of figures, with gaps kept as gaps.

use std::collections::VecDeque;
use std::time::Duration;

use crate::model::Sample;

/// An hour at one a second: 500 kB.
const KEEP: usize = 3600;

/// Rates are averages over this time.
const RATE_SPAN: Duration = Duration::from_secs(10);

/// Without a wake-up for this long, a queue is silent if jobs arrived.
const HEARD_SPAN: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Curve {
    Arrived,
    Done,
    Failed,
    /// Age of the oldest ready job, seconds; 0 when nothing is ready.
    OldestReady,
    WakeUps,
    Ready,
}

/// The figures of one sample; `None` where the newest attempt gave nothing.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Point {
    /// Arrival, by the monotonic clock.
    at: Duration,
    /// Longest time this point stands for when nothing follows it.
    lasts: Duration,
    values: [Option<f64>; 6],
}

/// The wake-ups of a queue that pgwake heard lately.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Heard {
    pub per_second: f64,
    /// Whether jobs arrived without a wake-up.
    pub is_silent: bool,
    /// The oldest ready job in that time. A worker may just have found it by its timer.
    pub longest_wait_s: f64,
}

#[derive(Clone, Debug, Default)]
pub struct Series(VecDeque<Point>);

impl Series {
    /// Adds the figures of a sample that arrived at `at`, and the wake-ups a second since the one before.
    /// Only current readings count.
    pub fn push(&mut self, sample: &Sample, wakeups: Option<f64>, at: Duration) {
        // A reading of "nothing is ready" is an age of nothing, not an unknown age.
        let oldest = sample.vitals.oldest_ready.current().map(|o| o.unwrap_or(0.0));
        let point = Point {
            at,
            lasts: Duration::from_millis(sample.cost.effective_ms.max(200)).mul_f64(2.5),
            values: [
                sample.flow.arrived.current().copied(),
                sample.flow.done.current().copied(),
                sample.flow.failed.current().copied(),
                oldest,
                wakeups,
                sample.counts.ready.current().map(|n| *n as f64),
            ],
        };
        if self.0.len() == KEEP {
            self.0.pop_front();
        }
        self.0.push_back(point);
    }

    pub fn forget_after(&mut self, at: Duration) {
        self.0.retain(|p| p.at <= at);
    }

    /// `columns` values of `curve` that end at `now`, each `width` long. A column without a point has the value of the point
    /// before it, but only as long as that one lasts: anything longer is a gap. Columns are aligned to multiples of `width`,
    /// so the picture moves by whole columns.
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
            let first = self.0.partition_point(|p| p.at < from);
            let points = self.0.range(first..).take_while(|p| p.at < from + width);
            let known: Vec<f64> = points.filter_map(|p| p.values[curve as usize]).collect();
            if !known.is_empty() {
                let largest = known.iter().copied().fold(f64::MIN, f64::max);
                let is_bad = matches!(curve, Curve::OldestReady | Curve::Ready);
                return if is_bad { Some(largest) } else { mean(&known) };
            }
            let before = self.0.get(first.checked_sub(1)?)?;
            let next = self.0.get(first).map_or(Duration::MAX, |next| next.at);
            before.values[curve as usize].filter(|_| next.min(before.at + before.lasts) > from)
        };
        (0..columns).rev().map(column).collect()
    }

    /// How long ago the history begins.
    pub fn length(&self, now: Duration) -> Duration {
        self.0.front().map_or(Duration::ZERO, |first| now.saturating_sub(first.at))
    }

    /// Jobs per second as every screen shows them.
    pub fn rate(&self, curve: Curve, now: Duration) -> Option<f64> {
        self.mean(curve, RATE_SPAN, now)
    }

    /// `None` if pgwake didn't listen during the last two samples, or if they are old.
    pub fn heard(&self, now: Duration) -> Option<Heard> {
        self.0.back().filter(|newest| newest.at + newest.lasts >= now)?;
        let is_recent = |(i, p): &(usize, &Point)| *i < 2 || p.at + HEARD_SPAN >= now;
        let newest = self.0.iter().rev().enumerate().take_while(is_recent).map(|(_, point)| point);
        let recent: Vec<&Point> =
            newest.take_while(|p| p.values[Curve::WakeUps as usize].is_some()).collect();
        let all = |curve: Curve| recent.iter().filter_map(move |p| p.values[curve as usize]);
        let per_second = all(Curve::WakeUps).sum::<f64>() / recent.len() as f64;
        // A single job may be counted one sample before its wake-up, or after it.
        let had_jobs = all(Curve::Arrived).filter(|jobs| *jobs > 0.0).count() > 1;
        (recent.len() > 1).then_some(Heard {
            per_second,
            is_silent: per_second == 0.0 && had_jobs,
            longest_wait_s: all(Curve::OldestReady).fold(0.0, f64::max),
        })
    }

    /// The mean of `curve` over the last `span`; `None` when nothing is known of it.
    pub fn mean(&self, curve: Curve, span: Duration, now: Duration) -> Option<f64> {
        let from = now.saturating_sub(span);
        let points = self.0.iter().rev().take_while(|p| p.at >= from);
        let known: Vec<f64> = points.filter_map(|p| p.values[curve as usize]).collect();
        mean(&known)
    }
}

fn mean(values: &[f64]) -> Option<f64> {
    (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
}

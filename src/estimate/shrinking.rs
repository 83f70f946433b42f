//! How quickly is a backlog worked off?
//!
//! A backlog that's gone within the hour pages nobody. But the rates of the last seconds say little where jobs are slow, and
//! jobs that flow past the backlog don't shrink it. The highest of these four counts:
//!
//! 1. How quickly the number of ready jobs has fallen, over one to five minutes.
//! 2. How quickly the age of the oldest has fallen, because new jobs may wait in place of the late ones.
//! 3. In the first minute: the jobs that get done in their turn, less those that usually become due.
//! 4. In the minute after a flood or a stop: how quickly the number has fallen since its peak. That says nothing if it goes
//!    up and down.
//!
//! Jobs that are given up or put off make the backlog fall, too. So the rate is never higher than that of the jobs that get done.
//!
//! Example: 2,000 jobs wait during a look of 6 s. Two a second get done, and as many happen to arrive, though one is usual. The
//! count shows nothing, and step 3 gives about one job a second.

use std::collections::VecDeque;

use chrono::{DateTime, TimeDelta, Utc};

use super::account::Vanished;
use super::history::Sums;
use super::proof::whole_record;
use crate::model::constants::{
    FRESH_ATTEMPTS, GROWTH_JOBS, GROWTH_SHARE, JUST_NOW_S, SMALLEST_BACKLOG, STOPPED_AFTER_S, WAITS_S,
};
use crate::model::{Attempts, InAndOut, Lease, Sample};
use crate::queue::EndsOfType;

const MINUTE_S: f64 = 60.0;
/// A look that doubts a trend goes on for longer than this.
const FIRST_SAMPLES_S: f64 = 5.0;
const FEWEST_DONE: f64 = 5.0;
/// Between two samples.
const MANY_PUT_OFF: u64 = 100;

struct Done {
    jobs: f64,
    seconds: f64,
}

struct Count {
    at: DateTime<Utc>,
    ready: u64,
    oldest_s: Option<f64>,
    inflow: Option<f64>,
}

/// The highest count of the last minutes.
#[derive(Clone, Copy)]
struct Peak {
    at: DateTime<Utc>,
    ready: u64,
    lowest_since: u64,
    /// The samples since then with a new low. Workers that come back take their first jobs at one go.
    lows: u32,
    /// The deepest fall before it, and when that ended.
    earlier_fall: u64,
    earlier_fall_at: DateTime<Utc>,
}

impl Peak {
    /// A fall counts once it's this many times as deep as any before it.
    const DEEPER: u64 = 4;
    const LOWS: u32 = 3;

    fn new(ready: u64, at: DateTime<Utc>) -> Self {
        Self { at, ready, lowest_since: ready, lows: 0, earlier_fall: 0, earlier_fall_at: at }
    }

    fn add(&mut self, ready: u64, now: DateTime<Utc>) {
        let is_old = |at: DateTime<Utc>| !(0.0..=STOPPED_AFTER_S).contains(&(now - at).as_seconds_f64());
        if ready < self.ready && !is_old(self.at) {
            self.lows += u32::from(ready < self.lowest_since);
            self.lowest_since = self.lowest_since.min(ready);
            return;
        }
        let fall = self.ready - self.lowest_since;
        if fall >= self.earlier_fall || is_old(self.earlier_fall_at) {
            self.earlier_fall = fall;
            self.earlier_fall_at = now;
        }
        *self = Self { at: now, ready, lowest_since: ready, lows: 0, ..*self };
    }

    fn rate(&self, ready: u64, now: DateTime<Utc>) -> f64 {
        let ago_s = (now - self.at).as_seconds_f64();
        let fewer = self.ready.saturating_sub(ready);
        let is_clear = fewer >= SMALLEST_BACKLOG.max(self.earlier_fall * Self::DEEPER);
        // By then, the counts have a minute of their own.
        let is_recent = (WAITS_S..MINUTE_S + JUST_NOW_S).contains(&ago_s);
        if is_clear && is_recent && self.lows >= Self::LOWS { fewer as f64 / ago_s } else { 0.0 }
    }
}

/// What happens to the jobs that are first in line.
pub(super) struct Front {
    /// Since the last sample.
    pub has_any_left: bool,
    pub is_overtaken: bool,
    pub due: Option<DateTime<Utc>>,
}

/// The ready jobs of a table, or of one of its named queues.
pub(super) struct Backlog {
    pub at: DateTime<Utc>,
    /// `None` unless the count is exact.
    pub ready: Option<u64>,
    pub oldest_s: Option<f64>,
    /// Whether one of the first jobs has left since the last count.
    pub has_any_left: bool,
    /// Jobs per second that became due lately and are still ready.
    pub inflow: Option<f64>,
    /// Jobs per second that get done, at most.
    pub most_done: Option<f64>,
}

#[derive(Default)]
pub(super) struct Shrinking {
    /// The last minutes, oldest first.
    counts: VecDeque<Count>,
    peak: Option<Peak>,
    last_departure: Option<DateTime<Utc>>,
    last_waiting: Option<Waiting>,
}

#[derive(Clone, Copy)]
struct Waiting {
    ready: u64,
    scheduled: u64,
}

impl Shrinking {
    /// Then only the jobs that get done count.
    pub(super) fn forget_counts(&mut self) {
        self.counts.clear();
        self.peak = None;
    }

    /// Whether the counts go back far enough to show a trend.
    pub(super) fn has_a_minute(&self, now: DateTime<Utc>) -> bool {
        self.counts.front().is_some_and(|first| (now - first.at).as_seconds_f64() >= MINUTE_S)
    }

    /// The jobs that became due in the last minutes, and those of them that the backlog hasn't kept.
    pub(super) fn rates(&self) -> Option<InAndOut> {
        let (first, last) = (self.counts.front()?, self.counts.back()?);
        let span_s = Some((last.at - first.at).as_seconds_f64()).filter(|it| *it >= MINUTE_S / 2.0)?;
        let inflows: Option<f64> = self.counts.iter().skip(1).map(|count| count.inflow).sum();
        let arrived = inflows? / (self.counts.len() - 1) as f64;
        let growth = (last.ready as f64 - first.ready as f64) / span_s;
        Some(InAndOut { arrived, done: (arrived - growth).max(0.0) })
    }

    /// Whether the backlog has grown in both halves of the last minutes, although its first jobs leave.
    pub(super) fn grows_steadily(&self) -> bool {
        let Some(rates) = self.rates() else { return false };
        let [first, middle, last] =
            [0, self.counts.len() / 2, self.counts.len() - 1].map(|at| &self.counts[at]);
        let has_grown = |from: &Count, to: &Count| to.ready as f64 >= from.ready as f64 + GROWTH_JOBS;
        has_grown(first, middle)
            && has_grown(middle, last)
            && self.last_departure > Some(middle.at)
            && rates.arrived > rates.done * (1.0 + GROWTH_SHARE)
    }

    /// The rate of the whole table.
    pub(super) fn update(
        &mut self,
        sample: &Sample,
        front: &Front,
        ends: &Sums,
        most_done: Option<f64>,
    ) -> Option<f64> {
        if self.were_many_put_off(sample) {
            self.forget_counts();
        }
        let backlog = Backlog {
            at: sample.taken_at,
            ready: sample.counts.ready.exact_value().copied(),
            oldest_s: sample.vitals.oldest_ready.exact_value().copied().flatten(),
            has_any_left: front.has_any_left,
            inflow: sample.activity.became_due.current().copied(),
            most_done,
        };
        self.add(&backlog, |has_seen_them_go| done_in_turn(sample, front, ends, has_seen_them_go))
    }

    /// Nothing may limit the rate then, because the ids can't be balanced against so many scheduled jobs.
    fn were_many_put_off(&mut self, sample: &Sample) -> bool {
        let counts = sample.counts.ready.current().zip(sample.counts.scheduled.current());
        let now = counts.map(|(ready, scheduled)| Waiting { ready: *ready, scheduled: *scheduled });
        let Some((before, now)) = std::mem::replace(&mut self.last_waiting, now).zip(now) else {
            return false;
        };
        let fewer = before.ready.saturating_sub(now.ready);
        fewer.min(now.scheduled.saturating_sub(before.scheduled)) >= MANY_PUT_OFF
    }

    /// Jobs per second by which the backlog shrinks, by its size or by its age. `None` unless the first of them take part.
    /// `done_in_turn` is for step 3, and learns whether the first jobs were seen to go.
    pub(super) fn add(&mut self, backlog: &Backlog, done_in_turn: impl FnOnce(bool) -> f64) -> Option<f64> {
        let Backlog { at: now, oldest_s, .. } = *backlog;
        if backlog.has_any_left {
            self.last_departure = Some(now);
        }
        let Some(ready) = backlog.ready.filter(|jobs| *jobs > 0) else {
            self.forget_counts();
            return None;
        };
        self.counts.retain(|count| (0.0..=STOPPED_AFTER_S).contains(&(now - count.at).as_seconds_f64()));
        if self.counts.back().is_none_or(|last| (now - last.at).as_seconds_f64() >= JUST_NOW_S) {
            self.counts.push_back(Count { at: now, ready, oldest_s, inflow: backlog.inflow });
        }
        let first = self.counts.front()?;
        let span_s = (now - first.at).as_seconds_f64();
        let peak = self.peak.get_or_insert(Peak::new(ready, now));
        peak.add(ready, now);
        let mut rate = if self.last_departure > Some(peak.at) { peak.rate(ready, now) } else { 0.0 };
        // The backlog may have grown until a minute ago.
        for then in &self.counts {
            let ago_s = (now - then.at).as_seconds_f64();
            if ago_s >= span_s.min(MINUTE_S) && self.last_departure > Some(then.at) {
                let mut fewer = then.ready.saturating_sub(ready) as f64;
                if ago_s < FIRST_SAMPLES_S {
                    // That many jobs start early by chance.
                    fewer -= fewer.sqrt();
                }
                rate = rate.max(fewer / ago_s);
                // While the late jobs are worked off, as many new ones may wait in their place. The age falls in jumps,
                // so it takes a minute to show a trend.
                if let Some((was_s, is_s)) = then.oldest_s.zip(oldest_s)
                    && is_s > 0.0
                    && ago_s >= MINUTE_S
                {
                    rate = rate.max(ready as f64 * (was_s - is_s) / is_s / ago_s);
                }
            }
        }
        rate = rate.min(backlog.most_done.unwrap_or(f64::INFINITY));
        // A few arrivals more or fewer decide what the count shows in a short time, or among slow jobs.
        let has_any_left = self.last_departure > Some(first.at);
        if (span_s < MINUTE_S || !has_any_left && ready <= first.ready)
            && let Some(became_due) = backlog.inflow
        {
            // One of those may be about to start.
            let inflow = (became_due - 1.0 / Attempts::RATE_SPAN_S).max(0.0);
            let has_seen_them_go = has_any_left && span_s >= FIRST_SAMPLES_S;
            rate = rate.max(done_in_turn(has_seen_them_go) - inflow);
        }
        (rate > 0.0).then_some(rate)
    }
}

/// The highest rate of the last seconds and minutes. `done_within` may cover less time than it's asked for.
fn highest_rate(done_within: impl Fn(f64) -> Done) -> f64 {
    let mut rate: f64 = 0.0;
    for seconds in [JUST_NOW_S, MINUTE_S / 2.0, MINUTE_S, STOPPED_AFTER_S] {
        let done = done_within(seconds);
        // One slow job that has just ended is no pace.
        if seconds >= MINUTE_S || done.jobs >= FEWEST_DONE {
            rate = rate.max(done.jobs / done.seconds.max(1.0));
        }
    }
    rate
}

/// `None` until the jobs that leave were counted for a minute.
pub(super) fn done_by_ids(vanished: &Vanished) -> Option<f64> {
    let done_within = |seconds| {
        let seen = vanished.departures(seconds);
        Done { jobs: seen.jobs, seconds: seen.seconds }
    };
    (done_within(MINUTE_S).seconds >= MINUTE_S).then(|| highest_rate(done_within))
}

pub(super) fn done_on_record<'a>(
    attempts: &Attempts,
    ends: &Sums,
    types: impl Iterator<Item = &'a EndsOfType> + Clone,
) -> f64 {
    highest_rate(|seconds| {
        let seconds = attempts.reach_s.map_or(seconds, |reach_s| reach_s.min(seconds));
        Done { jobs: ends.succeeded_among(types.clone(), seconds) as f64, seconds }
    })
}

/// Jobs per second that get done in the whole table, at most. `None` if nothing limits that.
pub(super) fn most_done(sample: &Sample, ends: &Sums, by_ids: Option<f64>) -> Option<f64> {
    let Some(attempts) = whole_record(sample) else { return by_ids };
    let recorded = done_on_record(attempts, ends, ends.types().iter());
    if attempts.is_whole {
        return Some(recorded);
    }
    Some(recorded.max(by_ids.or(sample.flow.done.current().copied())?))
}

/// Jobs per second that get done, without those that flow past the first in line.
fn done_in_turn(sample: &Sample, front: &Front, ends: &Sums, has_seen_them_go: bool) -> f64 {
    let Some(due_by) = front.due.map(|due| due + TimeDelta::seconds(1)) else { return 0.0 };
    if let Some(attempts) = sample.activity.attempts.current().filter(|attempts| attempts.has_successes) {
        let due_by = if front.is_overtaken { due_by } else { sample.taken_at };
        return recorded_rate(attempts, ends, ends.types().iter(), due_by);
    }
    let rate = rate_of_runs(sample.leases.current().into_iter().flatten(), due_by, sample.taken_at);
    let are_in_turn = has_seen_them_go && !front.is_overtaken;
    if are_in_turn { rate.max(sample.flow.done.current().copied().unwrap_or(0.0)) } else { rate }
}

/// Successes per second among the jobs of these types that had become due by then.
pub(super) fn recorded_rate<'a>(
    attempts: &Attempts,
    ends: &Sums,
    types: impl Iterator<Item = &'a EndsOfType> + Clone,
    due_by: DateTime<Utc>,
) -> f64 {
    let mut rate: f64 = 0.0;
    for seconds in [MINUTE_S, STOPPED_AFTER_S] {
        let seconds = attempts.reach_s.unwrap_or(seconds).clamp(1.0, seconds);
        let jobs: u64 = types.clone().map(|of| ends.succeeded_of_due(of, seconds, due_by)).sum();
        rate = rate.max(jobs as f64 / seconds);
    }
    rate
}

/// The same by the running jobs. On average, a look finds a run halfway through.
pub(super) fn rate_of_runs<'a>(
    leases: impl Iterator<Item = &'a Lease>,
    due_by: DateTime<Utc>,
    now: DateTime<Utc>,
) -> f64 {
    let mut rate = 0.0;
    for lease in leases {
        if let Some(since) = lease.since
            && lease.run.due.is_some_and(|due| due <= due_by)
            && lease.attempts <= Some(FRESH_ATTEMPTS)
            && !lease.is_expired(now)
        {
            rate += 0.5 / (now - since).as_seconds_f64().max(FIRST_SAMPLES_S);
        }
    }
    rate
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Reading;

    /// A look of 6 s at a table that deletes its jobs. Two a second get done, and as many happen to arrive, though one is usual.
    fn rate_after_a_look(is_overtaken: bool) -> Option<f64> {
        let mut shrinking = Shrinking::default();
        let mut rate = None;
        for second in 0..=6 {
            let now = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut sample = Sample { taken_at: now, ..Sample::default() };
            sample.counts.ready = Reading::exact(2_000, now);
            sample.flow.done = Reading::estimate(2.0, now);
            sample.activity.became_due = Reading::exact(1.0, now);
            let front = Front { has_any_left: second > 0, is_overtaken, due: Some(now) };
            rate = shrinking.update(&sample, &front, &Sums::default(), None);
        }
        rate
    }

    #[test]
    fn the_example() {
        let rate = rate_after_a_look(false).unwrap();
        assert!((1.0..1.2).contains(&rate), "{rate}");
    }

    /// The rate at the last of these counts, which come each second.
    fn rate_after(counts: impl Iterator<Item = u64>) -> Option<f64> {
        let mut shrinking = Shrinking::default();
        let mut rate = None;
        for (second, ready) in (0..).zip(counts) {
            let now = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut sample = Sample { taken_at: now, ..Sample::default() };
            sample.counts.ready = Reading::exact(ready, now);
            let front = Front { has_any_left: true, is_overtaken: false, due: Some(now) };
            rate = shrinking.update(&sample, &front, &Sums::default(), None);
        }
        rate
    }

    #[test]
    fn a_flood_has_its_rate_within_seconds_but_a_backlog_that_grows_in_waves_has_none() {
        let calm = (0..100).map(|second| 3 + second % 2);
        let flood = (0..6).map(|second| 5_000 - 100 * second);
        assert_eq!(rate_after(calm.chain(flood)), Some(100.0));
        // Every 20 s, 1,000 jobs arrive and 200 get done.
        let waves = (0..200).map(|second| 1_000 * (1 + second / 20) - 10 * second);
        assert_eq!(rate_after(waves), None);
    }

    #[test]
    fn postponed_jobs_are_no_pace() {
        let mut shrinking = Shrinking::default();
        let mut rate = None;
        for second in 0..150 {
            let now = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let postponed = if second < 120 { 0 } else { 10_000 };
            let mut sample = Sample { taken_at: now, ..Sample::default() };
            sample.counts.ready = Reading::exact(15_000 - postponed - 4 * second as u64, now);
            sample.counts.scheduled = Reading::exact(postponed, now);
            let front = Front { has_any_left: true, is_overtaken: false, due: Some(now) };
            rate = shrinking.update(&sample, &front, &Sums::default(), None);
        }
        assert_eq!(rate, Some(4.0));
    }

    #[test]
    fn jobs_that_flow_past_the_backlog_do_not_shrink_it() {
        assert_eq!(rate_after_a_look(true), None);
    }
}

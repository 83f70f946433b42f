//! Follows how work moves from sample to sample. It's all that's known where a library deletes finished jobs.

use std::collections::{HashSet, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use crate::model::{Pace, Quality, Reading, Sample};

/// Pauses are forgotten after this time.
const MEMORY: TimeDelta = TimeDelta::minutes(30);
/// The usual pause is known once work has moved in this many samples.
const MOVES: u64 = 5;
/// Samples that are this many seconds apart count twice for that.
const FAR_APART_S: f64 = 4.0;
/// Workers that drain a backlog take a job within this many seconds.
const NO_BACKLOG_S: f64 = 3.0;
/// Tolerance for two measurements of one job's age, in seconds.
const SAME: f64 = 0.2;

/// The parts of a sample that the next one is compared with.
struct Moment {
    at: DateTime<Utc>,
    oldest_s: Option<f64>,
    /// Whether an older job may exist, so that a change of the age needn't mean that a job was claimed.
    is_age_bound: bool,
    ready: Option<u64>,
    has_exact_counts: bool,
    /// Id and token of each lease.
    leases: HashSet<(String, String)>,
    has_all_leases: bool,
}

impl Moment {
    fn of(sample: &Sample) -> Self {
        let c = &sample.counts;
        let exact =
            |count: &Reading<u64>| count.current().copied().filter(|_| count.quality() == Quality::Exact);
        let counts = [&c.ready, &c.scheduled, &c.running, &c.failed].into_iter();
        let leases = sample
            .leases
            .current()
            .into_iter()
            .flatten()
            .map(|lease| (lease.id.clone(), lease.token.clone()));
        Self {
            at: sample.taken_at,
            oldest_s: sample.vitals.oldest_ready.current().copied().flatten(),
            ready: exact(&c.ready),
            is_age_bound: sample.vitals.oldest_ready.is_bound() && sample.survey.is_some(),
            has_exact_counts: counts
                .chain(c.optional().map(|(_, count)| count))
                .all(|count| exact(count).is_some()),
            leases: leases.collect(),
            has_all_leases: sample.has_all_leases() && !sample.leases.is_bound(),
        }
    }
}

#[derive(Default)]
pub(super) struct PaceWatch {
    before: Option<Moment>,
    since: DateTime<Utc>,
    last_progress: Option<DateTime<Utc>>,
    moves: u64,
    pauses: Longest,
    /// Since when the oldest ready job has been the same.
    head_since: Option<DateTime<Utc>>,
    overtaken: Longest,
}

/// Times in seconds that no later one has exceeded, so the first is the longest within [`MEMORY`].
#[derive(Default)]
struct Longest(VecDeque<(DateTime<Utc>, f64)>);

impl Longest {
    fn add(&mut self, seconds: f64, at: DateTime<Utc>) {
        self.0.retain(|(then, earlier)| *earlier > seconds && at - *then < MEMORY);
        self.0.push_back((at, seconds));
    }

    fn at(&self, now: DateTime<Utc>) -> Option<f64> {
        self.0.iter().find(|(then, _)| now - *then < MEMORY).map(|(_, seconds)| *seconds)
    }
}

impl PaceWatch {
    /// Call it before the table's rates replace the counted ones.
    pub(super) fn update(&mut self, sample: &Sample) -> Pace {
        let now = Moment::of(sample);
        let longest_gap = sample.cost.interval_ms as f64 / 1e3 * 3.0 + 30.0;
        let is_read = sample.vitals.oldest_ready.is_current();
        let before = self.before.take().filter(|before| {
            is_read && (0.0..=longest_gap).contains(&(now.at - before.at).as_seconds_f64())
        });
        match before {
            Some(before) => self.compare(&before, &now, sample),
            // Anything may have happened while the table couldn't be read.
            None => (self.since, self.last_progress) = (now.at, None),
        }
        self.before = is_read.then_some(now);
        self.with_table(sample)
    }

    fn compare(&mut self, before: &Moment, now: &Moment, sample: &Sample) {
        let seconds = (now.at - before.at).as_seconds_f64();
        // A busy server measures the age well after the sample's time. With the same jobs, the age only has to grow.
        let has_same_jobs =
            now.ready.is_some() && now.ready == before.ready && sample.flow.arrived.current() == Some(&0.0);
        let least_growth = if has_same_jobs { 0.0 } else { seconds - SAME };
        let head_moved = !now.is_age_bound
            && before.oldest_s.is_some_and(|was| now.oldest_s.is_none_or(|is| is < was + least_growth));
        self.follow_head(before, head_moved);
        let survey = sample.survey.as_ref();
        let is_on_record =
            sample.activity.attempts.current().is_some_and(|all| all.has_successes && all.is_whole);
        let any_ended = !is_on_record
            && sample.activity.turnover.is_some_and(|turnover| turnover.has_any_left)
            || survey.is_some_and(|survey| survey.last_finish == Some(now.at));
        // Leases enter and leave a partial list while their jobs run.
        let is_whole = before.has_all_leases && now.has_all_leases;
        let any_started = is_whole && !now.leases.is_subset(&before.leases);
        if !(head_moved || any_ended || any_started) {
            if !now.has_exact_counts && survey.is_some_and(|survey| survey.last_change == Some(now.at)) {
                // Rows change on pages that weren't read, so jobs may be getting done.
                self.since = now.at;
            }
            return;
        }
        let quiet = (before.at - self.last_progress.unwrap_or(self.since)).as_seconds_f64();
        // A pause that began before pgwake looked may be as long as the oldest job's wait.
        let began_earlier = self.last_progress.is_none() && quiet >= NO_BACKLOG_S;
        let pause =
            before.oldest_s.map_or(0.0, |oldest| if began_earlier { oldest } else { oldest.min(quiet) });
        let pause = if head_moved || any_started { pause.ceil() } else { 0.0 };
        self.pauses.add(pause, now.at);
        self.last_progress = Some(now.at);
        self.moves += if seconds >= FAR_APART_S { 2 } else { 1 };
    }

    /// Notes the wait of the oldest job when it starts, if other jobs got done while it was first in line.
    fn follow_head(&mut self, before: &Moment, has_moved: bool) {
        let Some(waited) = before.oldest_s else {
            self.head_since = None;
            return;
        };
        let since = *self.head_since.get_or_insert(before.at);
        if !has_moved {
            return;
        }
        self.head_since = None;
        if self.last_progress.is_some_and(|last| (last - since).as_seconds_f64() >= NO_BACKLOG_S) {
            self.overtaken.add(waited.ceil(), before.at);
        }
    }

    /// Adds what the table itself says.
    fn with_table(&self, sample: &Sample) -> Pace {
        let reading = &sample.activity.attempts;
        let attempts = reading.current();
        let ago = |seconds: f64| {
            reading.at()?.checked_sub_signed(TimeDelta::try_milliseconds((seconds * 1e3) as i64)?)
        };
        let ends = attempts.into_iter().flat_map(|attempts| attempts.all.last_end_s()).filter_map(ago);
        let starts = sample.leases.current().into_iter().flatten().filter_map(|lease| lease.since);
        // In a large table, the newest rows may be far from those that finish.
        let on_record = attempts
            .filter(|attempts| attempts.has_successes && (attempts.is_whole || sample.survey.is_none()));
        let pause = self.pauses.at(sample.taken_at);
        let pause = pause.filter(|longest| self.moves >= MOVES || *longest >= MOVES as f64);
        let pauses = pause.into_iter().chain(on_record.and_then(|attempts| attempts.longest_pause_s));
        Pace {
            known_since: on_record.is_none().then_some(self.since),
            last_progress: ends
                .chain(starts)
                .chain(self.last_progress)
                .filter(|at| *at <= sample.taken_at + MEMORY)
                .max(),
            longest_pause_s: pauses.max_by(f64::total_cmp),
            longest_overtaken_s: self.overtaken.at(sample.taken_at),
            runs: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Turnover;

    /// Follows a queue in which a job arrives each second, and a worker empties it every `poll` seconds until `stops`.
    fn follow(poll: i64, stops: i64, seconds: i64) -> Pace {
        let (mut watch, mut pace, mut waiting) = (PaceWatch::default(), Pace::default(), 0);
        for second in 0..=seconds {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            waiting = if second % poll == 0 && second <= stops { 0 } else { waiting + 1 };
            let mut sample = Sample::empty("jobs", at);
            let c = &mut sample.counts;
            [&mut c.scheduled, &mut c.running, &mut c.failed]
                .into_iter()
                .for_each(|n| *n = Reading::exact(0, at));
            c.ready = Reading::exact(waiting, at);
            sample.activity.turnover = Some(Turnover { has_any_left: waiting == 0, ..Turnover::default() });
            sample.flow.arrived = Reading::estimate(1.0, at);
            sample.vitals.oldest_ready = Reading::exact((waiting > 0).then_some(waiting as f64), at);
            pace = watch.update(&sample);
        }
        pace
    }

    #[test]
    fn the_longest_pause_is_the_time_between_polls() {
        assert_eq!(follow(1, 99, 20).longest_pause_s, Some(0.0));
        assert_eq!(follow(30, 99, 29).longest_pause_s, None, "no poll was seen yet");
        assert_eq!(follow(30, 99, 40).longest_pause_s, Some(29.0));
    }

    #[test]
    fn a_backlog_that_was_there_at_the_start_is_no_pause() {
        let mut watch = PaceWatch::default();
        let paces = (0..8).map(|second| {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut sample = Sample::empty("jobs", at);
            sample.vitals.oldest_ready = Reading::exact(Some(40.0), at);
            watch.update(&sample)
        });
        assert_eq!(paces.collect::<Vec<_>>()[7].longest_pause_s, Some(0.0));
    }

    #[test]
    fn an_age_that_was_measured_late_is_no_progress() {
        let mut watch = PaceWatch::default();
        for (second, oldest_s) in [(0, 40.6), (1, 41.0)] {
            let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(second);
            let mut sample = Sample::empty("jobs", at);
            sample.counts.ready = Reading::exact(5, at);
            sample.flow.arrived = Reading::estimate(0.0, at);
            sample.vitals.oldest_ready = Reading::exact(Some(oldest_s), at);
            assert_eq!(watch.update(&sample).last_progress, None);
        }
    }

    #[test]
    fn a_growing_backlog_is_no_progress() {
        let pace = follow(1, 10, 30);
        assert_eq!(pace.last_progress, Some(DateTime::UNIX_EPOCH + TimeDelta::seconds(10)));
        assert_eq!(pace.longest_pause_s, Some(0.0), "a pause counts once it has ended");
    }
}

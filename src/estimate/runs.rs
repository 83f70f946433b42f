//! How long do jobs run, if the table keeps no finished job to ask?
//!
//! 1. Each lease is followed from sample to sample. If its row has no start, it's dated by the first sample that has it.
//! 2. A lease that's gone is a run that has ended. The longest of the last 30 minutes is the usual time of its type.
//! 3. Some ends teach nothing: the lease had expired, its worker was dead, the job came back, or the run seemed stuck and may have
//!    been released. Such long runs become usual only if they follow each other.
//! 4. A new lease for a job whose last one expired is a *takeover*, so the job may run twice.
//!
//! Example: among jobs of 1 s, one runs for 12 s, so 12 s are usual. One that runs for 40 s seems stuck, and 1 s stays usual.

use std::collections::{BTreeMap, HashMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use super::holder_starts::HolderStarts;
use super::pace::oldest_in_turn_s;
use super::slowdown::Slowdown;
use super::wanted::GlimpsePace;
use crate::model::constants::{BESIDE_OTHERS_S, FAR_LONGER, JUST_NOW_S, MISSING_IDS, SEEN_RUNS, WAITS_S};
use crate::model::{Lease, OnFailure, Rescuer, Sample, SeenRuns, WorkerRows};
use crate::queue::FirstJob;

/// A type's runs are forgotten once none has ended for this time.
const MEMORY: TimeDelta = TimeDelta::minutes(30);
const MAX_TYPES: usize = 200;
/// Runs of more seconds than this are kept one by one, because they may turn out to have been released.
const SHORT_S: f64 = 10.0;
/// No shorter run seems stuck.
const SHORTEST_STUCK_S: f64 = 15.0;
const MAX_LONGER_RUNS: usize = 200;
/// A run that had lasted this long when pgwake arrived may have been stuck all along.
const OLD_AT_ARRIVAL: TimeDelta = TimeDelta::minutes(5);
/// A library hands a job out again within this time after its lease has ended. Later, a person probably did.
const RESCUED_WITHIN: TimeDelta = TimeDelta::seconds(150);
/// With this many leases, the samples catch enough runs.
pub(crate) const MOST_GLIMPSED: usize = 50;
/// Within this time, a new watcher reads the leases `FIRST_GLIMPSES` times between samples that are `FAR_APART_MS` apart or more.
const NEW_WATCHER: TimeDelta = TimeDelta::minutes(5);
const FIRST_GLIMPSES: u64 = 150;
const FAR_APART_MS: u64 = 2_000;
const MAX_LAPSED: usize = 1_000;
/// A lease that would have ended this soon after it was last seen has probably expired.
const MOMENT: TimeDelta = TimeDelta::seconds(2);
/// A release is noted this long after its first commit, at most.
const RELEASE_TAKES: TimeDelta = TimeDelta::seconds(5);

/// A lease as it was last seen.
struct Run {
    lease: Lease,
    /// Whether its worker is known to be gone.
    is_orphaned: bool,
    seen_at: DateTime<Utc>,
}

impl Run {
    fn seconds(&self) -> f64 {
        self.lease.known_run_s(self.seen_at).unwrap_or(0.0).max(0.0)
    }

    fn has_lapsed(&self, now: DateTime<Utc>) -> bool {
        self.lease.is_expired(now.min(self.seen_at + MOMENT))
    }

    /// A job that blocks its worker stops the heartbeat, too. But only a worker that dies ends its sessions.
    fn may_have_left(&self, sample: &Sample) -> bool {
        sample.last_session_end().is_some_and(|at| Some(at) >= self.lease.known_start())
    }

    /// Whether this run may still go on, now that its job has another lease.
    fn may_go_on(&self, next: &Lease, sample: &Sample) -> bool {
        let ways = &sample.ways;
        // pgwake's worker stops a handler before its lease ends.
        let is_own = sample.workers.value().into_iter().flatten().any(|w| w.name == self.lease.holder);
        let is_dead = self.is_orphaned || ways.leases_follow_heartbeats() && self.may_have_left(sample);
        let is_by_hand = ways.rescue.as_ref().is_some_and(|rescue| rescue.by == Rescuer::Nobody);
        let is_late = self.lease.is_expired(sample.taken_at - RESCUED_WITHIN);
        if !ways.is_foreign || is_own || is_dead || is_by_hand || is_late {
            return false;
        }
        // Samples that are far apart miss the last moments of a lease.
        let gap = next.since.zip(self.lease.expires).map(|(start, end)| start - end);
        // Without a start to go by, a job that had failed in those moments would have a new due time.
        let shows_no_failure = ways.on_failure() == OnFailure::Waits
            || next.since.is_none() && next.run.due == self.lease.run.due;
        let follows_expiry = gap.is_some_and(|gap| (TimeDelta::zero()..=MOMENT).contains(&gap))
            || shows_no_failure && self.lease.is_expired(sample.taken_at);
        follows_expiry || self.has_lapsed(sample.taken_at) || ways.on_failure() == OnFailure::Replaces
    }
}

/// A run that was seen, and has ended within its lease.
pub(super) struct EndedRun {
    pub id: String,
    pub job_type: String,
    pub began: DateTime<Utc>,
    pub last_seen: DateTime<Utc>,
    /// About what share of such runs the samples catch. Without a start, it's the most that they can catch.
    pub seen_share: f64,
    /// The chance that the samples alone would have caught it. It's 1 unless the leases were read between them, too.
    pub weight: f64,
    /// Whether it was too long to be missed.
    pub is_long: bool,
    pub is_retry: bool,
}

impl EndedRun {
    fn new(run: &Run, sample: &Sample, glimpses: u32) -> Self {
        let gap_s =
            (sample.taken_at - run.seen_at).as_seconds_f64().max(sample.cost.interval_ms as f64 / 1e3);
        // On average, a sample finds a run halfway through.
        let share = (run.seconds() * 2.0 / gap_s).min(1.0);
        Self {
            id: run.lease.id.clone(),
            job_type: run.lease.job_type.clone(),
            began: run.lease.known_start().unwrap_or(run.seen_at),
            last_seen: run.seen_at,
            seen_share: if run.lease.since.is_some() { share } else { 1.0 },
            weight: share.max(1.0 / f64::from(glimpses + 1)),
            is_long: run.seconds() >= gap_s,
            is_retry: run.lease.attempts > Some(1),
        }
    }
}

struct LongerRun {
    id: String,
    attempts: Option<i64>,
    seconds: f64,
    ended_at: DateTime<Utc>,
    /// Whether it says what's usual.
    counts: bool,
}

#[derive(Default)]
struct TypeRuns {
    short_runs: u64,
    longest_short_s: f64,
    longer: VecDeque<LongerRun>,
    last: DateTime<Utc>,
    slowdown: Slowdown,
}

impl TypeRuns {
    fn add(&mut self, run: &Run, is_doubtful: bool) {
        let seconds = run.seconds().ceil().max(1.0);
        if seconds <= SHORT_S && !is_doubtful {
            self.short_runs += 1;
            self.longest_short_s = self.longest_short_s.max(seconds);
            return;
        }
        // A release looks like an end. So a run that seemed stuck counts only if a similar one had ended before it began.
        let has_precedent = self.longer.iter().any(|earlier| {
            Some(earlier.ended_at - MOMENT) <= run.lease.known_start() && earlier.seconds * 2.0 >= seconds
        });
        if self.longer.len() >= MAX_LONGER_RUNS {
            self.longer.pop_front();
        }
        self.longer.push_back(LongerRun {
            id: run.lease.id.clone(),
            attempts: run.lease.attempts,
            seconds,
            ended_at: run.seen_at,
            counts: !is_doubtful || has_precedent,
        });
    }

    fn summary(&self, job_type: &str) -> Option<SeenRuns> {
        let longer = self.longer.iter().filter(|run| run.counts).map(|run| run.seconds);
        let runs = self.short_runs + longer.clone().count() as u64;
        let longest_s = longer.fold(self.longest_short_s, f64::max);
        (runs > 0).then(|| SeenRuns {
            job_type: job_type.to_owned(),
            runs,
            longest_s,
            last: self.last,
            slowed: self.slowdown.slowed(),
        })
    }
}

#[derive(Default)]
pub(super) struct RunWatch {
    arrived_at: Option<DateTime<Utc>>,
    /// Whether `running` has all leases of the last sample. Leases enter and leave a partial list while their jobs run.
    was_whole: bool,
    /// By the job's id.
    running: HashMap<String, Run>,
    /// Runs whose leases expired lately, and whose jobs haven't been claimed again.
    lapsed: HashMap<String, Run>,
    /// Runs that began after the last sample, by the job's id.
    glimpsed: HashMap<String, Run>,
    /// How often the leases were read since the last sample.
    glimpses: u32,
    /// The same since pgwake arrived.
    all_glimpses: u64,
    types: BTreeMap<String, TypeRuns>,
    starts: HolderStarts,
    /// When a person last released leases.
    released_at: Option<DateTime<Utc>>,
    /// When runs last ended together with one that seemed stuck, or whose job waits again.
    put_back_at: Option<DateTime<Utc>>,
    /// Since the sample before.
    pub ended: Vec<EndedRun>,
}

impl RunWatch {
    /// Adds what's known from earlier samples to the leases and the pace of this one.
    pub(super) fn update(&mut self, sample: &mut Sample) {
        if sample.has_earlier_leases() {
            for lease in sample.leases.current_mut().into_iter().flatten() {
                if let Some(known) = self.running.get(&lease.id) {
                    lease.clone_from(&known.lease);
                }
            }
        } else {
            self.add_leases(sample);
        }
        if let Some(pace) = &mut sample.activity.pace {
            pace.runs = self.types.iter().filter_map(|(name, runs)| runs.summary(name)).collect();
        }
    }

    /// Goes through an earlier watcher's sample. That one may have seen more runs: before these samples, or between two.
    pub(super) fn resume(&mut self, sample: &Sample) {
        let is_first = self.arrived_at.is_none();
        if !sample.has_earlier_leases() {
            self.add_leases(&mut sample.clone());
        }
        for lease in sample.leases.current().into_iter().flatten() {
            if let Some(run) = self.running.get_mut(&lease.id) {
                run.lease.run = lease.run;
            }
        }
        for seen in sample.activity.pace.iter().flat_map(|pace| &pace.runs).take(MAX_TYPES) {
            let runs = self.types.entry(seen.job_type.clone()).or_default();
            let own = runs.summary(&seen.job_type).map_or(0, |own| own.runs);
            if is_first || seen.longest_s <= SHORT_S {
                runs.longest_short_s = runs.longest_short_s.max(seen.longest_s);
                runs.short_runs += seen.runs.saturating_sub(own);
            }
            runs.last = runs.last.max(seen.last);
        }
    }

    fn add_leases(&mut self, sample: &mut Sample) {
        let now = sample.taken_at;
        let is_whole = sample.leases.is_current()
            && sample.has_all_leases()
            && !sample.leases.is_bound()
            && !sample.activity.are_leases_cut;
        if sample.leases.is_current() {
            sample.leases = sample.leases.map(|leases| self.follow(leases, sample, is_whole));
            self.arrived_at.get_or_insert(now);
        }
        self.starts.update(sample, is_whole);
        self.was_whole = is_whole;
        self.glimpsed.clear();
        self.glimpses = 0;
        self.lapsed.retain(|_, run| now - run.seen_at < RESCUED_WITHIN);
        self.types.retain(|_, runs| now - runs.last < MEMORY);
        self.remember(sample);
    }

    /// How often to read the leases until the next sample, where jobs come and go and leave no record of their runs.
    pub(super) fn wanted_glimpses(&self, sample: &Sample) -> Option<GlimpsePace> {
        let activity = &sample.activity;
        let is_on_record =
            activity.attempts.value().is_some_and(|all| all.types.iter().any(|of| of.runs > 0));
        let is_costly = self.running.len() >= MOST_GLIMPSED
            || sample.survey.is_some()
            || sample.evidence.old_snapshot.current().is_some_and(Option::is_some);
        let has_moved =
            activity.pace.as_ref().is_some_and(|pace| pace.last_progress >= Some(sample.taken_at));
        let is_busy = has_moved || sample.flow.arrived.current() > Some(&0.0);
        if !sample.ways.is_foreign || !self.was_whole || is_on_record || is_costly || !is_busy {
            return None;
        }
        if self.has_uncompared_run(sample) {
            return Some(GlimpsePace::Dense);
        }
        let is_new = self.all_glimpses < FIRST_GLIMPSES
            && self.arrived_at.is_some_and(|at| sample.taken_at - at < NEW_WATCHER);
        let deletes_successes = activity.attempts.current().is_some_and(|all| !all.has_successes);
        (is_new && deletes_successes && sample.cost.interval_ms >= FAR_APART_MS)
            .then_some(GlimpsePace::Spread)
    }

    /// Whether a job lasts, and nothing says how long its type takes.
    fn has_uncompared_run(&self, sample: &Sample) -> bool {
        self.running.values().any(|run| {
            let job_type = run.lease.job_type.as_str();
            let seen = self.types.get(job_type).and_then(|runs| runs.summary(job_type));
            let has_limit =
                run.lease.run.timeout_s.is_some() || seen.is_some_and(|seen| seen.runs >= SEEN_RUNS);
            run.seconds() >= WAITS_S && !has_limit && !run.lease.is_expired(sample.taken_at)
        })
    }

    /// The leases that vanished then weren't taken over. A sample may already have seen their jobs start again.
    pub(super) fn add_release(&mut self, at: DateTime<Utc>) {
        self.released_at = Some(at);
        for run in self.running.values_mut() {
            if run.lease.known_start().is_some_and(|start| start >= at - RELEASE_TAKES) {
                run.lease.run.taken_over_after_s = None;
                run.lease.run.is_taken_over_again = false;
            }
        }
    }

    /// Takes the first waiting jobs of a sample, before [`RunWatch::update`] does the rest.
    pub(super) fn add_waiting(&mut self, jobs: &[FirstJob], at: DateTime<Utc>) {
        if jobs.iter().any(|job| self.running.contains_key(&job.id)) {
            self.put_back_at = Some(at);
        }
    }

    /// When a person last released leases.
    pub(super) fn released_at(&self) -> Option<DateTime<Utc>> {
        self.released_at
    }

    /// The last time at which runs may have ended because somebody released them, or their worker crashed.
    pub(super) fn last_release(&self) -> Option<DateTime<Utc>> {
        self.released_at.max(self.put_back_at)
    }

    /// Whether a person has released leases since this one was last seen.
    fn is_released(&self, run: &Run) -> bool {
        self.released_at.is_some_and(|at| at + MOMENT >= run.seen_at)
    }

    /// Takes leases that were read between two samples. The next sample shows which of them have ended.
    pub(super) fn add_glimpse(&mut self, leases: Vec<Lease>, at: DateTime<Utc>) {
        self.glimpses += 1;
        self.all_glimpses += 1;
        for mut lease in leases {
            if self.running.contains_key(&lease.id) || self.lapsed.contains_key(&lease.id) {
                continue;
            }
            lease.run.first_seen = Some(at);
            lease.run.is_start_seen = true;
            self.starts.add(&lease);
            if let Some(run) = self.glimpsed.get_mut(&lease.id)
                && run.lease.is_same_run(&lease)
            {
                run.seen_at = at;
            } else {
                self.glimpsed.insert(lease.id.clone(), Run { lease, is_orphaned: false, seen_at: at });
            }
        }
    }

    fn follow(&mut self, leases: &[Lease], sample: &Sample, is_whole: bool) -> Vec<Lease> {
        let mut before = std::mem::take(&mut self.running);
        let mut leases = leases.to_vec();
        for lease in &mut leases {
            self.glimpsed.remove(&lease.id);
            match before.remove(&lease.id).or_else(|| self.lapsed.remove(&lease.id)) {
                Some(Run { lease: same, .. }) if same.is_same_run(lease) => {
                    lease.run.first_seen = same.run.first_seen;
                    lease.run.is_start_seen = same.run.is_start_seen;
                    lease.run.taken_over_after_s = same.run.taken_over_after_s;
                    lease.run.is_taken_over_again = same.run.is_taken_over_again;
                }
                earlier => self.begin(lease, earlier, sample),
            }
        }
        if is_whole && self.was_whole {
            before.extend(self.glimpsed.drain());
            // Younger runs that end together with a stuck one were probably released with it.
            let is_release = before.values().any(|run| self.seems_stuck(run, sample));
            if is_release {
                self.put_back_at = Some(sample.taken_at);
            }
            // The order says which runs of a type were its last, so it mustn't be that of a hash.
            let mut ended: Vec<Run> = before.into_values().collect();
            ended.sort_by(|a, b| {
                (a.lease.known_start(), &a.lease.id).cmp(&(b.lease.known_start(), &b.lease.id))
            });
            for run in ended {
                self.end(run, is_release, sample);
            }
        }
        leases
    }

    fn begin(&mut self, lease: &mut Lease, earlier: Option<Run>, sample: &Sample) {
        if lease.since.is_none() {
            lease.run.first_seen = Some(sample.taken_at);
            lease.run.is_start_seen = self.was_whole || earlier.is_some();
        }
        if let Some(earlier) = earlier
            && !self.is_released(&earlier)
            && earlier.may_go_on(lease, sample)
        {
            lease.run.taken_over_after_s = earlier.lease.known_run_s(sample.taken_at);
            lease.run.is_taken_over_again =
                earlier.lease.run.taken_over_after_s.is_some() && earlier.lease.is_expired(sample.taken_at);
        }
        // The job is back for another attempt, so its last run didn't get it done.
        if let Some(runs) = self.types.get_mut(&lease.job_type) {
            runs.longer.retain(|run| run.id != lease.id || run.attempts >= lease.attempts);
        }
    }

    fn end(&mut self, run: Run, is_release: bool, sample: &Sample) {
        let now = sample.taken_at;
        if run.has_lapsed(now) {
            if self.lapsed.len() < MAX_LAPSED {
                self.lapsed.insert(run.lease.id.clone(), run);
            }
            return;
        }
        let longest_gap_s = sample.cost.interval_ms as f64 / 1e3 * 3.0 + 30.0;
        let is_end_seen = (0.0..=longest_gap_s).contains(&(now - run.seen_at).as_seconds_f64());
        let has_room = self.types.len() < MAX_TYPES || self.types.contains_key(&run.lease.job_type);
        if run.is_orphaned || !is_end_seen || !has_room {
            return;
        }
        if !self.is_released(&run) {
            self.ended.push(EndedRun::new(&run, sample, self.glimpses));
        }
        let runs = self.types.entry(run.lease.job_type.clone()).or_default();
        runs.last = now;
        // Its length is unknown.
        if run.lease.since.is_none() && !run.lease.run.is_start_seen {
            return;
        }
        let was_old =
            run.lease.since.zip(self.arrived_at).is_some_and(|(since, at)| at - since > OLD_AT_ARRIVAL);
        runs.slowdown.gap_s = (now - run.seen_at).as_seconds_f64();
        runs.slowdown.add(run.seconds(), run.seen_at, oldest_in_turn_s(sample) > Some(JUST_NOW_S));
        runs.add(&run, was_old || is_release);
    }

    /// Whether it took far longer than any run of its type before, or than the user or its row allows.
    fn seems_stuck(&self, run: &Run, sample: &Sample) -> bool {
        let job_type = run.lease.job_type.as_str();
        let recorded =
            sample.activity.attempts.value().and_then(|all| all.of_type(job_type)?.longest_run_s);
        let seen =
            self.types.get(job_type).and_then(|runs| runs.summary(job_type)).map(|seen| seen.longest_s);
        let longest_s = recorded.into_iter().chain(seen).max_by(f64::total_cmp);
        let by_past_s =
            longest_s.map_or(BESIDE_OTHERS_S, |seconds| (seconds * FAR_LONGER).max(SHORTEST_STUCK_S));
        let allowed_s =
            sample.ways.limit(Some(job_type), |own| own.longest_run_s).or(run.lease.run.timeout_s);
        run.seconds() > allowed_s.unwrap_or(by_past_s)
    }

    fn remember(&mut self, sample: &Sample) {
        let Some(leases) = sample.leases.current().filter(|leases| !leases.is_empty()) else { return };
        let rows = WorkerRows::of(sample);
        for lease in leases {
            let is_orphaned = lease.run.has_lost_lock || rows.is_dead(&lease.holder);
            self.running.insert(
                lease.id.clone(),
                Run { lease: lease.clone(), is_orphaned, seen_at: sample.taken_at },
            );
        }
    }
}

/// Marks the leases after whose jobs many others have come and gone. `last_id` is the value of the ids' sequence.
pub(super) fn mark_overtaken(sample: &mut Sample, last_id: i64) {
    let Some(open) = sample.counts.open() else { return };
    let newest = last_id.saturating_sub(open + MISSING_IDS);
    for lease in sample.leases.current_mut().into_iter().flatten() {
        lease.run.is_overtaken = lease.id.parse::<i64>().is_ok_and(|id| id <= newest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Departure, Pace, Reading};

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    fn lease(id: i64, since: i64) -> Lease {
        Lease { id: id.to_string(), attempts: Some(1), since: Some(at(since)), ..Lease::default() }
    }

    /// The last sample of a queue in which a quick job runs each second, beside the leases that `others` gives.
    fn watch(seconds: i64, others: impl Fn(i64) -> Option<Lease>) -> Sample {
        let mut watch = RunWatch::default();
        let mut sample = Sample::empty("jobs", at(0));
        sample.ways.is_foreign = true;
        sample.activity.pace = Some(Pace::default());
        for second in 0..=seconds {
            let leases = others(second).into_iter().chain([lease(1_000 + second, second - 1)]);
            sample.taken_at = at(second);
            sample.leases = Reading::exact(leases.collect(), at(second));
            watch.update(&mut sample);
        }
        sample
    }

    fn longest_s(sample: Sample) -> f64 {
        sample.activity.pace.unwrap().runs[0].longest_s
    }

    #[test]
    fn the_example() {
        assert_eq!(longest_s(watch(20, |s| (s <= 12).then(|| lease(1, 0)))), 12.0);
        assert_eq!(longest_s(watch(50, |s| (s <= 40).then(|| lease(1, 0)))), 1.0);
    }

    #[test]
    fn a_job_that_a_person_has_released_is_not_taken_over() {
        // The lease expires at 10 s, and its job runs again from 30 s. A release is noted before or after that sample.
        for (noted_at, is_taken_over) in
            [(None, true), (Some(15), true), (Some(30), false), (Some(31), false)]
        {
            let mut watch = RunWatch::default();
            let mut sample = Sample::empty("jobs", at(0));
            sample.ways.is_foreign = true;
            for second in 0..35 {
                let held = match second {
                    ..30 => Lease { expires: Some(at(10)), ..lease(1, 0) },
                    _ => Lease { attempts: Some(2), ..lease(1, 30) },
                };
                if noted_at == Some(second) {
                    watch.add_release(at(second));
                }
                sample.taken_at = at(second);
                sample.leases = Reading::exact(vec![held], at(second));
                watch.update(&mut sample);
            }
            let run = &sample.leases.current().unwrap()[0].run;
            assert_eq!(run.taken_over_after_s.is_some(), is_taken_over, "{noted_at:?}");
        }
    }

    #[test]
    fn an_old_expired_or_repeated_run_is_not_usual() {
        assert_eq!(longest_s(watch(20, |s| (s == 0).then(|| lease(1, -600)))), 1.0);
        let expiring = Lease { expires: Some(at(12)), ..lease(1, 0) };
        assert_eq!(longest_s(watch(20, |s| (s <= 12).then(|| expiring.clone()))), 1.0);
        let released = watch(20, |s| match s {
            0..=12 => Some(lease(1, 0)),
            15 => Some(Lease { attempts: Some(2), ..lease(1, 15) }),
            _ => None,
        });
        assert_eq!(longest_s(released), 1.0);
    }

    #[test]
    fn distant_samples_see_takeovers() {
        let mut watch = RunWatch::default();
        let mut sample = Sample::empty("jobs", at(0));
        sample.ways.is_foreign = true;
        sample.activity.pace = Some(Pace::default());
        for second in (1..=61).step_by(5) {
            let start = second / 30 * 30;
            let hanging =
                Lease { attempts: Some(1 + second / 30), expires: Some(at(start + 30)), ..lease(0, start) };
            sample.taken_at = at(second);
            sample.leases = Reading::exact(vec![hanging], at(second));
            watch.update(&mut sample);
            let run = sample.leases.value().unwrap()[0].run;
            assert_eq!(run.taken_over_after_s.is_some(), second > 30);
            assert_eq!(run.is_taken_over_again, second > 60);
        }
    }

    #[test]
    fn without_starts_a_new_lease_is_a_takeover_unless_its_job_was_put_off() {
        for (due, is_taken_over) in [(0, true), (29, false)] {
            let mut watch = RunWatch::default();
            let mut sample = Sample::empty("jobs", at(0));
            sample.ways.is_foreign = true;
            for second in (1..=31).step_by(5) {
                let start = second / 30 * 30;
                let mut held =
                    Lease { token: start.to_string(), expires: Some(at(start + 30)), ..lease(1, 0) };
                held.since = None;
                held.run.due = Some(at(due.min(start)));
                sample.taken_at = at(second);
                sample.leases = Reading::exact(vec![held], at(second));
                watch.update(&mut sample);
            }
            assert_eq!(sample.leases.value().unwrap()[0].run.taken_over_after_s.is_some(), is_taken_over);
        }
    }

    #[test]
    fn a_missed_heartbeat_is_a_takeover_unless_a_worker_was_seen_to_leave() {
        for has_left in [false, true] {
            let mut watch = RunWatch::default();
            let mut sample = Sample::empty("jobs", at(0));
            sample.ways.is_foreign = true;
            sample.ways.rescue = Some(toml::from_str("by = 'claim'\nheartbeat = true").unwrap());
            sample
                .clients
                .departures
                .extend(has_left.then(|| Departure { at: at(5), ..Departure::default() }));
            for second in 6..35 {
                let start = second / 31 * 31;
                let held =
                    Lease { token: start.to_string(), expires: Some(at(start + 30)), ..lease(1, start) };
                sample.taken_at = at(second);
                sample.leases = Reading::exact(vec![held], at(second));
                watch.update(&mut sample);
            }
            assert_eq!(sample.leases.value().unwrap()[0].run.taken_over_after_s.is_none(), has_left);
        }
    }

    /// The runs that have ended between two samples 5 s apart, if these leases were read in each second between them.
    fn ended_between(glimpses: [Vec<Lease>; 4]) -> Vec<EndedRun> {
        let mut watch = RunWatch::default();
        let mut sample = Sample::empty("jobs", at(0));
        sample.cost.interval_ms = 5_000;
        sample.leases = Reading::exact(Vec::new(), at(0));
        watch.update(&mut sample);
        for (second, leases) in (1..).zip(glimpses) {
            watch.add_glimpse(leases, at(second));
        }
        sample.taken_at = at(5);
        sample.leases = Reading::exact(Vec::new(), at(5));
        watch.update(&mut sample);
        watch.ended
    }

    #[test]
    fn a_short_run_that_one_of_five_reads_has_caught_counts_a_fifth() {
        let long = || lease(2, 1);
        let ended = ended_between([vec![lease(1, 1)], vec![long()], vec![long()], vec![long()]]);
        assert_eq!(Vec::from_iter(ended.iter().map(|run| run.weight)), [0.2, 1.0]);
    }

    #[test]
    fn two_attempts_between_two_samples_are_not_one_long_run() {
        let retry = Lease { attempts: Some(2), ..lease(1, 4) };
        let ended = ended_between([vec![lease(1, 1)], Vec::new(), Vec::new(), vec![retry]]);
        assert_eq!(ended[0].began, at(4));
    }

    #[test]
    fn long_runs_that_follow_each_other_become_usual() {
        assert_eq!(longest_s(watch(90, |s| Some(lease(s / 40, s / 40 * 40)))), 39.0);
    }

    #[test]
    fn a_run_without_a_start_counts_from_its_first_sample() {
        let sample = watch(20, |s| (s >= 5).then(|| Lease { since: None, ..lease(1, 0) }));
        assert_eq!(sample.leases.value().unwrap()[0].known_run_s(at(20)), Some(15.0));
    }

    #[test]
    fn a_second_lease_is_a_takeover_only_after_an_expiry() {
        for (expires, after_s) in [(10, Some(13.0)), (99, None)] {
            let sample = watch(20, |s| match s {
                0..=9 => Some(Lease { expires: Some(at(expires)), ..lease(1, 0) }),
                10..=12 => None,
                _ => Some(Lease { attempts: Some(2), ..lease(1, 13) }),
            });
            assert_eq!(sample.leases.value().unwrap()[0].run.taken_over_after_s, after_s);
        }
    }
}

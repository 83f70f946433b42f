//! A service's pause while job after job fails. It tries one job at a time, so that an outage costs few attempts.
//!
//! Example: five mails fail, and the worker rests for 1 s. An invoice is tried at once, because no invoice has failed.
//! It fails, too. From then on, mails and invoices take turns, after rests of 1 s, 2 s, 4 s and so on.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const FIRST_REST: Duration = Duration::from_secs(1);
const LONGEST_REST: Duration = Duration::from_secs(60);
/// Each claim sends these ids.
const MOST_JOBS: usize = 1_000;
/// Types may be made of ids. Each of those would be tried at once.
const MOST_TYPES: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FailedRun {
    pub id: String,
    pub job_type: String,
    /// Whether another failure would be the job's last.
    pub is_at_risk: bool,
}

#[derive(Debug)]
struct FailedJob {
    run: FailedRun,
    failures: u32,
}

/// What a claim passes over.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Skipped {
    pub types: Vec<String>,
    pub ids: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sent {
    DuringRest,
    AfterRest,
}

#[derive(Debug)]
pub(crate) struct Outage {
    pub began: Instant,
    has_types: bool,
    jobs: Vec<FailedJob>,
    failed_types: BTreeSet<String>,
    /// The types that have had their turn in this round.
    round: BTreeSet<String>,
    rest: Duration,
    rest_until: Option<Instant>,
    /// How many claims in a row have found no job. Each passes over fewer than the one before.
    misses: usize,
    /// The claim that is in flight.
    sent: Option<Sent>,
    /// The job of the latest try.
    tried: Option<String>,
    pub tries: u64,
    pub failed_for_good: u64,
}

impl Outage {
    /// `runs` are the failures that have shown it.
    pub(crate) fn new(runs: Vec<FailedRun>, has_types: bool, now: Instant) -> Self {
        let mut outage = Self {
            began: now,
            has_types,
            jobs: Vec::new(),
            failed_types: BTreeSet::new(),
            round: BTreeSet::new(),
            rest: FIRST_REST,
            rest_until: Some(now + FIRST_REST),
            misses: 0,
            sent: None,
            tried: None,
            tries: 0,
            failed_for_good: 0,
        };
        for run in runs {
            outage.add_failure(run);
        }
        outage
    }

    pub(crate) fn rest_until(&self) -> Option<Instant> {
        self.rest_until
    }

    /// Ends the rest if it's over, and returns whether it was.
    pub(crate) fn wake(&mut self, now: Instant) -> bool {
        self.rest_until.take_if(|until| *until <= now).is_some()
    }

    pub(crate) fn allows_claim(&self) -> bool {
        self.rest_until.is_none() || self.has_types && self.failed_types.len() < MOST_TYPES
    }

    /// The claims for one try, the best first.
    fn claims(&self) -> Vec<Skipped> {
        if self.rest_until.is_some() {
            return vec![Skipped { types: self.failed_types.iter().cloned().collect(), ids: Vec::new() }];
        }
        let fewest = self.jobs.iter().filter(|job| !job.run.is_at_risk).map(|job| job.failures).min();
        let mut all = Vec::new();
        for types in [self.round.iter().cloned().collect(), Vec::new()] {
            for most_failures in [0, fewest.unwrap_or(0), u32::MAX] {
                let spared =
                    self.jobs.iter().filter(|job| job.run.is_at_risk || job.failures > most_failures);
                all.push(Skipped {
                    types: types.clone(),
                    ids: spared.map(|job| job.run.id.clone()).collect(),
                });
            }
        }
        all.push(Skipped::default());
        let mut distinct = Vec::new();
        for claim in all {
            if !distinct.contains(&claim) {
                distinct.push(claim);
            }
        }
        distinct
    }

    pub(crate) fn begin_claim(&mut self) -> Skipped {
        self.sent = Some(if self.rest_until.is_some() { Sent::DuringRest } else { Sent::AfterRest });
        self.claims().into_iter().nth(self.misses).unwrap_or_default()
    }

    /// Takes the answer to a claim that found no job. Returns whether another claim may find one.
    pub(crate) fn miss(&mut self) -> bool {
        if self.sent.take() != Some(Sent::AfterRest) {
            return false;
        }
        self.misses = (self.misses + 1) % self.claims().len();
        self.misses > 0
    }

    /// Takes the job that a claim has found. A claim from before the outage is no try.
    pub(crate) fn begin_try(&mut self, id: &str, job_type: &str) {
        if self.sent.take().is_none() {
            return;
        }
        self.misses = 0;
        self.tries += 1;
        self.tried = Some(id.to_owned());
        if self.round.contains(job_type) || self.round.len() >= MOST_TYPES {
            self.round.clear();
        }
        if self.has_types {
            self.round.insert(job_type.to_owned());
        }
    }

    pub(crate) fn is_try(&self, id: &str) -> bool {
        self.tried.as_deref() == Some(id)
    }

    /// Begins the next rest after a try without success. A try during a rest doesn't lengthen that.
    pub(crate) fn rest_after(&mut self, id: &str, now: Instant) {
        if self.is_try(id) && self.rest_until.is_none() {
            self.rest = LONGEST_REST.min(2 * self.rest);
            self.rest_until = Some(now + self.rest);
        }
    }

    pub(crate) fn add_failure(&mut self, run: FailedRun) {
        if self.failed_types.len() < MOST_TYPES {
            self.failed_types.insert(run.job_type.clone());
        }
        let mut failures = 1;
        if let Some(at) = self.jobs.iter().position(|job| job.run.id == run.id) {
            failures += self.jobs.remove(at).failures;
        } else if self.jobs.len() >= MOST_JOBS {
            self.jobs.remove(0);
        }
        self.jobs.push(FailedJob { run, failures });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Job {
        job_type: char,
        attempts_left: u32,
    }

    /// Fails the first five jobs, and then each try for `seconds`. Each letter is a job of that type.
    /// Returns the second and the index of each try.
    fn play(types: &str, attempts: u32, seconds: u64) -> Vec<(u64, usize)> {
        let mut jobs: Vec<Job> =
            types.chars().map(|job_type| Job { job_type, attempts_left: attempts }).collect();
        let fail = |at: usize, job: &mut Job| {
            job.attempts_left -= 1;
            FailedRun {
                id: at.to_string(),
                job_type: job.job_type.to_string(),
                is_at_risk: job.attempts_left == 1,
            }
        };
        let start = Instant::now();
        let mut outage = Outage::new((0..5).map(|at| fail(at, &mut jobs[at])).collect(), true, start);
        let mut tries = Vec::new();
        for second in 0..seconds {
            let now = start + Duration::from_secs(second);
            outage.wake(now);
            while outage.allows_claim() {
                let skipped = outage.begin_claim();
                let found = (0..jobs.len()).find(|at| {
                    jobs[*at].attempts_left > 0
                        && !skipped.ids.contains(&at.to_string())
                        && !skipped.types.contains(&jobs[*at].job_type.to_string())
                });
                match found {
                    Some(at) => {
                        let run = fail(at, &mut jobs[at]);
                        outage.begin_try(&run.id, &run.job_type);
                        outage.rest_after(&run.id, now);
                        outage.add_failure(run);
                        tries.push((second, at));
                    }
                    None if outage.miss() => {}
                    None => break,
                }
            }
        }
        tries
    }

    fn jobs_of(tries: &[(u64, usize)]) -> Vec<usize> {
        tries.iter().map(|(_, job)| *job).collect()
    }

    #[test]
    fn an_hour_costs_one_attempt_a_minute_and_no_job_two() {
        let tries = play(&"a".repeat(200), 3, 3_600);
        let seconds: Vec<u64> = tries.iter().map(|(second, _)| *second).collect();
        assert_eq!(seconds[..8], [1, 3, 7, 15, 31, 63, 123, 183]);
        assert_eq!(jobs_of(&tries), Vec::from_iter(5..5 + 6 + (3_600 - 63) / 60));
    }

    #[test]
    fn a_new_type_is_tried_at_once_and_then_the_types_take_turns() {
        let tries = play("aaaaaaaaaabbbbbccccc", 9, 64);
        assert_eq!(tries[..2], [(0, 10), (0, 15)]);
        assert_eq!(jobs_of(&tries[2..]), [5, 6, 11, 16, 7, 12]);
    }

    #[test]
    fn a_few_jobs_share_the_attempts() {
        assert_eq!(jobs_of(&play("aaaaa", 9, 304)), [0, 1, 2, 3, 4, 0, 1, 2, 3, 4]);
    }

    #[test]
    fn a_rare_type_gets_its_turn_but_keeps_its_last_attempt() {
        let tries = jobs_of(&play(&format!("b{}", "a".repeat(50)), 3, 600));
        assert_eq!(tries.iter().filter(|job| **job == 0).count(), 1);
    }

    #[test]
    fn types_that_are_made_of_ids_do_not_use_up_the_backlog() {
        let types: String = ('\u{100}'..'\u{300}').collect();
        assert_eq!(play(&types, 3, 1).len(), MOST_TYPES - 5);
    }
}

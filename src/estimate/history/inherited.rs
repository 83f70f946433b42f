//! What did an earlier watcher know of the ends that the table has forgotten?
//!
//! That's the successes that were pruned, and when a job failed if its row has only the last time, or none. They're added to the first read.
//!
//! Example: the earlier watcher saw 40 successes until 12:00, and failures since. At 12:06, the table has only the failures. They still have a share.

use std::collections::{BTreeMap, HashMap};

use super::{History, OF_EACH_TYPE, SAME_TIME_S, oldest_success, time};
use crate::estimate::times::epoch_s;
use crate::model::{JobState, Sample, SeenFailure, Trail};
use crate::queue::{End, EndsOfType, Outcome};

const MOST_FAILURES: usize = 300;
const FAILURES_FOR_S: f64 = 3600.0;

#[derive(Default)]
pub(super) struct Inherited {
    /// When the earlier watcher first read the ends.
    began: Option<f64>,
    /// By type. Each entry stands for the successes between two reads, oldest first.
    successes: BTreeMap<String, EndsOfType>,
    failures: Vec<SeenFailure>,
}

impl Inherited {
    pub(super) fn follow(&mut self, sample: &Sample, trail: &Trail) {
        let reading = &sample.activity.attempts;
        let Some((attempts, read_at)) = reading.current().zip(reading.at().map(epoch_s)) else { return };
        self.began.get_or_insert(read_at);
        self.failures.clone_from(&trail.failures);
        let done = sample.groups.by_type.get(&JobState::Done).and_then(|done| done.value());
        for of in &attempts.types {
            let Some(ago_s) = of.outcomes.last_success_s else { continue };
            if !self.successes.contains_key(&of.job_type)
                && let Some(listed) =
                    done.and_then(|done| done.types.iter().find(|it| it.job_type == of.job_type))
            {
                let new = EndsOfType {
                    job_type: listed.job_type.clone(),
                    key: listed.key.clone(),
                    named_queue: listed.named_queue.clone(),
                    ..EndsOfType::default()
                };
                self.successes.insert(of.job_type.clone(), new);
            }
            let Some(known) = self.successes.get_mut(&of.job_type) else { continue };
            let jobs = trail.successes.get(&of.job_type).copied().or(known.logged.is_empty().then_some(1));
            if let Some(jobs) = jobs {
                let at = Some(read_at - ago_s);
                let started = of.longest_run_s.map(|run_s| read_at - ago_s - run_s);
                known.logged.push(End {
                    job: i64::MIN,
                    at,
                    started,
                    others: jobs.saturating_sub(1),
                    ..End::default()
                });
            }
        }
    }

    /// The failed jobs of the newest sample, for whoever asks whether a run has failed.
    pub(super) fn failed_jobs(&self) -> EndsOfType {
        let end =
            |failure: &SeenFailure| End { job: failure.id, outcome: Outcome::Failed, ..End::default() };
        EndsOfType { failed: self.failures.iter().map(end).collect(), ..EndsOfType::default() }
    }

    pub(super) fn add_to(self, first: &mut History) {
        first.began = self.began.unwrap_or(first.began);
        let (now, ends) = (first.ends.now, &mut first.ends);
        let known: HashMap<i64, &SeenFailure> = self.failures.iter().map(|it| (it.id, it)).collect();
        let seconds = |ms: i64| ms as f64 / 1e3;
        for of in &mut ends.types {
            let is_held = |end: &End| {
                known.get(&end.job).is_some_and(|it| it.is_still_held && it.attempts == end.attempts)
            };
            of.retried.extend(of.held_with_error.extract_if(.., |end| is_held(end)));
            for end in of.retried.iter_mut().chain(&mut of.failed) {
                let Some(was) = known.get(&end.job) else { continue };
                end.first_failed = Some(seconds(was.first_ms));
                if is_held(end) {
                    *end = End { outcome: Outcome::WaitsForRetry, at: None, is_still_held: true, ..*end };
                }
                let has_failed_since = end.attempts != was.attempts && end.outcome != Outcome::RunsAgain;
                end.at = end.at.or(if has_failed_since { Some(now) } else { was.last_ms.map(seconds) });
            }
        }
        // Older successes would stand beside failures that the read hasn't reached.
        if ends.is_cut || ends.record.lacks_end_times {
            return;
        }
        for mut earlier in self.successes.into_values() {
            let read = ends.types.iter_mut().find(|of| of.key == earlier.key);
            let first_success = read.as_deref().and_then(oldest_success).unwrap_or(f64::INFINITY);
            // A sample has its times to the millisecond.
            earlier.logged.retain(|end| time(end) < first_success - SAME_TIME_S - 2e-3);
            earlier.logged.reverse();
            split_newest(&mut earlier.logged);
            match read {
                Some(of) => {
                    of.logged.append(&mut earlier.logged);
                    of.logged.sort_by(|a, b| time(b).total_cmp(&time(a)));
                }
                None if earlier.logged.is_empty() => {}
                None => ends.types.push(earlier),
            }
        }
    }
}

/// The newest ends say how long a type runs, and an entry counts there only once.
fn split_newest(ends: &mut Vec<End>) {
    for place in 0..OF_EACH_TYPE {
        if let Some(group) = ends.get_mut(place).filter(|end| end.others > 0) {
            let rest = End { others: std::mem::take(&mut group.others) - 1, ..*group };
            ends.insert(place + 1, rest);
        }
    }
}

impl History {
    /// `told_until` is the time of the read that an earlier trail had.
    pub(super) fn leave_trail(&self, trail: &mut Trail, told_until: Option<f64>) {
        let millis = |seconds: f64| (seconds * 1e3).round() as i64;
        for of in &self.ends.types {
            let new = of.logged.iter().take_while(|end| told_until.is_some_and(|at| time(end) > at));
            let jobs: u64 = new.filter(|end| !end.has_failed()).map(End::jobs).sum();
            if jobs > 0 && told_until < Some(self.ends.now) {
                trail.successes.insert(of.job_type.clone(), jobs);
            }
            for end in of.retried.iter().chain(&of.failed) {
                let Some(first) = end.first_failed.or(end.at) else { continue };
                if self.ago_s(end.at.unwrap_or(first)) <= FAILURES_FOR_S {
                    trail.failures.push(SeenFailure {
                        id: end.job,
                        attempts: end.attempts,
                        first_ms: millis(first),
                        last_ms: end.at.map(millis),
                        is_still_held: end.is_still_held,
                    });
                }
            }
        }
        trail.failures.sort_by_key(|failure| std::cmp::Reverse((failure.last_ms, failure.id)));
        trail.failures.truncate(MOST_FAILURES);
    }
}

//! Says when to guess a table again: when it has a kind of row that the last guess can't have seen, and for as long
//! as its rows may contradict the guess.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use crate::model::constants::WAITS_S;
use crate::model::{JobState, Lease, Sample};
use crate::queue::{Queue, Seen};

/// The least time between two guesses of a table. Each reads a sample of its rows.
const LEAST_PAUSE: Duration = Duration::from_secs(10);
/// Rows that stay unknown or keep running get another look after this time.
const DOUBT_AGAIN: Duration = Duration::from_secs(60);
/// The same for rows that keep waiting.
const LOOK_AGAIN: Duration = Duration::from_secs(300);
/// A column with more words than this holds free text.
const MAX_SIGNS: usize = 40;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    Rows(JobState),
    /// Such jobs may really be over, or not due yet.
    Waiting,
    /// About two to the power of this many run. They may really wait, or be over.
    ManyRunning(u32),
    LongRun,
    UnknownWord(String),
}

/// A queue whose table should be guessed again.
pub(in crate::sampler) struct Suspect {
    pub queue: Queue,
    pub seen: Seen,
}

#[derive(Default)]
pub(in crate::sampler) struct GuessWatch(HashMap<String, Signs>);

impl GuessWatch {
    pub(in crate::sampler) fn suspects(&mut self, queues: &[Queue], samples: &[Sample]) -> Vec<Suspect> {
        let now = Instant::now();
        let mut suspects = Vec::new();
        for queue in queues.iter().filter(|queue| queue.profile().is_guessed()) {
            let Some(sample) = samples.iter().find(|sample| sample.queue == queue.name()) else { continue };
            let signs = self.0.entry(sample.queue.clone()).or_insert_with(|| Signs::new(sample, now));
            if let Some(unknown_words) = signs.add(sample, now) {
                let has_waiting_jobs = signs.considered.contains(&Sign::Rows(JobState::Ready));
                suspects
                    .push(Suspect { queue: queue.clone(), seen: Seen { unknown_words, has_waiting_jobs } });
            }
        }
        suspects
    }

    /// The queue has another guess now, so any word that's unknown to it is news.
    pub(in crate::sampler) fn forget_words(&mut self, queue: &str) {
        if let Some(signs) = self.0.get_mut(queue) {
            signs.considered.retain(|sign| !matches!(sign, Sign::UnknownWord(_)));
        }
    }
}

struct Signs {
    considered: BTreeSet<Sign>,
    new: BTreeSet<Sign>,
    guessed_at: Instant,
}

impl Signs {
    fn new(first: &Sample, now: Instant) -> Self {
        let mut considered = signs_in(first);
        // Such a row may have come just after the guess.
        considered.retain(|sign| !matches!(sign, Sign::UnknownWord(_)));
        Self { considered, new: BTreeSet::new(), guessed_at: now }
    }

    /// If it's time for a guess, returns the unknown words that are new since the last one.
    fn add(&mut self, sample: &Sample, now: Instant) -> Option<Vec<String>> {
        let rested = now - self.guessed_at;
        if rested >= LOOK_AGAIN {
            self.considered.remove(&Sign::Waiting);
        }
        if rested >= DOUBT_AGAIN {
            self.considered.retain(|sign| !matches!(sign, Sign::UnknownWord(_) | Sign::LongRun));
        }
        if self.considered.len() < MAX_SIGNS {
            self.new.extend(signs_in(sample).difference(&self.considered).cloned());
        }
        // No sample should call a word such as `ready` unknown. There are only so many such words.
        let others = sample.activity.other_states.current().into_iter().flat_map(|others| &others.words);
        let mut plain = others.filter(|other| other.may_be.is_some());
        let is_urgent = plain.any(|other| self.new.contains(&Sign::UnknownWord(other.word.clone())));
        if self.new.is_empty() || rested < LEAST_PAUSE && !is_urgent {
            return None;
        }
        let mut words = Vec::new();
        for sign in &self.new {
            if let Sign::UnknownWord(word) = sign {
                words.push(word.clone());
            }
        }
        self.considered.append(&mut self.new);
        self.guessed_at = now;
        Some(words)
    }
}

fn signs_in(sample: &Sample) -> BTreeSet<Sign> {
    let counts = &sample.counts;
    let mut signs = BTreeSet::new();
    for (state, count) in [
        (JobState::Ready, &counts.ready),
        (JobState::Scheduled, &counts.scheduled),
        (JobState::Running, &counts.running),
        (JobState::Failed, &counts.failed),
    ] {
        if count.current().is_some_and(|jobs| *jobs > 0) {
            signs.insert(Sign::Rows(state));
        }
    }
    if sample.vitals.oldest_ready.current().copied().flatten().is_some_and(|seconds| seconds >= WAITS_S) {
        signs.insert(Sign::Waiting);
    }
    if let Some(jobs @ 2..) = counts.running.current() {
        signs.insert(Sign::ManyRunning(jobs.ilog2()));
    }
    let is_long = |lease: &Lease| {
        lease.known_run_s(sample.taken_at).is_some_and(|seconds| seconds >= DOUBT_AGAIN.as_secs_f64())
    };
    if sample.leases.current().is_some_and(|leases| leases.iter().any(is_long)) {
        signs.insert(Sign::LongRun);
    }
    if let Some(others) = sample.activity.other_states.current() {
        signs.extend(others.words.iter().map(|other| Sign::UnknownWord(other.word.clone())));
    }
    signs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{OtherState, OtherStates, Reading};

    #[test]
    fn a_plain_word_is_considered_at_once_and_a_pile_of_running_jobs_as_it_grows() {
        let start = Instant::now();
        let mut sample = Sample::default();
        let mut signs = Signs::new(&sample, start);
        let words = vec![OtherState { word: "ready".to_owned(), jobs: 1, may_be: Some(JobState::Ready) }];
        sample.activity.other_states = Reading::exact(OtherStates { words, more: false }, sample.taken_at);
        assert_eq!(signs.add(&sample, start).unwrap(), ["ready"]);
        assert_eq!(signs.add(&sample, start), None);

        let mut sample = Sample::default();
        for (step, (running, guesses)) in
            (1..).zip([(1, true), (1, false), (40, true), (50, false), (80, true)])
        {
            sample.counts.running = Reading::exact(running, sample.taken_at);
            assert_eq!(
                signs.add(&sample, start + LEAST_PAUSE * step).is_some(),
                guesses,
                "{running} running"
            );
        }
    }

    #[test]
    fn a_word_is_considered_once_however_briefly_it_shows_and_then_each_minute() {
        let idle = Sample::default();
        let mut odd = idle.clone();
        let words = vec![OtherState { word: "limbo".to_owned(), jobs: 1, may_be: None }];
        odd.activity.other_states = Reading::exact(OtherStates { words, more: false }, odd.taken_at);
        for (shown, expected) in [(0..0, vec![]), (2..3, vec![10]), (20..200, vec![20, 80, 140])] {
            let start = Instant::now();
            let mut signs = Signs::new(&idle, start);
            let mut guesses = Vec::new();
            for second in 0..400_u64 {
                let sample = if shown.contains(&second) { &odd } else { &idle };
                if let Some(words) = signs.add(sample, start + Duration::from_secs(second)) {
                    assert_eq!(words, ["limbo"]);
                    guesses.push(second);
                }
            }
            assert_eq!(guesses, expected);
        }
    }
}

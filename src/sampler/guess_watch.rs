//! Says when to guess a table again: when it has a kind of row that the last guess can't have seen.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use crate::model::constants::WAITS_S;
use crate::model::{JobState, Sample};
use crate::queue::Queue;

/// The least time between two guesses of a table. Each reads a sample of its rows.
const LEAST_PAUSE: Duration = Duration::from_secs(10);
/// Rows that stay unknown or keep waiting get another look after this time.
const LOOK_AGAIN: Duration = Duration::from_secs(300);
/// A column with more words than this holds free text.
const MAX_SIGNS: usize = 40;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    Rows(JobState),
    /// Such jobs may really be over, or not due yet.
    Waiting,
    UnknownWord(String),
}

/// A queue whose table should be guessed again.
pub(super) struct Suspect {
    pub queue: Queue,
    pub unknown_words: Vec<String>,
}

#[derive(Default)]
pub(super) struct GuessWatch(HashMap<String, Signs>);

impl GuessWatch {
    pub(super) fn suspects(&mut self, queues: &[Queue], samples: &[Sample]) -> Vec<Suspect> {
        let now = Instant::now();
        let mut suspects = Vec::new();
        for queue in queues.iter().filter(|queue| queue.profile().is_guessed()) {
            let Some(sample) = samples.iter().find(|sample| sample.queue == queue.name()) else { continue };
            let signs = self.0.entry(sample.queue.clone()).or_insert_with(|| Signs::new(sample, now));
            if let Some(unknown_words) = signs.add(sample, now) {
                suspects.push(Suspect { queue: queue.clone(), unknown_words });
            }
        }
        suspects
    }

    /// The queue has another guess now, so any word that's unknown to it is news.
    pub(super) fn forget_words(&mut self, queue: &str) {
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
            self.considered.retain(|sign| matches!(sign, Sign::Rows(_)));
        }
        if self.considered.len() < MAX_SIGNS {
            self.new.extend(signs_in(sample).difference(&self.considered).cloned());
        }
        if self.new.is_empty() || rested < LEAST_PAUSE {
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
    fn a_word_is_considered_once_however_briefly_it_shows_and_then_rarely() {
        let idle = Sample::default();
        let mut odd = idle.clone();
        let words = vec![OtherState { word: "limbo".to_owned(), jobs: 1, may_be: None }];
        odd.activity.other_states = Reading::exact(OtherStates { words, more: false }, odd.taken_at);
        for (shown, expected) in [(0..0, vec![]), (2..3, vec![10]), (20..400, vec![20, 320])] {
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

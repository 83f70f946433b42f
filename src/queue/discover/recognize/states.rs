//! Decides which state each word of the state column means, from the word itself and from the rows that have it.

use std::collections::BTreeMap;

use super::sample::{Group, Sample};
use crate::model::JobState;
use crate::queue::profile::{
    Column, Kind, Layout, Role, Shape, is_set_by_people, literals, means_dead, means_later, means_retry,
    spell_like, squash, usual_state,
};

const LOCKS: [Role; 3] = [Role::LockedAt, Role::LockedBy, Role::LockedUntil];
const ENDS: [Role; 2] = [Role::FinishedAt, Role::DoneAt];
const MAX_WORDS: usize = 40;

/// What a word means, and the evidence. `None`: it's unclear.
pub(super) type Meaning = (Option<JobState>, &'static str);

pub(super) const USUAL: &str = "a usual word";
/// The evidence for a word that means failed in some rows, and a retry in others.
pub(super) const PARTLY_RETRIED: &str = "some of its rows are due again later";

/// Every word that the column is known to take.
pub(super) fn known_words(shape: &Shape, status: &Column, sample: &Sample) -> Vec<String> {
    let of_indexes = shape.predicates.iter().filter(|sql| sql.contains(&status.name));
    let of_indexes = of_indexes.flat_map(|sql| literals(sql)).filter(|word| usual_state(word).is_some());
    let of_rows = sample.words().into_keys().map(str::to_owned);
    let mut all: Vec<String> = status.default_value().into_iter().chain(status.labels.clone()).collect();
    let others =
        of_rows.chain(status.common.clone()).chain(of_indexes.filter(|_| status.kind == Kind::Text));
    all.extend(others.filter(|_| status.labels.is_empty()));
    let mut once = Vec::new();
    for word in all {
        if !once.contains(&word) && once.len() < MAX_WORDS {
            once.push(word);
        }
    }
    once
}

pub(super) struct Words<'a> {
    pub shape: &'a Shape,
    pub layout: &'a Layout,
    pub status: &'a Column,
    pub sample: &'a Sample,
    pub known: Vec<String>,
    /// Whether these rows aren't due yet.
    pub is_put_off: &'a dyn Fn(&Group) -> bool,
}

impl Words<'_> {
    pub(super) fn meanings(&self) -> BTreeMap<String, Meaning> {
        let mut all: BTreeMap<String, Meaning> = BTreeMap::new();
        for word in &self.known {
            let meaning = match usual_state(word) {
                Some(JobState::Ready) => self.of_waiting_word(word),
                Some(JobState::Failed) => self.of_failed_word(word),
                Some(JobState::Done) if squash(word) == "dispatched" && self.count(JobState::Done) > 1 => {
                    (None, "it may mean running or done")
                }
                Some(state) => (Some(state), USUAL),
                None => {
                    self.in_comment(word).map_or((None, ""), |state| (Some(state), "the column's comment"))
                }
            };
            all.insert(word.clone(), meaning);
        }
        if let Some(default) = self.status.default_value().filter(|word| !is_set_by_people(word)) {
            let has_ready = all.values().any(|(state, _)| *state == Some(JobState::Ready));
            let meaning = all.entry(default.clone()).or_default();
            if meaning.0 == Some(JobState::Ready)
                || !has_ready && usual_state(&default).or(meaning.0).is_none()
            {
                *meaning = (Some(JobState::Ready), "the column's default");
            }
        }
        self.add_by_rows(&mut all);
        self.add_by_due_times(&mut all);
        all
    }

    fn groups<'a>(&'a self, word: &'a str) -> impl Iterator<Item = &'a Group> {
        self.sample.groups.iter().filter(move |group| group.word.as_deref() == Some(word))
    }

    /// Whether the word has rows, and all of them pass the test.
    fn always(&self, word: &str, test: impl Fn(&Group) -> bool) -> bool {
        self.groups(word).next().is_some() && self.groups(word).all(test)
    }

    /// The number of known words that usually mean this state.
    fn count(&self, state: JobState) -> usize {
        self.known.iter().filter(|word| usual_state(word) == Some(state)).count()
    }

    fn has_ended(&self, group: &Group) -> bool {
        group.has_any(self.layout, &ENDS)
    }

    fn is_held(&self, group: &Group) -> bool {
        let has_end = ENDS.iter().any(|role| self.layout.has(*role));
        let has_started = has_end && group.has(self.layout, Role::StartedAt);
        (group.has_any(self.layout, &LOCKS) || has_started)
            && !self.has_ended(group)
            && !self.has_failed(group)
    }

    fn has_failed(&self, group: &Group) -> bool {
        let is_over = self.has_ended(group) || group.are_attempts_used_up;
        group.has(self.layout, Role::FailedAt) || is_over && group.has(self.layout, Role::LastError)
    }

    fn of_waiting_word(&self, word: &str) -> Meaning {
        let is_default = self.status.default_value().as_deref() == Some(word);
        if is_default || self.count(JobState::Ready) == 1 || means_retry(word) {
            return (Some(JobState::Ready), USUAL);
        }
        if self.always(word, |group| self.has_ended(group)) {
            return (Some(JobState::Done), "its rows have all ended");
        }
        if self.count(JobState::Running) == 0 && self.always(word, |group| self.is_held(group)) {
            return (Some(JobState::Running), "a worker has each of its rows");
        }
        if squash(word) == "ready" && self.count(JobState::Done) == 0 && self.status.default.is_some() {
            return (None, "it may mean that the result is ready");
        }
        if means_later(word) && !self.layout.has(Role::RunAt) {
            return (Some(JobState::Scheduled), USUAL);
        }
        (Some(JobState::Ready), USUAL)
    }

    /// Some applications say `failed` for a job that will be tried again.
    fn of_failed_word(&self, word: &str) -> Meaning {
        if means_dead(word) {
            return (Some(JobState::Failed), USUAL);
        }
        let is_indexed_as_waiting = self.shape.predicates.iter().any(|sql| {
            let listed = literals(sql);
            !sql.contains("<>")
                && listed.iter().any(|other| other == word)
                && listed.iter().any(|other| usual_state(other) == Some(JobState::Ready))
        });
        let is_put_off =
            self.groups(word).any(|group| !group.are_attempts_used_up && (self.is_put_off)(group));
        let has_dead_word = self.known.iter().any(|other| means_dead(other));
        let is_over = |group: &Group| group.are_attempts_used_up || self.has_ended(group);
        match (has_dead_word, is_put_off || has_dead_word && is_indexed_as_waiting) {
            (true, true) => (Some(JobState::Ready), "these jobs are tried again"),
            (false, true) => (None, PARTLY_RETRIED),
            (true, false) if self.layout.has(Role::RunAt) && !self.groups(word).all(is_over) => {
                (None, "another word means failed for good")
            }
            _ => (Some(JobState::Failed), USUAL),
        }
    }

    /// Reads a comment such as `0: pending, 1 = sending, done (2)`.
    fn in_comment(&self, number: &str) -> Option<JobState> {
        let comment = self.status.comment.as_deref().filter(|_| self.status.kind == Kind::Integer)?;
        let is_part = |c: char| c.is_alphanumeric() || c == '_';
        comment.split([',', ';', '\n', '|', '/']).find_map(|entry| {
            let parts: Vec<&str> = entry.split(|c| !is_part(c)).filter(|part| !part.is_empty()).collect();
            let numbers: Vec<&&str> = parts.iter().filter(|part| part.parse::<i64>().is_ok()).collect();
            let (before, after) = parts.split_at(parts.iter().position(|part| *part == number)?);
            let word = if after.len() > 1 { after[1..].concat() } else { (*before.last()?).to_owned() };
            usual_state(&word).filter(|_| numbers.len() == 1 && !entry.contains(&format!("-{number}")))
        })
    }

    /// The state 0 waits if no other state has rows that aren't due yet.
    fn add_by_due_times(&self, all: &mut BTreeMap<String, Meaning>) {
        let is_later = |word: &&String| self.groups(word).any(self.is_put_off);
        let has_ready = all.values().any(|(state, _)| *state == Some(JobState::Ready));
        if !has_ready && self.known.iter().filter(is_later).eq(["0"]) && all["0"].0.is_none() {
            all.insert("0".to_owned(), (Some(JobState::Ready), "only its rows are due later"));
        }
    }

    /// Gives a state that has no word to the one unknown word whose rows look like it.
    fn add_by_rows(&self, all: &mut BTreeMap<String, Meaning>) {
        let has_end = ENDS.iter().any(|role| self.layout.has(*role));
        let rows = self.sample.words();
        let is_most_common = |word: &str| rows.get(word) == rows.values().max();
        let has_error = |group: &Group| group.has(self.layout, Role::LastError);
        let looks_like = |state, word: &str| match state {
            JobState::Running => self.always(word, |group| self.is_held(group)),
            JobState::Failed => self.always(word, |group| self.has_failed(group)),
            JobState::Done => {
                (self.layout.has(Role::LastError) || is_most_common(word))
                    && self.always(word, |group| self.has_ended(group) && !has_error(group))
            }
            _ => has_end && self.always(word, |g| !self.has_ended(g) && !self.is_held(g) && !has_error(g)),
        };
        let ways = [
            (JobState::Running, "a worker has each of its rows"),
            (JobState::Failed, "its rows have ended with an error"),
            (JobState::Done, "its rows have all ended"),
            (JobState::Ready, "only its rows haven't ended"),
        ];
        for (state, why) in ways {
            let is_open = |word: &&String| all[*word] == (None, "") && !is_set_by_people(word);
            let fitting: Vec<&String> =
                self.known.iter().filter(is_open).filter(|w| looks_like(state, w)).collect();
            let is_taken = all.values().any(|(found, _)| *found == Some(state));
            let has_others =
                state != JobState::Ready || self.sample.groups.iter().any(|g| self.has_ended(g));
            if let ([word], false, true) = (fitting.as_slice(), is_taken, has_others) {
                all.insert((*word).clone(), (Some(state), why));
            }
        }
    }
}

/// The words that a new table with a lease will get, if it follows one of the two schemes that tutorials teach.
pub(super) fn missing_usual_words(layout: &Layout, status: &Column) -> Vec<(JobState, String)> {
    const STATES: [JobState; 4] = [JobState::Ready, JobState::Running, JobState::Done, JobState::Failed];
    let scheme = match layout.has(Role::DoneAt) {
        true => ["pending", "processing", "sent", "failed"],
        false => ["ready", "running", "done", "failed"],
    };
    let is_open = status.kind == Kind::Text && status.labels.is_empty() && layout.has(Role::LockedUntil);
    let Some(like) = layout.words(JobState::Ready).first().filter(|_| is_open) else { return Vec::new() };
    let usual = || STATES.into_iter().zip(scheme.map(|word| spell_like(word, like)));
    if !usual().all(|(state, word)| layout.words(state).iter().all(|known| *known == word)) {
        return Vec::new();
    }
    usual()
        .filter(|(state, _)| layout.words(*state).is_empty() && !layout.has_unclear.contains(state))
        .collect()
}

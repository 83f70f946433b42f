//! Decides which state each word of the state column means, from the word itself and from the rows that have it.

use std::collections::BTreeMap;

use super::sample::{Group, Sample};
use crate::model::JobState;
use crate::postgres::{Error, Session};
use crate::queue::profile::{
    Column, Kind, Layout, Role, Shape, is_set_by_people, literals, means_later, means_retry, spell_like,
    squash, usual_state,
};

pub(super) const LOCKS: [Role; 3] = [Role::LockedAt, Role::LockedBy, Role::LockedUntil];
const ENDS: [Role; 2] = [Role::FinishedAt, Role::DoneAt];
const MAX_WORDS: usize = 40;

/// What a word means, and the evidence. `None`: it's unclear.
pub(super) type Meaning = (Option<JobState>, &'static str);

pub(super) const USUAL: &str = "the usual meaning of this word";
/// The evidence for a word that means failed in some rows, and a retry in others.
pub(super) const PARTLY_RETRIED: &str = "some of its rows are due again later";

/// Reads the [`known_words`] of a column.
pub(in crate::queue) async fn read_words(
    session: &Session,
    shape: &Shape,
    status: &Column,
) -> Result<Vec<String>, Error> {
    let mut only_status = Layout::default();
    only_status.add(Role::Status, &status.name);
    Ok(known_words(shape, status, &Sample::read(session, shape, &only_status).await?))
}

/// Every word that the column is known to take.
pub(super) fn known_words(shape: &Shape, status: &Column, sample: &Sample) -> Vec<String> {
    let of_indexes = shape.predicates.iter().filter(|sql| sql.contains(&status.name));
    let of_indexes = of_indexes.flat_map(|sql| literals(sql)).filter(|word| usual_state(word).is_some());
    let of_rows = sample.words().into_keys().map(str::to_owned).chain(sample.memory.words.keys().cloned());
    let mut all: Vec<String> = status.default_value().into_iter().chain(status.labels.clone()).collect();
    all.extend(sample.names.keys().cloned());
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
            let mut meaning = match self.usual(word) {
                Some(JobState::Ready) => self.of_waiting_word(word),
                Some(JobState::Failed) => self.of_failed_word(word),
                Some(JobState::Done)
                    if squash(self.sample.name_of(word)) == "dispatched"
                        && self.count(JobState::Done) > 1 =>
                {
                    (None, "it may mean running or done")
                }
                Some(state) => self.of_taking_word(word).unwrap_or((Some(state), USUAL)),
                None if self.is_rejection_by_worker(word) => {
                    (Some(JobState::Failed), "a worker rejects what it can't run")
                }
                None => {
                    self.in_comment(word).map_or((None, ""), |state| (Some(state), "the column's comment"))
                }
            };
            if meaning.1 == USUAL && self.sample.name_of(word) != word {
                meaning.1 = "its name in the table of states";
            }
            all.insert(word.clone(), meaning);
        }
        if let Some(default) =
            self.status.default_value().filter(|word| !is_set_by_people(self.sample.name_of(word)))
        {
            let has_ready = all.values().any(|(state, _)| *state == Some(JobState::Ready));
            let meaning = all.entry(default.clone()).or_default();
            if meaning.0 == Some(JobState::Ready)
                || !has_ready && self.usual(&default).or(meaning.0).is_none()
            {
                *meaning = (Some(JobState::Ready), "the column's default");
            }
        }
        self.add_by_rows(&mut all);
        self.add_by_due_times(&mut all);
        self.add_by_life(&mut all);
        for (word, meaning) in &mut all {
            if let Some(Some(state)) = self.sample.memory.words.get(word)
                && *meaning == (None, "")
                && self.groups(word).next().is_none()
            {
                *meaning = (Some(*state), "its earlier rows");
            }
        }
        all
    }

    pub(super) fn usual(&self, word: &str) -> Option<JobState> {
        usual_state(self.sample.name_of(word))
    }

    pub(super) fn groups<'a>(&'a self, word: &'a str) -> impl Iterator<Item = &'a Group> {
        self.sample.groups.iter().filter(move |group| group.word.as_deref() == Some(word))
    }

    /// Whether the word has rows, and all of them pass the test.
    pub(super) fn always(&self, word: &str, test: impl Fn(&Group) -> bool) -> bool {
        self.groups(word).next().is_some() && self.groups(word).all(test)
    }

    /// The number of known words that usually mean this state.
    pub(super) fn count(&self, state: JobState) -> usize {
        self.known.iter().filter(|word| self.usual(word) == Some(state)).count()
    }

    pub(super) fn has_ended(&self, group: &Group) -> bool {
        group.has_any(self.layout, &ENDS)
    }

    pub(super) fn is_held(&self, group: &Group) -> bool {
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
        if is_default || self.count(JobState::Ready) == 1 || means_retry(self.sample.name_of(word)) {
            return (Some(JobState::Ready), USUAL);
        }
        if self.always(word, |group| self.has_ended(group)) {
            return (Some(JobState::Done), "its rows have all ended");
        }
        if self.count(JobState::Running) == 0 && self.always(word, |group| self.is_held(group)) {
            return (Some(JobState::Running), "a worker has each of its rows");
        }
        if squash(self.sample.name_of(word)) == "ready"
            && self.count(JobState::Done) == 0
            && self.status.default.is_some()
        {
            return (None, "it may mean that the result is ready");
        }
        if means_later(self.sample.name_of(word)) && !self.layout.has(Role::RunAt) {
            return (Some(JobState::Scheduled), USUAL);
        }
        (Some(JobState::Ready), USUAL)
    }

    /// People reject things, too, but then they also approve some.
    fn is_rejection_by_worker(&self, word: &str) -> bool {
        let mut others = self.known.iter().filter(|other| *other != word);
        squash(self.sample.name_of(word)) == "rejected"
            && self.layout.has(Role::Payload)
            && self.count(JobState::Failed) == 0
            && self.known.iter().any(|other| ["queued", "enqueued"].contains(&squash(other).as_str()))
            && others.all(|other| self.usual(other).is_some())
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

    /// A state waits if no other has rows that aren't due yet.
    fn add_by_due_times(&self, all: &mut BTreeMap<String, Meaning>) {
        let later: Vec<&String> =
            self.known.iter().filter(|word| self.groups(word).any(self.is_put_off)).collect();
        let has_ready = all.values().any(|(state, _)| *state == Some(JobState::Ready));
        if let [word] = later[..]
            && !has_ready
            && all[word] == (None, "")
            && !is_set_by_people(self.sample.name_of(word))
        {
            all.insert(word.clone(), (Some(JobState::Ready), "only its rows are due later"));
        }
    }

    /// Whether rows with a word that nothing explains may be waiting.
    pub(super) fn may_hide_waiting(&self, all: &BTreeMap<String, Meaning>) -> bool {
        let mut unexplained = self.known.iter().filter(|word| all[*word] == (None, ""));
        unexplained.any(|word| {
            let is_number = self.sample.name_of(word).parse::<i64>().is_ok();
            self.groups(word).any(|group| {
                let is_open = !self.has_ended(group) && !self.has_failed(group) && !self.is_held(group);
                is_open && (is_number || group.is_due_again || (self.is_put_off)(group))
            })
        })
    }

    /// The likely word for waiting jobs, in a table that has no such job and no default for its state.
    pub(super) fn unseen_ready_word(&self, all: &BTreeMap<String, Meaning>) -> Option<String> {
        let has_ready =
            all.values().any(|(state, why)| *state == Some(JobState::Ready) || *why == PARTLY_RETRIED);
        let has_unexplained_rows =
            self.sample.words().keys().any(|word| all.get(*word) == Some(&(None, "")));
        if has_ready
            || has_unexplained_rows
            || !self.sample.is_read
            || self.status.default_value().is_some()
        {
            return None;
        }
        if !self.status.labels.is_empty() || !self.sample.names.is_empty() {
            let first = self.known.first()?;
            return (all[first] == (None, "") && !is_set_by_people(self.sample.name_of(first)))
                .then(|| first.clone());
        }
        match self.status.kind {
            Kind::Text => Some(spell_like("pending", self.known.first().map_or("pending", String::as_str))),
            Kind::Integer if !all.contains_key("0") => Some("0".to_owned()),
            _ => None,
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
            let is_open =
                |word: &&String| all[*word] == (None, "") && !is_set_by_people(self.sample.name_of(word));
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
        // The application may mark running jobs by their lease alone.
        .filter(|(state, _)| *state != JobState::Running)
        .filter(|(state, _)| layout.words(*state).is_empty() && !layout.has_unclear.contains(state))
        .collect()
}

//! Guesses a watched table again, and says what its new rows have changed.

use super::channel::Statements;
use super::draft::Draft;
use super::memory::Memory;
use crate::model::JobState;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Layout, Profile, Role, STATES, Shape, usual_state};
use crate::text::clean;

pub(crate) struct Revision {
    pub profile: Profile,
    /// Such as `'queued' means ready`.
    pub news: String,
}

/// What a watch has seen under the present guess.
#[derive(Default)]
pub(crate) struct Seen {
    /// Of rows without a state.
    pub unknown_words: Vec<String>,
    pub has_waiting_jobs: bool,
}

impl Revision {
    /// What differs between two guesses of a table. `None` if no figure does, or if one of them is no guess.
    pub(crate) fn news_between(old: &Profile, new: &Profile) -> Option<String> {
        if !old.is_guessed() || !new.is_guessed() {
            return None;
        }
        let news = describe(old.layout()?, new.layout()?);
        (!news.is_empty()).then(|| clean(&news.join(", ")))
    }

    /// `given` is the profile that the queue was opened with, and `open` the guess that came of it. `None` if that
    /// still holds.
    pub(crate) async fn find(
        session: &Session,
        given: &Profile,
        open: &Profile,
        seen: &Seen,
    ) -> Result<Option<Self>, Error> {
        let Some((stated, old)) = given.layout().zip(open.layout()) else {
            return Ok(None);
        };
        let Some(shape) = Shape::find(session, &open.relation()).await? else { return Ok(None) };
        let mut memory = Memory::of(old);
        memory.do_unlocked_rows_wait = seen.has_waiting_jobs && old.has(Role::LockedAt);
        let known_words = memory.words.len();
        for word in seen.unknown_words.iter().filter(|word| usual_state(word).is_some()) {
            memory.words.entry(word.clone()).or_default();
        }
        let has_new_word = memory.words.len() > known_words;
        let mut draft = Draft::guess(session, shape, &Statements::default(), memory).await?;
        if draft.groups.is_empty() && !has_new_word || draft.lack().is_some() {
            return Ok(None);
        }
        draft.reading.layout = merge(old, draft.layout());
        let news = describe(old, draft.layout());
        if news.is_empty() {
            return Ok(None);
        }
        let profile = if stated.is_only_a_name {
            given.after_guess(draft.reading.layout)
        } else {
            Profile { optional: given.optional, ..draft.profile() }
        };
        Ok(Some(Self { profile, news: clean(&news.join(", ")) }))
    }
}

/// A guess that a person has corrected only gains the words that are new since then.
fn merge(old: &Layout, new: &Layout) -> Layout {
    let Some(reviewed) = &old.reviewed_words else {
        let mut merged =
            Layout { name: old.name.clone(), zone: old.zone.clone(), doubt: old.doubt, ..new.clone() };
        for (name, clock) in old.times.iter().filter(|(name, _)| new.uses(name)) {
            merged.times.entry(name.clone()).or_insert_with(|| clock.clone());
        }
        return merged;
    };
    let mut merged = old.clone();
    if old.column(Role::Status) != new.column(Role::Status) {
        return merged;
    }
    for (word, state) in Memory::of(new).words {
        // A word for failures that means ready comes with a condition.
        let is_plain = usual_state(&word).is_none_or(|usual| Some(usual) == state);
        if !is_plain || reviewed.contains(&word) || old.state_of(&word).is_some() {
            continue;
        }
        if let Some(assumed) = state.and_then(|state| old.assumed_word(state)) {
            merged.set_word(assumed, None);
        }
        merged.set_word(&word, state);
    }
    merged
}

/// The differences that change a figure.
fn describe(old: &Layout, new: &Layout) -> Vec<String> {
    let mut news = Vec::new();
    for state in STATES {
        let usual = old.unlisted_words(state);
        for word in new.words(state).iter().filter(|word| !new.assumed.words.0.contains(word)) {
            let was_counted = old.words(state).contains(word) || usual.contains(word);
            if !was_counted || old.assumed_word(JobState::Ready) == Some(word) {
                news.push(format!("'{word}' means {}", state.word()));
            }
        }
        if new.has_unclear.contains(&state) && !old.has_unclear.contains(&state) {
            news.push(format!("it's unclear which rows are {}", state.word()));
        }
    }
    for (role, name) in new.roles().filter(|(role, name)| !old.is(name, &[*role])) {
        news.push(format!("{name} is read as {}", role.key()));
    }
    for (role, name) in old.roles().filter(|(role, name)| !new.is(name, &[*role])) {
        news.push(format!("{name} is no longer read as {}", role.key()));
    }
    for name in new.forms.keys().filter(|name| new.uses(name) && !old.forms.contains_key(*name)) {
        news.push(format!("{name} has times as text"));
    }
    if let Some(first) = new.attempts_from.filter(|_| old.attempts_from.is_none()) {
        news.push(format!("attempts start at {first}"));
    }
    if new.conditions != old.conditions {
        news.push("the rule for jobs that are over has changed".to_owned());
    }
    news
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_ready(words: &[&str]) -> Layout {
        let mut layout = Layout::default();
        for word in words {
            layout.set_word(word, Some(JobState::Ready));
        }
        layout
    }

    #[test]
    fn an_assumed_word_gives_way_and_an_answer_does_not() {
        let mut old = with_ready(&["pending"]);
        old.assumed.words.0.push("pending".to_owned());
        old.set_word("idle", Some(JobState::Done));
        old.reviewed_words = Some(vec!["idle".to_owned(), "new".to_owned()]);
        let merged = merge(&old, &with_ready(&["idle", "new", "queued"]));
        assert_eq!(merged.words(JobState::Ready), ["queued"]);
        assert_eq!(merged.words(JobState::Done), ["idle"]);
        assert_eq!(describe(&old, &merged), ["'queued' means ready"]);
        assert!(describe(&merged, &merged).is_empty());
    }
}

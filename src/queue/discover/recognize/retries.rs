//! Decides whether a word such as `failed` is the end of a job. Some applications use it for jobs that will be tried again.

use super::names::{fits, starts_unset};
use super::sample::Group;
use super::states::{Meaning, PARTLY_RETRIED, USUAL, Words};
use crate::model::JobState;
use crate::queue::profile::{Role, literals, means_dead, means_retry, usual_state};

/// A job with this many attempts may have reached a limit that only the application knows.
pub(super) const MANY_ATTEMPTS: i64 = 3;

impl Words<'_> {
    pub(super) fn of_failed_word(&self, word: &str) -> Meaning {
        if means_dead(self.sample.name_of(word)) {
            return (Some(JobState::Failed), USUAL);
        }
        let open: Vec<&Group> = self.groups(word).filter(|group| !group.are_attempts_used_up).collect();
        let is_put_off = open.iter().any(|group| (self.is_put_off)(group));
        let has_dead_word = self.known.iter().any(|other| means_dead(self.sample.name_of(other)));
        let is_indexed = self.is_indexed_as_waiting(word);
        if has_dead_word && (is_put_off || is_indexed) {
            return (Some(JobState::Ready), "these jobs are tried again");
        }
        // An application may move the due time with each failure, also with the last.
        if !is_indexed && !has_dead_word && self.has_most_attempts(word) {
            return (Some(JobState::Failed), "its rows all have the highest number of attempts");
        }
        if is_put_off || is_indexed && self.layout.has(Role::Attempts) && self.layout.has(Role::MaxAttempts)
        {
            return (None, PARTLY_RETRIED);
        }
        if self.do_retries_wait_elsewhere() {
            return (Some(JobState::Failed), USUAL);
        }
        if has_dead_word && !open.iter().all(|group| self.has_ended(group)) {
            return (None, "another word means failed for good");
        }
        if open.iter().any(|group| self.is_due_again(group)) {
            return (None, "some of its rows got a new due time, so they may be tried again");
        }
        if open.iter().any(|group| self.has_few_attempts(group)) {
            return (None, "some of its rows have had few attempts, so they may be tried again");
        }
        (Some(JobState::Failed), USUAL)
    }

    /// Where a column has the limit, that says more.
    fn has_most_attempts(&self, word: &str) -> bool {
        let most = self.sample.groups.iter().map(|group| group.attempts).max().unwrap_or(0);
        most > 1 && !self.layout.has(Role::MaxAttempts) && self.always(word, |group| group.attempts == most)
    }

    fn groups_in(&self, state: JobState) -> impl Iterator<Item = &Group> {
        self.known
            .iter()
            .filter(move |word| self.usual(word) == Some(state))
            .flat_map(|word| self.groups(word))
    }

    fn is_indexed_as_waiting(&self, word: &str) -> bool {
        self.shape.predicates.iter().any(|sql| {
            let listed = literals(sql);
            !sql.contains("<>")
                && listed.iter().any(|other| other == word)
                && listed.iter().any(|other| usual_state(other) == Some(JobState::Ready))
                && listed.iter().all(|other| usual_state(other) != Some(JobState::Done))
        })
    }

    fn do_retries_wait_elsewhere(&self) -> bool {
        let mut waiting = self.groups_in(JobState::Ready);
        self.known.iter().any(|word| means_retry(self.sample.name_of(word)))
            || waiting.any(|group| {
                group.attempts > 0 && group.has(self.layout, Role::LastError) && (self.is_put_off)(group)
            })
    }

    fn is_due_again(&self, group: &Group) -> bool {
        // If done jobs look the same, the application doesn't record its changes.
        if group.is_due_again && !self.groups_in(JobState::Done).any(|done| done.is_due_again) {
            return true;
        }
        let mut due_columns =
            self.layout.all(Role::RunAt).iter().filter_map(|name| self.shape.column(name));
        due_columns.any(|due| {
            let is_only_for_retries = starts_unset(due)
                && fits(&due.name, "retry attempt")
                && !self.groups_in(JobState::Ready).any(|waiting| waiting.marks.contains(&due.name));
            let others_lack_it =
                self.groups_in(JobState::Failed).any(|failed| !failed.marks.contains(&due.name));
            group.marks.contains(&due.name)
                && (is_only_for_retries && group.attempts < MANY_ATTEMPTS || others_lack_it)
        })
    }

    fn has_few_attempts(&self, group: &Group) -> bool {
        let is_far_from_limit = self.layout.has(Role::MaxAttempts)
            && (1..MANY_ATTEMPTS).contains(&group.attempts)
            && !self.has_ended(group);
        is_far_from_limit
            || self.sample.groups.iter().any(|other| {
                // A column such as `retries` may count down.
                let is_comparable = group.attempts > 0 || other.word == group.word;
                is_comparable && other.attempts > group.attempts
            })
    }
}

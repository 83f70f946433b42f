//! Where a name is unclear, the life of the rows decides.
//!
//! 1. A row that was never updated shows what waiting looks like: its state, and its first count of attempts.
//! 2. An updated row that then stays as it is, like many others, has ended. That takes a table which deletes nothing.
//! 3. Age alone proves nothing, because a dead backlog is old, too.
//!
//! Example: 2,000 rows have had `dequeued_at` for up to a day. No other column marks an end, and no row was ever deleted. So
//! `dequeued_at` means done.

use std::collections::BTreeMap;

use super::names::{self, fits};
use super::sample::{Group, Sample, latest_of};
use super::states::{Meaning, Words};
use crate::model::JobState;
use crate::queue::profile::{Column, Layout, Role, Shape, is_set_by_people, squash};

/// Fewer rows may be those of workers that hang.
const MANY: i64 = 10;
/// With this many, and over this long a time, the table may also delete its old rows.
const VERY_MANY: i64 = 200;
const LONG_S: f64 = 3_600.0;
/// Names for taking a job, which doesn't say whether it's ever given back.
const TAKEN: &str = "dequeu picked taken fetched pulled checkedout popped";
const ENDED: &str = "^done$ ^complet ^finished ^succe ^acked ^acknowledged ^processed";
pub(super) const STAYS: &str = "many rows have it, and stay as they are";

fn rows<'a>(groups: impl Iterator<Item = &'a Group>) -> i64 {
    groups.map(|group| group.rows).sum()
}

fn earliest_of<'a>(groups: impl Iterator<Item = &'a Group>, column: &str) -> Option<f64> {
    groups.filter_map(|group| group.earliest.get(column).copied()).reduce(f64::min)
}

/// Whether the column has the number of the next attempt.
pub(super) fn do_attempts_start_at_one(shape: &Shape, sample: &Sample, layout: &Layout) -> bool {
    const SEVERAL: i64 = 5;
    let Some(made) = layout.column(Role::Attempts).and_then(|name| shape.column(name)) else {
        return false;
    };
    if sample.groups.iter().any(|group| group.attempts < 1) {
        return false;
    }
    if let Some(first) = made.default_value() {
        return first == "1";
    }
    let traces = [Role::StartedAt, Role::LastError];
    let is_new = |group: &&Group| {
        let waits = group.word.as_ref().is_some_and(|word| layout.state_of(word) == Some(JobState::Ready));
        let lacks_traces = traces.iter().all(|role| layout.has(*role));
        waits
            && group.is_updated.map_or(lacks_traces, |is_updated| !is_updated)
            && !group.has_any(layout, &traces)
    };
    let new = || sample.groups.iter().filter(is_new);
    sample.memory.attempts_from.is_some()
        || rows(new()) >= SEVERAL && new().all(|group| group.attempts == 1)
}

/// The time that marks a job as taken, if nothing else marks its worker or its end.
pub(super) fn lone_mark_of_taking<'a>(shape: &'a Shape, layout: &Layout) -> Option<&'a Column> {
    let others =
        [Role::Status, Role::DoneAt, Role::FinishedAt, Role::LockedBy, Role::LockedUntil, Role::LeaseToken];
    if others.iter().any(|role| layout.has(*role)) {
        return None;
    }
    shape
        .column(layout.column(Role::LockedAt)?)
        .filter(|mark| names::may_hold_times(mark) && fits(&mark.name, TAKEN))
}

/// Whether the rows with this time have ended.
pub(super) fn do_marked_rows_stay(shape: &Shape, sample: &Sample, mark: &Column) -> bool {
    let marked = || sample.groups.iter().filter(|group| group.marks.contains(&mark.name));
    let (Some(first), Some(last)) = (earliest_of(marked(), &mark.name), latest_of(marked(), &mark.name))
    else {
        return false;
    };
    if shape.has_deletes {
        return rows(marked()) >= VERY_MANY && mark.kind.is_time() && last - first >= LONG_S;
    }
    // One claim takes its batch at one time.
    rows(marked()) >= MANY && last > first
}

/// Whether an index has only the rows without this mark, as for the jobs that wait.
pub(super) fn is_indexed_while_unset(shape: &Shape, mark: &Column) -> bool {
    let unset = format!("{}isnull", squash(&mark.name));
    shape.predicates.iter().any(|sql| squash(sql).contains(&unset))
}

impl Words<'_> {
    /// A word for taking a job means running beside a word for its end, and done where its rows stay.
    pub(super) fn of_taking_word(&self, word: &str) -> Option<Meaning> {
        let name = squash(self.sample.name_of(word));
        let own = rows(self.groups(word));
        let stays = own >= MANY && own * 2 > rows(self.sample.groups.iter());
        let has_word_for_end = self.known.iter().any(|other| fits(self.sample.name_of(other), ENDED));
        if name == "consumed"
            && has_word_for_end
            && self.count(JobState::Running) == 0
            && !self.always(word, |group| self.has_ended(group))
        {
            return Some((Some(JobState::Running), "another word means done"));
        }
        let is_last_step =
            fits(&name, TAKEN) && self.count(JobState::Done) == 0 && self.count(JobState::Running) == 1;
        let is_held =
            self.groups(word).any(|group| group.has_any(self.layout, &[Role::LockedBy, Role::LockedUntil]));
        let can_end =
            self.layout.has(Role::FinishedAt) || self.layout.has(Role::DoneAt) || self.shape.has_deletes;
        (is_last_step && stays && !is_held && !can_end).then_some((Some(JobState::Done), STAYS))
    }

    /// Gives done and ready to words that nothing else explains.
    pub(super) fn add_by_life(&self, all: &mut BTreeMap<String, Meaning>) {
        let is_taken =
            |all: &BTreeMap<String, Meaning>, state| all.values().any(|(found, _)| *found == Some(state));
        let mut open: Vec<&str> = self.sample.words().into_keys().collect();
        open.retain(|word| {
            all.get(*word) == Some(&(None, "")) && !is_set_by_people(self.sample.name_of(word))
        });
        if !is_taken(all, JobState::Ready) {
            let new: Vec<&str> = open.iter().copied().filter(|word| self.was_never_updated(word)).collect();
            if let [word] = new[..] {
                all.insert(word.to_owned(), (Some(JobState::Ready), "only its rows were never updated"));
                open.retain(|other| *other != word);
            }
        }
        let most = open.into_iter().max_by_key(|word| rows(self.groups(word)));
        if let Some(word) = most.filter(|word| !is_taken(all, JobState::Done) && self.has_stayed(word, all))
        {
            all.insert(word.to_owned(), (Some(JobState::Done), STAYS));
        }
    }

    fn others<'a>(&'a self, word: &'a str) -> impl Iterator<Item = &'a Group> {
        self.sample.groups.iter().filter(move |group| group.word.as_deref() != Some(word))
    }

    fn was_never_updated(&self, word: &str) -> bool {
        let Some(created) = self.layout.column(Role::CreatedAt) else { return false };
        let (Some(first), Some(first_other)) =
            (earliest_of(self.groups(word), created), earliest_of(self.others(word), created))
        else {
            return false;
        };
        // Jobs that wait aren't the oldest of a table that has worked.
        if first < first_other
            || self.groups(word).any(|group| self.has_ended(group) || self.is_held(group))
        {
            return false;
        }
        let others = rows(self.others(word));
        if rows(self.others(word).filter(|group| group.is_updated == Some(true))) * 2 > others {
            return self.always(word, |group| group.is_updated == Some(false));
        }
        // Not every update sets a time. But the server may have counted just enough of them for the older rows.
        let are_newest =
            latest_of(self.others(word), created).is_some_and(|last_other| last_other <= first);
        let spare_updates = self.shape.updates - others;
        are_newest && others >= MANY && (0..=rows(self.groups(word)) / 2).contains(&spare_updates)
    }

    /// Whether most of the rows that don't wait have this word, and got it by an update.
    fn has_stayed(&self, word: &str, all: &BTreeMap<String, Meaning>) -> bool {
        let own = rows(self.groups(word));
        let waits = |group: &&Group| {
            group
                .word
                .as_ref()
                .and_then(|other| all.get(other))
                .is_some_and(|(state, _)| *state == Some(JobState::Ready))
        };
        let others = rows(self.others(word).filter(|group| !waits(group)));
        let is_updated = rows(self.groups(word).filter(|group| group.is_updated == Some(true))) * 2 > own
            || self.others(word).all(|group| waits(&group)) && self.shape.updates >= own;
        let is_busy = |group: &Group| {
            self.is_held(group) || group.has(self.layout, Role::LastError) || (self.is_put_off)(group)
        };
        own >= MANY
            && own > others
            && is_updated
            && !self.shape.has_deletes
            && rows(self.groups(word).filter(|group| is_busy(group))) * 2 < own
    }
}

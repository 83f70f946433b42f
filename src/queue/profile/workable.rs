//! What a profile of columns must say before pgwake's worker serves its table.

use super::hold::{Finish, Hold};
use super::layout::{Layout, Role};
use super::layout_sql::{LayoutSql, unclear_clock};
use super::shape::{Column, Kind};
use super::writes::{Transition, Written};
use crate::model::JobState;
use crate::text::clean;

const NO_RUNNING_WORD: &str = "no word for running jobs is known, and your application would never pick up an invented \
                               one; if it has such a word, give it as running under [states]";

impl Layout {
    pub(in crate::queue) fn holds_by_word(&self) -> bool {
        matches!(self.hold, None | Some(Hold::Word))
    }

    pub(in crate::queue) fn locks_rows(&self) -> bool {
        self.hold == Some(Hold::RowLock)
    }

    pub(in crate::queue) fn deletes_done(&self) -> bool {
        self.finish == Some(Finish::Delete)
    }

    /// What `hold` or `finish` contradicts in the rest of the profile.
    pub(super) fn hold_problem(&self) -> Option<&'static str> {
        if self.fencing.is_some() && !self.holds_by_word() {
            return Some("hold: with fencing, a worker writes the word for running; remove one of the two");
        }
        if self.fencing.is_some() && self.deletes_done() {
            return Some(
                "finish: with fencing, keep = \"0\" in [worker] deletes done jobs; remove finish, or fencing",
            );
        }
        if self.locks_rows() && self.writes.contains_key(&Transition::Claim) {
            return Some("writes.claim: a row lock writes nothing when it takes a job; remove the section");
        }
        None
    }
}

impl LayoutSql<'_> {
    /// The answer that the table suggests.
    pub(in crate::queue) fn likely_hold(self) -> Hold {
        let layout = self.layout;
        if !layout.words(JobState::Running).is_empty() && layout.assumed_word(JobState::Running).is_none() {
            return Hold::Word;
        }
        if self.lock_marker().is_some() { Hold::Marker } else { Hold::RowLock }
    }

    /// Whether a word or a marker can say that a job has failed for good.
    pub(in crate::queue) fn marks_failed(self) -> bool {
        !self.layout.words(JobState::Failed).is_empty() || self.can_mark(Role::FailedAt)
    }

    /// The column whose mark makes a job done, where no word does.
    pub(in crate::queue) fn done_marker(self) -> Option<Role> {
        if !self.layout.words(JobState::Done).is_empty() {
            return None;
        }
        let counts = |role: Role| role != Role::FinishedAt || !self.layout.has(Role::Status);
        [Role::DoneAt, Role::FinishedAt, Role::DeletedAt]
            .into_iter()
            .find(|role| counts(*role) && self.can_mark(*role))
    }

    /// Whether a worker can write that a job is done.
    pub(in crate::queue) fn marks_done(self) -> bool {
        let layout = self.layout;
        let is_told = layout.conditions.done.is_some() && layout.writes.contains_key(&Transition::Done);
        !layout.words(JobState::Done).is_empty() || self.done_marker().is_some() || is_told
    }

    /// Whether a row can show that an attempt has failed.
    pub(in crate::queue) fn records_failures(self) -> bool {
        self.marks_failed()
            || self.number(Role::Attempts).is_some()
            || self.layout.has(Role::LastError) && self.delay_column().is_some()
    }

    /// The changes that a worker makes in this table.
    pub(in crate::queue) fn worker_transitions(self) -> Vec<Transition> {
        let mut all = Vec::new();
        for (at, is_made) in [
            (Transition::Claim, !self.layout.locks_rows()),
            (Transition::Done, !self.layout.deletes_done()),
            (Transition::Failed, self.marks_failed()),
            (Transition::Release, !self.layout.locks_rows()),
        ] {
            if is_made {
                all.push(at);
            }
        }
        all
    }

    /// Whether a person has yet to say how a job is held.
    pub(in crate::queue) fn needs_hold(self) -> bool {
        self.layout.hold.is_none() && self.lack_of_hold().is_some()
    }

    pub(in crate::queue) fn has_key(self) -> bool {
        self.layout.has(Role::Id) || !self.shape.key.is_empty()
    }

    fn can_mark(self, role: Role) -> bool {
        self.column(role).is_some_and(|column| self.mark_of(column).is_some())
    }

    /// Whether no row can say that its job runs, whatever the profile says.
    pub(in crate::queue) fn lacks_running_state(self) -> bool {
        let Some(status) = self.column(Role::Status) else {
            return self.rules().iter().all(|rule| rule.state != JobState::Running);
        };
        let is_closed =
            !status.labels.is_empty() && status.labels.iter().all(|w| self.layout.state_of(w).is_some());
        self.layout.words(JobState::Running).is_empty() && (is_closed || status.kind == Kind::Bool)
    }

    /// The error says what's missing.
    pub(in crate::queue) fn ensure_workable(self) -> Result<(), String> {
        let layout = self.layout;
        if !self.has_key() {
            return Err("the table has no key; name a unique column as columns.id".to_owned());
        }
        if layout.has(Role::Status) && layout.words(JobState::Ready).is_empty() {
            return Err("its profile has no word for ready jobs under [states]".to_owned());
        }
        let lacks: Vec<String> = self.lack_of_hold().into_iter().chain(self.lack_of_end()).collect();
        if !lacks.is_empty() {
            return Err(lacks.join(". Also, "));
        }
        if let Some(mistake) = self.write_mistakes().into_iter().next() {
            return Err(mistake);
        }
        if !layout.deletes_done()
            && let Some(why) = self.finishing(&[]).why_unwritable()
        {
            return Err(format!("it can't mark a job as done: {why}"));
        }
        for update in [self.claiming(), self.backing_off()] {
            if let Some(why) = update.columns().find_map(Column::why_form_is_unknown) {
                return Err(why);
            }
        }
        for state in [JobState::Running, JobState::Done, JobState::Failed] {
            if layout.words(state).first().is_some_and(|word| layout.words(JobState::Ready).contains(word))
            {
                return Err(format!("its profile has the same word for ready and {} jobs", state.word()));
            }
        }
        if layout.unknown.contains_key(&JobState::Ready) {
            return Err("its profile lists ready jobs under [unknown]".to_owned());
        }
        for column in self.due_columns().chain(self.column(Role::LockedUntil)) {
            if self.now_in(column).is_none() {
                return Err(unclear_clock(column));
            }
        }
        Ok(())
    }

    fn lack_of_hold(self) -> Option<String> {
        let layout = self.layout;
        let has_word = |state| !layout.words(state).is_empty();
        let advice = self.likely_hold().advice();
        match layout.hold {
            Some(Hold::RowLock) => None,
            Some(Hold::Marker) => self.lack_of_marker(),
            Some(Hold::Word) if has_word(JobState::Running) => None,
            Some(Hold::Word) => Some(
                "hold = \"word\" needs a state column, and its word as running under [states]".to_owned(),
            ),
            None if self.lacks_running_state() && self.lock_marker().is_none() => {
                Some(format!("the table has no state for running jobs; {advice}"))
            }
            None if !layout.has(Role::Status) || self.lacks_running_state() => {
                Some(format!("its profile doesn't say how a job is held; {advice}"))
            }
            None if !has_word(JobState::Running) => Some(format!("{NO_RUNNING_WORD}. Or else, {advice}")),
            None if !has_word(JobState::Failed) => Some(no_word("failed")),
            None if self.marks_done() && !layout.deletes_done() && !has_word(JobState::Done) => {
                Some(no_word("done"))
            }
            None => None,
        }
    }

    fn lack_of_marker(self) -> Option<String> {
        if self.layout.has_all_words(JobState::Running) {
            return Some("with a word for running under [states], no marker counts; remove it, or set hold = \"word\"".to_owned());
        }
        let Some(marker) = self.lock_marker().and_then(|role| self.column(role)) else {
            return Some("hold = \"marker\" needs locked_at, locked_until or locked_by under [columns], and that column must be \
                         empty while a job waits".to_owned());
        };
        let is_cleared = self.layout.written(Transition::Claim, &marker.name) == Some(Written::Clear);
        if is_cleared || self.claiming().columns().all(|column| column != marker) {
            return Some(format!(
                "a claim wouldn't set the marker {}; check its type, [times] and [writes.claim]",
                clean(&marker.name)
            ));
        }
        None
    }

    fn lack_of_end(self) -> Option<String> {
        if self.marks_done() || self.layout.deletes_done() {
            return None;
        }
        if let Some(column) = self.column(Role::DoneAt) {
            return Some(unclear_clock(column));
        }
        let lack = match self.layout.has(Role::Status) {
            true => "its profile has no word for done jobs under [states]",
            false => "its profile has no column that marks done jobs, as columns.done_at",
        };
        Some(format!(
            "{lack}; if your application deletes them, add this line at the top of the profile: finish = \"delete\""
        ))
    }
}

fn no_word(state: &str) -> String {
    format!(
        "its profile has no word for {state} jobs under [states]; if your application has none, add this line at the top \
         of the profile: hold = \"word\""
    )
}

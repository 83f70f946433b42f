//! Makes a layout from what the catalog and a sample say. No I/O.

use std::collections::BTreeMap;

use super::assumptions::note_assumptions;
use super::clocks::{self, is_too_small};
use super::fencing::choose_fencing;
use super::life;
use super::names::{self, fits, is_aside, is_expiry, starts_unset};
use super::order::{find_order, is_default_order};
use super::retries::MANY_ATTEMPTS;
use super::sample::{self, Group, Sample};
use super::states::{LOCKS, PARTLY_RETRIED, USUAL, Words, known_words, missing_usual_words};
use super::topic::Why;
use super::waiting::{doubtful_due_times, possible_markers};
use crate::model::JobState;
use crate::queue::profile::{
    AttemptsCount, Column, HAVE_USUAL_WORDS, Kind, Layout, Role, Shape, rank, usual_state,
};
use crate::text::quote_literal;

const ALIKE: &str = "the table doesn't distinguish running jobs from those that wait for a later time";

/// A layout, and the evidence for its parts.
#[derive(Clone, Debug, Default)]
pub(super) struct Reading {
    pub layout: Layout,
    /// All words of the state column, also the unclear ones.
    pub words: Vec<String>,
    pub why_word: BTreeMap<String, Why>,
    pub why_clock: BTreeMap<String, Why>,
    pub why_column: BTreeMap<String, Why>,
    pub why_channel: Why,
}

impl Reading {
    /// Lists the usual words that rows have by now under their states. They counted for those already.
    pub(super) fn list_usual_words(&mut self) {
        for state in self.layout.usual_words.clone() {
            for word in self.layout.unlisted_words(state) {
                if self.words.contains(&word) {
                    self.layout.set_word(&word, Some(state));
                    self.why_word.insert(word, Why::Evidence(USUAL));
                }
            }
        }
    }
}

/// `stored` has only the keys that `shape` is already read by.
pub(super) fn read(shape: &Shape, sample: &Sample, stored: &Layout) -> Reading {
    let with_status = read_as(shape, sample, stored, true);
    let layout = &with_status.layout;
    if layout.has(Role::Status) && layout.states.is_empty() && layout.has(Role::DoneAt) {
        // The column is about something else, such as the order that a message announces.
        let is_text = |name| shape.column(name).is_some_and(|column| column.kind != Kind::Integer);
        if !with_status.words.is_empty() && layout.column(Role::Status).is_some_and(is_text) {
            return read_as(shape, sample, stored, false);
        }
    }
    with_status
}

fn read_as(shape: &Shape, sample: &Sample, stored: &Layout, with_status: bool) -> Reading {
    let mut layout = Layout {
        forms: stored.forms.clone(),
        assumed: stored.assumed.clone(),
        attempts_from: stored.attempts_from,
        // The number of the next attempt rises only with a failure.
        attempts_count: stored.attempts_from.map(|_| AttemptsCount::Failures),
        ..names::assign(shape, with_status)
    };

    if let Some(name) = stored.column(Role::JobType) {
        layout.columns.remove(&Role::JobType);
        layout.add(Role::JobType, name);
    }
    let mut guess = Guesser { shape, sample, found: Reading { layout, ..Reading::default() } };
    guess.drop_other_numbers();
    guess.replace_empty_creation();
    guess.read_words();
    guess.read_error_flag();
    guess.find_due_by_values();
    guess.find_lasting_mark();
    guess.read_lease();
    guess.read_retried_failures();
    guess.read_bad_ends();
    guess.read_dropouts();
    guess.fill_in_due();
    guess.allow_usual_words();
    let Reading { layout, why_clock, .. } = &mut guess.found;
    for (name, settled) in clocks::settle(shape, layout, sample, sample.is_read && sample.groups.is_empty())
    {
        why_clock.insert(name.clone(), Why::Evidence(settled.why));
        layout.times.insert(name, settled.value);
    }
    choose_fencing(layout, shape);
    let order = find_order(shape, layout);
    // Any order would cost a table with `fencing` its faster claim.
    if layout.fencing.is_none() || !is_default_order(&order, shape, layout) {
        layout.order.0 = order;
    }
    note_assumptions(shape, sample, layout);
    guess.found
}

struct Guesser<'a> {
    shape: &'a Shape,
    sample: &'a Sample,
    found: Reading,
}

impl<'a> Guesser<'a> {
    fn column(&self, role: Role) -> Option<&'a Column> {
        self.shape.column(self.found.layout.column(role)?)
    }

    fn drop_other_numbers(&mut self) {
        let is_time = |name: &String| self.shape.column(name).is_none_or(|c| !is_too_small(self.sample, c));
        let columns = &mut self.found.layout.columns;
        columns
            .iter_mut()
            .filter(|(role, _)| role.is_time())
            .for_each(|(_, names)| names.0.retain(is_time));
        columns.retain(|_, names| !names.0.is_empty());
    }

    /// A time of creation that no row has gives way to one that every row must have.
    fn replace_empty_creation(&mut self) {
        let Some(created) = self.column(Role::CreatedAt).filter(|created| !created.not_null) else {
            return;
        };
        let groups = &self.sample.groups;
        if groups.is_empty() || groups.iter().any(|group| group.marks.contains(&created.name)) {
            return;
        }
        let is_past = |column: &&Column| !groups.iter().any(|group| self.is_in_future(group, column));
        let mut others = self.unused_times().filter(|column| column.not_null && !is_expiry(&column.name));
        let Some(other) = others.find(is_past) else { return };
        drop(others);
        self.found.layout.columns.remove(&Role::CreatedAt);
        self.found.layout.add(Role::CreatedAt, &other.name);
    }

    fn is_in_future(&self, group: &Group, column: &Column) -> bool {
        clocks::is_in_future(&self.sample.time, group, column)
    }

    fn is_put_off(&self, group: &Group) -> bool {
        let due = self.found.layout.all(Role::RunAt).iter().filter_map(|name| self.shape.column(name));
        due.into_iter().any(|column| self.is_in_future(group, column))
    }

    fn read_words(&mut self) {
        let Some(status) = self.column(Role::Status) else { return };
        let known = known_words(self.shape, status, self.sample);
        let (shape, sample, layout) = (self.shape, self.sample, &self.found.layout);
        let is_put_off = |group: &Group| self.is_put_off(group);
        let words = Words { shape, layout, status, sample, known, is_put_off: &is_put_off };
        let meanings = words.meanings();
        let unseen_ready = words.unseen_ready_word(&meanings);
        let may_hide_waiting = words.may_hide_waiting(&meanings);
        let mut known = words.known;
        let default = status.default_value();
        known.sort_by_key(|word| (Some(word) != default.as_ref(), rank(sample.name_of(word))));
        let Reading { layout, why_word, .. } = &mut self.found;
        for word in &known {
            let (state, why) = meanings[word];
            layout.set_word(word, state);
            layout
                .has_unclear
                .extend(usual_state(sample.name_of(word)).filter(|usual| state != Some(*usual)));
            why_word.insert(word.clone(), Why::Evidence(why));
        }
        if may_hide_waiting {
            layout.has_unclear.push(JobState::Ready);
        }
        if let Some(word) = unseen_ready {
            // The first rows will show whether this is right: others are counted under their own word.
            layout.set_word(&word, Some(JobState::Ready));
            why_word.insert(word, Why::NoJobWaits);
        }
        for (state, word) in missing_usual_words(layout, status) {
            layout.set_word(&word, Some(state));
            why_word.insert(word.clone(), Why::NoRowYet);
            known.push(word);
        }
        self.found.words = known;
    }

    /// A flag such as `error` doesn't end a job if rows that have it are due again later.
    fn read_error_flag(&mut self) {
        let Some(flag) = self.column(Role::FailedAt) else { return };
        let is_retried = |group: &Group| group.marks.contains(&flag.name) && self.is_put_off(group);
        if !flag.kind.is_time()
            && fits(&flag.name, names::ERROR_FLAG)
            && self.sample.groups.iter().any(is_retried)
        {
            self.found.layout.columns.remove(&Role::FailedAt);
        }
    }

    fn is_waiting(&self, group: &Group) -> bool {
        let layout = &self.found.layout;
        let marks = [Role::DoneAt, Role::FinishedAt, Role::FailedAt, Role::CancelledAt, Role::LockedAt];
        match &group.word {
            _ if group.has(layout, Role::DeletedAt) => false,
            Some(word) if layout.has(Role::Status) => {
                matches!(layout.state_of(word), Some(JobState::Ready | JobState::Scheduled))
            }
            _ => !layout.has(Role::Status) && !group.has_any(layout, &marks),
        }
    }

    fn unused_times(&self) -> impl Iterator<Item = &'a Column> + use<'a, '_> {
        let is_used = |column: &Column| self.found.layout.roles().any(|(_, name)| name == column.name);
        let is_time = |column: &Column| names::may_hold_times(column) && !is_aside(&column.name);
        self.shape.columns.iter().filter(move |column| is_time(column) && !is_used(column))
    }

    /// A time that's in the future for waiting rows, and for no row that has run, is the due time.
    fn find_due_by_values(&mut self) {
        // Read as a due time, such a column runs no job early. And a job that's late by it is late in any case.
        let mut doubtful = doubtful_due_times(self.shape, &self.found.layout);
        if possible_markers(self.shape, &self.found.layout).next().is_some() {
            // With a due time, nobody would be asked about that marker.
            doubtful.clear();
        }
        let is_due = |column: &&Column| {
            let (waiting, others): (Vec<&Group>, _) =
                self.sample.groups.iter().partition(|g| self.is_waiting(g));
            let is_later = |group: &&Group| self.is_in_future(group, column);
            let was_later = self.sample.memory.due_columns.contains(&column.name);
            (!is_expiry(&column.name) || doubtful.contains(column))
                && (was_later || waiting.iter().any(is_later))
                && !others.iter().any(is_later)
        };
        // Without a zone, a time of creation may only seem to be in the future.
        let created = self
            .column(Role::CreatedAt)
            .filter(|c| c.kind != Kind::Timestamp || !fits(&c.name, "creat insert"));
        let created = created.filter(|_| !self.found.layout.has(Role::RunAt));
        let Some(due) = self.unused_times().chain(created).find(is_due) else { return };
        let layout = &mut self.found.layout;
        layout.columns.retain(|role, names| *role != Role::CreatedAt || !names.0.contains(&due.name));
        layout.add(Role::RunAt, &due.name);
        for word in layout.words(JobState::Scheduled).to_vec() {
            layout.set_word(&word, Some(JobState::Ready));
        }
    }

    /// A time whose name doesn't say that a job is over may still be the last thing that happens to it.
    fn find_lasting_mark(&mut self) {
        let (shape, layout) = (self.shape, &self.found.layout);
        let ends = [Role::Status, Role::DoneAt, Role::FinishedAt, Role::LockedAt];
        let mut mark = life::lone_mark_of_taking(shape, layout);
        if !ends.iter().any(|role| layout.has(*role)) {
            mark = self
                .unused_times()
                .find(|column| life::is_indexed_while_unset(shape, column) && !is_expiry(&column.name));
        }
        let Some(mark) = mark.filter(|mark| life::do_marked_rows_stay(shape, self.sample, mark)) else {
            return;
        };
        let layout = &mut self.found.layout;
        layout.columns.remove(&Role::LockedAt);
        layout.add(Role::DoneAt, &mark.name);
        self.found.why_column.insert(mark.name.clone(), Why::Evidence(life::STAYS));
    }

    fn read_lease(&mut self) {
        let is_running = |group: &&Group| {
            let layout = &self.found.layout;
            let by_word = group.word.as_ref().and_then(|word| layout.state_of(word));
            by_word == Some(JobState::Running) || group.has_any(layout, &[Role::LockedAt, Role::LockedBy])
        };
        let only_running_rows_have = |column: &&Column| {
            let has = |group: &Group| group.marks.contains(&column.name);
            let mut running = self.sample.groups.iter().filter(is_running).peekable();
            let mut waiting = self.sample.groups.iter().filter(|g| self.is_waiting(g) && !is_running(g));
            let is_seen =
                running.peek().is_some() || self.sample.memory.lease_end.as_ref() == Some(&column.name);
            is_expiry(&column.name) && is_seen && running.all(has) && !waiting.any(has)
        };
        let end = self.unused_times().find(only_running_rows_have);
        let layout = &self.found.layout;
        let is_set_afterwards = layout.column(Role::StartedAt).is_some_and(|name| fits(name, "attemptat$"))
            && self
                .sample
                .groups
                .iter()
                .filter(is_running)
                .any(|group| !group.has(layout, Role::StartedAt));
        if is_set_afterwards {
            self.found.layout.columns.remove(&Role::StartedAt);
        }
        if let Some(end) = end.filter(|_| !self.found.layout.has(Role::LockedUntil)) {
            self.found.layout.add(Role::LockedUntil, &end.name);
        }
        if !self.found.layout.has(Role::Status) {
            self.read_lock_marker();
        } else if self.do_retries_keep_locks() {
            let columns = &mut self.found.layout.columns;
            columns.remove(&Role::LockedBy);
            if let Some(locked_at) = columns.remove(&Role::LockedAt) {
                columns.entry(Role::StartedAt).or_insert(locked_at);
            }
        }
    }

    /// Without a word for running jobs, a lock would mark them. It doesn't if the application never clears it.
    fn do_retries_keep_locks(&self) -> bool {
        let layout = &self.found.layout;
        let is_locked = |group: &Group| group.has_any(layout, &[Role::LockedAt, Role::LockedBy]);
        let is_locked_retry = |group: &Group| {
            let was_tried =
                group.has(layout, Role::LastError) || group.is_due_again || self.is_put_off(group);
            self.is_waiting(group) && is_locked(group) && was_tried
        };
        let was_cleared = |group: &Group| {
            let has_failed = group.has(layout, Role::LastError) && self.is_waiting(group);
            has_failed && !is_locked(group)
        };
        layout.words(JobState::Running).is_empty()
            && !layout.has(Role::LockedUntil)
            && self.sample.groups.iter().any(is_locked_retry)
            && !self.sample.groups.iter().any(was_cleared)
    }

    /// A lock that no row lacks marks nothing: workers take the rows in which its time has passed.
    fn lock_time_of_every_row(&self) -> Option<&'a Column> {
        let layout = &self.found.layout;
        let locks: Vec<&Column> = LOCKS.iter().filter_map(|role| self.column(*role)).collect();
        let lock = match locks[..] {
            [] => {
                self.unused_times().chain(self.column(Role::CreatedAt)).find(|c| names::is_lock_time(c))?
            }
            [only] if names::may_hold_times(only) => only,
            _ => return None,
        };
        if lock.kind.is_time() && !starts_unset(lock) {
            return Some(lock);
        }
        let groups = &self.sample.groups;
        let has_other_marker =
            [Role::RunAt, Role::DoneAt, Role::FinishedAt].iter().any(|role| layout.has(*role));
        (!has_other_marker
            && !self.sample.memory.do_unlocked_rows_wait
            && life::lone_mark_of_taking(self.shape, layout).is_none()
            && !groups.is_empty()
            && groups.iter().all(|group| group.marks.contains(&lock.name)))
        .then_some(lock)
    }

    /// Settles how a table without a state column marks its running jobs.
    fn read_lock_marker(&mut self) {
        let always_set = self.lock_time_of_every_row();
        let layout = &mut self.found.layout;
        if let Some(due) = always_set {
            layout.columns.retain(|role, names| *role == Role::Id || !names.0.contains(&due.name));
            layout.add(Role::RunAt, &due.name);
            // Its default may be any time in the past.
            count_from_creation(layout);
            if starts_unset(due) && !layout.has(Role::CreatedAt) {
                layout.add(Role::RunAtUnset, &due.name);
            }
        }
        if !LOCKS.iter().any(|role| layout.has(*role))
            && self
                .shape
                .column(layout.column(Role::LeaseToken).unwrap_or_default())
                .is_some_and(starts_unset)
            && let Some(token) = layout.columns.remove(&Role::LeaseToken)
        {
            layout.columns.insert(Role::LockedBy, token);
        }
        let has_marker = LOCKS.iter().any(|role| layout.has(*role));
        let hides_rows = layout.all(Role::RunAt).iter().any(|name| fits(name, "visib invisib ^vt$"));
        if !has_marker && (hides_rows || always_set.is_some()) {
            layout.unknown.extend([JobState::Running, JobState::Scheduled].map(|s| (s, ALIKE.to_owned())));
        }
        // With retries, a job that waits keeps the start of its last attempt.
        let is_last_attempt =
            layout.column(Role::StartedAt).is_some_and(|name| fits(name, "attempt tried"));
        let waits_again = self.sample.groups.iter().any(|group| {
            group.has(layout, Role::StartedAt)
                && group.has(layout, Role::LastError)
                && !group.has_any(layout, &[Role::DoneAt, Role::FinishedAt, Role::FailedAt])
        });
        if !has_marker && !is_last_attempt && !waits_again {
            let started = layout.columns.remove(&Role::StartedAt);
            layout.columns.extend(started.map(|started| (Role::LockedAt, started)));
        }
    }

    /// Splits a word such as `failed` into the rows that wait for a retry and those that have failed for good.
    fn read_retried_failures(&mut self) {
        let word = self
            .found
            .why_word
            .iter()
            .find(|(_, why)| **why == Why::Evidence(PARTLY_RETRIED))
            .map(|(word, _)| word.clone());
        let Some((word, status)) = word.zip(self.column(Role::Status)) else { return };
        let used_up = self.column(Role::Attempts).zip(self.column(Role::MaxAttempts));
        let used_up = used_up.map(|(made, most)| format!("{} >= {}", made.sql(), most.sql()));
        let has_none = |due: &&Column| {
            self.sample
                .groups
                .iter()
                .any(|group| group.word.as_ref() == Some(&word) && !group.marks.contains(&due.name))
        };
        let never_due = self.column(Role::RunAt).filter(|due| !due.not_null).filter(has_none);
        let is_over: Vec<String> =
            used_up.into_iter().chain(never_due.map(|due| due.marks(false))).collect();
        if !is_over.is_empty() {
            let layout = &mut self.found.layout;
            layout.set_word(&word, Some(JobState::Ready));
            layout.has_unclear.retain(|state| *state != JobState::Failed);
            layout.conditions.failed =
                Some(format!("{} = {} and ({})", status.sql(), quote_literal(&word), is_over.join(" or ")));
        }
    }

    /// Settles whether a table without a state column can tell failed jobs among those that have ended.
    fn read_bad_ends(&mut self) {
        let layout = &self.found.layout;
        let has_end = layout.has(Role::DoneAt) || layout.has(Role::FinishedAt);
        if layout.has(Role::Status) || layout.has(Role::FailedAt) || !has_end {
            return;
        }
        let flag =
            names::success_flag(self.shape).filter(|flag| layout.column(Role::DoneAt) != Some(&flag.name));
        // With retries, a job that succeeded may keep the error of an earlier attempt.
        let is_final = |error: &&Column| {
            let waits_with_it = |group: &Group| self.is_waiting(group) && group.marks.contains(&error.name);
            !layout.has(Role::Attempts)
                && !layout.has(Role::RunAt)
                && !self.sample.groups.iter().any(waits_with_it)
        };
        let error = self.column(Role::LastError).filter(is_final);
        let condition = flag.map(|flag| flag.marks(false)).or(error.map(|error| error.marks(true)));
        let layout = &mut self.found.layout;
        if condition.is_none() && !layout.has(Role::DoneAt) {
            layout
                .unknown
                .insert(JobState::Failed, "failed jobs can't be told from those that are done".to_owned());
        }
        layout.conditions.ended_badly = condition;
    }

    /// Finds the rows that look as if they wait, although no worker may take them.
    fn read_dropouts(&mut self) {
        let layout = &self.found.layout;
        let waiting: Vec<&Group> =
            self.sample.groups.iter().filter(|group| self.is_waiting(group)).collect();
        let some_have = |column: &&Column| waiting.iter().any(|group| group.marks.contains(&column.name));
        let mut unclear = Vec::new();
        let others = self.shape.columns.iter().filter(|column| names::may_take_rows_out(column));
        unclear.extend(others.filter(some_have).map(|column| column.marks(true)));
        if !layout.has(Role::Status) {
            for column in self.unused_times().filter(some_have) {
                let some_lack_it = waiting.iter().any(|group| !group.marks.contains(&column.name));
                if some_lack_it && names::is_unexplained_event(column) {
                    unclear.push(column.marks(true));
                }
            }
        }
        unclear.extend(self.ended_without_due_time(&waiting).or_else(|| self.lost_due_time(&waiting)));
        let knows_failures = layout.has(Role::FailedAt)
            || layout.has(Role::MaxAttempts) && layout.has(Role::Attempts)
            || layout.conditions.failed.is_some()
            || !layout.words(JobState::Failed).is_empty();
        let mut failed = None;
        match (names::attempts_left(self.shape), self.column(Role::Attempts)) {
            _ if knows_failures => {}
            (Some(left), _) => failed = Some(format!("{} <= 0", left.sql())),
            (None, Some(made)) => {
                let at_least = |limit| format!("{} >= {limit}", made.sql());
                failed = limit_in_index(self.shape, made).map(at_least);
                unclear.extend(self.likely_limit(&waiting).filter(|_| failed.is_none()).map(at_least));
            }
            (None, None) if !layout.has(Role::Status) && !layout.has(Role::RunAt) => {
                unclear
                    .extend(self.column(Role::LastError).filter(some_have).map(|error| error.marks(true)));
            }
            (None, None) => {}
        }
        let conditions = &mut self.found.layout.conditions;
        conditions.failed = conditions.failed.take().or(failed);
        conditions.unclear = (!unclear.is_empty()).then(|| unclear.join(" or "));
    }

    /// The condition for jobs whose due time the application may have taken away. An untried job without one is due now.
    fn lost_due_time(&self, waiting: &[&Group]) -> Option<String> {
        let layout = &self.found.layout;
        let due = self.column(Role::RunAt)?;
        let has_end = layout.has(Role::DoneAt) || layout.has(Role::FinishedAt);
        if layout.has(Role::Status)
            || due.not_null
            || has_end && due.default.is_none() && !fits(&due.name, "^next retry")
        {
            return None;
        }
        let traces = [Role::StartedAt, Role::LastError];
        let mut is_tried: Vec<String> =
            traces.iter().filter_map(|role| Some(self.column(*role)?.marks(true))).collect();
        is_tried.extend(self.column(Role::Attempts).map(|made| format!("{} > 0", made.sql())));
        let mut without =
            waiting.iter().filter(|group| !group.marks.contains(&due.name) && !group.are_attempts_used_up);
        if is_tried.is_empty() {
            // Every new row gets the default.
            return (due.default.is_some() && without.next().is_some()).then(|| due.marks(false));
        }
        let has_tried = without.any(|group| {
            !group.has_any(layout, &LOCKS) && (group.attempts > 0 || group.has_any(layout, &traces))
        });
        has_tried.then(|| format!("{} and ({})", due.marks(false), is_tried.join(" or ")))
    }

    /// Where nothing marks an end, an application may end a job by clearing its due time. Such rows have been changed.
    fn ended_without_due_time(&self, waiting: &[&Group]) -> Option<String> {
        let layout = &self.found.layout;
        let due = self.column(Role::RunAt).filter(|due| !due.not_null)?;
        if [Role::Status, Role::DoneAt, Role::FinishedAt].iter().any(|role| layout.has(*role)) {
            return None;
        }
        let without = || {
            waiting
                .iter()
                .filter(|group| !group.marks.contains(&due.name) && !group.has_any(layout, &LOCKS))
        };
        let mut signs = Vec::new();
        for end in names::last_ends(self.shape, layout) {
            if without().any(|group| group.marks.contains(&end.name)) {
                signs.push(end.marks(true));
            }
        }
        if without().any(|group| group.is_updated == Some(true)) {
            signs.push(sample::is_updated(self.shape, layout));
        }
        signs.extend(self.lost_due_time(waiting).filter(|_| !signs.is_empty()));
        (!signs.is_empty()).then(|| format!("{} and ({})", due.marks(false), signs.join(" or ")))
    }

    /// The most attempts of any waiting job, unless such a job is due again later.
    fn likely_limit(&self, waiting: &[&Group]) -> Option<i64> {
        let most =
            waiting.iter().map(|group| group.attempts).max().filter(|most| *most >= MANY_ATTEMPTS)?;
        (!waiting.iter().any(|group| group.attempts == most && self.is_put_off(group))).then_some(most)
    }

    /// No row may be running or failed right now, but later ones must be counted.
    fn allow_usual_words(&mut self) {
        if !self.column(Role::Status).is_some_and(Column::takes_any_word) {
            return;
        }
        let layout = &mut self.found.layout;
        for state in HAVE_USUAL_WORDS {
            // A word such as `failed` may have been left out on purpose.
            if layout.words(state).is_empty() && !layout.has_unclear.contains(&state) {
                layout.usual_words.push(state);
            }
        }
    }

    /// Stands in for the time of creation: a job has waited at least since its last change.
    fn time_of_every_row(&self) -> Option<&'a Column> {
        let is_always_past = |column: &&Column| {
            let mut waiting = self.sample.groups.iter().filter(|group| self.is_waiting(group));
            !starts_unset(column)
                && !is_expiry(&column.name)
                && !waiting.any(|group| self.is_in_future(group, column))
        };
        if let Some(updated) = self.column(Role::UpdatedAt).filter(is_always_past) {
            return Some(updated);
        }
        // Any other name may be about the job's subject, such as the start of a report's period.
        let is_of_row = |column: &&Column| column.kind.is_time() && fits(&column.name, names::OF_ROW);
        self.unused_times().filter(is_of_row).find(is_always_past)
    }

    /// Whether the application writes a due time that may be null: in a job that waits, or else in all others.
    fn dates_waiting_rows(&self, due: &Column) -> bool {
        let has_it = |group: &Group| group.marks.contains(&due.name);
        let groups = &self.sample.groups;
        due.default.is_none()
            && (groups.iter().any(|group| self.is_waiting(group) && has_it(group))
                || !groups.is_empty() && groups.iter().all(has_it))
    }

    fn fill_in_due(&mut self) {
        if let Some(due) = self.column(Role::RunAt) {
            let mut waiting = self.sample.groups.iter().filter(|group| self.is_waiting(group));
            let lacks_default = !due.not_null
                && due.default.is_some()
                && waiting.any(|group| !group.marks.contains(&due.name));
            // A job that's added for today hasn't waited since midnight.
            if due.kind == Kind::Date || lacks_default {
                count_from_creation(&mut self.found.layout);
            }
        }
        let may_be_unset = self.column(Role::RunAt).is_some_and(|due| !due.not_null);
        let needs_stand_in =
            self.column(Role::RunAt).is_none_or(|due| !due.not_null && due.default.is_none());
        let stand_in = self.time_of_every_row();
        let has_due_times = self.column(Role::RunAt).is_some_and(|due| self.dates_waiting_rows(due));
        let layout = &mut self.found.layout;
        match (layout.column(Role::CreatedAt).map(str::to_owned), layout.has(Role::RunAt)) {
            (Some(created), false) => layout.add(Role::RunAt, &created),
            (Some(created), true) if may_be_unset => layout.add(Role::RunAtUnset, &created),
            // Every retry gets a due time.
            (None, true)
                if may_be_unset
                    && (do_only_retries_wait(layout) || has_due_times && stand_in.is_none()) =>
            {
                let due = layout.all(Role::RunAt)[0].clone();
                layout.add(Role::RunAtUnset, &due);
            }
            (None, _) if needs_stand_in => {
                if let Some(column) = stand_in {
                    layout.add(Role::RunAtUnset, &column.name);
                }
            }
            _ => {}
        }
    }
}

fn do_only_retries_wait(layout: &Layout) -> bool {
    matches!(layout.words(JobState::Ready), [word] if usual_state(word) == Some(JobState::Failed))
}

/// Lets no wait begin before its job was added.
fn count_from_creation(layout: &mut Layout) {
    if let Some(created) = layout.column(Role::CreatedAt).map(str::to_owned)
        && !layout.all(Role::RunAt).contains(&created)
    {
        layout.add(Role::RunAt, &created);
    }
}

/// The limit in a partial index such as `where attempts < 5`.
pub(in crate::queue) fn limit_in_index(shape: &Shape, attempts: &Column) -> Option<i64> {
    shape.predicates.iter().find_map(|sql| {
        let after = sql.split_once(&attempts.name)?.1.trim_start_matches(['"', ' ']);
        let (more, number) =
            after.strip_prefix("<= ").map(|n| (1, n)).or(after.strip_prefix("< ").map(|n| (0, n)))?;
        number.split(')').next()?.parse::<i64>().ok()?.checked_add(more)
    })
}

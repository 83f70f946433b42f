//! The choices that the author of a table makes, drawn from a seed.

use fastrand::Rng;

use crate::suite::story::{Job, State};
use crate::suite::table::{Change, Fact};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Key {
    Number,
    Uuid,
    Text,
    TenantAndNumber,
    None,
}

/// How a row shows its state.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Marks {
    Words,
    Capitals,
    Enum,
    Numbers,
    Times,
    Flags,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Clock {
    WithZone,
    Local(&'static str),
    Seconds,
    Milliseconds,
    /// ISO 8601 in UTC.
    Text,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum DueTime {
    None,
    Always,
    /// It's null for a job that's due at once.
    IfLater,
    /// The column has a default, but an ORM writes that null.
    IfLaterWithDefault,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Failures {
    /// The application tries for ever.
    Never,
    /// By a word or a marker.
    Marked,
    /// Only the attempts show it.
    UsedUp,
}

/// The times of ends beside a state column.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Ends {
    None,
    All,
    NullUnlessDone,
    DoneAt,
    DoneAtAndFailedAt,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Index {
    None,
    Whole,
    Partial,
}

#[derive(Clone, Copy, Debug)]
pub struct Design {
    pub key: Key,
    pub marks: Marks,
    pub clock: Clock,
    pub due: DueTime,
    pub failures: Failures,
    pub ends: Ends,
    pub index: Index,
    /// The type of the column.
    pub payload: Option<&'static str>,
    /// If not, only a row lock holds a job.
    pub marks_running: bool,
    pub cancels: bool,
    pub deletes_done: bool,
    pub has_type: bool,
    pub has_error: bool,
    pub has_added: bool,
    pub has_updated: bool,
    pub has_attempts: bool,
    pub has_max_attempts: bool,
    pub has_holder: bool,
    pub has_lock_time: bool,
    pub has_lease_end: bool,
    pub has_token: bool,
    pub has_word_for_retries: bool,
    pub keeps_finished_locks: bool,
    pub clears_done_payloads: bool,
    /// Names have capitals and spaces, and the table has a schema of its own.
    pub quotes_names: bool,
    /// The profile has the optional keys that fit: `fencing`, and the condition for used-up attempts.
    pub has_full_profile: bool,
    /// Otherwise pgwake connects as an ordinary role, which may read and change the table.
    pub is_superuser: bool,
    /// The attempts of a new job.
    pub first_attempt: u32,
    /// Running jobs are `consumed`. Or the time of being done is `dequeued_at`, and nothing marks a running job.
    pub has_unclear_names: bool,
    /// The type is in `task_slug`, beside a column `queue` that has one value.
    pub has_one_queue: bool,
    /// The time of creation is `sent_time`, beside an `enqueue_time` that's always null.
    pub has_empty_enqueue_time: bool,
    /// A job ends by losing its due time, and gets a `last_finished_at`.
    pub clears_due_time: bool,
    /// A job that's due at once has this due time, as programs in Go and .NET write it.
    pub zero_time: Option<&'static str>,
}

fn one_of<T: Copy>(random: &mut Rng, all: &[T]) -> T {
    all[random.u32(..all.len() as u32) as usize]
}

impl Design {
    pub fn draw(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        let mut coin = random.fork();
        let mut percent = |share| coin.u32(..100) < share;
        let clocks = [
            Clock::WithZone,
            Clock::WithZone,
            Clock::WithZone,
            Clock::Local("UTC"),
            Clock::Local("Asia/Seoul"),
            Clock::Local("America/Lima"),
            Clock::Seconds,
            Clock::Milliseconds,
        ];
        let mut design = Self {
            key: one_of(
                random,
                &[
                    Key::Number,
                    Key::Number,
                    Key::Number,
                    Key::Uuid,
                    Key::Uuid,
                    Key::Text,
                    Key::TenantAndNumber,
                    Key::None,
                ],
            ),
            marks: one_of(
                random,
                &[
                    Marks::Words,
                    Marks::Capitals,
                    Marks::Enum,
                    Marks::Numbers,
                    Marks::Times,
                    Marks::Times,
                    Marks::Flags,
                ],
            ),
            clock: one_of(random, &clocks),
            due: one_of(
                random,
                &[DueTime::None, DueTime::Always, DueTime::IfLater, DueTime::IfLaterWithDefault],
            ),
            failures: one_of(
                random,
                &[Failures::Never, Failures::Marked, Failures::Marked, Failures::UsedUp],
            ),
            ends: one_of(
                random,
                &[Ends::None, Ends::All, Ends::NullUnlessDone, Ends::DoneAt, Ends::DoneAtAndFailedAt],
            ),
            index: one_of(random, &[Index::None, Index::Whole, Index::Partial]),
            payload: one_of(random, &[Some("jsonb"), Some("json"), Some("text"), Some("bytea"), None]),
            marks_running: percent(65),
            cancels: percent(30),
            deletes_done: percent(20),
            has_type: percent(75),
            has_error: percent(65),
            has_added: percent(85),
            has_updated: percent(40),
            has_attempts: percent(65),
            has_max_attempts: percent(40),
            has_holder: percent(55),
            has_lock_time: percent(55),
            has_lease_end: percent(55),
            has_token: percent(25),
            has_word_for_retries: percent(40),
            keeps_finished_locks: percent(40),
            clears_done_payloads: percent(15),
            quotes_names: percent(25),
            has_full_profile: percent(50),
            is_superuser: percent(15),
            first_attempt: percent(20).into(),
            has_unclear_names: percent(25),
            has_one_queue: false,
            has_empty_enqueue_time: false,
            clears_due_time: false,
            zero_time: None,
        };
        if percent(35) && design.clock == Clock::WithZone {
            design.clock = Clock::Text;
        }
        design.has_one_queue = percent(30) && design.has_type;
        design.has_empty_enqueue_time = percent(30) && design.has_added && design.clock == Clock::WithZone;
        design.clears_due_time = percent(60)
            && design.marks == Marks::Times
            && design.due == DueTime::Always
            && design.has_added
            && !design.deletes_done;
        if percent(50) && design.due == DueTime::Always && design.has_added {
            // The year 1 doesn't fit into an `int`.
            let is_epoch = percent(30) || design.clock == Clock::Seconds;
            design.zero_time = Some(if is_epoch { "1970-01-01 00:00Z" } else { "0001-01-01 00:00Z" });
        }
        design.make_consistent();
        design
    }

    fn make_consistent(&mut self) {
        self.has_attempts |= self.failures == Failures::UsedUp;
        self.has_max_attempts &= self.has_attempts && self.failures != Failures::Never;
        self.has_lock_time |= !self.has_status() && !self.has_lease_end && !self.has_holder;
        for column in
            [&mut self.has_holder, &mut self.has_lock_time, &mut self.has_lease_end, &mut self.has_token]
        {
            *column &= self.marks_running;
        }
        self.has_word_for_retries &= self.has_status();
        // Without a mark for failed, a kept lock would say that the last attempt still runs.
        self.keeps_finished_locks &= self.failures != Failures::UsedUp;
        if !self.has_status() || self.deletes_done {
            self.ends = Ends::None;
        }
        if self.ends == Ends::DoneAtAndFailedAt && self.failures != Failures::Marked {
            self.ends = Ends::DoneAt;
        }
    }

    pub fn has_status(&self) -> bool {
        !matches!(self.marks, Marks::Times | Marks::Flags)
    }

    pub fn has_state(&self, state: State) -> bool {
        match state {
            State::Ready | State::Done => true,
            State::Scheduled => self.due != DueTime::None,
            State::Running => self.marks_running,
            State::Failed => self.failures != Failures::Never,
            State::Cancelled => self.cancels,
        }
    }

    /// Whether the state has a word or a marker of its own.
    pub fn marks_state(&self, state: State) -> bool {
        match state {
            State::Scheduled => false,
            State::Done => !self.deletes_done,
            State::Failed => self.failures == Failures::Marked,
            _ => self.has_state(state),
        }
    }

    pub fn records(&self, job: &Job, fact: Fact) -> bool {
        let is_done = job.state == State::Done;
        match fact {
            Fact::Row => !(is_done && self.deletes_done),
            Fact::Type => self.has_type,
            Fact::Payload => self.payload.is_some() && !(is_done && self.clears_done_payloads),
            Fact::Error => self.has_error,
            Fact::Worker => self.has_holder && job.state == State::Running,
            Fact::Attempts => self.has_attempts,
            Fact::Added => self.has_added,
            Fact::Due => self.has_added || self.due == DueTime::Always,
            Fact::LeaseEnd => self.has_lease_end && job.state == State::Running,
            Fact::Ended => job.state.is_finished() && self.dates_end(job.state),
        }
    }

    fn dates_end(&self, state: State) -> bool {
        match self.ends {
            Ends::None => self.marks == Marks::Times && self.marks_state(state),
            Ends::All => true,
            Ends::NullUnlessDone | Ends::DoneAt => state == State::Done,
            Ends::DoneAtAndFailedAt => state != State::Cancelled,
        }
    }

    pub fn has_four_words(&self) -> bool {
        self.has_status()
            && [State::Running, State::Done, State::Failed].iter().all(|it| self.marks_state(*it))
    }

    pub fn changes(&self) -> Vec<Change> {
        let stops = self.cancels || self.failures == Failures::Marked;
        let mut all = Vec::new();
        for (change, is_possible) in [
            (Change::Release, self.marks_running),
            (Change::Retry, self.has_state(State::Failed)),
            (Change::RunNow, self.has_state(State::Scheduled)),
            (Change::Postpone, self.due == DueTime::Always),
            (Change::GiveUp, stops),
            (Change::Undo, stops),
            (Change::Work, self.key != Key::None),
        ] {
            if is_possible {
                all.push(change);
            }
        }
        all
    }
}

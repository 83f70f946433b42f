//! What a periodic read goes by, and where its answer goes.

use std::collections::HashMap;

use chrono::{DateTime, Utc};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use crate::model::{Activity, Counts, LibraryWorker, Reading, Subject, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::progress::activity_plan::ActivityPlan;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadPace {
    EveryPass,
    /// Every few seconds, whatever state the table is in.
    BesideTable,
    /// Every few seconds, unless the table is locked, missing or slow.
    OfTable,
    /// The same for a read that may scan the table. It rests while the queue is calm, and runs at once when rows begin to leave.
    ScanOfTable,
}

/// A queue, and what the first round of the pass has found.
#[derive(Clone, Copy)]
pub(crate) struct Asking<'a> {
    pub session: &'a Session,
    pub queue: &'a Queue,
    /// Every read of the table gets one.
    pub plan: Option<&'a ActivityPlan>,
    pub now: DateTime<Utc>,
    pub counts: &'a Counts,
    /// How long the oldest job has waited: 0 if none does, and `None` if that's unknown.
    pub oldest_s: Option<f64>,
    /// The setting `cap`.
    pub cap: i64,
    pub is_standby: bool,
}

impl Asking<'_> {
    pub(crate) fn may_have(count: &Reading<u64>) -> bool {
        count.current() != Some(&0)
    }

    pub(super) fn may_have_open_jobs(&self) -> bool {
        let counts = self.counts;
        [&counts.ready, &counts.scheduled, &counts.running].into_iter().any(Self::may_have)
    }
}

/// The last answer of each read. One that a queue doesn't have stays unread.
#[derive(Clone, Default)]
pub(crate) struct PeriodicAnswers {
    /// Those that a sample has as they are.
    pub activity: Activity,
    pub library_workers: Reading<Vec<LibraryWorker>>,
    pub inflow: Reading<Inflow>,
    /// Seconds since a person last gave up a job.
    pub last_give_up_s: Reading<f64>,
    /// Why the table doesn't have all jobs.
    pub elsewhere: Reading<String>,
}

/// Jobs per second that became due lately and are still ready.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inflow {
    pub all: f64,
    pub by_named_queue: HashMap<String, f64>,
}

pub(super) struct PeriodicRead<T> {
    pub pace: ReadPace,
    /// What the verdict says that it can't see, if the read fails.
    pub subject: Option<Subject>,
    pub read: fn(Asking<'_>) -> BoxFuture<'_, Result<Option<T>, Error>>,
    pub place: fn(&mut PeriodicAnswers) -> &mut Reading<T>,
}

/// A periodic read, whatever the type of its value.
pub(crate) trait AnyRead: Sync {
    fn pace(&self) -> ReadPace;
    fn subject(&self) -> Option<Subject>;
    /// Puts the value into `answers`, or why there's none.
    fn ask<'a>(
        &'a self,
        asking: Asking<'a>,
        answers: &'a Mutex<PeriodicAnswers>,
    ) -> BoxFuture<'a, Result<(), Error>>;
    /// Says why it isn't asked now. An unread value would mean that the queue has no such thing, and end its alert.
    fn put_off(&self, answers: &mut PeriodicAnswers, why: &Trouble);
}

impl<T: Send> AnyRead for PeriodicRead<T> {
    fn pace(&self) -> ReadPace {
        self.pace
    }

    fn subject(&self) -> Option<Subject> {
        self.subject
    }

    fn ask<'a>(
        &'a self,
        asking: Asking<'a>,
        answers: &'a Mutex<PeriodicAnswers>,
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let (reading, outcome) = match (self.read)(asking).await {
                Ok(Some(value)) => (Reading::exact(value, asking.now), Ok(())),
                Ok(None) => (Reading::default(), Ok(())),
                Err(e) => (Reading::unknown(why_unread(&e)), Err(e)),
            };
            *(self.place)(&mut answers.lock()) = reading;
            outcome
        })
    }

    fn put_off(&self, answers: &mut PeriodicAnswers, why: &Trouble) {
        let reading = (self.place)(answers);
        if !reading.is_unread() {
            *reading = Reading::unknown(Trouble::Skipped(why.to_string()));
        }
    }
}

pub(crate) fn why_unread(error: &Error) -> Trouble {
    match error.trouble() {
        Trouble::Missing => {
            Trouble::NotApplicable("this version of the library doesn't record it".to_owned())
        }
        why => why,
    }
}

//! Runs one periodic read: knows when it's due, charges it, and keeps its last value, that value's age and its failure.

use std::time::{Duration, Instant};

use super::Pacer;
use super::table::{Read, SmallRead};
use crate::model::{MissedRead, Subject, Trouble};
use crate::postgres::{Error, end_on_tick};

/// It's due at once. A failure leaves the last value in place.
#[derive(Debug)]
pub(in crate::sampler) struct Periodic<T> {
    due: Option<Instant>,
    value: Option<T>,
    succeeded_at: Option<Instant>,
    trouble: Option<Trouble>,
    /// The server's time for the last two reads, if the caller has measured it.
    took: [Duration; 2],
}

impl<T> Default for Periodic<T> {
    fn default() -> Self {
        Self { due: None, value: None, succeeded_at: None, trouble: None, took: [Duration::ZERO; 2] }
    }
}

impl<T> Periodic<T> {
    pub(in crate::sampler) fn due_in(pause: Duration) -> Self {
        Self { due: Some(Instant::now() + pause), ..Self::default() }
    }

    pub(in crate::sampler) fn is_due(&self) -> bool {
        self.due.is_none_or(|due| due <= Instant::now())
    }

    pub(in crate::sampler) fn due_at(&self) -> Instant {
        self.due.unwrap_or_else(Instant::now)
    }

    pub(in crate::sampler) fn make_due(&mut self) {
        self.due = None;
    }

    /// For a read whose pause the pacer can't know by itself.
    pub(in crate::sampler) fn rest(&mut self, from: Instant, pause: Duration) {
        self.due = Some(end_on_tick(from, pause));
    }

    /// For a read that shares its round trip with others, and whose caller charges them all.
    pub(in crate::sampler) fn note_time(&mut self, took: Duration) {
        self.took = [self.took[1], took];
    }

    /// One slow read may have planned its statements, or waited for a busy processor. So it's the quicker of the last two.
    pub(in crate::sampler) fn usual_time(&self) -> Duration {
        self.took[0].min(self.took[1])
    }

    pub(in crate::sampler) fn has_run(&self) -> bool {
        self.value.is_some() || self.trouble.is_some()
    }

    /// Its pause follows from its cost.
    pub(in crate::sampler) async fn run(
        &mut self,
        pacer: &Pacer,
        kind: Read,
        read: impl Future<Output = Result<T, Error>>,
    ) -> Result<&mut T, Error> {
        let began = Instant::now();
        let answer = read.await;
        self.keep_timed(pacer, kind, began.elapsed(), answer)
    }

    /// The same for a read that has run already, and `took` the server this long.
    pub(in crate::sampler) fn keep_timed(
        &mut self,
        pacer: &Pacer,
        kind: Read,
        took: Duration,
        answer: Result<T, Error>,
    ) -> Result<&mut T, Error> {
        let ended = Instant::now();
        let mut due = pacer.next_after(kind, took, ended);
        if answer.is_err() {
            due = due.max(ended + kind.pause_after_error());
        }
        self.due = Some(due);
        self.keep(answer)
    }

    /// Its pause is fixed, and it isn't charged.
    pub(in crate::sampler) async fn run_small(
        &mut self,
        kind: SmallRead,
        read: impl Future<Output = Result<T, Error>>,
    ) -> Result<&mut T, Error> {
        self.keep_small(kind, read.await)
    }

    /// The same for a read that has run already.
    pub(in crate::sampler) fn keep_small(
        &mut self,
        kind: SmallRead,
        answer: Result<T, Error>,
    ) -> Result<&mut T, Error> {
        self.rest(Instant::now(), kind.pause(answer.is_ok()));
        self.keep(answer)
    }

    /// Takes the answer of a read that goes out with every pass.
    pub(in crate::sampler) fn keep(&mut self, answer: Result<T, Error>) -> Result<&mut T, Error> {
        self.trouble = answer.as_ref().err().map(Error::trouble);
        Ok(self.keep_value(answer?))
    }

    /// The same for a read whose parts each have their own failure.
    pub(in crate::sampler) fn keep_value(&mut self, value: T) -> &mut T {
        (self.succeeded_at, self.trouble) = (Some(Instant::now()), None);
        self.value.insert(value)
    }

    pub(in crate::sampler) fn succeeded_at(&self) -> Option<Instant> {
        self.succeeded_at
    }

    /// Whether it has succeeded within this time.
    pub(in crate::sampler) fn is_newer_than(&self, age: Duration) -> bool {
        self.succeeded_at.is_some_and(|at| at.elapsed() < age)
    }

    /// Why the last read failed.
    pub(in crate::sampler) fn trouble(&self) -> Option<&Trouble> {
        self.trouble.as_ref()
    }

    /// The value, unless the last read has failed.
    pub(in crate::sampler) fn current(&self) -> Option<&T> {
        if self.trouble.is_some() { None } else { self.value.as_ref() }
    }

    /// The last value, however old.
    pub(in crate::sampler) fn value(&self) -> Option<&T> {
        self.value.as_ref()
    }

    pub(in crate::sampler) fn value_mut(&mut self) -> Option<&mut T> {
        self.value.as_mut()
    }

    /// Nothing depends on the read for now, so neither its value nor its failure counts. Its pause goes on.
    pub(in crate::sampler) fn set_aside(&mut self) {
        (self.value, self.trouble) = (None, None);
    }

    /// What the sample must say if the last read has failed.
    pub(in crate::sampler) fn missed(&self, subject: Subject) -> Option<MissedRead> {
        let age_s = self.succeeded_at.map(|at| at.elapsed().as_secs_f64());
        // A table or column that's missing belongs to another version of the library.
        MissedRead::new(subject, self.trouble.as_ref().filter(|why| **why != Trouble::Missing)?, age_s)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use crate::config::Sampling;

    #[tokio::test]
    async fn a_failure_is_reported_and_keeps_the_last_value_until_a_read_succeeds() {
        let pacer = Pacer::new(&Sampling::default());
        let mut read = Periodic::default();
        let failure = || ready(Err(Error::Changed("broken")));
        assert!(read.is_due());
        assert!(read.run(&pacer, Read::Schedules, failure()).await.is_err());
        assert_eq!(read.missed(Subject::Schedules).unwrap().age_s, None);
        assert!(!read.is_due());

        read.run(&pacer, Read::Schedules, ready(Ok(7))).await.unwrap();
        assert_eq!(read.missed(Subject::Schedules), None);

        assert!(read.run(&pacer, Read::Schedules, failure()).await.is_err());
        assert_eq!(read.value(), Some(&7));
        assert!(read.missed(Subject::Schedules).unwrap().age_s.is_some());
    }
}

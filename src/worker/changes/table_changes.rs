//! Follows a migration of a hand-written table. If the profile no longer fits, the worker stops with an error.

use std::time::{Duration, Instant};

use crate::model::{Message, Trouble};
use crate::postgres::Error;
use crate::queue::{CatalogStamp, Queue, QueueError};
use crate::worker::opening::{Scope, open};
use crate::worker::policy::{Concurrency, Policy};
use crate::worker::run::Run;
use crate::worker::{WorkerError, connect};

const BETWEEN_LOOKS: Duration = Duration::from_secs(1);
/// A statement that the server has refused for this long won't work again by itself.
pub(crate) const HOPELESS_AFTER: Duration = Duration::from_secs(15);

impl Run {
    pub(crate) fn suspect_change(&mut self, at: usize) {
        self.changes.is_suspected |= self.served[at].queue.profile().is_hand_written();
    }

    /// Takes the error of a claim. A missing grant needs no new statement, so the worker waits for that.
    pub(crate) fn note_claim_error(&mut self, at: usize, error: &Error) {
        let is_passing = error.needs_new_session()
            || matches!(error.trouble(), Trouble::Locked | Trouble::TimedOut | Trouble::NoPrivilege);
        if is_passing || !self.served[at].queue.profile().is_hand_written() {
            return;
        }
        self.suspect_change(at);
        if error.is_lasting()
            && self.served[at].refused_since.get_or_insert_with(Instant::now).elapsed() > HOPELESS_AFTER
        {
            self.stop_with_error(at, &format!("the server keeps refusing its claims: {}", error.details()));
        }
    }

    pub(crate) async fn follow_tables(&mut self, now: Instant) {
        let changes = &mut self.changes;
        if !changes.is_suspected || changes.looked_at.is_some_and(|at| now < at + BETWEEN_LOOKS) {
            return;
        }
        changes.is_suspected = false;
        changes.looked_at = Some(now);
        let Some((_, session)) = self.sessions.any() else { return };
        let Ok(stamp) = CatalogStamp::read(&session).await else { return };
        if self.changes.stamp == Some(stamp) {
            return;
        }
        for at in 0..self.served.len() {
            if !self.served[at].queue.profile().is_hand_written() {
                continue;
            }
            match Box::pin(self.open_again(at)).await {
                Ok(queue) => self.replace_queue(at, queue),
                Err(WorkerError::Pg(error) | WorkerError::Queue(QueueError::Pg(error)))
                    if !error.is_lasting() =>
                {
                    return;
                }
                Err(WorkerError::UnfitQueue(_, why)) => {
                    return self.stop_with_error(at, &format!("its table has changed: {why}"));
                }
                Err(error) => return self.stop_with_error(at, &format!("its table has changed: {error}")),
            }
        }
        self.changes.stamp = Some(stamp);
    }

    /// On a session of its own, because the others remember the old catalog.
    fn open_again(&self, at: usize) -> impl Future<Output = Result<Option<Queue>, WorkerError>> + use<> {
        let (setup, handler) = (self.setup.clone(), self.handler.clone());
        let names = [self.served[at].queue.name().to_owned()];
        let is_trial = self.trial.is_some();
        let refuses = self.refuses;
        let keeps_order = self.served[at].queue.keeps_order();
        let concurrency = if keeps_order { Concurrency::Nowhere } else { Concurrency::Everywhere };
        async move {
            let session = connect(&setup, &[]).await?;
            let policy = Policy { concurrency, refuses, ..Policy::default() };
            let scope = Scope { names: &names, is_trial, policy, ..Scope::default() };
            Ok(open(&session, &setup, scope, handler.as_ref(), &|_: Message| {}).await?.queues.pop())
        }
    }

    fn replace_queue(&mut self, at: usize, queue: Option<Queue>) {
        let served = &mut self.served[at];
        let Some(queue) = queue.filter(|queue| !queue.has_statements_of(&served.queue)) else { return };
        served.queue = queue;
        served.claims_refused = false;
        served.refused_since = None;
        served.scan_by(Instant::now());
        self.warn(at, "its table has changed; the worker goes on with the new columns");
    }
}

//! Opens the queue of an operation. Somebody on call waits for a release, so that takes a known queue if nothing has changed.

use tokio::join;

use super::Operator;
use crate::postgres::{Error, Session, Used};
use crate::queue::profile::Profile;
use crate::queue::{CatalogStamp, Queue, QueueError, open_named};
use crate::text::clean;

pub(super) struct KnownQueues {
    /// From just before they were opened.
    stamp: CatalogStamp,
    profiles: Vec<Profile>,
    queues: Vec<Queue>,
}

impl Operator {
    /// Takes over the queues of a watch with the same profiles.
    pub(crate) fn knowing(mut self, stamp: Option<CatalogStamp>, queues: &[Queue]) -> Self {
        // A watch doesn't read how a hand-written table stores its errors.
        let queues = Vec::from_iter(queues.iter().filter(|it| !it.profile().is_hand_written()).cloned());
        self.known = stamp.map(|stamp| KnownQueues { stamp, profiles: self.profiles.clone(), queues });
        self
    }

    pub(super) async fn open_queue(&mut self, name: &str) -> Result<(&Session, &Queue), QueueError> {
        self.open_in_session(name, false).await
    }

    pub(super) async fn open_known_queue(&mut self, name: &str) -> Result<(&Session, &Queue), QueueError> {
        self.open_in_session(name, true).await
    }

    async fn open_in_session(
        &mut self,
        name: &str,
        may_be_known: bool,
    ) -> Result<(&Session, &Queue), QueueError> {
        self.open_session().await?;
        let missing = || Error::NotApplicable(format!("this database has no queue {}", clean(name)));
        let (session, queues) = self.open.as_mut().ok_or_else(missing)?;
        if !self.is_fresh {
            session.forget_approvals();
        }
        if !queues.iter().flatten().any(|queue| queue.name() == name) {
            let names = [name.to_owned()];
            let known = self.known.as_ref().filter(|known| may_be_known && known.profiles == self.profiles);
            if let Some(known) = known
                && let Some(queue) = Box::pin(known.find_unchanged(session, name)).await
            {
                *queues = Some(vec![queue]);
            } else {
                let stamp =
                    async { if may_be_known { CatalogStamp::read(session).await.ok() } else { None } };
                let (stamp, opened) =
                    join!(biased; stamp, Box::pin(open_named(session, &self.profiles, &names)));
                let opened = queues.insert(opened?).clone();
                if let Some(stamp) = stamp {
                    self.known =
                        Some(KnownQueues { stamp, profiles: self.profiles.clone(), queues: opened });
                }
            }
        }
        let found = queues.iter().flatten().find(|queue| queue.name() == name);
        Ok((&*session, found.ok_or_else(missing)?))
    }
}

impl KnownQueues {
    async fn find_unchanged(&self, session: &Session, name: &str) -> Option<Queue> {
        let queue = self.queues.iter().find(|queue| queue.name() == name)?;
        let relation = queue.profile().relation();
        // The preview reports an untrusted owner or a lock. It's quicker if the session has met them already.
        let (stamp, fits_rows, _, _) = join!(
            biased;
            CatalogStamp::read(session),
            queue.still_fits_rows(session),
            session.ensure_trusted(Used::Read(&relation)),
            queue.ensure_unlocked(session)
        );
        (stamp.ok() == Some(self.stamp) && fits_rows).then(|| queue.clone())
    }
}

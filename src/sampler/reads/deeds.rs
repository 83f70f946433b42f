//! Tells the estimators what people on this machine have done to their queues.

use std::time::Instant;

use chrono::{DateTime, TimeDelta, Utc};

use super::memory::Memories;
use crate::estimate::Release;
use crate::model::{Deed, OwnDeed};
use crate::postgres::{Error, Session};
use crate::queue::{Queue, numbers_in_ends};

/// Returns the deeds since its last call.
pub(in crate::sampler) type NewDeeds = Box<dyn FnMut() -> Vec<OwnDeed> + Send + Sync>;

/// When the pass began, by both clocks. The server read its own a moment later.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct PassStart {
    pub on_server: DateTime<Utc>,
    pub here: Instant,
}

#[derive(Default)]
pub(in crate::sampler) struct DeedWatch {
    new_deeds: Option<NewDeeds>,
    /// Deeds that a lost session has held up, oldest first.
    untold: Vec<OwnDeed>,
}

impl DeedWatch {
    pub(in crate::sampler) fn follow(&mut self, new_deeds: NewDeeds) {
        self.new_deeds = Some(new_deeds);
    }

    /// Fails only if the session is lost.
    pub(in crate::sampler) async fn tell(
        &mut self,
        session: &Session,
        queues: &[Queue],
        memories: &mut Memories,
        start: PassStart,
    ) -> Result<(), Error> {
        let Some(new_deeds) = &mut self.new_deeds else { return Ok(()) };
        self.untold.extend(new_deeds());
        self.untold.retain(|own| queues.iter().any(|queue| queue.name() == own.queue));
        while let Some(own) = self.untold.first() {
            // The two clocks may differ, so only the deed's age counts.
            let age = (Utc::now() - own.ended).max(TimeDelta::zero());
            let ended = start.on_server + start.here.elapsed() - age;
            let estimator = &mut memories.entry(own.queue.clone()).or_default().estimator;
            match &own.deed {
                Deed::Released => {
                    let jobs = look_up(session, &own.job_ids).await?.into_iter().collect();
                    let release = Release { began: ended - (own.ended - own.began), ended, jobs };
                    estimator.add_release(release, &own.job_ids);
                }
                Deed::Resumed(name) => estimator.add_resume(name, ended.min(start.on_server)),
            }
            self.untold.remove(0);
        }
        Ok(())
    }
}

/// Only the server can hash an id as the ends do. If it doesn't, the releases count as the failures that the table shows.
async fn look_up(session: &Session, ids: &[String]) -> Result<Vec<i64>, Error> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    match numbers_in_ends(session, ids).await {
        Err(e) if e.is_session_lost() => Err(e),
        numbers => Ok(numbers.unwrap_or_default()),
    }
}

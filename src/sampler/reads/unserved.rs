//! Looks for cancelled jobs when work has been missing for longer than the oldest job has waited.

use super::site::Site;
use crate::estimate::{CancelledJobs, Lull, Observation};
use crate::model::constants::{STOPPED_AFTER_S, WAITS_S};
use crate::model::{Subject, Unserved};
use crate::queue::Queue;
use crate::sampler::pacer::{Periodic, Read};

#[derive(Default)]
pub(super) struct UnservedReader(Periodic<Option<Unserved>>);

impl UnservedReader {
    /// The `lull` is that of the sample before. A look takes a second sample whenever a job waits.
    pub(super) async fn read(
        &mut self,
        site: Site<'_>,
        queue: &Queue,
        read: &Observation,
        lull: Option<Lull>,
    ) -> CancelledJobs {
        let may_be_hidden = (WAITS_S..STOPPED_AFTER_S).contains(&read.jobs.oldest_s().unwrap_or(0.0));
        match lull {
            Some(lull) if may_be_hidden || self.found().is_some() => {
                if self.0.is_due() {
                    let (now, is_large) = (read.taken_at, read.jobs.survey.is_some());
                    let read = queue.unserved(site.session, lull.seconds(now), lull.known_s(now), is_large);
                    _ = self.0.run(site.pacer, Read::Unserved, Box::pin(read)).await;
                }
            }
            _ => self.0.set_aside(),
        }
        CancelledJobs { found: self.found(), missed: self.0.missed(Subject::CancelledJobs) }
    }

    fn found(&self) -> Option<Unserved> {
        self.0.value()?.filter(Unserved::goes_on)
    }
}

//! Gives figures in older recordings the meaning that findings expect.

use super::Recording;
use crate::model::{Event, Sample};

/// In older recordings, missed jobs are a problem only while a job has waited this many seconds.
const WAITS: f64 = 5.0;

impl Recording {
    /// Samples without `clients` count missed jobs against claim success for a minute after their cause has ended.
    pub(crate) fn upgrade(&mut self) {
        for stamped in &mut self.events {
            if let Event::Sample(sample) = &mut stamped.event
                && sample.clients.is_unread()
            {
                forget_missed_jobs(sample);
            }
        }
    }
}

fn forget_missed_jobs(sample: &mut Sample) {
    let vitals = &mut sample.vitals;
    let is_over = vitals.oldest_ready.current().is_some_and(|age| age.is_none_or(|age| age < WAITS));
    if is_over && vitals.claim_errors.current() == Some(&Some(0.0)) {
        vitals.claim_success =
            vitals.claim_success.map(|share| share.filter(|got| *got > 0.0).map(|_| 1.0));
    }
}

//! Gives figures in older recordings the meaning that findings expect.

use std::collections::HashMap;

use super::Recording;
use crate::model::{Event, Pace, Sample};

/// In older recordings, missed jobs are a problem only while a job has waited this many seconds.
const WAITS: f64 = 5.0;

impl Recording {
    /// Samples without `clients` count missed jobs against claim success for a minute after their cause has ended.
    pub(crate) fn upgrade(&mut self) {
        let mut paces = HashMap::new();
        for stamped in &mut self.events {
            let Event::Sample(sample) = &mut stamped.event else { continue };
            if sample.clients.is_unread() {
                forget_missed_jobs(sample);
            }
            if sample.activity.pace.is_none() {
                add_pace(sample, &mut paces);
            }
        }
    }
}

/// The leases and the rate of finished jobs are all that such a sample says about progress.
fn add_pace(sample: &mut Sample, paces: &mut HashMap<String, Pace>) {
    let pace = paces.entry(sample.queue.clone()).or_default();
    match sample.flow.done.current() {
        Some(done) if *done > 0.0 => {
            pace.last_progress = Some(sample.taken_at);
            pace.longest_pause_s = Some(0.0);
        }
        Some(_) => {}
        None => pace.known_since = None,
    }
    pace.known_since.get_or_insert(sample.taken_at);
    for lease in sample.leases.current().into_iter().flatten() {
        pace.last_progress = pace.last_progress.max(lease.since);
    }
    sample.activity.pace = Some(pace.clone());
}

fn forget_missed_jobs(sample: &mut Sample) {
    let vitals = &mut sample.vitals;
    let is_over = vitals.oldest_ready.current().is_some_and(|age| age.is_none_or(|age| age < WAITS));
    if is_over && vitals.claim_errors.current() == Some(&Some(0.0)) {
        vitals.claim_success =
            vitals.claim_success.map(|share| share.filter(|got| *got > 0.0).map(|_| 1.0));
    }
}

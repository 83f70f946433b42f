//! Which failures have a share, although the table deletes its successes?
//!
//! A success leaves a gap in the ids. Where there's no gap, none has succeeded.
//!
//! 1. Go back from the sequence's last value, from gap to gap.
//! 2. Stop where more ids are missing than two and 3 % of the failed jobs so far. A rollback uses up an id, too.
//! 3. The failures after that point have a share, if they're at least 20 and began five minutes ago.
//!
//! Without the sequence, jobs may have come and gone after the newest row. Then jobs must still begin to fail at their pace.
//!
//! Example: the sequence is at 1,100. Ids 1,001 to 1,100 are there, and one of them has failed every 6 s. So these 100 have a
//! share. Once the sequence is at 1,110 without a new row, none has.

use super::History;
use crate::model::constants::{FAR_QUICKER, LAST_JOBS, STOPPED_AFTER_S};
use crate::queue::IdGaps;

const ROLLBACKS: f64 = 2.0;
const ROLLED_BACK_SHARE: f64 = 0.03;
const SHORTEST_PAUSE_S: f64 = 60.0;

struct Failed {
    id: i64,
    /// Of its first failure.
    ago_s: f64,
}

impl History {
    /// The id from which no job has succeeded.
    pub(super) fn find_unbroken_ids(&self, last_id: Option<i64>) -> Option<i64> {
        let ids = self.ends.ids.as_ref()?;
        let mut failed = Vec::new();
        for of in &self.ends.types {
            let listed = of.retried.iter().chain(&of.failed);
            failed.extend(listed.map(|end| Failed { id: end.job, ago_s: self.listed_job(end).ago_s }));
        }
        let from = lowest_unbroken(ids, last_id, &failed)?;
        let ages = || failed.iter().filter(|job| job.id >= from).map(|job| job.ago_s);
        let jobs = ages().count() as u64;
        let newest_s = ages().min_by(f64::total_cmp)?;
        let oldest_s = ages().max_by(f64::total_cmp)?;
        let usual_gap_s = (oldest_s - newest_s) / jobs as f64;
        let goes_on = newest_s <= (usual_gap_s * FAR_QUICKER).max(SHORTEST_PAUSE_S);
        let is_end_known = last_id.is_some() || goes_on;
        (jobs >= LAST_JOBS && oldest_s >= STOPPED_AFTER_S && is_end_known).then_some(from)
    }
}

fn lowest_unbroken(ids: &IdGaps, last_id: Option<i64>, failed: &[Failed]) -> Option<i64> {
    let mut missing = last_id.map_or(0, |last| last.saturating_sub(ids.newest).max(0));
    let mut lowest = None;
    for gap in &ids.gaps {
        let failed_so_far = failed.iter().filter(|job| job.id >= gap.below).count();
        if missing as f64 <= ROLLBACKS + failed_so_far as f64 * ROLLED_BACK_SHARE {
            lowest = Some(gap.below);
        }
        missing = missing.saturating_add(gap.missing);
    }
    lowest
}

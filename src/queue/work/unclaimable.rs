//! Skips jobs that can't be claimed because a constraint, a trigger or an overflow makes the server reject the change.
//! Otherwise one such job at the head of the queue would make every claim fail.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::claim_values::ClaimValues;
use crate::postgres::{Error, Session};
use crate::queue::statement::Statement;
use crate::queue::{Claim, Queue};

/// Time after which a skipped job is tried again, because somebody may have fixed it.
const RETRY_AFTER: Duration = Duration::from_secs(60);
const MAX_SKIPPED: usize = 1000;
/// If this many jobs in a row are refused, the problem is the table rather than individual jobs.
const MAX_TRIED: usize = 100;

#[derive(Debug, Default)]
pub(in crate::queue) struct Refused(Mutex<HashMap<String, Instant>>);

impl Refused {
    pub(super) fn ids(&self) -> Vec<String> {
        let mut all = self.0.lock();
        all.retain(|_, since| since.elapsed() < RETRY_AFTER);
        all.keys().cloned().collect()
    }

    pub(in crate::queue) fn add(&self, ids: impl Iterator<Item = String>) {
        let mut all = self.0.lock();
        for id in ids {
            if all.len() < MAX_SKIPPED {
                all.insert(id, Instant::now());
            }
        }
    }
}

impl Queue {
    pub fn refused_jobs(&self) -> usize {
        self.inner.refused.ids().len()
    }

    /// Lets claims try the refused and the postponed ids again, because they may belong to other jobs by now.
    pub(crate) fn forget_refused(&self) {
        self.inner.refused.0.lock().clear();
        self.inner.postponed.forget_all();
    }

    /// Number of ready jobs that this worker skips until their back-off ends.
    pub(crate) fn postponed_jobs(&self) -> u64 {
        self.inner.postponed.ids(Instant::now()).len() as u64
    }

    /// The refused and the postponed jobs, which every claim skips.
    pub(super) fn held_back_ids(&self) -> Vec<String> {
        let mut ids = self.inner.refused.ids();
        ids.extend(self.inner.postponed.ids(Instant::now()));
        ids
    }

    /// Claims jobs one at a time after a bad row made a batch claim fail. `pick` selects the candidate ids, and `values`
    /// are those of the batch claim.
    ///
    /// Returns `refused`, the batch claim's error, if the server refuses [`MAX_TRIED`] jobs in a row. In that case no
    /// job is added to the skip list.
    pub(super) async fn claim_singly(
        &self,
        session: &Session,
        pick: &Statement,
        values: ClaimValues<'_>,
        refused: Error,
    ) -> Result<Claim, Error> {
        let sql = &self.inner.sql;
        let mut skipped: Vec<String> = values.skipped_ids.iter().map(|id| (*id).to_owned()).collect();
        let mut all = Claim::default();
        while all.refused.len() < MAX_TRIED {
            let skip: Vec<&str> = skipped.iter().map(String::as_str).collect();
            let picked =
                pick.text_rows(session, &ClaimValues { skipped_ids: &skip, ..values }.named()).await?;
            let ids: Vec<String> =
                picked.iter().filter_map(|line| line.text_in("id").map(str::to_owned)).collect();
            for id in &ids {
                match self.run_claim(session, &sql.claim_one, ClaimValues { wanted_id: id, ..values }).await
                {
                    Ok(claim) => all.merge(claim),
                    Err(e) if e.is_about_a_row() => all.refused.push((id.clone(), e.details())),
                    // Don't lose the jobs that were claimed already.
                    Err(e) if !all.jobs.is_empty() && !e.is_session_lost() => return Ok(all),
                    Err(e) => return Err(e),
                }
            }
            if ids.is_empty() || !all.jobs.is_empty() || all.gave_up > 0 {
                break;
            }
            skipped.extend(ids);
        }
        if all.jobs.is_empty() && all.gave_up == 0 && all.refused.len() >= MAX_TRIED {
            return Err(refused);
        }
        self.inner.refused.add(all.refused.iter().map(|(id, _)| id.clone()));
        Ok(all)
    }
}

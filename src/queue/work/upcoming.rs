//! The ids of the next jobs, so that a claim in a backlog doesn't read the whole backlog again.
//!
//! Without a fitting index, finding the first job means sorting all that wait, or passing all that are done. So one
//! statement lists thousands, and each claim looks up a few of them by their key. The list is only a hint: a claim checks
//! the full condition, and only a claim without the list may say that no job is left.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::claim_values::ClaimValues;
use crate::postgres::{Error, Session};
use crate::queue::sql::Ids;
use crate::queue::statement::{Statement, required};
use crate::queue::{Mark, Queue};

/// So many full claims in a row suggest a backlog.
const FULL_CLAIMS: u32 = 3;
/// A shorter list isn't used if claims are quick without it, because those see each new job at once.
const FEWEST: usize = 100;
/// The server's time for such a claim. A slower one passes over thousands of rows.
const QUICK: Duration = Duration::from_millis(2);
const MOST: usize = 20_000;
/// A job that belongs before the listed ones waits this long at most, unless reading the list is slow.
const LASTS: Duration = Duration::from_secs(3);
/// A list lasts at least this many times as long as it took to read.
const TIMES_ITS_COST: u32 = 10;
/// A claim gets this many ids beyond its limit, because other workers take some.
const SPARE: usize = 4;

#[derive(Debug, Default)]
pub(in crate::queue) struct Upcoming(Mutex<List>);

#[derive(Debug, Default)]
struct List {
    ids: VecDeque<String>,
    read_again_at: Option<Instant>,
    full_claims: u32,
    /// The claims since the last quick one.
    slow_claims: u32,
}

impl Upcoming {
    /// The first ids, for a claim of `limit` jobs. After each try that got none, there are four times as many.
    pub(super) fn first(&self, limit: usize, misses: u32) -> Vec<String> {
        let count = (2 * limit + SPARE).saturating_mul(4_usize.saturating_pow(misses));
        self.0.lock().ids.iter().take(count).cloned().collect()
    }

    /// Drops the ids before this one. It stays itself, so that its job is still the first if it doesn't get done.
    pub(super) fn skip_to(&self, id: &str) {
        let mut list = self.0.lock();
        let before = list.ids.iter().position(|listed| listed == id).unwrap_or(0);
        list.ids.drain(..before);
    }

    /// Drops ids of which a claim could take none.
    pub(super) fn pass(&self, tried: &[String]) {
        let mut list = self.0.lock();
        let last = list.ids.iter().position(|listed| Some(listed) == tried.last());
        list.ids.drain(..last.map_or(0, |at| at + 1));
        if list.ids.is_empty() {
            list.read_again_at = None;
        }
    }

    /// Takes the outcome of a claim without the list.
    pub(super) fn note_claim(&self, was_full: bool, took: Duration) {
        let mut list = self.0.lock();
        list.slow_claims = if took < QUICK { 0 } else { list.slow_claims.saturating_add(1) };
        list.full_claims = if was_full { list.full_claims.saturating_add(1) } else { 0 };
    }

    pub(super) fn forget(&self) {
        *self.0.lock() = List::default();
    }

    fn is_due(&self, now: Instant) -> bool {
        let list = self.0.lock();
        list.full_claims >= FULL_CLAIMS && list.read_again_at.is_none_or(|at| at <= now)
    }

    fn replace(&self, ids: VecDeque<String>, began: Instant) {
        let mut list = self.0.lock();
        let is_needed = ids.len() >= FEWEST || list.slow_claims >= FULL_CLAIMS;
        list.ids = if is_needed { ids } else { VecDeque::new() };
        list.read_again_at = Some(Instant::now() + LASTS.max(began.elapsed() * TIMES_ITS_COST));
    }
}

impl Queue {
    pub(super) fn lists_ids(&self) -> bool {
        self.inner.types.ids == Ids::Listed
    }

    /// Reads the list again if that's due. `values` are those of a claim.
    pub(super) async fn list_upcoming(
        &self,
        session: &Session,
        values: ClaimValues<'_>,
        is_typed: bool,
    ) -> Result<(), Error> {
        let (sql, upcoming) = (&self.inner.sql, &self.inner.upcoming);
        let began = Instant::now();
        if !self.lists_ids() || !upcoming.is_due(began) {
            return Ok(());
        }
        let pick = required(if is_typed { &sql.pick_types } else { &sql.pick })?;
        let values = ClaimValues { limit: MOST, mark: Mark::HEAD, ..values };
        let rows = pick.text_rows(session, &values.named()).await.inspect_err(|_| upcoming.forget())?;
        upcoming
            .replace(rows.iter().filter_map(|row| row.text_in("id")).map(str::to_owned).collect(), began);
        Ok(())
    }

    /// The claim that goes by a list of ids.
    pub(super) fn claim_listed_sql(&self, is_typed: bool) -> &Option<Statement> {
        if is_typed { &self.inner.sql.claim_listed_types } else { &self.inner.sql.claim_listed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(jobs: usize) -> Upcoming {
        listed_after(Duration::ZERO, jobs)
    }

    fn listed_after(claim_takes: Duration, jobs: usize) -> Upcoming {
        let upcoming = Upcoming::default();
        (0..FULL_CLAIMS).for_each(|_| upcoming.note_claim(true, claim_takes));
        assert!(upcoming.is_due(Instant::now()));
        upcoming.replace((0..jobs).map(|id| id.to_string()).collect(), Instant::now());
        upcoming
    }

    #[test]
    fn a_claimed_job_stays_the_first_until_a_later_one_is_claimed() {
        let upcoming = listed(FEWEST);
        upcoming.skip_to("2");
        assert_eq!(upcoming.first(1, 0)[..2], ["2", "3"]);
        upcoming.skip_to("1");
        assert_eq!(upcoming.first(1, 0)[0], "2");
    }

    #[test]
    fn a_list_is_read_again_when_it_is_old_or_used_up() {
        let before = Instant::now();
        let upcoming = listed(FEWEST);
        assert!(!upcoming.is_due(before) && upcoming.is_due(before + Duration::from_secs(3600)));
        upcoming.pass(&upcoming.first(FEWEST, 0));
        assert!(upcoming.first(1, 0).is_empty() && upcoming.is_due(before));
    }

    #[test]
    fn a_few_jobs_get_a_list_only_if_claims_are_slow() {
        assert!(listed(FEWEST - 1).first(1, 0).is_empty());
        assert_eq!(listed_after(QUICK, 2).first(1, 0), ["0", "1"]);
    }
}

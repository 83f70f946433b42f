//! Work that is owed although no job waits. For example, the workers have claimed the last 30 jobs, and all of them hang.

use crate::diagnosis::harm::{Owed, WorkState};
use crate::diagnosis::leases::standing::{LeaseJudge, Standing};
use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{FEW_FAILED, FRESH_ATTEMPTS, MANY_STUCK};
use crate::model::{Lease, Repeater, Rescuer};

/// Nothing takes a job from its worker sooner.
const QUICKEST_REAPER_S: f64 = 2.0;

impl Facts<'_> {
    /// Since when many jobs have been stuck, or a job that workers should take over. Jobs that began before the last
    /// success don't count, or they would page in each idle hour.
    pub(super) fn owe_for_leases(&self, work: &mut WorkState) {
        // Where successes leave no trace, only the ids can rule out that quick jobs come and go beside these. One missing
        // id may be an insert that isn't committed yet.
        let activity = &self.sample.activity;
        let Some(pace) = &activity.pace else { return };
        let known_since = pace.known_since;
        if known_since.is_some() && activity.seen_ends.is_none_or(|seen| seen.lately.succeeded > 1) {
            return;
        }
        let is_due = self.rescuer() == Some(Rescuer::Claim) && self.sample.ways.lease_assumption.is_none();
        let last_work = self.last_work().max(known_since);
        let mut judge = LeaseJudge::new(*self);
        let mut due_s = None;
        let mut stuck_s = Vec::new();
        let mut restarted = Vec::new();
        for lease in self.leases().iter().filter(|lease| self.is_awaited(lease)) {
            let expired_s = lease.expires.filter(|_| lease.has_lapsed(self.sample.taken_at));
            let expired_s = expired_s.map(|at| self.seconds_since(at));
            if is_due && lease.expires > last_work && expired_s > due_s {
                due_s = expired_s;
            }
            if lease.known_start() < last_work {
                continue;
            }
            match judge.standing(lease) {
                Standing::Long(run) => stuck_s.push(run.seconds - run.limit.seconds),
                Standing::Expired | Standing::Orphaned(_) => stuck_s.extend(expired_s),
                Standing::Normal if self.comes_back_at_once(lease) => {}
                Standing::Normal | Standing::Undated => continue,
            }
            if lease.attempts.is_some_and(|runs| runs > FRESH_ATTEMPTS) {
                restarted.push(lease);
            }
        }
        stuck_s.sort_by(|a, b| b.total_cmp(a));
        work.owe(Owed::ExpiredLease, due_s);
        work.owe(Owed::StuckJobs, stuck_s.get(MANY_STUCK - 1).copied());
        work.owe(Owed::RestartedJobs, self.owed_across_restarts_s(&restarted));
    }

    /// Whether a job is handed out again and again, without a back-off. An application's own reaper may do that before
    /// a run counts as long. A library's is slower, and its jobs may count their snoozes as attempts.
    fn comes_back_at_once(&self, lease: &Lease) -> bool {
        let has_many_attempts = lease.attempts.is_some_and(|runs| runs >= Repeater::ATTEMPTS);
        let Some(scheduled) = self.backlog.and_then(|backlog| backlog.scheduled.current()) else {
            return false;
        };
        let may_back_off = scheduled.more
            || scheduled.types.iter().any(|of| of.job_type == lease.job_type && of.retrying > 0);
        has_many_attempts && !may_back_off && self.sample.ways.is_hand_written
    }

    /// For how long several jobs have been stuck again and again. Whatever hands them out anew leaves them alone for at least
    /// as long as the longest has run now, so each earlier run took that long, too.
    fn owed_across_restarts_s(&self, restarted: &[&Lease]) -> Option<f64> {
        let runs_s = restarted.iter().filter_map(|lease| lease.known_run_s(self.sample.taken_at));
        let longest_s = runs_s.max_by(f64::total_cmp)?.max(QUICKEST_REAPER_S);
        let mut attempts: Vec<i64> = restarted.iter().filter_map(|lease| lease.attempts).collect();
        attempts.sort_by(|a, b| b.cmp(a));
        Some((attempts.get(FEW_FAILED as usize - 1)? - 1) as f64 * longest_s)
    }
}

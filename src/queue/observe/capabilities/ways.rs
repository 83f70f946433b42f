//! Hands on what is known about a queue to those that judge it. It decides nothing itself.

use super::records::Fact;
use crate::model::{JobState, Unrecorded, Ways};
use crate::queue::Queue;
use crate::text::{clean, time_text};

impl Queue {
    /// Says that the ends of leases are assumed, and how to set them. `None` if they're known, or if there are none.
    pub(crate) fn lease_assumption(&self) -> Option<String> {
        let library = &self.inner.library;
        let rescue = library.rescue.as_ref().filter(|_| library.lease_end().is_some())?;
        Some(format!(
            "the table has no expiry, so one is assumed ({}, {}); if yours differs, set rescue_after in [limits.{}]",
            time_text(std::time::Duration::from_secs(rescue.after?)),
            clean(rescue.assumed.as_ref()?),
            library.profile_name,
        ))
    }

    /// How the queue works, without the user's limits.
    pub(crate) fn ways(&self) -> Ways {
        let (habits, completed) = (&self.inner.description.habits, &self.inner.completed);
        let lacks = |fact: Fact| self.lack_of(fact).is_some();
        Ways {
            library: self.library_name().map(str::to_owned),
            is_foreign: habits.is_foreign,
            customs: self.profile().customs(),
            always_wakes: self.inner.library.always_wakes,
            retry_adds_row: habits.retry_adds_row,
            hides_retries: habits.hides_retries,
            lacks_attempts: self.may_take_failures_for_successes(),
            arrivals_lag: self.arrivals_lag(),
            workers_serve: habits.workers_serve,
            rescue: habits.rescue.clone(),
            mover: habits.mover.clone(),
            has_job_heartbeats: !lacks(Fact::Heartbeat),
            doubt: completed.doubt.map(|doubt| doubt.reason().to_owned()),
            holds_by_lock: self.holds_by_lock(),
            only_drain_locks_rows: self.inner.library.only_drain_locks_rows,
            lacks_lease_ends: lacks(Fact::LeaseEnd),
            lease_assumption: self.lease_assumption(),
            zone_assumption: completed.assumed_zone.unconfirmed_remark(),
            zone_doubt: self.zone_doubt(),
            name_doubt: None,
            name_assumption: None,
            ready_assumption: completed.ready_assumption.clone(),
            lacks_due_times: self.lacks_due_times(),
            may_disconnect: habits.may_disconnect,
            unrecorded: Unrecorded {
                types: lacks(Fact::Type),
                attempts: lacks(Fact::Attempts),
                errors: lacks(Fact::Error),
                times: lacks(Fact::RunTime),
                failed_jobs: lacks(Fact::Jobs(JobState::Failed)),
                scheduled_jobs: lacks(Fact::Jobs(JobState::Scheduled)),
                holders: lacks(Fact::Worker),
            },
            lack_of_failures: self.lack_of(Fact::Failures).map(clean),
            lack_of_schedules: self.lack_of(Fact::Schedules).map(clean),
            puts_jobs_off: habits.puts_jobs_off,
            attempt_limit: habits.attempt_limit,
            refused: habits.refused.clone(),
            refuses_running_give_up: habits.refuses_running_give_up,
            give_up_kills: habits.give_up_kills,
            run_now_moves: habits.run_now_moves,
            advises_postponing: habits.advises_postponing,
            refuses_pause: !self.offers_pause(),
            refuses_wake_up: self.wake_refusal().is_some(),
            limits: Vec::new(),
        }
    }
}

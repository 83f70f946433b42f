//! Whether each recurring job is on time.

use chrono::{DateTime, Utc};

use crate::diagnosis::state::facts::Facts;
use crate::model::constants::{
    FAILURES_ARE_OLD_S, FAR_LONGER, MISSED_TURNS, SCHEDULER_LATE_S, WITHOUT_PAST_S,
};
use crate::model::{Recurring, RunResult};

#[derive(Clone, Debug)]
pub(crate) struct Schedule {
    pub job: Recurring,
    pub timing: Timing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timing {
    /// A stated schedule has missed its time. That warns.
    Missed,
    /// It hasn't come for a while. That's only a remark, because it may have been removed, or it's the weekend.
    Absent,
    Paused,
    OnTime,
    Unknown,
}

impl Facts<'_> {
    /// The worst first.
    pub(in crate::diagnosis) fn schedules(&self) -> Vec<Schedule> {
        let all = self.sample.activity.recurring.value().map_or(&[][..], |all| all);
        let mut found: Vec<Schedule> = all
            .iter()
            .map(|job| Schedule { job: job.clone(), timing: timing_of(*self, job, all) })
            .collect();
        found.sort_by_key(|of| (of.timing.min(Timing::OnTime), of.job.result != Some(RunResult::Failed)));
        found
    }
}

fn timing_of(facts: Facts<'_>, job: &Recurring, all: &[Recurring]) -> Timing {
    if facts.may_be_paused(job.job_type.as_deref().unwrap_or("")) {
        return Timing::Paused;
    }
    let is_current = facts.sample.activity.recurring.is_current() || !job.is_stated;
    if job.is_switched_off && facts.sample.activity.recurring.is_current() {
        return Timing::Missed;
    }
    let Some(due) = job.next_run.filter(|_| is_current) else { return Timing::Unknown };
    if job.is_halted {
        return Timing::Missed;
    }
    let read_at = facts.sample.activity.recurring.at().unwrap_or(facts.sample.taken_at);
    let late_s = (read_at - due).as_seconds_f64() - job.leeway_s.unwrap_or(0.0);
    if job.lacks_scheduler && late_s > SCHEDULER_LATE_S && !has_own_expectation(facts, job) {
        return Timing::Missed;
    }
    // Other findings are about a job that waits.
    if late_s <= fair_time_s(facts, job) || job.result == Some(RunResult::Waiting) {
        return Timing::OnTime;
    }
    if !job.is_stated {
        let has_missed_turns = job.gap_s.is_some_and(|gap_s| late_s > gap_s * (MISSED_TURNS - 1.0));
        let is_running = job.result == Some(RunResult::Running);
        return if has_missed_turns && !is_running { Timing::Absent } else { Timing::OnTime };
    }
    let is_hung = job.result == Some(RunResult::Running);
    let has_scheduler_stopped = job.is_stored && !has_any_run_since(all, due);
    let may_be_removed = late_s > FAILURES_ARE_OLD_S && !is_hung && !has_scheduler_stopped;
    if may_be_removed || has_own_expectation(facts, job) { Timing::Absent } else { Timing::Missed }
}

/// For how long a job may be due without a sign of its run.
fn fair_time_s(facts: Facts<'_>, job: &Recurring) -> f64 {
    let job_type = job.job_type.as_deref();
    let record = job_type.and_then(|name| facts.sample.activity.past.value()?.of_type(name));
    let usual_s = record.and_then(|record| record.usual_run_s);
    if job.result == Some(RunResult::Running) {
        let by_past_s = usual_s.map_or(0.0, |seconds| seconds * FAR_LONGER).max(WITHOUT_PAST_S);
        return facts.run_limit(job_type.unwrap_or("")).unwrap_or(by_past_s);
    }
    match job.gap_s {
        Some(gap_s) => gap_s.min(SCHEDULER_LATE_S),
        None => facts.wait_limit(job_type).max(SCHEDULER_LATE_S),
    }
}

/// The user's `expect_every` has the last word.
fn has_own_expectation(facts: Facts<'_>, job: &Recurring) -> bool {
    let mut limits = facts.sample.ways.limits.iter();
    limits.any(|own| {
        own.expect_every_s.is_some() && own.job_type.is_some() && own.covers(job.job_type.as_deref())
    })
}

fn has_any_run_since(all: &[Recurring], due: DateTime<Utc>) -> bool {
    let mut runs = all.iter().filter(|job| job.is_stored).filter_map(|job| job.last_run);
    runs.any(|run| (run - due).as_seconds_f64() > FAILURES_ARE_OLD_S / 2.0)
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::config::Thresholds;
    use crate::model::{Reading, Sample};

    const NOW: DateTime<Utc> = DateTime::UNIX_EPOCH;
    const HOUR: i64 = 60;
    const DAY: i64 = 24 * HOUR;

    /// An hourly job that has been due for this many minutes.
    fn due_for(minutes: i64) -> Recurring {
        let due = NOW - TimeDelta::minutes(minutes);
        Recurring {
            last_run: Some(due - TimeDelta::hours(1)),
            next_run: Some(due),
            is_stated: true,
            is_stored: true,
            ..Recurring::default()
        }
    }

    fn timing(job: Recurring, other: Recurring) -> Timing {
        let mut sample = Sample::empty("jobs", NOW);
        let all = [job, other];
        sample.activity.recurring = Reading::exact(all.to_vec().into(), NOW);
        timing_of(Facts::new(&sample, &Thresholds::default(), 30.0), &all[0], &all)
    }

    #[test]
    fn a_missed_schedule_warns_for_a_day_unless_the_whole_scheduler_has_stopped() {
        let healthy = || due_for(-5);
        assert_eq!(timing(due_for(1), healthy()), Timing::OnTime);
        assert_eq!(timing(due_for(5), healthy()), Timing::Missed);
        assert_eq!(timing(due_for(DAY + HOUR), healthy()), Timing::Absent);
        assert_eq!(timing(due_for(3 * DAY), due_for(3 * DAY)), Timing::Missed);
        assert_eq!(
            timing(Recurring { is_stored: false, ..due_for(3 * DAY) }, due_for(3 * DAY)),
            Timing::Absent
        );
    }

    #[test]
    fn a_job_that_is_switched_off_warns_whenever_its_turn_is() {
        for job in [due_for(-5 * DAY), due_for(60 * DAY), Recurring::default()] {
            assert_eq!(timing(Recurring { is_switched_off: true, ..job }, due_for(-5)), Timing::Missed);
        }
    }

    #[test]
    fn without_a_scheduler_any_overdue_turn_warns() {
        let unserved = |minutes| Recurring {
            lacks_scheduler: true,
            result: Some(RunResult::Waiting),
            ..due_for(minutes)
        };
        assert_eq!(timing(unserved(-5), due_for(-5)), Timing::OnTime);
        assert_eq!(timing(unserved(3 * DAY), due_for(-5)), Timing::Missed);
        assert_eq!(
            timing(Recurring { leeway_s: Some(3_600.0), ..unserved(HOUR) }, due_for(-5)),
            Timing::OnTime
        );
    }

    #[test]
    fn a_run_that_hangs_warns_after_an_hour_and_for_as_long_as_it_lasts() {
        let running = |minutes| Recurring { result: Some(RunResult::Running), ..due_for(minutes) };
        assert_eq!(timing(running(50), due_for(-5)), Timing::OnTime);
        assert_eq!(timing(running(3 * DAY), due_for(-5)), Timing::Missed);
    }

    #[test]
    fn a_usual_gap_only_gives_a_remark_after_several_turns() {
        let by_gap = |minutes| Recurring { is_stated: false, gap_s: Some(3_600.0), ..due_for(minutes) };
        assert_eq!(timing(by_gap(HOUR + 30), due_for(-5)), Timing::OnTime);
        assert_eq!(timing(by_gap(2 * HOUR + 30), due_for(-5)), Timing::Absent);
    }
}

//! Gives each job of a postponement its new due time.
//!
//! The jobs keep the order of their due times, and share the delay evenly. One that's due later than its share stays as it is.
//!
//! Example: four jobs are due now, now, in 10 minutes and in 3 hours. Over one hour, the first three become due in 20, 40 and 60 minutes.

use std::collections::HashMap;

use chrono::{DateTime, TimeDelta, Utc};
use futures_util::future::try_join_all;

use super::failed_again::Targets;
use crate::model::{Delay, ShownJob};
use crate::postgres::{Error, Session, column};
use crate::queue::Queue;

const READ_AT_ONCE: usize = 2_000;

impl Queue {
    /// Sets `new_due` of the jobs that the delay makes due later than they are.
    pub(crate) async fn plan_postponement(
        &self,
        session: &Session,
        jobs: &mut [ShownJob],
        delay: Delay,
        now: DateTime<Utc>,
    ) -> Result<(), Error> {
        let Some(sql) = self.builder().due_times() else { return Ok(()) };
        let targets = Vec::from_iter(jobs.chunks(READ_AT_ONCE).map(Targets::of));
        let values = Vec::from_iter(targets.iter().map(Targets::values));
        let mut reads = Vec::new();
        for values in &values {
            reads.push(sql.rows_patiently(session, values));
        }
        let mut due_s: HashMap<String, f64> = HashMap::new();
        for row in try_join_all(reads).await?.iter().flatten() {
            if let Some(due) = column(row, "due")? {
                due_s.insert(column(row, "version")?, due);
            }
        }
        // An application may keep its times in milliseconds.
        let step = if self.profile().is_hand_written() {
            TimeDelta::milliseconds(1)
        } else {
            TimeDelta::microseconds(1)
        };
        spread(jobs, &due_s, Slots { now, delay, step });
        Ok(())
    }
}

#[derive(Clone, Copy)]
struct Slots {
    now: DateTime<Utc>,
    delay: Delay,
    /// No two jobs get one time, because a claim may take those in any order.
    step: TimeDelta,
}

impl Slots {
    /// `number` counts from 1.
    fn time_of(self, number: usize, jobs: usize) -> DateTime<Utc> {
        let share = self.delay.over.mul_f64(number as f64 / jobs as f64);
        let least = self.step * i32::try_from(number - 1).unwrap_or(i32::MAX);
        (self.now + self.delay.by + share).max(self.now + self.delay.by + least)
    }
}

/// `due_s` has the seconds since 1970 by version. A job without an entry is due.
fn spread(jobs: &mut [ShownJob], due_s: &HashMap<String, f64>, slots: Slots) {
    let due_of = |job: &ShownJob| due_s.get(&job.version).copied().unwrap_or(f64::NEG_INFINITY);
    let seconds = |at: DateTime<Utc>| at.timestamp_micros() as f64 / 1e6;
    let end_s = seconds(slots.time_of(1, 1));
    let mut line = Vec::from_iter(jobs.iter_mut().filter(|job| due_of(job) < end_s));
    line.sort_by(|a, b| {
        due_of(a).total_cmp(&due_of(b)).then((a.id.len(), &a.id).cmp(&(b.id.len(), &b.id)))
    });
    let count = line.len();
    for (number, job) in (1..).zip(line) {
        let time = slots.time_of(number, count);
        if seconds(time) > due_of(job) {
            job.new_due = Some(time);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// All times are minutes from now.
    fn new_times(due: &[f64], by: u64, over: u64) -> Vec<Option<f64>> {
        let job = |id: usize| ShownJob {
            id: id.to_string(),
            place: String::new(),
            version: id.to_string(),
            state: None,
            traits: None,
            new_due: None,
        };
        let mut jobs = Vec::from_iter((0..due.len()).map(job));
        let due_s = due.iter().enumerate().map(|(id, minutes)| (id.to_string(), minutes * 60.0)).collect();
        let delay =
            Delay { by: Duration::from_mins(by), over: Duration::from_mins(over), spare_per_job: None };
        spread(
            &mut jobs,
            &due_s,
            Slots { now: DateTime::UNIX_EPOCH, delay, step: TimeDelta::milliseconds(6) },
        );
        jobs.iter().map(|job| Some((job.new_due?.timestamp_micros() as f64 / 6e3).round() / 1e4)).collect()
    }

    #[test]
    fn the_example() {
        assert_eq!(new_times(&[0.0, 0.0, 10.0, 180.0], 0, 60), [Some(20.0), Some(40.0), Some(60.0), None]);
    }

    #[test]
    fn jobs_keep_their_order_and_none_becomes_due_earlier() {
        assert_eq!(new_times(&[-1.0, -5.0], 30, 0), [Some(30.0001), Some(30.0)]);
        assert_eq!(new_times(&[-1.0, -5.0], 30, 60), [Some(90.0), Some(60.0)]);
        assert_eq!(
            new_times(&[0.0, 45.0, 50.0, f64::INFINITY], 0, 60),
            [Some(20.0), None, Some(60.0), None]
        );
    }
}

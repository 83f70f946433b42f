//! Reads how the attempts of the last minutes ended.

use tokio::join;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::activity::{chosen, seconds, whole};
use super::activity_plan::{ActivityPlan, ROWS};
use super::sql::HistorySource;
use crate::model::{Attempts, Outcomes, Tally, TypeOutcomes};
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::Queue;
use crate::text::error::most_common;

/// The usual pause is known after this many starts, if they're spread over [`STARTS_SPAN_S`] seconds.
const STARTS: u64 = 5;
const STARTS_SPAN_S: f64 = 5.0;
/// If this share of the ids around the failed jobs is still there, no job that succeeded was deleted.
const DENSE: f64 = 0.8;

impl Queue {
    /// `None` if the table says nothing about attempts. `has_backlog`: whether jobs are ready.
    pub(crate) async fn attempts(
        &self,
        session: &Session,
        plan: &ActivityPlan,
        has_backlog: bool,
    ) -> Result<Option<Attempts>, Error> {
        let Some(source) = chosen(&plan.history)? else { return Ok(None) };
        let newest_id = async {
            let is_needed = source.may_delete && !self.arrivals_lag() && !has_backlog;
            if is_needed { self.arrived(session).await.ok().flatten() } else { None }
        };
        let params: [Param<'_>; 2] = [(&ROWS, Type::INT8), (&Attempts::MAX_TYPES, Type::INT8)];
        let (rows, newest_id) = join!(self.query(session, &source.statement, &params), newest_id);
        let mut attempts = sum_up(&rows?, source, newest_id)?;
        if !source.has_successes {
            attempts.gap = plan.better_history.clone();
        }
        Ok(Some(attempts))
    }
}

fn sum_up(rows: &[Row], source: &HistorySource, newest_id: Option<i64>) -> Result<Attempts, Error> {
    let is_trusted = source.has_successes && !source.may_delete;
    let mut attempts =
        Attempts { has_successes: is_trusted, is_whole: source.is_whole, ..Attempts::default() };
    let Some(first) = rows.first() else { return Ok(attempts) };
    for row in rows {
        let of_type = of_type(row)?;
        let (streak, streak_s) = (whole(row, 9)?, seconds(row, 10)?);
        add(&mut attempts.all, &Outcomes { streak, streak_s, ..of_type.outcomes.clone() });
        attempts.types.push(of_type);
    }
    attempts.reach_s = seconds(first, 17)?;
    attempts.last_start_s = seconds(first, 19)?;
    let span = seconds(first, 20)?.zip(attempts.last_start_s).map_or(0.0, |(first, last)| first - last);
    let is_enough = source.has_successes && whole(first, 18)? >= STARTS;
    // Jobs that all started at once, after they had waited, were taken by one poll.
    let waits = attempts.types.iter().filter_map(|of| of.longest_wait_s);
    let of_one_poll = waits.max_by(f64::total_cmp).filter(|wait| *wait >= STARTS_SPAN_S);
    let pause = if span >= STARTS_SPAN_S { seconds(first, 21)? } else { of_one_poll };
    attempts.longest_pause_s = pause.filter(|_| is_enough);
    let last_success = attempts.all.last_success_s;
    attempts.has_successes |= match is_dense(first, newest_id)? {
        Some(is_dense) => is_dense || last_success.is_some_and(|ago| ago <= Attempts::LATELY_S),
        None => last_success.is_some(),
    };
    Ok(attempts)
}

/// Whether nearly all ids from the newest failed jobs on are still there. `None` if there are no such ids.
fn is_dense(row: &Row, newest_id: Option<i64>) -> Result<Option<bool>, Error> {
    let (Some(first), Some(last)) = (row.field::<Option<i64>>(22)?, row.field::<Option<i64>>(23)?) else {
        return Ok(None);
    };
    let (last, present) = match newest_id {
        Some(newest) => (newest.max(last), whole(row, 25)?),
        None => (last, whole(row, 24)?),
    };
    Ok(Some(present >= 3 && present as f64 >= (last - first + 1) as f64 * DENSE))
}

fn of_type(row: &Row) -> Result<TypeOutcomes, Error> {
    Ok(TypeOutcomes {
        job_type: row.clean_text(0)?.unwrap_or_default(),
        outcomes: Outcomes {
            just_now: Tally { succeeded: whole(row, 1)?, failed: whole(row, 2)? },
            last_minute: Tally { succeeded: whole(row, 3)?, failed: whole(row, 4)? },
            last_success_s: seconds(row, 5)?,
            last_failure_s: seconds(row, 6)?,
            streak: whole(row, 7)?,
            streak_s: seconds(row, 8)?,
            retrying: whole(row, 11)?,
            retrying_again: whole(row, 12)?,
            error: most_common(&row.texts(13)?),
        },
        runs: whole(row, 14)?,
        longest_run_s: seconds(row, 15)?,
        longest_wait_s: seconds(row, 16)?,
    })
}

/// Adds a type to the total. The total keeps the first error, which is that of the type with the most failures.
fn add(all: &mut Outcomes, one: &Outcomes) {
    let newest = |a: Option<f64>, b: Option<f64>| a.into_iter().chain(b).min_by(f64::total_cmp);
    for (sum, tally) in [(&mut all.just_now, one.just_now), (&mut all.last_minute, one.last_minute)] {
        sum.succeeded += tally.succeeded;
        sum.failed += tally.failed;
    }
    all.last_success_s = newest(all.last_success_s, one.last_success_s);
    all.last_failure_s = newest(all.last_failure_s, one.last_failure_s);
    all.streak += one.streak;
    all.streak_s = all.streak_s.into_iter().chain(one.streak_s).max_by(f64::total_cmp);
    all.retrying += one.retrying;
    all.retrying_again += one.retrying_again;
    all.error = all.error.take().or_else(|| one.error.clone());
}

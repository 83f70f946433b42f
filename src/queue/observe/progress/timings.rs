//! How long the newest done jobs waited and ran, by type.

use super::ends::{End, EndsOfType, Span};
use crate::model::{Attempts, ByType, JobTimes, Percentiles, TypeCount};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::sql::Record;

impl Queue {
    pub(in crate::queue::observe) async fn done_by_type(
        &self,
        session: &Session,
        limit: i64,
    ) -> Result<ByType, Error> {
        let plan = Box::pin(self.plan_activity(session)).await?;
        let span = Span::all_of(limit.saturating_add(1));
        let Some(ends) = self.ends(session, &plan, span, &[]).await? else { return Ok(ByType::default()) };
        Ok(timings(&ends.types, ends.record, limit.unsigned_abs() as usize))
    }
}

/// Sums up the newest `limit` successes that have a start.
pub(crate) fn timings(types: &[EndsOfType], record: Record, limit: usize) -> ByType {
    let mut newest: Vec<(usize, &End)> = Vec::new();
    for (place, of) in types.iter().enumerate() {
        let done = of.logged.iter().filter(|end| !end.has_failed() && end.started.is_some());
        newest.extend(done.take(limit.saturating_add(1)).map(|end| (place, end)));
    }
    newest.sort_by(|(_, a), (_, b)| b.at.unwrap_or(0.0).total_cmp(&a.at.unwrap_or(0.0)));
    let mut found = ByType {
        more: newest.len() > limit,
        is_cut: types.len() >= Attempts::MAX_TYPES as usize,
        ..ByType::default()
    };
    let mut ends_by_type = vec![Vec::new(); types.len()];
    for (place, end) in newest.into_iter().take(limit) {
        ends_by_type[place].push(end);
        found.seen += 1;
    }
    for (of, ends) in types.iter().zip(ends_by_type).filter(|(_, ends)| !ends.is_empty()) {
        if of.is_of_other_types() {
            continue;
        }
        let waits = ends.iter().filter_map(|end| Some(end.started? - end.due?));
        let runs =
            ends.iter().filter(|_| !record.lacks_end_times).filter_map(|end| Some(end.at? - end.started?));
        found.types.push(TypeCount {
            key: of.key.clone(),
            job_type: of.job_type.clone(),
            named_queue: of.named_queue.clone(),
            jobs: ends.len() as u64,
            times: Some(JobTimes { wait: percentiles(waits.collect()), run: percentiles(runs.collect()) }),
            ..TypeCount::default()
        });
    }
    found.types.sort_by(|a, b| b.jobs.cmp(&a.jobs).then_with(|| a.job_type.cmp(&b.job_type)));
    found
}

/// In milliseconds. A value between two others is interpolated.
fn percentiles(mut seconds: Vec<f64>) -> Percentiles {
    seconds.sort_by(f64::total_cmp);
    let [p50, p95, p99] = [0.5, 0.95, 0.99].map(|share: f64| {
        let place = share * seconds.len().checked_sub(1)? as f64;
        let (below, above) = (seconds[place.floor() as usize], seconds[place.ceil() as usize]);
        // The clocks of two clients may differ, so a duration can be negative.
        Some(((below + (above - below) * place.fract()) * 1e5).round().max(0.0) / 100.0)
    });
    Percentiles { p50, p95, p99 }
}

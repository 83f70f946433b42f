//! Reads the seconds since a person last gave up a job. That matters only while jobs wait, and where no count shows it.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::Subject;
use crate::model::constants::WAITS_S;
use crate::postgres::Error;
use crate::queue::observe::circumstances::lookups::look_up;

pub(super) const READ: PeriodicRead<f64> = PeriodicRead {
    pace: ReadPace::EveryPass,
    subject: Some(Subject::GivenUpJobs),
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.last_give_up_s,
};

async fn read(asking: Asking<'_>) -> Result<Option<f64>, Error> {
    let Asking { session, queue, counts, oldest_s, now, .. } = asking;
    let is_counted = counts.given_up.as_ref().is_some_and(|jobs| jobs.exact_value().is_some());
    if is_counted && !counts.has_earlier(now) || oldest_s < Some(WAITS_S) {
        return Ok(None);
    }
    let Some(lookup) = &queue.inner.library.last_give_up else { return Ok(None) };
    Ok(look_up(session, lookup).await?.and_then(|seconds| seconds.parse().ok()))
}

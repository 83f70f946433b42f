//! A survey for a command that has no fast pass.

use futures_util::future::join_all;

use super::of_queue::{Survey, SurveyPass};
use super::shared::Surveys;
use crate::config::Sampling;
use crate::model::Trouble;
use crate::postgres::Session;
use crate::queue::{self, BATCH, Queue};
use crate::sampler::job_figures::JobFigures;

/// Finds out where the jobs of these queues are. If that fails, their lists say what they lack.
pub(in crate::sampler) async fn look_once(
    session: &Session,
    queues: &[Queue],
    sampling: &Sampling,
    surveys: &Surveys,
) {
    let Ok(now) = queue::server_now(session).await else { return };
    let pass = SurveyPass {
        session,
        sampling,
        surveys,
        now,
        cap: sampling.cap,
        avoids_indexes: false,
        has_rates: true,
    };
    for batch in queues.chunks(BATCH) {
        let counts = join_all(batch.iter().map(|queue| queue.counts(session, sampling.cap))).await;
        for (queue, counts) in batch.iter().zip(counts) {
            let mut figures = JobFigures::of_counts(queue, &counts, now);
            let avoids_indexes = figures.counts.ready.trouble() == Some(&Trouble::TimedOut);
            Box::pin(Survey::default().complete(
                SurveyPass { avoids_indexes, ..pass },
                queue,
                &mut figures,
            ))
            .await;
        }
    }
}

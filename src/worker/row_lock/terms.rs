//! What a person should know before a worker locks rows.

use std::time::Duration;

use crate::model::WorkReview;
use crate::queue::Queue;
use crate::text::time_text;
use crate::worker::handler::AnyHandler;

/// An open transaction holds back VACUUM and migrations.
const TIME_LIMIT: Duration = Duration::from_secs(300);

/// `None` if the handler keeps a limit of its own.
pub(in crate::worker) fn default_time_limit(handler: &dyn AnyHandler) -> Option<Duration> {
    handler.time_limit().is_none().then_some(TIME_LIMIT)
}

pub(in crate::worker) fn add_terms(review: &mut WorkReview, queue: &Queue, handler: &dyn AnyHandler) {
    review.order += match (queue.keeps_order(), queue.records_failures()) {
        (true, false) => ", so the order is kept",
        (true, true) => ", so the order is kept, unless a job fails",
        (false, _) => ", and locked rows are skipped, so the order isn't kept",
    };
    review.warnings.insert(
        0,
        "If your relay doesn't lock the rows that it sends, stop it first, or they're sent twice."
            .to_owned(),
    );
    review.notes.push(format!(
        "A job's transaction holds back VACUUM and migrations, so its time limit is {} (job_timeout). \
         The command mustn't update its own row.",
        time_text(handler.time_limit().unwrap_or(TIME_LIMIT))
    ));
}

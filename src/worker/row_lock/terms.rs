//! What a person should know before a worker locks rows.

use std::time::Duration;

use crate::model::WorkReview;

use crate::text::time_text;
use crate::worker::running::handler::AnyHandler;

/// An open transaction holds back VACUUM and migrations.
const TIME_LIMIT: Duration = Duration::from_secs(300);

/// `None` if the handler keeps a limit of its own.
pub(in crate::worker) fn default_time_limit(handler: &dyn AnyHandler) -> Option<Duration> {
    handler.time_limit().is_none().then_some(TIME_LIMIT)
}

pub(in crate::worker) fn add_terms(review: &mut WorkReview, handler: &dyn AnyHandler) {
    review.warnings.insert(
        review.grave_warnings,
        "Stop all other workers first, unless they select their rows FOR UPDATE. With advisory locks or no lock, they \
         run jobs twice. A command that takes its own row with SKIP LOCKED finds none, and the job is lost."
            .to_owned(),
    );
    review.notes.push(format!(
        "A job's transaction holds back VACUUM and migrations, so its time limit is {} (job_timeout). \
         The command mustn't update its own row.",
        time_text(handler.time_limit().unwrap_or(TIME_LIMIT))
    ));
}

//! Actions on pgwake's own queues, from the preview to the statement.

mod job_actions;
mod operations;

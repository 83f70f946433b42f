//! Retries, give-ups, their undo, and pauses.

mod back_off;
mod cancelled;
mod due_time;
mod failed_again;
mod job_sets;
mod library_pauses;
mod pauses;
mod piped_ids;
mod row_security;
mod undo;
mod weak_links;

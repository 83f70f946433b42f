//! Retries, give-ups, their undo, and pauses.

mod back_off;
mod cancelled;
mod due_time;
mod job_sets;
mod library_pauses;
mod pauses;
mod piped_ids;
mod undo;

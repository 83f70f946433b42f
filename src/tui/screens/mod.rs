//! One file per screen.

mod causes;
mod common;
pub(super) mod crowding;
pub(super) mod events;
pub(super) mod job_list;
mod job_types;
pub(super) mod jobs;
pub(super) mod overview;
pub(super) mod queues;
mod recurring;
mod sections;
pub(super) mod wakeups;
pub(super) mod workers_page;

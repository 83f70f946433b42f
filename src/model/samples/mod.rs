//! All figures of a queue at one time.

pub(super) mod backlog;
pub(super) mod customs;
pub(super) mod evidence;
pub(super) mod missed_read;
pub(super) mod named_queues;
pub(super) mod sample;
pub(super) mod survey;
pub(super) mod trail;
pub(super) mod watched;
pub(super) mod ways;

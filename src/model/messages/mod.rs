//! Messages for the screen, intents from it, and the events of a worker.

pub(super) mod event;
pub(super) mod intent;
pub(super) mod message;

//! Events for the screen, and intents from it.

pub(super) mod event;
pub(super) mod intent;

//! Earlier moments: keeping them, stepping back to them, and playing recordings.

pub mod history;
pub(super) mod memory;
pub mod playback;
pub(super) mod time;

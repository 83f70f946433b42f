//! Earlier moments: keeping them, stepping back to them, and playing recordings.

mod catch_up;
pub mod history;
pub(super) mod memory;
pub mod playback;
pub(super) mod time;

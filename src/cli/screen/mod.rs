//! The main loop of a screen, its sources of events, and the commands that show a recording.

pub mod event_loop;
mod keepsakes;
pub(super) mod player;
pub(super) mod replay;
pub mod screenshot;
pub(super) mod source;
pub(super) mod tour;

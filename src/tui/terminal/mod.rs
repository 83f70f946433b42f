//! The terminal: setup and restore, keys and mouse, when to draw, Ctrl-Z.

mod capabilities;
mod frame_rate;
mod guard;
mod input;
mod suspend;
mod tmux;

pub use capabilities::{Colours, colours, columns, is_utf8};
pub use frame_rate::Pace;
pub use guard::{Guard, TerminalError, is_alive, is_closed, panicked, watch_panics};
pub use input::message;
pub use suspend::{is_ignored, may_stop, stop};
pub(crate) use tmux::copy_through_tmux;

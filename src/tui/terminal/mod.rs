//! The terminal: setup and restore, keys and mouse, when to draw, Ctrl-Z.

mod background;
mod capabilities;
mod events;
mod frame_rate;
mod guard;
mod input;
mod late_answer;
mod suspend;
mod tmux;
mod typed_lines;

pub(crate) use background::has_light_background;
pub use capabilities::{Colours, colours, columns, is_utf8};
pub use frame_rate::Pace;
pub use guard::{Guard, TerminalError, is_alive, is_closed, panicked, watch_panics};
pub use input::message;
pub(crate) use late_answer::Input;
pub use suspend::{is_ignored, may_stop, stop};
pub(crate) use tmux::copy_through_tmux;

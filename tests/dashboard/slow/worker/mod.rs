//! The dashboard's own worker: its commands, and its start on a guessed table.

mod guessed;
mod work;

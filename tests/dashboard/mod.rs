//! The dashboard in a pseudo-terminal.

mod bulk_actions;
mod fleet;
mod guessed;
mod jobs;
mod on_call;
mod one_connection;
mod one_job_first;
mod one_watch;
mod replay;
mod screen;
mod shell;
mod signals;
mod slow_previews;
mod terminal;
mod work;

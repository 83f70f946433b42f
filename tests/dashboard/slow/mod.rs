//! The dashboard in a pseudo-terminal: its other keys, its dialogs, and how it treats the terminal.

mod background;
mod bulk_actions;
mod emulator;
mod first_keys;
mod fleet;
mod jobs;
mod on_call;
mod one_connection;
mod one_watch;
mod previews;
mod problem_jobs;
mod replay;
mod shell;
mod shifts;
mod signals;
mod slow_previews;
mod terminal;
mod worker;

//! The dashboard in a pseudo-terminal.

mod bulk_actions;
mod emulator;
mod first_keys;
mod fleet;
mod guessed;
mod jobs;
mod on_call;
mod one_connection;
mod one_job_first;
mod one_watch;
mod previews;
mod problem_jobs;
mod replay;
mod screen;
mod shell;
mod signals;
mod slow_previews;
mod terminal;
mod work;

/// The start of a configuration file for a worker that must give its jobs back. With a long grace time, it waits for a
/// slow server. The dashboard still gives running jobs only a second.
const PATIENT_WORKER: &str = "[sampling]\nprobe_timeout = '8s'\n[worker]\ngrace = '1m'\n";

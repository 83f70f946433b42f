//! Subcommands: what they print, and their exit codes.
//!
//! * `usage`: arguments, files, passwords, and what a command leaves in the server.
//! * `reports`: which queues a report covers, and what it says about the rest.
//! * `jobs`: finds jobs, and explains them.
//! * `changes`: retries, give-ups, their undo, and pauses.
//! * `guesses`: recognizes hand-written tables, and checks their profiles.
//! * `writes`: what pgwake writes to a hand-written table.
//! * `checkups`: `pgwake doctor`, roles and schemas.
//! * `fleets`: many databases at once.

mod changes;
mod checkups;
mod fleets;
mod guesses;
mod jobs;
mod repeating;
mod reports;
mod usage;
mod writes;

//! Subcommands: what they print, and their exit codes.

mod advice;
mod checkups;
mod fleets;
mod jobs;
mod manual;
mod reports;
mod search;
mod usage;

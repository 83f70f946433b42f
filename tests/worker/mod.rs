//! The worker: claims, leases, commands, slow links, and what it survives.

mod basics;
mod commands;
mod creation_time;
mod steps;
mod types;

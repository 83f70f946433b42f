//! The worker: claims, leases, commands, slow links, and what it survives.

mod basics;
mod commands;
mod crashes;
mod creation_time;
mod far_away;
mod faults;
mod leases;
mod locks;
mod results;
mod rewinds;
mod slow_links;
mod speed;
mod steps;
mod tables;
mod types;

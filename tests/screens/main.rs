//! The dashboard without a terminal: how it reacts to events and keys, and what it draws.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod alerts;
mod all_queues;
mod checklists;
mod culprits;
mod diagnosis;
#[path = "../support/effort.rs"]
mod effort;
mod evidence;
#[path = "../support/fixtures.rs"]
mod fixtures;
mod health;
mod help;
mod incidents;
mod lists;
mod mouse;
mod operation;
mod overview;
mod panes;
mod pictures;
mod problems;
mod queues;
mod series;
mod sizes;
mod starts;
mod stillness;
mod tiles;
mod tracker;
mod unused_keys;
mod update;
mod view;
mod wake_chain;
mod wakeups;
mod wording;

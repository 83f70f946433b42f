//! The dashboard without a terminal: how it reacts to events and keys, and what it draws.
//!
//! These tests are part of the library, because their fixtures go through the estimator.

mod alerts;
mod all_queues;
mod capital_keys;
mod checklists;
mod counted;
mod culprits;
mod diagnosis;
#[path = "../support/effort.rs"]
pub(crate) mod effort;
mod estimated;
mod events;
mod evidence;
mod figures;
mod fixtures;
mod hand_written;
mod hard_cases;
mod health;
mod help;
mod incidents;
mod late;
mod lessons;
mod lists;
mod mouse;
mod notify_queue;
mod operation;
mod overview;
mod panes;
mod pictures;
mod problems;
mod queues;
#[path = "../support/fixtures.rs"]
mod readings;
mod rules;
mod search;
mod series;
mod sizes;
mod starts;
mod tracker;
mod typing;
mod unused_keys;
mod update;
mod view;
mod wake_chain;
mod wakeups;
mod wording;
mod workers;
mod workers_page;

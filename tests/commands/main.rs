//! Subcommands: what they print, and their exit codes.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/checkup.rs"]
mod checkup;
#[path = "../support/exporter.rs"]
mod exporter;
#[path = "../support/fleet.rs"]
mod fleets;
#[path = "../support/pooler.rs"]
mod pooler;
#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;

mod assumed_leases;
mod cancelled;
mod choosing_queues;
mod cli;
mod copied_schemas;
mod creation_time;
mod doctor;
mod doctor_decay;
mod doctor_fixes;
mod doctor_queues;
mod draining;
mod error_causes;
mod failures;
mod first_contact;
mod fleet;
mod fleet_closed;
mod fleet_logins;
mod fleet_servers;
mod guessed_rules;
mod guessed_tables;
mod hand_over;
mod inputs;
mod job;
mod job_log;
mod library_pauses;
mod library_scene;
mod library_verdicts;
mod own_evidence;
mod own_profiles;
mod own_table;
mod partner_tables;
mod pauses;
mod profile;
mod quiet_guest;
mod roles;
mod secrets;
mod side_evidence;
mod stuck_leases;
mod time_zones;
mod unread;
mod verdicts;

//! Queue tables: profiles, migrations, and every statement that reads or changes jobs.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../support/program.rs"]
mod program;
#[path = "../support/mod.rs"]
mod support;
#[path = "../support/work.rs"]
mod work;

mod action_sequences;
mod actions_at_once;
mod claim;
mod consumers;
mod enqueue;
mod finish;
mod java_and_dotnet;
mod job_actions;
mod lease_marks;
mod libraries;
mod library_actions;
mod migrate;
mod node_and_python;
mod operations;
mod php_and_ruby;
mod places;
mod plans;
mod producers;
mod profiles;
mod reads;
mod release;
mod releases;
mod retention;
mod sql_files;

//! Queue tables: profiles, migrations, and every statement that reads or changes jobs.

mod action_sequences;
mod actions_at_once;
mod claim;
mod consumers;
mod enqueue;
mod finish;
mod giving_up;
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

//! Queue tables: profiles, migrations, and every statement that reads or changes jobs.

mod action_sequences;
mod actions_at_once;
mod claim;
mod consumers;
mod enqueue;
mod finish;
mod giving_up;
mod in_the_way;
mod job_actions;
mod lease_marks;
mod library_actions;
mod library_details;
mod library_fixture;
mod library_signals;
mod library_variants;
mod migrate;
mod operations;
mod places;
mod plans;
mod producers;
mod profiles;
mod reads;
mod release;
mod releases;
mod retention;
mod sql_files;

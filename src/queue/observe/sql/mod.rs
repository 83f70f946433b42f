//! Builds the statements that read a queue.

mod activity;
mod common;
mod ends;
mod errors;
mod failing_jobs;
mod first_jobs;
mod groups;
mod job_match;
mod leases;
mod library;
mod lockers;
mod longest_wait;
mod names;
mod one_job;
mod other_states;
mod pages;
mod past;
mod payload;
mod plain_figures;
mod search;

use crate::queue::statement::parameters::NAMED_TYPES;

pub(in crate::queue) use activity::{ActivityStatements, HeldBackSource};
pub(in crate::queue) use common::Drawing;
pub(crate) use ends::Record;
pub(in crate::queue) use ends::{HASH, HistorySource, NUMBER};
pub(crate) use failing_jobs::LISTED_JOBS;
pub(super) use groups::{GroupsOf, GroupsSql};
pub(in crate::queue) use job_match::{Additions, RunsTest, TermTest, Test};
pub(in crate::queue) use other_states::OtherStatesSource;
pub(in crate::queue) use pages::{EXTENT, pages_of};
pub(in crate::queue) use past::MOST_SUMS;
pub(crate) use past::{MOST_BUCKETS, ZONE_AGES};

/// Three expressions over `kind` that are equal for types with the same limits. `NAMED_TYPES` has the names that
/// limits are set for: `queue/type`, a queue, or a type. See [`crate::model::Limits::covers`].
fn limits_of_type() -> String {
    let parts = ["kind", "split_part(kind, '/', 1)", "substr(kind, strpos(kind, '/') + 1)"];
    parts.map(|part| format!("array_position({NAMED_TYPES}, {part})")).join(", ")
}

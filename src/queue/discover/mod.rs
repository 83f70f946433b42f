//! Finds the queues of a database and opens them: lists tables, recognizes unknown ones, settles their time zone and checks
//! their plans. It builds every statement of a queue, but runs none that writes.

mod catalog_stamp;
mod channels;
mod check_others;
mod check_plans;
mod claim_index;
mod complete;
mod detect;
mod job_ids;
mod last_change;
mod library_release;
mod listing;
mod missed;
mod open;
mod partner;
mod pause_table;
mod recognize;
mod releases;
mod skipped;
mod statements;
mod unopened;
mod work_plan;
mod work_review;
mod work_terms;
mod writes;
mod zone;

pub(crate) use catalog_stamp::CatalogStamp;
pub(super) use channels::Channels;
pub(crate) use check_others::Rejected;
pub use check_plans::CheckedStatement;
pub(super) use complete::Completed;
pub use detect::open_all;
pub(crate) use detect::{Found, find_queues, open_named};
pub(super) use library_release::SchemaVersion;
pub use open::{Problem, QueueError};
pub use recognize::suggest_profile;
pub(crate) use recognize::{Candidates, ChannelSigns, Draft, Revision, Seen, find_mistakes};
pub(crate) use releases::{release_warnings, unsupported_releases};
pub(crate) use skipped::Skipped;
pub(crate) use unopened::unopened_profiles;
pub(crate) use work_review::WriteReview;
pub(crate) use zone::{LeaseDoubt, SECOND_LOOK};

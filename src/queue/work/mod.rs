//! What pgwake's own producers and workers do: enqueue, claim, finish, heartbeats and pruning.
//!
//! Each statement is one short transaction. It changes a job only if id, token and state still match, and returns what it
//! changed. Handlers never run inside one of these transactions, except where a row lock holds the job (`row_lock.rs`).
//!
//! A claim writes a token, where the table has a column for it. Otherwise the token is made of holder, attempts and lock time, or else it's
//! the row's `xmin`, which each renewal changes.

mod at_limit;
mod batch;
mod claim;
mod claim_values;
mod due_types;
mod enqueue;
mod finish;
mod finished;
mod heartbeat;
mod lost_claims;
mod postponed;
mod prune;
mod reconnects;
mod row_lock;
mod scratch;
mod sql;
mod steps;
mod terms;
mod unclaimable;
mod upcoming;
mod whole_rows;

pub use claim::{Claim, ClaimRequest, Job, JobFilter, NextDue};
pub use enqueue::NewJob;
pub use finish::{Failure, Giveback};
pub use finished::Finished;
#[cfg(feature = "internals")]
pub use heartbeat::upsert_worker;
pub(crate) use heartbeat::{HeartbeatAnswer, write_heartbeat};
pub use heartbeat::{Load, delete_worker, has_workers, read_load};
pub use lost_claims::LostClaim;
pub(super) use postponed::Postponed;
#[cfg(feature = "internals")]
pub use prune::Pruned;
pub(crate) use reconnects::{NumberedOutage, write_reconnects};
pub(crate) use row_lock::{Locked, Waiter, read_waiters};
pub use scratch::{Tally, mark_scratch};
pub use steps::{ServerClock, ask_for_watchers, write_steps};
pub(super) use unclaimable::Refused;
pub(super) use upcoming::Upcoming;
pub(crate) use whole_rows::{ClaimedRow, RowExcerpt};

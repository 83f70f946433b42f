//! The one judgement of a queue's workers: for each its state, since when, and the evidence.
//!
//! A roster is made once for each sample, from that sample and the previous roster. Everything else only words it.
//! It has the holders of leases, the workers with a row of their own, and the clients whose sessions claim or listen (`clients.rs`).
//!
//! | state | evidence |
//! |---|---|
//! | active | a fresh heartbeat, or a recent claim |
//! | silent | its last heartbeat is two and a half intervals old, or holds a job while the others have restarted |
//! | gone | its lock or its session is gone, it has signed off, or its limit has passed |
//! | unknown | nothing is recorded about it, or a lock on the table explains its silence |
//!
//! Example: a worker sends a heartbeat each minute, and its library gives up on it after five. Three minutes after a kill it's silent,
//! and still counts as alive in the metrics. Only a proven [`Death`] changes what an action may do, because a worker without a
//! heartbeat may still run its job.

#[cfg(test)]
mod client_tests;
mod clients;
mod events;
mod figures;
mod leases;
mod links;
mod list;
mod locks;
mod make;
mod members;
mod presence;
mod rows;
mod sessions;
mod status;
mod takeovers;
#[cfg(test)]
mod tests;
mod worker;

pub(crate) use clients::{ClientState, RosterClient};
pub(crate) use events::{RosterChange, RosterEvent};
pub(crate) use list::Roster;
pub(crate) use presence::{Absence, Halt, Presence, Suspicion, Work};
pub(crate) use rows::WorkerRows;
pub(crate) use status::{Death, WorkerEvidence, WorkerState, WorkerStatus};
pub(crate) use worker::RosterEntry;

//! The simple reads of a pass's second round. Each has a file, with its pace, its condition and its statement.
//!
//! A further one takes such a file, its line in [`PERIODIC_READS`], and a field for its value, usually in
//! [`Activity`](crate::model::Activity). `Ok(None)` means that the queue has no such thing. A statement that's built from the profile
//! is kept in `ActivityStatements`, so that it's built once.

mod became_due;
mod elsewhere;
mod flood;
mod held_back;
mod last_give_up;
mod leader;
mod library_workers;
mod other_states;
mod overdue;
mod poll;
mod priorities;
mod read;
mod repeats;
mod slow_claims;

pub(crate) use read::{AnyRead, Asking, Inflow, PeriodicAnswers, ReadPace, why_unread};

pub(crate) const PERIODIC_READS: &[&dyn AnyRead] = &[
    &held_back::READ,
    &repeats::READ,
    &overdue::READ,
    &other_states::READ,
    &leader::READ,
    &poll::READ,
    &became_due::READ,
    &flood::READ,
    &priorities::READ,
    &slow_claims::READ,
    &last_give_up::READ,
    &library_workers::READ,
    &elsewhere::READ,
];

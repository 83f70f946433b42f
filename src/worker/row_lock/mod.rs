//! Holds each job by the lock on its row, on a connection of its own. That lock is the lease.

mod connections;
mod terms;
mod watch;

pub(super) use connections::{Connections, RowLock, Taken};
pub(super) use terms::{add_terms, default_time_limit};
pub(super) use watch::{APPLICATION_NAME, Interruption, Watch};

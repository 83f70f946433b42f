//! Holds each job by the lock on its row, on a connection of its own. That lock is the lease.
//!
//! A claim leaves its transaction open, and the result commits it. The handler stops if that connection is lost. A result that has lost its
//! transaction is written only if the row still has its version. pgwake's own queues never work like this, because an open transaction
//! holds back VACUUM.

mod connections;
mod terms;
mod watch;

pub(super) use connections::{Connections, RowLock, Taken};
pub(super) use terms::{add_terms, default_time_limit};
pub(super) use watch::{APPLICATION_NAME, Interruption, Watch};

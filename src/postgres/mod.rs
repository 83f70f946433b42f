//! Connections to PostgreSQL: connection strings, TLS, sessions, LISTEN, and errors.

mod backoff;
mod connect;
mod conninfo;
mod error;
mod listen;
mod owner_check;
mod prepared;
mod probe;
mod session;
mod session_settings;
mod tls;
mod wakeup_counts;

pub use backoff::Backoff;
pub use connect::wants_password;
pub use conninfo::{
    ChannelBinding, Conninfo, ConninfoError, Endpoint, Host, Options, Roots, Secret, Setting, Source,
    SslMode, TargetSessionAttrs, Tls, TlsVersion, TrustedOwners,
};
pub use error::{Error, Fields, UntrustedOwner, error_details, raw_text, sqlstate};
pub use listen::{ListenConfig, ListenState, Listener};
pub use owner_check::Used;
pub use prepared::{Arg, TextRow};
pub use probe::{WakeUpTest, test_wake_up};
pub(crate) use session::{DEADLINE, Param};
pub use session::{Purpose, Session};

/// Oldest supported major version: the first with CREATE OR REPLACE TRIGGER.
pub(crate) const OLDEST_SERVER: u32 = 14;

/// Random number that no other process has. Its seed comes from the operating system: a generator that is seeded by the
/// clock would give the same numbers to two processes that start in the same nanosecond.
pub(crate) fn random_u64() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(std::process::id())
}

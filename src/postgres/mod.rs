//! Connections to PostgreSQL: connection strings, TLS, sessions, LISTEN, and errors.
//!
//! **For an embedder:** the [`Conninfo`], and the errors of a connection. The rest is internal.
//!
//! Waking a thread is costly. So all regular reads share one `tick`, and sockets rest (`resting`): a second's wake-ups cost one read, and
//! so do the answers to a pass. A dropped session still ends properly, and a runtime waits for that (`connection`).

mod backoff;
mod connect;
mod connection;
mod conninfo;
mod doubts;
mod error;
mod first_message;
mod guard;
mod index_paths;
mod late_commit;
mod listen;
mod logins;
mod long_transaction;
mod outages;
mod owner_check;
pub(crate) mod policies;
mod prepared;
mod privacy;
mod probe;
mod query;
mod resting;
mod served_tables;
mod session;
mod session_settings;
pub(crate) mod skeleton;
mod slots;
mod statement_statistics;
mod stopwatch;
mod tick;
mod tls;
mod wakeup_counts;

pub(crate) use connection::{
    USUALLY_LINGERS, let_sessions_end, pause_for_lingering, wait_for_all_sessions,
};
#[cfg(feature = "internals")]
pub use conninfo::{Endpoint, Host, SslMode};
pub(crate) use error::{NO_SOCKET, clean_column, column, count_column, text_column, texts_column};
pub(crate) use late_commit::Begun;
pub(crate) use logins::{Turn, forget_wrong_password};
pub(crate) use outages::{Outage, Outages};
pub(crate) use privacy::{Privacy, on_plain_text};
pub(crate) use query::SendSignal;
pub(crate) use resting::read_waiting_wake_ups;
pub(crate) use served_tables::{served_tables, word_for_table};
pub(crate) use session::{DEADLINE, Param};
pub(crate) use skeleton::fill;
pub(crate) use slots::Slots;
pub(crate) use statement_statistics::StatementStatistics;
pub(crate) use tick::end_on_tick;
#[cfg_attr(feature = "internals", visibility::make(pub))]
pub(crate) use {
    backoff::Backoff,
    conninfo::{Secret, Setting, Source},
    error::{Fields, raw_text, sqlstate},
    listen::{ListenConfig, ListenState},
    logins::wants_password,
    owner_check::Used,
    prepared::{Arg, TextRow},
    probe::test_wake_up,
    session::{Purpose, Session},
};

// What an embedder can reach.
pub use conninfo::{Conninfo, ConninfoError, Options};
pub use error::{Error, UntrustedOwner};
pub use listen::Listener;

/// Oldest supported major version: the first with CREATE OR REPLACE TRIGGER.
pub(crate) const OLDEST_SERVER: u32 = 14;

/// Random number that no other process has. Its seed comes from the operating system: a generator that is seeded by the
/// clock would give the same numbers to two processes that start in the same nanosecond.
pub(crate) fn random_u64() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(std::process::id())
}

pub(crate) use owner_check::Checked;

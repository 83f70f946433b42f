//! Servers, their sessions, pgwake's own connections, and the checkup.

pub(super) mod connection_state;
pub(super) mod doctor;
pub(super) mod fleet;
pub(super) mod libpq_keyword;
pub(super) mod server;
pub(super) mod session;

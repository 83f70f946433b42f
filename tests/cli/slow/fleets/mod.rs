//! Many databases at once.

mod fleet;
mod fleet_closed;
mod fleet_logins;
mod fleet_servers;
mod session_count;

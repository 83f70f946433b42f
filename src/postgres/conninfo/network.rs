//! Settings of the socket, and the order in which hosts are tried.

use std::time::Duration;

use super::choices::is_other;
use super::settings::{ConninfoError, Settings};

/// The defaults detect a dead connection in a minute. Those of the operating system, for which zero stands, take hours.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::postgres) struct Network {
    pub has_keepalive: bool,
    /// Silence before the first probe.
    pub idle: Duration,
    /// Time between probes.
    pub interval: Duration,
    pub probes: u32,
    /// Time that sent data may stay unacknowledged.
    pub user_timeout: Duration,
    /// Whether hosts and addresses are tried in random order.
    pub is_shuffled: bool,
    /// The user who must run the server behind a Unix socket.
    pub peer: Option<String>,
}

impl Network {
    pub(super) fn read(s: &Settings) -> Result<Self, ConninfoError> {
        let number = |name: &str, usual: u32| -> Result<u32, ConninfoError> {
            Ok(s.number(name)?.map_or(usual, |n| u32::try_from(n).unwrap_or(0)))
        };
        Ok(Self {
            has_keepalive: s.number("keepalives")? != Some(0),
            idle: Duration::from_secs(number("keepalives_idle", 30)?.into()),
            interval: Duration::from_secs(number("keepalives_interval", 10)?.into()),
            probes: number("keepalives_count", 3)?,
            user_timeout: Duration::from_millis(number("tcp_user_timeout", 45_000)?.into()),
            is_shuffled: is_other(s, "load_balance_hosts", "disable", "random")?,
            peer: s.get("requirepeer").map(str::to_owned),
        })
    }
}

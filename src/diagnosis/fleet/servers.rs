//! Finds out which members of a fleet share a server, and names the servers.
//!
//! A server is known by the microsecond at which it started. Every role may read that, it's the same at each of the server's
//! addresses, and it differs for a standby and a clone. It changes with a restart, so it's never part of a name.

use std::collections::{HashMap, HashSet};

use chrono::{DateTime, Utc};

use crate::model::Member;

type Started = DateTime<Utc>;

#[derive(Debug, Default)]
pub(in crate::diagnosis) struct Servers {
    members: HashMap<String, Location>,
    joined: u64,
}

#[derive(Debug)]
struct Location {
    address: String,
    /// Names follow the order of the targets and of their lists, whichever member answers first.
    origin: usize,
    number: u64,
    /// The server of the member's last answer, or the one that has replaced it since.
    server: Option<Started>,
    /// The time of that answer, by the server's clock.
    seen_at: Option<DateTime<Utc>>,
}

/// The names of a member's server.
pub(crate) struct ServerNames {
    /// The member's address. Each further server there also has its first member: `pooler:6432 (billing)`.
    pub at_address: String,
    /// The server's name at its first address.
    pub in_fleet: String,
}

impl Servers {
    pub(in crate::diagnosis) fn join(&mut self, name: &str, member: &Member) {
        self.joined += 1;
        let address = member.server.clone();
        let location =
            Location { address, origin: member.origin, number: self.joined, server: None, seen_at: None };
        self.members.insert(name.to_owned(), location);
    }

    pub(in crate::diagnosis) fn leave(&mut self, name: &str) {
        self.members.remove(name);
    }

    pub(in crate::diagnosis) fn note_answer(&mut self, name: &str, at: DateTime<Utc>) {
        if let Some(member) = self.members.get_mut(name) {
            member.seen_at = Some(at);
        }
    }

    /// The first member that notices a restart or a fail-over takes the others along, so that the server never appears twice.
    /// `reported` is the start in the member's previous answer.
    pub(in crate::diagnosis) fn note_start(
        &mut self,
        name: &str,
        reported: Option<Started>,
        started: Started,
    ) {
        let Some(member) = self.members.get(name) else { return };
        let before = member.server;
        if before == Some(started) {
            return;
        }
        let address = member.address.clone();
        // A member that was taken along by mistake returns alone.
        let is_new_here = reported != Some(started)
            && !self.members.values().any(|it| it.address == address && it.server == Some(started));
        let before = before.or_else(|| self.only_server_before(&address, started));
        for (other_name, other) in &mut self.members {
            let is_here = other.address == address;
            let may_have_restarted = other.seen_at.is_some_and(|at| at < started);
            let follows = before.is_some() && other.server == before && (is_here || may_have_restarted);
            if other_name == name || is_new_here && follows {
                other.server = Some(started);
            }
        }
    }

    /// The server at this address, if there is just one and it hasn't answered since `started`.
    fn only_server_before(&self, address: &str, started: Started) -> Option<Started> {
        let mut known =
            self.members.values().filter(|it| it.address == address && it.server.is_some()).peekable();
        let server = known.peek()?.server;
        if known.all(|it| it.server == server && it.seen_at < Some(started)) { server } else { None }
    }

    /// The names for each member. One that has never answered has its address.
    pub(in crate::diagnosis) fn names(&self) -> HashMap<&str, ServerNames> {
        let mut members: Vec<_> = self.members.iter().collect();
        members.sort_by_key(|(_, it)| (it.origin, it.number));
        let mut addresses = HashSet::new();
        let mut by_address: HashMap<_, String> = HashMap::new();
        let mut by_server: HashMap<_, String> = HashMap::new();
        let mut all = HashMap::new();
        for (name, Location { address, server, .. }) in members {
            let Some(server) = server else {
                all.insert(
                    name.as_str(),
                    ServerNames { at_address: address.clone(), in_fleet: address.clone() },
                );
                continue;
            };
            let at_address = by_address.entry((address, server)).or_insert_with(|| {
                if addresses.insert(address) { address.clone() } else { format!("{address} ({name})") }
            });
            let in_fleet = by_server.entry(server).or_insert_with(|| at_address.clone());
            all.insert(
                name.as_str(),
                ServerNames { at_address: at_address.clone(), in_fleet: in_fleet.clone() },
            );
        }
        all
    }
}

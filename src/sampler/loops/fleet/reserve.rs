//! Leaves connections for the application on a server behind a pooler.
//!
//! A pooler keeps its connection to a database when pgwake's session ends, so the limit on sessions doesn't
//! protect the server. Above the reserve, every database is read. Down to half of it, only those are read to which the role
//! already has a connection. Below that, one database is read to go on counting, and the pooler can close the rest.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::connections::{self, Connections, Pool, Usage};
use crate::postgres::{Conninfo, Session};
use crate::text::{clean, counted};

/// One in this many connections of a limit stays free.
const SHARE: i64 = 5;
/// At least this many stay free, or half of a small limit.
const AT_LEAST: i64 = 5;
/// A look that takes no new connection counts them only if the last count is older than this.
const COUNT_AGAIN: Duration = Duration::from_secs(1);
/// A count is forgotten after this many intervals, but not within a minute.
const KEPT_INTERVALS: u32 = 3;
const KEPT_AT_LEAST: Duration = Duration::from_secs(60);

pub(super) struct Reserve {
    /// The databases that may be visited without a count.
    sessions: usize,
    kept_for: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    is_pooled: bool,
    /// The newest count of each server behind the pooler.
    counts: HashMap<String, Count>,
    /// The pools that were visited, by the pooler's names.
    visited: HashMap<Pool, Option<Place>>,
    /// Logins under way that may take a new connection.
    opening: usize,
    /// Logins that were given up since the last count. The pooler may have completed them.
    abandoned: usize,
}

/// A pool by the server's names.
struct Place {
    server: String,
    pool: Pool,
}

struct Count {
    found: Connections,
    at: Instant,
}

/// Why a database isn't visited.
pub(super) struct Shortage(pub String);

/// The right to one login.
pub(super) struct Admission<'a> {
    reserve: &'a Reserve,
    pool: Pool,
    is_new: bool,
}

impl Reserve {
    pub(super) fn new(sessions: usize, interval: Duration) -> Self {
        let kept_for = KEPT_AT_LEAST.max(interval * KEPT_INTERVALS);
        Self { sessions, kept_for, state: Mutex::default() }
    }

    pub(super) fn admit(&self, conninfo: &Conninfo) -> Result<Admission<'_>, Shortage> {
        let pool = Pool { role: clean(&conninfo.user), database: clean(&conninfo.dbname) };
        let mut state = self.state.lock();
        state.counts.retain(|_, count| count.at.elapsed() < self.kept_for);
        let is_new = !state.is_pooled || state.check(&pool, self.sessions)?;
        state.opening += usize::from(is_new);
        Ok(Admission { reserve: self, pool, is_new })
    }
}

impl State {
    /// Returns whether the login is likely to take a new connection.
    fn check(&self, pool: &Pool, sessions: usize) -> Result<bool, Shortage> {
        let uncounted = self.opening + self.abandoned;
        match self.visited.get(pool) {
            Some(Some(place)) => match self.counts.get(&place.server) {
                Some(count) => check_limits(&count.found, &place.pool, uncounted),
                None => Ok(true),
            },
            Some(None) if self.counts.is_empty() => Ok(true),
            None if self.counts.is_empty() && self.visited.len() + uncounted >= sessions => {
                Err(Shortage("pgwake can't count the free ones in pg_stat_activity".to_owned()))
            }
            // It may be on any of the pooler's servers.
            _ => {
                let role = self.role_on_server(&pool.role).unwrap_or(&pool.role).clone();
                let pool = Pool { role, database: pool.database.clone() };
                for count in self.counts.values() {
                    check_limits(&count.found, &pool, uncounted)?;
                }
                Ok(true)
            }
        }
    }

    /// A server that's new to pgwake takes over all pools of the one that it replaces.
    fn follow_restart(&mut self, old: &str, new: &str) {
        if self.counts.contains_key(new) {
            return;
        }
        self.counts.remove(old);
        for place in self.visited.values_mut().flatten().filter(|place| place.server == old) {
            new.clone_into(&mut place.server);
        }
    }

    /// A pooler may log in as another role than its client did.
    fn role_on_server(&self, role: &str) -> Option<&String> {
        let same_role = self.visited.iter().filter(|(pool, _)| pool.role == role);
        same_role.filter_map(|(_, place)| place.as_ref()).map(|place| &place.pool.role).next()
    }
}

/// Returns whether the pool needs a new connection. One that has a connection is visited until half of the
/// reserve is gone, and is then left alone, so that the pooler can close it.
fn check_limits(found: &Connections, pool: &Pool, uncounted: usize) -> Result<bool, Shortage> {
    // Somebody has to notice when connections are free again.
    if *pool == found.own {
        return Ok(false);
    }
    let is_new = !found.open.contains(pool);
    let uncounted = i64::try_from(uncounted).unwrap_or(0);
    let limits = [
        (Some(&found.of_server), uncounted, "the server".to_owned()),
        (found.of_roles.get(&pool.role), uncounted, format!("the role {}", pool.role)),
        (found.of_databases.get(&pool.database), 0, format!("the database {}", pool.database)),
    ];
    for (usage, uncounted, whose) in limits {
        let Some(&Usage { used, limit }) = usage else { continue };
        let reserve = (limit / SHARE).max(AT_LEAST.min(limit / 2)).max(1);
        let needed = if is_new { reserve + uncounted + 1 } else { (reserve + 1) / 2 };
        if limit - used < needed {
            let all = counted(limit.unsigned_abs(), "connection");
            return Err(Shortage(format!("{whose} uses {used} of {all}")));
        }
    }
    Ok(is_new)
}

impl Admission<'_> {
    /// Counts the connections if `session` goes through a pooler.
    pub(super) async fn logged_in(self, session: &Session, deadline: Duration) {
        let is_pooled = session.is_behind_pooler();
        let is_due = {
            let mut state = self.reserve.state.lock();
            state.is_pooled = is_pooled;
            self.is_new || state.counts.values().any(|count| count.at.elapsed() > COUNT_AGAIN)
        };
        if !is_pooled || !is_due {
            return;
        }
        let at = Instant::now();
        let counted = timeout(deadline, connections::count(session)).await;
        let mut state = self.reserve.state.lock();
        let Ok(Ok(found)) = counted else {
            state.visited.entry(self.pool.clone()).or_default();
            state.abandoned += usize::from(self.is_new && !state.counts.is_empty());
            return;
        };
        let place = Place { server: found.server.clone(), pool: found.own.clone() };
        if let Some(Some(before)) = state.visited.insert(self.pool.clone(), Some(place))
            && before.server != found.server
        {
            state.follow_restart(&before.server, &found.server);
        }
        if state.counts.get(&found.server).is_none_or(|newest| newest.at <= at) {
            state.counts.insert(found.server.clone(), Count { found, at });
            state.abandoned = 0;
        }
    }

    pub(super) fn timed_out(self) {
        let mut state = self.reserve.state.lock();
        state.abandoned += usize::from(self.is_new && state.is_pooled);
    }
}

impl Drop for Admission<'_> {
    fn drop(&mut self) {
        self.reserve.state.lock().opening -= usize::from(self.is_new);
    }
}

//! Remembers the sessions that ran LISTEN, and notices when one is replaced by another of the same client.
//!
//! The server shows only a session's last statement. A session that runs another statement right after LISTEN is
//! therefore rarely recognized.

use std::collections::{HashMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::model::Reconnected;
use crate::postgres::{Error, Fields, Param, Session, raw_text};
use crate::queue::Queue;
use crate::text::{channel_after, without_line_comments};

const MAX_SESSIONS: usize = 2000;
/// How long a session that has ended waits for its successor.
const WAIT_FOR_SUCCESSOR: TimeDelta = TimeDelta::minutes(5);
/// A session may start while a pass reads the list.
const OVERLAP: TimeDelta = TimeDelta::seconds(1);

/// Lists the sessions in $1, and those that have started or mentioned LISTEN after $2. pgwake's own listeners are
/// left out, because its workers report their reconnects.
fn sql() -> String {
    format!(
        "select pid, backend_start, coalesce(host(client_addr), 'the local socket'), {user}, application_name,
                coalesce(datname = current_database(), false), case when mentions then head end,
                pg_postmaster_start_time()
         from (select a.*, h.head, coalesce(encode(h.head, 'escape') ilike '%listen%', false) as mentions
               from pg_stat_activity a, lateral (select {head}) h(head)
               where backend_type = 'client backend' and pid <> pg_backend_pid()
                 and backend_start is not null and application_name !~ '/(listen|stats|fleet)$'
                 and ($2 is null or greatest(state_change, backend_start) > $2 or pid = any ($1))) a
         where mentions or pid = any ($1) or backend_start > $2
         order by backend_start limit {MAX_SESSIONS}",
        user = raw_text("usename::text", 512),
        head = raw_text("query", 400),
    )
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Client {
    address: String,
    user: String,
    application: String,
    /// Whether it's connected to the queues' database.
    is_here: bool,
}

/// A row of `pg_stat_activity`.
#[derive(Clone, Debug, Default)]
pub(super) struct Backend {
    pub pid: i32,
    started: DateTime<Utc>,
    client: Client,
    /// The last statement, if it mentions LISTEN.
    statement: String,
    server_started: DateTime<Utc>,
}

#[derive(Clone, Debug)]
struct Listener {
    started: DateTime<Utc>,
    client: Client,
    channels: Vec<String>,
    /// Whether it was seen to run LISTEN. Otherwise it only took the place of a listener.
    ran_listen: bool,
    /// Whether its last statement is LISTEN. Then its successor's will be, too.
    does_nothing_else: bool,
    seen_at: DateTime<Utc>,
}

#[derive(Clone, Debug)]
pub(super) struct Replacement {
    /// Counted from 1.
    pub number: u64,
    pub noticed_at: DateTime<Utc>,
    pub channels: Vec<String>,
    pub event: Reconnected,
}

#[derive(Debug, Default)]
pub(super) struct Listeners {
    live: HashMap<i32, Listener>,
    /// Listeners without a successor, each with the time when it was first missed.
    ended: Vec<(Listener, DateTime<Utc>)>,
    replacements: VecDeque<Replacement>,
    read_at: Option<DateTime<Utc>>,
}

impl Listeners {
    /// Reads what [`Listeners::update`] needs, and also the sessions in `others`.
    pub(super) async fn read(&self, session: &Session, others: &[i32]) -> Result<Vec<Backend>, Error> {
        let pids: Vec<i32> = self.live.keys().chain(others).copied().collect();
        let since = self.read_at.map(|at| at - OVERLAP);
        let params: [Param<'_>; 2] = [(&pids, Type::INT4_ARRAY), (&since, Type::TIMESTAMPTZ)];
        let rows = session.query(&sql(), &params).await?;
        if rows.len() == MAX_SESSIONS {
            return Err(Error::NotApplicable("too many sessions to follow".to_owned()));
        }
        rows.iter().map(parse_backend).collect()
    }

    pub(super) fn update(&mut self, backends: &[Backend], now: DateTime<Utc>) {
        self.read_at = Some(now);
        let mut before = std::mem::take(&mut self.live);
        let mut unknown = Vec::new();
        for backend in backends {
            let is_known = before.get(&backend.pid).is_some_and(|known| known.started == backend.started);
            let known = if is_known { before.remove(&backend.pid) } else { None };
            if !is_known {
                unknown.push(backend);
            }
            self.live.extend(follow(backend, known, now).map(|listener| (backend.pid, listener)));
        }
        self.ended.extend(before.into_values().filter(|l| l.client.is_here).map(|l| (l, now)));
        // Sessions that listen are the likelier successors.
        unknown.sort_by_key(|backend| !self.live.contains_key(&backend.pid));
        for backend in unknown {
            self.match_successor(backend, now);
        }
        self.ended.retain(|(_, missed_at)| now - *missed_at < WAIT_FOR_SUCCESSOR);
        self.ended.drain(..self.ended.len().saturating_sub(MAX_SESSIONS));
        self.replacements.drain(..self.replacements.len().saturating_sub(MAX_SESSIONS));
    }

    fn match_successor(&mut self, backend: &Backend, now: DateTime<Utc>) {
        let listens = self.live.get(&backend.pid);
        let is_predecessor = |(old, _): &(Listener, DateTime<Utc>)| {
            let acts_alike = match listens {
                Some(new) => {
                    !old.does_nothing_else || new.channels.iter().any(|one| old.channels.contains(one))
                }
                None => !old.does_nothing_else,
            };
            old.client == backend.client && old.seen_at < backend.started && acts_alike
        };
        let Some(at) = self.ended.iter().rposition(is_predecessor) else { return };
        let (old, _) = self.ended.remove(at);
        let Client { address, user, application, .. } = &backend.client;
        let name = if application.is_empty() { user } else { application };
        let event = Reconnected {
            worker: format!("{name} on {address}"),
            at: backend.started,
            away_seconds: Some((backend.started - old.seen_at).as_seconds_f64()),
            away_at_most: true,
            reason: (backend.server_started > old.seen_at).then(|| "the server restarted".to_owned()),
            seen: true,
        };
        let (number, channels) = (self.replaced() + 1, old.channels.clone());
        self.replacements.push_back(Replacement { number, noticed_at: now, channels, event });
        let heir = Listener { started: backend.started, ran_listen: false, seen_at: now, ..old };
        self.live.entry(backend.pid).or_insert(heir);
    }

    fn replaced(&self) -> u64 {
        self.replacements.back().map_or(0, |newest| newest.number)
    }

    pub(super) fn replacements_after(&self, number: u64) -> impl Iterator<Item = &Replacement> {
        self.replacements.iter().skip_while(move |one| one.number <= number)
    }

    pub(super) fn ran_listen(&self, pid: i32) -> bool {
        self.live.get(&pid).is_some_and(|listener| listener.ran_listen)
    }

    pub(super) fn has_listener_of(&self, queue: &Queue) -> bool {
        self.live.values().any(|listener| listener.client.is_here && are_of(&listener.channels, queue))
    }
}

fn parse_backend(row: &Row) -> Result<Backend, Error> {
    let text = |at| Ok::<_, Error>(row.clean_text(at)?.unwrap_or_default());
    Ok(Backend {
        pid: row.field(0)?,
        started: row.field(1)?,
        client: Client { address: text(2)?, user: text(3)?, application: text(4)?, is_here: row.field(5)? },
        statement: row.text(6)?.unwrap_or_default(),
        server_started: row.field(7)?,
    })
}

/// Applies a session's last statement to what's known about it. `None` if it isn't known to listen.
fn follow(backend: &Backend, known: Option<Listener>, now: DateTime<Utc>) -> Option<Listener> {
    let (mut channels, mut ran_listen) = known.map(|l| (l.channels, l.ran_listen)).unwrap_or_default();
    let mut does_nothing_else = false;
    for statement in without_line_comments(&backend.statement).split(';') {
        if let Some(channel) = channel_after("unlisten", statement) {
            channels.retain(|known| channel != "*" && *known != channel);
        } else if let Some(channel) = channel_after("listen", statement) {
            (ran_listen, does_nothing_else) = (true, true);
            if !channels.contains(&channel) && channels.len() < 100 {
                channels.push(channel);
            }
        }
    }
    let (started, client) = (backend.started, backend.client.clone());
    (!channels.is_empty()).then_some(Listener {
        started,
        client,
        channels,
        ran_listen,
        does_nothing_else,
        seen_at: now,
    })
}

/// Whether a session that listens on these channels works on the queue. Libraries listen on several channels, and
/// only the last may have been seen. So any channel that's named after the library counts, unless each of its
/// tables has a channel of its own.
pub(super) fn are_of(channels: &[String], queue: &Queue) -> bool {
    let profile = queue.profile();
    let is_shared = || !queue.channels().any(|channel| channel.contains(&profile.table));
    let library = profile.library_name().filter(|_| is_shared());
    channels.iter().any(|channel| {
        queue.channels().any(|own| own == channel)
            || library.is_some_and(|name| is_named_after(channel, name))
    })
}

fn is_named_after(channel: &str, library: &str) -> bool {
    let name = library.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    channel.split(|c: char| !c.is_alphanumeric()).any(|word| word == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
    }

    fn backend(pid: i32, started: i64, application: &str, statement: &str) -> Backend {
        let client = Client { application: application.to_owned(), is_here: true, ..Client::default() };
        Backend { pid, started: at(started), client, statement: statement.to_owned(), ..Backend::default() }
    }

    /// The time away of each replacement. The passes are ten seconds apart, and the first is at second 10.
    fn times_away(passes: &[&[Backend]]) -> Vec<f64> {
        let mut listeners = Listeners::default();
        for (number, backends) in (1..).zip(passes) {
            listeners.update(backends, at(number * 10));
        }
        listeners.replacements_after(0).filter_map(|one| one.event.away_seconds).collect()
    }

    #[test]
    fn a_successor_is_a_later_session_of_the_same_client() {
        let old = [backend(1, 0, "app", "LISTEN a")];
        assert_eq!(times_away(&[&old, &[], &[backend(2, 25, "app", "listen \"a\"")]]), [15.0]);
        assert_eq!(times_away(&[&old, &[backend(1, 12, "app", "listen a")]]), [2.0], "the pid was reused");
        assert!(times_away(&[&old, &[backend(2, 15, "other", "listen a")]]).is_empty());
        assert!(times_away(&[&old, &[backend(2, 15, "app", "listen b")]]).is_empty());
        assert!(times_away(&[&old, &[backend(2, 15, "app", "")]]).is_empty(), "a session of its pool");
        let second = backend(2, 15, "app", "listen a");
        assert!(times_away(&[&old, &[old[0].clone(), second.clone()], &[second]]).is_empty());
    }

    #[test]
    fn a_listener_that_also_runs_other_statements_is_followed() {
        let (listens, works) = ([backend(1, 0, "app", "listen a")], [backend(1, 0, "app", "")]);
        let (second, third) = ([backend(2, 21, "app", "")], [backend(3, 33, "app", "")]);
        assert_eq!(times_away(&[&listens, &works, &second, &third]), [1.0, 3.0]);
        assert!(times_away(&[&listens, &[backend(1, 0, "app", "unlisten *")], &second]).is_empty());
    }

    #[test]
    fn channels_are_read_as_the_server_reads_them() {
        for (statement, channel) in [
            (" LISTEN Jobs", Some("jobs")),
            ("listen \"jobs:Insert\"", Some("jobs:Insert")),
            ("/* app */ LISTEN good_job/*app*/", Some("good_job")),
            ("listening", None),
            ("select 'listen a'", None),
            ("listé", None),
        ] {
            assert_eq!(channel_after("listen", statement).as_deref(), channel, "{statement}");
        }
        assert!(is_named_after("public.river_control", "River"));
        assert!(!is_named_after("driver_updates", "River"));
    }
}

//! Remembers the sessions that ran LISTEN or claimed, and notices when one is replaced by another of the same client.
//!
//! The server shows only a session's last statement. A session that runs another statement right after either is
//! therefore rarely recognized. `claiming.rs` has the rules for transactions.
//!
//! A listener's channel is one of the queue's, or is named after its library. A client is an address, a role and an
//! application name. Sessions that it loses together count once, unless each of them listened.

use std::collections::{BTreeMap, HashMap, VecDeque};

use chrono::{DateTime, TimeDelta, Utc};

use super::backend::{Backend, Client};
use super::claiming::{Claiming, Sign};
use crate::model::{ConnectedClient, Departure, Reconnected};
use crate::queue::Queue;
use crate::text::{channel_after, without_line_comments};

pub(crate) const MAX_SESSIONS: usize = 2000;
/// No screen has more rows.
pub(super) const MAX_CLIENTS: usize = 100;
/// How long a session that has ended waits for its successor.
const WAIT_FOR_SUCCESSOR: TimeDelta = TimeDelta::minutes(5);
/// Sessions of one client that end within this time were lost together.
const SAME_CUT: TimeDelta = TimeDelta::seconds(3);
/// A worker that has just started listens within this time. On an older session, it listens again.
const STARTS_WITHIN: TimeDelta = TimeDelta::seconds(5);
/// A client that was never seen to claim, and stays away for longer, may be a script on a timer.
const RETURNS_WITHIN: TimeDelta = TimeDelta::seconds(15);

/// A session that listens or claims.
#[derive(Clone, Debug, Default)]
pub(super) struct Listener {
    pub started: DateTime<Utc>,
    pub client: Client,
    pub channels: Vec<String>,
    /// Whether it was seen to run LISTEN. Otherwise it only took the place of a listener.
    ran_listen: bool,
    /// Whether its last statement is LISTEN. Then its successor's will be, too.
    does_nothing_else: bool,
    seen_at: DateTime<Utc>,
    pub claiming: Claiming,
    is_successor: bool,
    /// Whether its last statement is a pooler's reset, so that it may serve nobody.
    pub is_reset: bool,
}

impl Listener {
    fn listens(&self) -> bool {
        !self.channels.is_empty()
    }

    fn may_claim(&self) -> bool {
        !self.claiming.signs.is_empty() || !self.claiming.possible_signs.is_empty()
    }

    fn would_be_missed(&self) -> bool {
        self.client.is_here && (self.listens() || self.claiming.is_in_use(self.seen_at))
    }
}

/// A client has lost one session or several at once, and has no successor yet.
#[derive(Clone, Debug)]
struct Ended {
    /// The one that listened, if any did.
    session: Listener,
    missed_at: DateTime<Utc>,
    may_be_spare: bool,
    /// Whether none of these sessions may have claimed.
    only_listened: bool,
}

/// A session that listens or claims for one queue.
#[derive(Clone, Debug)]
pub(super) struct WorkerSession {
    pub pid: i32,
    pub started: DateTime<Utc>,
    /// Its application and address.
    pub worker: String,
    pub ran_listen: bool,
    /// Whether it took the place of a session of the same client.
    pub is_successor: bool,
}

/// The times between which a session ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gap {
    pub from: DateTime<Utc>,
    pub to: DateTime<Utc>,
}

#[derive(Clone, Debug)]
pub(super) struct Replacement {
    /// Counted from 1.
    pub number: u64,
    pub noticed_at: DateTime<Utc>,
    pub channels: Vec<String>,
    pub signs: Vec<String>,
    possible_signs: Vec<String>,
    client: Client,
    pub event: Reconnected,
    /// Set if a pool may have closed the session on purpose.
    pub doubt: Option<Gap>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Listeners {
    live: HashMap<i32, Listener>,
    ended: Vec<Ended>,
    replacements: VecDeque<Replacement>,
}

impl Listeners {
    pub(super) fn live(&self) -> &HashMap<i32, Listener> {
        &self.live
    }

    pub(super) fn update<'a>(
        &mut self,
        backends: impl IntoIterator<Item = &'a Backend>,
        now: DateTime<Utc>,
    ) {
        let mut before = std::mem::take(&mut self.live);
        let mut unknown = Vec::new();
        for backend in backends {
            let is_known = before.get(&backend.pid).is_some_and(|known| {
                known.started == backend.started && !(known.listens() && backend.was_reset())
            });
            let known = if is_known { before.remove(&backend.pid) } else { None };
            if known.as_ref().is_none_or(|known| !known.listens() && !known.is_successor) {
                unknown.push(backend);
            }
            self.live.extend(follow(backend, known, now).map(|listener| (backend.pid, listener)));
        }
        let claimers = before.values().filter(|session| session.may_claim());
        let lost_claimers = Vec::from_iter(claimers.map(|session| session.client.clone()));
        let mut missed: Vec<Listener> = before.into_values().filter(Listener::would_be_missed).collect();
        missed.sort_by_key(|session| (!session.ran_listen, session.started));
        for session in missed {
            self.add_ended(session, now);
        }
        for ended in self.ended.iter_mut().filter(|ended| now - ended.missed_at <= SAME_CUT) {
            ended.only_listened &= !lost_claimers.contains(&ended.session.client);
        }
        // Sessions that listen are the likelier successors.
        unknown.sort_by_key(|backend| !self.live.get(&backend.pid).is_some_and(Listener::listens));
        for backend in unknown {
            self.match_successor(backend, now);
        }
        self.ended.retain(|ended| now - ended.missed_at < WAIT_FOR_SUCCESSOR);
        self.ended.drain(..self.ended.len().saturating_sub(MAX_SESSIONS));
        self.replacements.drain(..self.replacements.len().saturating_sub(MAX_SESSIONS));
    }

    /// A process has one listener. Its other sessions that end with it are the same cut.
    fn add_ended(&mut self, session: Listener, now: DateTime<Utc>) {
        let has_survivor = self
            .live
            .values()
            .any(|other| other.client == session.client && other.started <= session.seen_at);
        let may_be_spare =
            !session.ran_listen && (has_survivor || session.claiming.may_have_idled_out(now));
        let is_same_cut = |ended: &&mut Ended| {
            ended.session.client == session.client
                && now - ended.missed_at <= SAME_CUT
                && !(ended.session.ran_listen && session.ran_listen)
        };
        let Some(cut) = self.ended.iter_mut().find(is_same_cut) else {
            return self.ended.push(Ended { session, missed_at: now, may_be_spare, only_listened: true });
        };
        cut.may_be_spare &= may_be_spare;
        if session.ran_listen || session.listens() && !cut.session.listens() {
            cut.session = session;
        } else {
            cut.session.claiming.adopt(&session.claiming);
        }
    }

    fn match_successor(&mut self, backend: &Backend, now: DateTime<Utc>) {
        let listens = self.live.get(&backend.pid);
        let listened_late = backend.statement_began.filter(|at| *at - backend.started >= STARTS_WITHIN);
        let is_predecessor = |Ended { session: old, .. }: &Ended| {
            let acts_alike = match listens {
                _ if !old.listens() => old.claiming.resembles(&backend.signs, &backend.possible_signs),
                Some(new) => {
                    !old.does_nothing_else || new.channels.iter().any(|one| old.channels.contains(one))
                }
                None => !old.does_nothing_else,
            };
            let shares_channel = listens.is_some_and(|new| {
                new.does_nothing_else && new.channels.iter().any(|one| old.channels.contains(one))
            });
            let listens_again = shares_channel && listened_late.is_some_and(|at| at > old.seen_at);
            old.client == backend.client && (listens_again || old.seen_at < backend.started && acts_alike)
        };
        let Some(at) = self.ended.iter().rposition(is_predecessor) else { return };
        let Ended { session: old, missed_at, may_be_spare, .. } = self.ended.remove(at);
        let back_at = listened_late.filter(|_| backend.started <= old.seen_at).unwrap_or(backend.started);
        let signs = [old.claiming.signs.as_slice(), &backend.signs].concat();
        let may_be_script = !old.listens() && signs.is_empty() && back_at - missed_at > RETURNS_WITHIN;
        let event = Reconnected {
            worker: backend.client.name(),
            nameless_on: backend.client.application.is_empty().then(|| backend.client.address.clone()),
            at: back_at,
            away_seconds: Some((back_at - old.seen_at).as_seconds_f64()),
            away_at_most: true,
            reason: (backend.server_started > old.seen_at).then(|| "the server restarted".to_owned()),
            seen: true,
            uncertain: false,
            listens: false,
        };

        self.replacements.push_back(Replacement {
            number: self.replaced() + 1,
            noticed_at: now,
            channels: old.channels.clone(),
            signs,
            possible_signs: old.claiming.possible_signs.clone(),
            client: old.client.clone(),
            event,
            doubt: (may_be_spare || may_be_script).then_some(Gap { from: old.seen_at, to: missed_at }),
        });
        let new =
            Listener { started: backend.started, client: old.client, seen_at: now, ..Listener::default() };
        let heir = self.live.entry(backend.pid).or_insert(new);
        heir.is_successor = true;
        heir.claiming.adopt(&old.claiming);
        if !heir.listens() {
            heir.channels = old.channels;
        }
    }

    fn replaced(&self) -> u64 {
        self.replacements.back().map_or(0, |newest| newest.number)
    }

    pub(super) fn replacements_after(&self, number: u64) -> impl Iterator<Item = &Replacement> {
        self.replacements.iter().skip_while(move |one| one.number <= number)
    }

    pub(super) fn ran_listen(&self, pid: i32) -> bool {
        self.live.get(&pid).is_some_and(|listener| listener.ran_listen && listener.listens())
    }

    /// This queue's sessions whose replacement would be noticed.
    fn followed(&self, queue: &Queue) -> impl Iterator<Item = (&i32, &Listener)> {
        let sign = Sign::of(queue).text;
        let followed = self.live.iter().filter(|(_, session)| session.would_be_missed());
        followed.filter(move |(_, it)| it.claiming.signs.contains(&sign) || are_of(&it.channels, queue))
    }

    pub(super) fn followed_of(&self, queue: &Queue) -> u64 {
        self.followed(queue).count() as u64
    }

    pub(super) fn worker_sessions(&self, queue: &Queue) -> Vec<WorkerSession> {
        let mut sessions = Vec::new();
        for (pid, session) in self.followed(queue) {
            sessions.push(WorkerSession {
                pid: *pid,
                started: session.started,
                worker: session.client.name(),
                ran_listen: session.ran_listen,
                is_successor: session.is_successor,
            });
        }
        sessions
    }

    /// This queue's workers that were missed in that time, and aren't back.
    pub(super) fn departures(&self, queue: &Queue, time: Gap) -> Vec<Departure> {
        let mut departures = Vec::new();
        for Ended { session, missed_at, may_be_spare, only_listened } in &self.ended {
            if *missed_at <= time.from || *missed_at > time.to {
                continue;
            }
            let sign = Sign::of(queue).text;
            let claiming = &session.claiming;
            let is_worker = are_of(&session.channels, queue) || claiming.signs.contains(&sign);
            let has_left = if is_worker {
                // The last session in use is no spare.
                !may_be_spare || !claiming.may_have_idled_out(*missed_at) && self.followed_of(queue) == 0
            } else {
                !may_be_spare
                    && claiming.signs.is_empty()
                    && claiming.possible_signs.contains(&sign)
                    && self.may_poll(&session.client, queue)
            };
            if has_left {
                departures.push(Departure {
                    worker: session.client.name(),
                    application: session.client.application.clone(),
                    at: *missed_at,
                    uncertain: !is_worker,
                    // A worker that stops in order may run UNLISTEN first.
                    listened: is_worker && session.ran_listen || are_of(&session.channels, queue),
                    only_listened: *only_listened,
                    is_still_connected: *only_listened && self.has_kept_claimer(session),
                });
            }
        }
        departures
    }

    /// Whether the client of a session that has ended still has one of that time which may claim.
    fn has_kept_claimer(&self, ended: &Listener) -> bool {
        let mut others = self.live.values().filter(|other| other.client == ended.client);
        others.any(|other| other.may_claim() && other.started <= ended.seen_at && !other.is_reset)
    }

    /// Whether a session that showed only its transactions may have worked on this queue.
    pub(super) fn may_be_worker_of(&self, replaced: &Replacement, queue: &Queue) -> bool {
        replaced.signs.is_empty()
            && replaced.possible_signs.contains(&Sign::of(queue).text)
            && self.may_poll(&replaced.client, queue)
    }

    /// A client is taken for another program if the queue's workers claim without transactions, or if only other clients listen.
    fn may_poll(&self, client: &Client, queue: &Queue) -> bool {
        let sign = Sign::of(queue).text;
        let mut listening = Vec::new();
        for session in self.live.values().filter(|session| session.would_be_missed()) {
            if session.claiming.signs.contains(&sign) && session.claiming.possible_signs.is_empty() {
                return false;
            }
            if are_of(&session.channels, queue) {
                listening.push(&session.client);
            }
        }
        listening.is_empty() || listening.contains(&client)
    }

    /// By name, so that a sample changes only if they do.
    pub(super) fn listening_clients(&self, queue: &Queue) -> Vec<ConnectedClient> {
        let mut clients: BTreeMap<String, ConnectedClient> = BTreeMap::new();
        for session in
            self.live.values().filter(|session| session.client.is_here && are_of(&session.channels, queue))
        {
            let worker = session.client.name();
            let client = clients.entry(worker.clone()).or_insert(ConnectedClient {
                worker,
                sessions: 0,
                since: session.started,
            });
            client.sessions += 1;
            client.since = client.since.min(session.started);
        }
        clients.into_values().take(MAX_CLIENTS).collect()
    }

    pub(super) fn has_listener_of(&self, queue: &Queue) -> bool {
        self.live.values().any(|listener| listener.client.is_here && are_of(&listener.channels, queue))
    }
}

/// Applies a session's last statement to what's known about it. `None` if nothing suggests that it listens or claims.
fn follow(backend: &Backend, known: Option<Listener>, now: DateTime<Utc>) -> Option<Listener> {
    let Listener { mut channels, mut ran_listen, mut claiming, is_successor, .. } =
        known.unwrap_or_default();
    if let Some(began) = backend.statement_began {
        claiming.add(&backend.signs, &backend.possible_signs, began);
        claiming.confirm(&backend.sure_signs);
        claiming.count(&backend.claims, &backend.possible_signs, began);
    }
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
    let may_claim = !claiming.signs.is_empty() || !claiming.possible_signs.is_empty();
    (!channels.is_empty() || may_claim).then_some(Listener {
        started,
        client,
        channels,
        ran_listen,
        does_nothing_else,
        seen_at: now,
        claiming,
        is_successor,
        is_reset: backend.was_reset(),
    })
}

/// Whether a session that listens on these channels works on the queue. Libraries listen on several channels, and
/// only the last may have been seen. So any channel that's named after the library counts, unless each of its
/// tables has a channel of its own.
pub(super) fn are_of(channels: &[String], queue: &Queue) -> bool {
    let profile = queue.profile();
    let is_shared = || !queue.channels().any(|channel| channel.contains(&profile.table));
    let library = queue.library_name().filter(|_| is_shared());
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
            listeners.update(*backends, at(number * 10));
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
    fn a_listen_on_an_older_session_is_a_reconnect_unless_its_worker_has_just_started() {
        let old = [backend(1, 0, "app", "listen a")];
        let listens_at_12 =
            |started| [Backend { statement_began: Some(at(12)), ..backend(2, started, "app", "listen a") }];
        assert_eq!(times_away(&[&old, &listens_at_12(1)]), [2.0]);
        assert!(times_away(&[&old, &listens_at_12(9)]).is_empty());
    }

    #[test]
    fn a_listener_that_also_runs_other_statements_is_followed() {
        let (listens, works) = ([backend(1, 0, "app", "listen a")], [backend(1, 0, "app", "")]);
        let (second, third) = ([backend(2, 21, "app", "")], [backend(3, 33, "app", "")]);
        assert_eq!(times_away(&[&listens, &works, &second, &third]), [1.0, 3.0]);
        assert!(times_away(&[&listens, &[backend(1, 0, "app", "unlisten *")], &second]).is_empty());
    }

    #[test]
    fn a_reset_ends_the_listening_and_a_later_listen_is_a_reconnect() {
        let mut listeners = Listeners::default();
        for (second, statement, listens) in [
            (10, "listen a", true),
            (11, "", true),
            (12, "DISCARD ALL", false),
            (13, "", false),
            (14, "listen a", true),
        ] {
            let session = Backend { statement_began: Some(at(second)), ..backend(1, 0, "app", statement) };
            listeners.update(&[session], at(second));
            assert_eq!(listeners.ran_listen(1), listens, "after {second} s");
        }
        assert_eq!(listeners.replacements_after(0).count(), 1);
    }

    #[test]
    fn a_listener_that_ends_alone_is_told_from_a_worker_that_ends() {
        let listener = backend(1, 0, "app", "listen a");
        let [idle] = claimer(2, 0, 5);
        for (left, only_listened) in [(vec![idle.clone()], true), (Vec::new(), false)] {
            let mut listeners = Listeners::default();
            listeners.update(&[listener.clone(), idle.clone()], at(30));
            listeners.update(&left, at(31));
            let [ended] = &listeners.ended[..] else { panic!("{:?}", listeners.ended) };
            assert_eq!(ended.only_listened, only_listened);
            assert_eq!(listeners.has_kept_claimer(&ended.session), only_listened);
        }
    }

    fn claimer(pid: i32, started: i64, claimed: i64) -> [Backend; 1] {
        let signs = vec!["jobs".to_owned()];
        [Backend { signs, statement_began: Some(at(claimed)), ..backend(pid, started, "app", "") }]
    }

    #[test]
    fn a_claiming_session_counts_only_if_its_worker_kept_and_used_it() {
        let [first, second] = [9, 19].map(|claimed| claimer(1, 0, claimed));
        assert_eq!(times_away(&[&first, &second, &claimer(2, 22, 29), &claimer(2, 22, 39)]), [2.0]);
        assert!(times_away(&[&first, &second, &[backend(2, 22, "app", "")]]).is_empty(), "no claim");
        assert!(
            times_away(&[&first, &first, &claimer(2, 29, 29), &claimer(3, 39, 39)]).is_empty(),
            "polls"
        );
        assert!(
            times_away(&[&first, &second, &second, &second, &claimer(2, 42, 49)]).is_empty(),
            "a spare"
        );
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

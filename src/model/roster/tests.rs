use chrono::{DateTime, TimeDelta, Utc};

use super::members::MOST_REMEMBERED;
use super::{Death, Roster, RosterChange, WorkerEvidence, WorkerState};
use crate::model::{
    Arrival, Departure, Holder, Lease, LibraryWorker, Reading, Rescue, Sample, WorkerSessions,
};

pub(super) fn at(second: i64) -> DateTime<Utc> {
    DateTime::UNIX_EPOCH + TimeDelta::seconds(second)
}

/// Workers send a heartbeat each minute, and are dead after five.
fn with_heartbeats(second: i64, workers: &[(&str, i64)]) -> Sample {
    let mut sample = Sample::empty("jobs", at(second));
    sample.ways.is_foreign = true;
    sample.ways.rescue =
        Some(serde_json::from_str::<Rescue>(r#"{"by": "nobody", "after": 300, "beats": 5}"#).unwrap());
    let row = |(name, seen): &(&str, i64)| LibraryWorker {
        name: (*name).to_owned(),
        seen_at: at(*seen),
        dead_after_s: 300.0,
        ..LibraryWorker::default()
    };
    sample.library_workers = Reading::exact(workers.iter().map(row).collect(), at(second));
    sample
}

pub(super) fn lease(holder: &str, since: i64) -> Lease {
    Lease { id: holder.to_owned(), holder: holder.to_owned(), since: Some(at(since)), ..Lease::default() }
}

pub(super) fn with_leases(second: i64, leases: &[Lease]) -> Sample {
    let mut sample = Sample::empty("jobs", at(second));
    sample.ways.is_foreign = true;
    sample.ways.may_disconnect = true;
    let holder = |lease: &Lease| Holder {
        name: lease.holder.clone(),
        held: 1,
        oldest_since: lease.since,
        ..Holder::default()
    };
    sample.holders = Reading::exact(leases.iter().map(holder).collect(), at(second));
    sample.counts.running = Reading::exact(leases.len() as u64, at(second));
    sample.leases = Reading::exact(leases.to_vec(), at(second));
    sample
}

pub(super) fn departure(application: &str, second: i64) -> Departure {
    Departure {
        worker: format!("{application} on local"),
        application: application.to_owned(),
        at: at(second),
        ..Departure::default()
    }
}

fn changes(roster: &Roster) -> Vec<(&str, RosterChange)> {
    roster.events.iter().map(|event| (event.worker.as_str(), event.change)).collect()
}

#[test]
fn a_killed_worker_is_silent_before_its_limit_has_passed() {
    for (second, state, counts_as_alive) in [
        (119, WorkerState::Active, true),
        (170, WorkerState::Silent, true),
        (300, WorkerState::Silent, true),
        (301, WorkerState::Gone, false),
    ] {
        let sample = with_heartbeats(second, &[("w1", 0)]);
        let roster = Roster::of(&sample);
        let status = roster.find("w1").unwrap().status;
        assert_eq!((status.state(), status.since), (state, Some(at(0))), "{second}");
        assert_eq!(sample.workers_alive().value(), Some(&usize::from(counts_as_alive)));
        assert_eq!(roster.death_of_lease(&lease("w1", 0)), (!counts_as_alive).then_some(Death::Silent));
    }
}

#[test]
fn a_worker_is_never_silent_if_the_gap_of_its_heartbeats_is_unknown() {
    let mut sample = with_heartbeats(299, &[("w1", 0)]);
    sample.ways.rescue = None;
    assert_eq!(Roster::of(&sample).find("w1").unwrap().status.state(), WorkerState::Active);
}

#[test]
fn a_deploy_has_its_leavers_and_their_successors_once() {
    let first = Roster::of(&with_heartbeats(10, &[("old", 9), ("crashed", -400)]));
    assert_eq!(changes(&first), [("crashed", RosterChange::Died)]);
    let second = first.next(&with_heartbeats(20, &[("new", 19), ("crashed", -400)]));
    assert_eq!(changes(&second), [("new", RosterChange::Started), ("old", RosterChange::SignedOff)]);
    let third = second.next(&with_heartbeats(30, &[("new", 29), ("crashed", -400)]));
    assert_eq!(changes(&third), []);
    assert_eq!(third.last_to_leave().unwrap().name, "old");
}

#[test]
fn a_failed_read_makes_no_worker_leave() {
    let first = Roster::of(&with_heartbeats(10, &[("w1", 9)]));
    let mut unread = with_heartbeats(20, &[]);
    unread.library_workers = Reading::unknown(crate::model::Trouble::TimedOut);
    let second = first.next(&unread);
    assert_eq!(second.find("w1").unwrap().status.evidence, WorkerEvidence::Unread);
    assert_eq!(changes(&second), []);
    assert_eq!(changes(&second.next(&with_heartbeats(30, &[("w1", 29)]))), []);
}

#[test]
fn an_ended_session_speaks_against_a_lease_but_proves_no_death() {
    let held = [lease("w1", 0), lease("w2", 0)];
    let mut sample = with_leases(60, &held);
    sample.clients.departures = vec![departure("w1", 30)];
    // A sample forgets a departure after some minutes.
    let roster = Roster::of(&sample).next(&with_leases(900, &held));
    let status = roster.of_lease(&held[0]);
    assert_eq!((status.evidence, status.since), (WorkerEvidence::SessionEnded, Some(at(30))));
    assert_eq!(roster.death_of_lease(&held[0]), None);
    assert_eq!(roster.of_lease(&held[1]).evidence, WorkerEvidence::Nothing);

    let mut back = with_leases(910, &held);
    back.clients.arrivals = vec![Arrival { worker: "w1 on local".to_owned(), at: at(910) }];
    let roster = roster.next(&back);
    assert!(!roster.find("w1").unwrap().status.is_missing());
    assert_eq!(changes(&roster), [("w1 on local", RosterChange::SessionBegan)]);
}

#[test]
fn a_session_without_a_known_name_may_be_that_of_any_earlier_holder() {
    let held = [lease("w1", 0), lease("w2", 40)];
    let mut sample = with_leases(60, &held);
    sample.clients.departures = vec![departure("node", 30)];
    let roster = Roster::of(&sample);
    assert_eq!(roster.of_lease(&held[0]).evidence, WorkerEvidence::SomeSessionEnded);
    assert!(!roster.of_lease(&held[1]).is_in_doubt());
}

#[test]
fn a_claim_within_the_pass_that_missed_its_session_does_not_bring_a_worker_back() {
    for (claimed, state) in [(31, WorkerState::Gone), (55, WorkerState::Active)] {
        let holding = Roster::of(&with_leases(claimed, &[lease("w1", claimed)]));
        let mut sample = with_leases(60, &[]);
        sample.clients.departures = vec![departure("w1", 30)];
        assert_eq!(holding.next(&sample).find("w1").unwrap().status.state(), state, "claimed at {claimed}");
    }
}

#[test]
fn a_step_back_in_time_forgets_what_came_later() {
    let early = with_heartbeats(10, &[("old", 9)]);
    let late = Roster::of(&early).next(&with_heartbeats(20, &[("new", 19)]));
    let back = late.next(&early);
    assert_eq!(Vec::from_iter(back.workers.iter().map(|worker| worker.name.as_str())), ["old"]);
    assert_eq!(back.workers[0].status.state(), WorkerState::Active);
}

#[test]
fn the_roster_is_bounded_however_often_names_change() {
    let mut roster = Roster::default();
    for second in 0..300 {
        let names = Vec::from_iter((0..20).map(|n| format!("w{second}-{n}")));
        let mut sample =
            with_leases(second, &Vec::from_iter(names[..10].iter().map(|name| lease(name, second))));
        let rows = Vec::from_iter(names[10..].iter().map(|name| (name.as_str(), second)));
        sample.library_workers = with_heartbeats(second, &rows).library_workers;
        sample.clients.departures = names.iter().map(|name| departure(name, second)).collect();
        roster = roster.next(&sample);
    }
    assert_eq!(roster.workers.len(), 20 + MOST_REMEMBERED);
    assert!(roster.ended_sessions.len() <= 100 && roster.events.len() <= 40);
    assert!(roster.find("w298-0").is_some(), "the newest stay");
}

#[test]
fn new_sessions_prove_no_restart_while_an_older_worker_sends_heartbeats() {
    // A job has run since 100, and the oldest session began at 990. Each worker has a start and a last heartbeat.
    for (workers, has_restarted) in [
        (vec![(0, 995)], false),
        (vec![(0, 960)], false),
        (vec![(0, 960), (985, 995)], true),
        (vec![(0, 750)], true),
    ] {
        let mut sample = with_heartbeats(1_000, &[]);
        let row = |(start, seen): &(i64, i64)| LibraryWorker {
            name: format!("w{start}"),
            started_at: Some(at(*start)),
            seen_at: at(*seen),
            dead_after_s: 300.0,
            ..LibraryWorker::default()
        };
        sample.library_workers = Reading::exact(workers.iter().map(row).collect(), at(1_000));
        let sessions =
            WorkerSessions { workers: 1, first_started: Some(at(990)), ..WorkerSessions::default() };
        sample.activity.sessions = Reading::exact(sessions, at(1_000));
        let evidence = Roster::of(&sample).of_lease(&lease("a worker of mail", 100)).evidence;
        assert_eq!(evidence == WorkerEvidence::OthersRestarted, has_restarted, "{workers:?}");
    }
}

#[test]
fn workers_that_listen_keep_a_session_on_any_table() {
    for (listeners, first_started, has_restarted) in [(1, 11, true), (1, 5, false), (0, 50, false)] {
        let mut held = Lease { since: None, ..lease("w1", 10) };
        held.run.first_seen = Some(at(10));
        let mut sample = with_leases(60, std::slice::from_ref(&held));
        let first_started = Some(at(first_started));
        let sessions = WorkerSessions { workers: 2, listeners, first_started, ..WorkerSessions::default() };
        sample.activity.sessions = Reading::exact(sessions, at(60));
        let evidence = Roster::of(&sample).of_lease(&held).evidence;
        assert_eq!(evidence == WorkerEvidence::OthersRestarted, has_restarted, "{sessions:?}");
    }
}

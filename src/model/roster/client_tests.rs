use super::tests::{at, departure, lease, with_leases};
use super::{ClientState, Roster, RosterChange};
use crate::model::{Holder, Lease, Pace, Sample, WorkingClient};

fn client(name: &str, claimed: i64) -> WorkingClient {
    WorkingClient {
        worker: format!("{name} on local"),
        application: name.to_owned(),
        address: "local".to_owned(),
        since: at(0),
        last_claim: Some(at(claimed)),
        last_statement: Some(at(claimed)),
        keeps_session: true,
        ..WorkingClient::default()
    }
}

/// The last job moved with the last claim, or else at `last_job`.
fn pass(second: i64, clients: Vec<WorkingClient>, leases: &[Lease], last_job: i64) -> Sample {
    let mut sample = with_leases(second, leases);
    sample.activity.pace = Some(Pace { last_progress: Some(at(last_job.min(second))), ..Pace::default() });
    (sample.clients.working, sample.clients.working_since) = (clients, Some(at(0)));
    sample
}

fn watch(until: i64, sample: impl Fn(i64) -> Sample) -> Roster {
    (0..=until).fold(Roster::default(), |roster, second| roster.next(&sample(second)))
}

/// The state of `a` after 100 s. `b` claims each second.
fn state_of_first(a: impl Fn(i64) -> WorkingClient, leases: &[Lease], last_job: i64) -> ClientState {
    watch(100, |s| pass(s, vec![a(s), client("b", s)], leases, last_job)).clients[0].state
}

#[test]
fn a_client_hangs_only_if_it_has_stopped_its_regular_claims_while_another_works() {
    let stops = |s: i64| client("a", s.min(20));
    assert_eq!(state_of_first(stops, &[], 100), ClientState::Hung(at(20)));
    assert_eq!(state_of_first(stops, &[], 20), ClientState::Connected, "nobody has had work");
    assert_eq!(state_of_first(|_| client("a", 0), &[], 100), ClientState::Connected, "a standby");
    let commits = |s: i64| WorkingClient { last_statement: Some(at(s)), ..stops(s) };
    assert_eq!(state_of_first(commits, &[], 100), ClientState::Connected, "any statement clears it");
    let job = |expires| [Lease { expires: Some(at(expires)), ..lease("", 20) }];
    assert_eq!(state_of_first(stops, &job(140), 100), ClientState::Connected, "a long job");
    assert_eq!(state_of_first(stops, &job(50), 100), ClientState::Hung(at(20)), "its lease has expired");
    let beside_unseen = watch(100, |s| pass(s, vec![stops(s)], &[], 100));
    assert_eq!(beside_unseen.clients[0].state, ClientState::Hung(at(20)), "the others' claims are hidden");
}

#[test]
fn a_table_is_deserted_once_all_clients_that_kept_their_sessions_have_left() {
    let until_30 = |s: i64, keeps_session| {
        Vec::from_iter((s <= 30).then(|| WorkingClient { keeps_session, ..client("a", s) }))
    };
    let deserted_at = |sample: &dyn Fn(i64) -> Sample| watch(60, sample).deserted_at;
    assert_eq!(deserted_at(&|s| pass(s, until_30(s, true), &[], 30)), Some(at(31)));
    assert_eq!(deserted_at(&|s| pass(s, until_30(s, false), &[], 30)), None, "it connects for each poll");
    assert_eq!(deserted_at(&|s| pass(s, until_30(s, true), &[], 50)), None, "somebody unseen works");
    let deploy = |s: i64| [until_30(s, true), Vec::from_iter((s >= 28).then(|| client("b", s)))].concat();
    assert_eq!(deserted_at(&|s| pass(s, deploy(s), &[], 30)), None, "a rolling deploy");
    let pooled = |s: i64| {
        let mut sample = pass(s, until_30(s, true), &[], 30);
        sample.clients.poolers.extend((s > 30).then(|| "local".to_owned()));
        sample
    };
    assert_eq!(deserted_at(&pooled), None, "a pooler");
    let before_gap = watch(30, |s| pass(s, until_30(s, true), &[], 30));
    let after_gap = before_gap.next(&pass(600, Vec::new(), &[], 30)).next(&pass(610, Vec::new(), &[], 30));
    assert_eq!((after_gap.deserted_at, after_gap.clients[0].state), (None, ClientState::Unseen(at(30))));
}

#[test]
fn a_worker_on_a_timer_does_not_desert_its_table() {
    let run =
        |s: i64| (s % 100 <= 20).then(|| WorkingClient { since: at(s / 100 * 100), ..client("a", s) });
    assert_eq!(watch(160, |s| pass(s, Vec::from_iter(run(s)), &[], 120)).deserted_at, None);
    let first_run = |s: i64| Vec::from_iter(run(s).filter(|_| s >= 100));
    assert_eq!(watch(160, |s| pass(s, first_run(s), &[], 120)).deserted_at, None, "the first that's seen");
}

#[test]
fn a_holder_gets_an_address_only_with_evidence() {
    let linked = |clients: &[&str], holders: &[&str]| {
        let leases = Vec::from_iter(holders.iter().map(|name| lease(name, 5)));
        let roster = Roster::of(&pass(5, clients.iter().map(|name| client(name, 5)).collect(), &leases, 5));
        roster.client_of("pool-1").map(|client| client.name().to_owned())
    };
    assert_eq!(linked(&["node"], &["pool-1"]).as_deref(), Some("node on local"));
    assert_eq!(linked(&["node", "pool-1"], &["pool-1", "pool-2"]).as_deref(), Some("pool-1 on local"));
    assert_eq!(linked(&["node", "other"], &["pool-1"]), None);
    assert_eq!(linked(&["node"], &["pool-1", "pool-2"]), None);
}

#[test]
fn only_the_first_takeover_from_a_holder_that_has_gone_is_excused() {
    let run = |holder: &str, since| {
        let mut run = Lease { id: "7".to_owned(), ..lease(holder, since) };
        run.run.taken_over_after_s = (since > 0).then_some(30.0);
        run
    };
    for has_left in [true, false] {
        let mut first = with_leases(20, &[run("w1", 0)]);
        first.clients.departures.extend(has_left.then(|| departure("w1", 10)));
        let second = Roster::of(&first).next(&with_leases(30, &[run("w2", 30)]));
        assert_eq!(second.is_inherited(&run("w2", 30)), has_left);
        assert_eq!(second.events.iter().any(|event| event.change == RosterChange::TakenOver), has_left);
        assert!(!second.next(&with_leases(60, &[run("w3", 60)])).is_inherited(&run("w3", 60)));
    }
}

#[test]
fn a_drain_is_named_by_its_operator_while_it_works_alone() {
    let with = |clients| {
        let mut sample = pass(5, clients, &[], 5);
        sample.clients.drains = vec![Holder::name_of_drain("ops@bastion", "gpjs")];
        Roster::of(&sample)
    };
    assert_eq!(with(Vec::new()).only_drains(), ["ops@bastion"]);
    assert!(with(vec![client("a", 5)]).only_drains().is_empty());
}

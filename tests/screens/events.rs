//! The Events screen tells a story of a few lines.

use chrono::TimeDelta;
use pgwake::model::*;
use pgwake::tui::state::App;

use super::counted::Counted;
use super::fixtures::*;
use super::starts::waiting;

/// Oldest first, and without the names of the queues.
fn story(app: &App) -> Vec<&str> {
    app.world().log.newest().rev().map(|line| line.text.trim_start_matches("jobs: ")).collect()
}

/// Plays seconds in which the oldest job is late, or not.
fn play(app: &mut App, seconds: std::ops::Range<u64>, is_late: bool) {
    for second in seconds {
        let mut sample = quiet(second);
        sample.vitals.oldest_ready =
            Reading::exact(Some(if is_late { 75.0 } else { 2.0 }), sample.taken_at);
        send(app, second as f64, Message::Sample(Box::new(sample)));
    }
}

fn with_clients(app: &mut App, second: u64, change: impl Fn(&mut Clients)) {
    let mut sample = quiet(second);
    change(&mut sample.clients);
    send(app, second as f64, Message::Sample(Box::new(sample)));
}

#[test]
fn what_pgwake_does_by_itself_has_no_entry() {
    let mut app = connected(setup());
    play(&mut app, 1..5, false);
    send(&mut app, 5.0, Message::Note(Note { warn: false, text: "jobs: guessed again".into() }));
    for reason in [ScanReason::Startup, ScanReason::Notify, ScanReason::Fallback] {
        send(
            &mut app,
            6.0,
            Message::Worker(WorkerEvent::Drained { queue: "jobs".into(), reason, jobs: 9 }),
        );
    }
    assert_eq!(story(&app), [""; 0]);
    send(&mut app, 7.0, Message::Wake(Wake::new("pgwake_work", 1)));
    for second in [8.0, 200.0] {
        let (queue, reason) = ("jobs".into(), ScanReason::Fallback);
        send(&mut app, second, Message::Worker(WorkerEvent::Drained { queue, reason, jobs: 2 }));
    }
    assert_eq!(story(&app).last(), Some(&"the fallback scan found 4 jobs without a wake-up (2 times)"));
}

#[test]
fn a_problem_keeps_its_entry_only_if_it_returns_within_five_minutes() {
    let mut app = connected(setup());
    for (from, until, is_late) in [(1, 100, false), (100, 110, true), (110, 300, false), (300, 310, true)] {
        play(&mut app, from..until, is_late);
    }
    assert_eq!(story(&app), ["oldest ready job is late (2 times)"]);
    play(&mut app, 310..700, false);
    play(&mut app, 700..705, true);
    assert_eq!(
        story(&app),
        ["oldest ready job is late (2 times)", "healthy again, after 5m00s", "oldest ready job is late"]
    );
}

/// Opens during a standstill that turns critical at second 3. From `old_at` on, a lease is old enough to be blamed.
fn story_of_a_hang(old_at: u64) -> Vec<String> {
    let mut app = connected(setup());
    for second in 1..60 {
        let waited_s = 297.5 + second as f64;
        let mut sample = waiting(second, 3, waited_s, waited_s as i64);
        let at = sample.taken_at;
        let since = Some(at - TimeDelta::seconds(if second < old_at { 1 } else { 100 }));
        let lease = Lease {
            id: "1".into(),
            holder: "web".into(),
            job_type: "mail".into(),
            since,
            ..Lease::default()
        };
        let holder = LibraryWorker {
            name: "web".into(),
            seen_at: at,
            dead_after_s: 300.0,
            ..LibraryWorker::default()
        };
        sample.library_workers = Reading::exact(vec![holder], at);
        sample.leases = Reading::exact(vec![lease], at);
        sample.counts.running = Reading::exact(1, at);
        sample.flow.done = Reading::exact(0.0, at);
        let mails =
            TypeCount { job_type: "mail".into(), jobs: 3, edge: Some(waited_s), ..TypeCount::default() };
        let mut backlog = Counted { slow: Backlog::empty(&sample.queue, at), ..Counted::default() };
        backlog.ready = Reading::exact(ByType { types: vec![mails], ..ByType::default() }, at);
        send_counts(&mut app, second as f64, backlog);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    let screen = super::alerts::text(&app, 59.0, 120, 36);
    assert!(screen.contains("✖ jobs are stuck behind one type"), "{screen}");
    story(&app).into_iter().map(str::to_owned).collect()
}

#[test]
fn a_culprit_that_shows_within_the_first_samples_names_the_entries() {
    let named_at_once = story_of_a_hang(0);
    assert_eq!(
        named_at_once,
        ["jobs are stuck behind one type: mail", "jobs are stuck behind one type: critical"]
    );
    assert_eq!(story_of_a_hang(11), named_at_once);
    // What comes to light later may be news, so the past keeps its words.
    let named_late = story_of_a_hang(50);
    assert!(!named_late[0].contains("mail"), "{named_late:?}");
}

#[test]
fn an_outage_is_one_entry_and_so_is_a_cut_listener() {
    let mut app = connected(setup());
    let loss = || ErrorDetails::new(Some("57P01"), "terminating connection");
    let listens = || {
        Message::Listen(Listen::Up { pid: 7, channels: Vec::new(), phases: Phases::default(), again: true })
    };
    play(&mut app, 1..10, false);
    send(&mut app, 10.0, Message::Listen(Listen::Down { loss: loss(), up_ms: 9_000 }));
    send(&mut app, 10.0, Message::Link(Link::Down(loss())));
    for second in 11..40 {
        send(
            &mut app,
            second.into(),
            Message::Link(Link::Retry { attempt: 1, after_ms: 500, loss: loss() }),
        );
        send(
            &mut app,
            second.into(),
            Message::Listen(Listen::Retry { attempt: 1, after_ms: 500, loss: loss() }),
        );
    }
    send(&mut app, 40.0, Message::Link(Link::Up(Box::new(server()))));
    send(&mut app, 40.0, listens());
    play(&mut app, 40..70, false);
    send(&mut app, 70.0, Message::Listen(Listen::Down { loss: loss(), up_ms: 30_000 }));
    send(&mut app, 72.0, listens());
    assert_eq!(
        story(&app),
        [
            "pgwake lost the database for 30.0s: 57P01 terminating connection",
            "pgwake listens again after 2.0s: 57P01 terminating connection"
        ]
    );
}

#[test]
fn only_equal_outages_within_five_minutes_share_an_entry() {
    let mut app = connected(setup());
    for (second, code) in [(10.0, "57P01"), (100.0, "57P01"), (200.0, "08006"), (900.0, "08006")] {
        send(&mut app, second, Message::Link(Link::Down(ErrorDetails::new(Some(code), "lost"))));
        send(&mut app, second + 5.0, Message::Link(Link::Up(Box::new(server()))));
    }
    let [twice, other, later] = story(&app)[..] else { panic!("{:?}", story(&app)) };
    assert!(twice.contains("57P01") && twice.ends_with("(2 times)"), "{twice}");
    assert!(other == later && other.ends_with("08006 lost"), "{other}, {later}");
}

#[test]
fn a_drain_has_a_start_and_an_end_with_its_totals() {
    let mut app = connected(setup());
    let mut only_jobs = server();
    only_jobs.queues.truncate(1);
    send(&mut app, 0.5, Message::Link(Link::Up(Box::new(only_jobs))));
    send(&mut app, 1.0, Message::Sample(Box::new(flowing(1, 0.0, 0.0, 597))));
    let drain = |event| Message::Table(TableEvent::Drain(event));
    let stopped = |trouble| Message::Worker(WorkerEvent::Stopped { given_back: 0, trouble });
    for (done, does_fail) in [(87, true), (510, false)] {
        send(&mut app, 2.0, Message::Worker(WorkerEvent::Started { name: "vm:1:abcd".into() }));
        let progress = DrainProgress { queue: "jobs".into(), done, ..DrainProgress::default() };
        send(&mut app, 2.0, drain(DrainEvent::Progress(progress)));
        send(&mut app, 2.0, stopped(None));
        if does_fail {
            let job =
                UnrecordedFailure { queue: "jobs".into(), id: "877".into(), error: "exit status 7".into() };
            send(&mut app, 2.0, drain(DrainEvent::Failed(job)));
            send(&mut app, 2.0, stopped(Some("the worker stopped".into())));
        }
    }
    assert_eq!(
        story(&app),
        [
            "drain started: 597 jobs wait",
            "drain stopped by itself: 87 done, and job 877 failed: exit status 7",
            "drain started: 597 jobs wait",
            "drain ended: 510 done, 0 failed"
        ]
    );
    super::view::keys(&mut app, "7");
    assert!(super::view::text(&app, (80, 24)).contains("◆ drain ended"));
}

#[test]
fn workers_that_go_together_share_an_entry_until_one_reconnects() {
    let mut app = connected(setup());
    let left = |name: &str| Departure { worker: name.into(), at: server_time(2), ..Departure::default() };
    play(&mut app, 1..2, false);
    with_clients(&mut app, 2, |clients| clients.departures = vec![left("a on web"), left("b on web")]);
    assert_eq!(story(&app), ["a on web and b on web disconnected"]);
    for second in [4, 5] {
        let back =
            Reconnected { worker: "a on web".into(), at: server_time(second), ..Reconnected::default() };
        with_clients(&mut app, second, |clients| clients.reconnects = vec![back.clone()]);
    }
    assert_eq!(story(&app), ["b on web disconnected", "a on web reconnected (2 times)"]);
    assert_eq!(app.world().log.get(0).unwrap().at.as_secs(), 5);
}

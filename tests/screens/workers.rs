//! What the workers' sessions and heartbeats add to a verdict.

use chrono::{DateTime, TimeDelta, Utc};
use pgwake::config::Thresholds;
use pgwake::config::keys::Key;
use pgwake::diagnosis::{Level, Watch};
use pgwake::model::*;
use pgwake::tui::state::{Msg, update};

use super::fixtures::*;
use super::starts::{verdict, waiting};
use super::view::assert_shows;

fn ago(seconds: i64) -> DateTime<Utc> {
    quiet(END).taken_at - TimeDelta::seconds(seconds)
}

fn read<T>(value: T) -> Reading<T> {
    Reading::exact(value, ago(0))
}

fn worker(name: &str, silent_s: i64) -> LibraryWorker {
    LibraryWorker {
        name: name.to_owned(),
        seen_at: ago(silent_s),
        dead_after_s: 300.0,
        ..LibraryWorker::default()
    }
}

/// The worker `old` has held job 1 for 100 s.
fn with_lease(mut sample: Sample, run: RunClues) -> Sample {
    let lease = Lease {
        id: "1".into(),
        holder: "old".into(),
        job_type: "mail".into(),
        since: Some(ago(100)),
        run,
        ..Lease::default()
    };
    sample.leases = read(vec![lease]);
    sample.counts.running = read(1);
    sample.flow.done = read(0.0);
    sample
}

fn after_deploy(is_holder_replaced: bool, longest_s: f64) -> Sample {
    let mut sample =
        with_lease(waiting(END, 0, 0.0, 1), RunClues { is_holder_replaced, ..RunClues::default() });
    sample.activity.sessions =
        read(WorkerSessions { workers: 2, first_started: Some(ago(80)), ..WorkerSessions::default() });
    sample.activity.pace.as_mut().unwrap().runs =
        vec![SeenRuns { job_type: "mail".into(), runs: 9, longest_s, last: ago(1), slowed: None }];
    sample
}

#[test]
fn a_lock_that_is_older_than_all_sessions_warns_only_with_two_more_signs() {
    for sample in [after_deploy(false, 60.0), after_deploy(true, 120.0)] {
        let said = verdict(&sample);
        assert!(said.name == "healthy" && said.detail.contains("may have gone"), "{said:?}");
    }
    let said = verdict(&after_deploy(true, 60.0));
    assert!(said.level == Level::Warn && said.brief.starts_with("its worker is probably gone"), "{said:?}");
}

#[test]
fn a_short_look_waits_for_the_signs_that_it_lacks() {
    let waits = |sample: Sample| {
        let mut watch = Watch::new(Thresholds::default(), 30.0);
        watch.observe(&sample, None);
        watch.assessment(&sample).needs_longer_look
    };
    let mut saw_no_run = after_deploy(true, 60.0);
    saw_no_run.activity.pace.as_mut().unwrap().runs.clear();
    assert!(waits(saw_no_run));
    assert!(waits(after_deploy(false, 60.0)));
    // The job may take this long, whoever holds it.
    assert!(!waits(after_deploy(false, 120.0)));
    assert!(!waits(after_deploy(true, 120.0)));

    // Only where other jobs come and go, a longer look can learn their usual time.
    for (held_s, is_overtaken, expected) in [(320, true, true), (200, true, false), (320, false, false)] {
        let mut sample =
            with_lease(waiting(END, 0, 0.0, 1), RunClues { is_overtaken, ..RunClues::default() });
        sample.leases.current_mut().unwrap()[0].since = Some(ago(held_s));
        assert_eq!(waits(sample), expected, "{held_s} s, overtaken: {is_overtaken}");
    }
}

#[test]
fn young_sessions_say_nothing_beside_a_heartbeat_or_where_workers_disconnect() {
    let mut beats = after_deploy(true, 60.0);
    beats.library_workers = read(vec![worker("old", 30)]);
    let mut disconnects = after_deploy(true, 60.0);
    disconnects.ways.may_disconnect = true;
    for sample in [beats, disconnects] {
        let said = verdict(&sample);
        assert!(said.name == "healthy" && !said.detail.contains("gone"), "{said:?}");
    }
}

#[test]
fn workers_that_were_seen_to_go_are_not_said_to_run() {
    for (silent_s, may_disconnect, headline) in [
        (50, false, "probably no worker"),
        (50, true, "the workers have probably gone"),
        (10, false, "jobs are stuck behind one type"),
    ] {
        let mut sample = with_lease(waiting(END, 3, 90.0, 100), RunClues::default());
        sample.ways.may_disconnect = may_disconnect;
        sample.library_workers = read(vec![worker("old", silent_s)]);
        sample.activity.sessions =
            read(WorkerSessions { unclear: 1, all_left_at: Some(ago(40)), ..WorkerSessions::default() });
        assert_eq!(verdict(&sample).headline, headline);
    }
}

#[test]
fn a_worker_that_leaves_is_an_event() {
    let mut app = connected(setup());
    let mut before = quiet(END - 1);
    before.library_workers = read(vec![worker("web-1", 2)]);
    let mut after = quiet(END);
    after.library_workers = read(Vec::new());
    after.clients.departures =
        vec![Departure { worker: "app on web-2".into(), at: ago(3), ..Departure::default() }];
    send(&mut app, END as f64 - 1.0, Message::Sample(Box::new(before)));
    send(&mut app, END as f64, Message::Sample(Box::new(after)));
    update(&mut app, Msg::Key(Key::Char('7')), end());
    assert_shows(&app, (80, 24), &["worker web-1 left", "app on web-2 disconnected"]);
    assert!(app.world().log.newest().all(|line| line.tone != pgwake::tui::state::events::Tone::Warn));
}

#[test]
fn the_cause_stays_between_two_heartbeats() {
    let headlines = |silent_s| {
        let mut by_session = waiting(END, 3, 70.0, 70);
        let mut on_record = by_session.clone();
        by_session.activity.sessions = read(WorkerSessions {
            workers: 1,
            last_active: Some(ago(silent_s)),
            ..WorkerSessions::default()
        });
        on_record.library_workers = read(vec![worker("w", silent_s)]);
        [verdict(&by_session).headline, verdict(&on_record).headline]
    };
    assert_eq!(headlines(59), headlines(1));
}

#[test]
fn a_live_worker_that_neither_listens_nor_claims_is_deaf() {
    let alive = WorkerSessions { workers: 1, last_active: Some(ago(20)), ..WorkerSessions::default() };
    for (sessions, is_woken, name, names_wake_ups) in [
        (alive, true, "wake-ups-missing", true),
        (WorkerSessions { last_active: None, ..alive }, true, "nothing-starts", true),
        (WorkerSessions { last_claim: Some(ago(20)), ..alive }, true, "nothing-starts", true),
        (WorkerSessions { listeners: 1, ..alive }, true, "nothing-starts", false),
        (alive, false, "nothing-starts", false),
    ] {
        let mut app = connected(setup());
        for second in 0..=10 {
            let t = END - 10 + second;
            let mut sample = waiting(t, 3, 90.0 + second as f64, 90 + second as i64);
            sample.flow.done = read(0.0);
            sample.clients.lacks_listener = true;
            sample.activity.sessions = read(sessions);
            if is_woken {
                send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 1)));
            }
            send(&mut app, t as f64, Message::Sample(Box::new(sample)));
        }
        let said = app.diagnosis(end());
        assert_eq!(
            (said.name, said.detail.contains("wake-ups are sent")),
            (name, names_wake_ups),
            "{sessions:?}"
        );
    }
}

#[test]
fn a_job_kills_no_worker_that_outlived_its_runs() {
    for (previous, started_s, words) in [
        (Some("old"), 50, "lease is too short"),
        (Some("other"), 5000, "lease is too short"),
        (Some("crashed"), 5000, "may kill its worker"),
        (None, 5000, "lease is probably too short"),
        (None, 500, "may kill its worker"),
    ] {
        let mut sample = with_lease(waiting(END, 0, 0.0, 1), RunClues::default());
        let previous_holder = previous.map(str::to_owned);
        let job = Repeater {
            id: "1".into(),
            lost_runs: 2,
            age_s: Some(4000.0),
            previous_holder,
            ..Repeater::default()
        };
        sample.activity.repeats = read(Repeats { jobs: 1, worst: vec![job] });
        sample.library_workers =
            read(vec![LibraryWorker { started_at: Some(ago(started_s)), ..worker("other", 5) }]);
        let said = verdict(&sample);
        assert!(said.detail.contains(words), "{previous:?}: {said:?}");
    }
}

#[test]
fn jobs_that_were_left_behind_say_that_no_worker_serves_them() {
    for (served, headline) in
        [("reports", "no worker serves these jobs"), ("mail", "jobs were left behind")]
    {
        let mut sample = waiting(END, 1, 900.0, 1);
        sample.activity.line = Some(Line {
            overtaken: vec![OvertakenJob { id: "1".into(), due: ago(900) }],
            ..Line::default()
        });
        sample.library_workers =
            read(vec![LibraryWorker { queues: Some(vec![served.to_owned()]), ..worker("w", 5) }]);
        let said = verdict(&sample);
        assert_eq!((said.level, said.headline.as_str()), (Level::Warn, headline));
    }
}

#[test]
fn a_worker_that_misses_its_heartbeats_is_not_called_alive() {
    let mut sample = with_lease(waiting(END, 100, 160.0, 170), RunClues::default());
    sample.ways.rescue =
        Some(toml::from_str("by = 'maintenance'\nafter = 300\nheartbeat = true\nbeats = 5").unwrap());
    sample.leases = sample
        .leases
        .map(|all| vec![Lease { since: Some(ago(170)), expires: Some(ago(-130)), ..all[0].clone() }]);
    sample.library_workers = read(vec![worker("old", 170)]);
    sample.activity.sessions = read(WorkerSessions::default());
    let said = verdict(&sample);
    assert_eq!(said.headline, "probably no worker");
    assert!(said.detail.starts_with("old has sent no heartbeat for 2m50s"), "{said:?}");
    assert!(said.detail.contains("start the workers"), "{said:?}");

    let mut app = connected(setup());
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    update(&mut app, Msg::Key(Key::Char('4')), end());
    assert_shows(&app, (80, 24), &["0 alive · 1 missing", "silent 2m50s"]);
}

#[test]
fn no_worker_alive_cites_no_crash_that_the_jobs_have_outlived() {
    let crashed = LibraryWorker { dead_after_s: 30.0, ..worker("crashed", 240) };
    let mut before = waiting(END - 1, 0, 0.0, 70);
    before.library_workers = read(vec![crashed.clone(), worker("last", 2)]);
    let mut after = waiting(END, 3, 70.0, 70);
    after.library_workers = read(vec![crashed]);
    let fresh = verdict(&after);
    assert!(fresh.name == "no-worker" && !fresh.detail.contains("crashed"), "{fresh:?}");

    let mut app = connected(setup());
    send(&mut app, END as f64 - 1.0, Message::Sample(Box::new(before)));
    send(&mut app, END as f64, Message::Sample(Box::new(after)));
    assert_shows(&app, (120, 36), &["no worker alive", "last left"]);
}

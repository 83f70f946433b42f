//! The Wake-ups screen under load.

use chrono::TimeDelta;
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, screenshot};

use super::fixtures::*;

pub fn rows(app: &App, size: (u16, u16), now: Now) -> Vec<String> {
    let mut app = app.clone();
    update(&mut app, Msg::Resize(size.0, size.1), now);
    let buf = screenshot::screen(&mut app, size, now, &Theme::load("dark").unwrap());
    (0..size.1).map(|y| (0..size.0).map(|x| buf[(x, y)].symbol()).collect()).collect()
}

pub fn row<'a>(rows: &'a [String], part: &str) -> &'a str {
    rows.iter().find(|row| row.contains(part)).unwrap_or_else(|| panic!("no {part}:\n{}", rows.join("\n")))
}

/// Job 7 is committed with others, and waits while its worker is busy. More commits and wake-ups follow meanwhile.
fn under_load() -> App {
    let mut app = calm();
    let claimed = |jobs, id: &str, waited_ms| {
        let (id, job_type) = (id.to_owned(), "mail".to_owned());
        Step::Claimed {
            jobs,
            id,
            job_type,
            ms: 1.0,
            reason: ScanReason::Notify,
            waited_ms: Some(waited_ms),
        }
    };
    let done = |jobs, id: Option<&str>, left| Step::Finished {
        jobs,
        id: id.map(str::to_owned),
        how: "done".into(),
        left,
    };
    let commit = |jobs| Step::Committed { jobs, wakeups: 1 };
    let worker = vec![
        (2, Step::Heard(1)),
        (20, claimed(3, "4", 19.0)),
        (302, Step::Heard(1)),
        (480, done(1, None, 2)),
        (500, claimed(1, "7", 499.0)),
        (602, Step::Heard(1)),
        (750, done(2, Some("7"), 1)),
    ];
    let start = app.server_now(now_at(END as f64)) - TimeDelta::seconds(8);
    let producer = vec![(0, commit(12)), (300, commit(5)), (600, commit(9))];
    for (who, steps) in [(Who::Producer, producer), (Who::Worker("mail-worker-3".into()), worker)] {
        let timed = |(ms, step)| TimedStep { at: start + TimeDelta::milliseconds(ms), step };
        let moments = steps.into_iter().map(timed).collect();
        send(&mut app, END as f64, Message::Moments(Moments { queue: "jobs".into(), who, moments }));
    }
    press(&mut app, Key::Char('6'));
    app
}

#[test]
fn under_load_the_followed_job_begins_at_its_own_commit_and_its_times_add_up() {
    let shown = rows(&under_load(), (80, 24), now_at(END as f64));
    assert!(row(&shown, "COMMIT of job 7 and 11 more").contains(" 0.0 ms "));
    assert!(row(&shown, "claims job 7 (mail)").contains(" 500 ms "));
    assert!(row(&shown, "job 7 done: waited 500 ms + ran 250 ms").contains(" 750 ms "));
}

#[test]
fn a_commit_is_one_mark_whatever_its_size_and_a_workers_bar_is_as_high_as_its_load() {
    let shown = rows(&under_load(), (109, 24), now_at(END as f64));
    assert!(row(&shown, "│ commits ").contains("·◆··◆··◆·"), "{shown:#?}");
    let bars = row(&shown, "│ mail-worker-3 ");
    assert!(bars.contains("▆▆▆") && bars.contains("▂▂▂") && !bars.contains('█'), "{bars}");
}

/// A library's queue, on which wake-ups come at these milliseconds of the last seconds.
fn heard_at(times_ms: &[u64]) -> App {
    let mut app = connected(setup());
    let mut sample = quiet(END - 6);
    sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
    send(&mut app, END as f64 - 6.0, Message::Sample(Box::new(sample)));
    for ms in times_ms {
        send(&mut app, END as f64 - 6.0 + *ms as f64 / 1e3, Message::Wake(Wake::new("pgwake_work", 1)));
    }
    press(&mut app, Key::Char('6'));
    app
}

#[test]
fn where_no_worker_reports_each_wake_up_stands_at_its_time() {
    let shown = rows(&heard_at(&[150, 350, 850, 860]), (80, 24), now_at(END as f64 - 3.0));
    assert!(row(&shown, "│ last ").contains("·↓·↓····2·"), "{shown:#?}");
}

#[test]
fn each_listener_has_a_row_with_its_reconnects_which_are_one_event() {
    let mut app = connected(setup());
    let mut reconnects = Vec::new();
    for second in END - 60..=END {
        let mut sample = quiet(second);
        let at = sample.taken_at;
        sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
        if second > END - 60 && (END - second).is_multiple_of(15) {
            let worker = "app on web-1".to_owned();
            reconnects.push(Reconnected {
                worker,
                at,
                seen: true,
                listens: true,
                ..Reconnected::default()
            });
        }
        sample.clients.reconnects.clone_from(&reconnects);
        sample.clients.listeners =
            vec![ConnectedClient { worker: "app on web-1".to_owned(), sessions: 2, since: at }];
        let left_at = quiet(END - 30).taken_at;
        let left = Departure {
            worker: "app on web-2".to_owned(),
            at: left_at,
            listened: true,
            ..Departure::default()
        };
        sample.clients.departures = Vec::from_iter((at >= left_at).then_some(left));
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    press(&mut app, Key::Char('6'));
    let shown = rows(&app, (120, 36), end());
    let words = |name| Vec::from_iter(row(&shown, name).split_whitespace().map(str::to_owned));
    assert_eq!(words("app on web-1")[4..7], ["2", "sessions", "4"], "{shown:#?}");
    assert_eq!(row(&shown, "app on web-1").matches('╻').count(), 4, "{shown:#?}");
    assert_eq!(words("app on web-2")[4..9], ["▲", "left", "30s", "ago", "0"], "{shown:#?}");
    assert!(row(&shown, "app on web-2").contains("━    "), "{shown:#?}");

    press(&mut app, Key::Char('7'));
    let events = rows(&app, (120, 36), end()).concat();
    assert!(events.matches("reconnected").count() == 1 && events.contains("(4 times)"), "{events}");
}

#[test]
fn wake_ups_that_were_read_late_get_no_time() {
    let mut app = heard_at(&[150, 350, 850]);
    app.time_wake_ups_from(now_at(END as f64 - 5.5));
    let shown = rows(&app, (80, 24), now_at(END as f64 - 3.0));
    assert_eq!(row(&shown, "│ last ").matches('↓').count(), 1, "{shown:#?}");
}

#[test]
fn another_programs_listener_has_no_row() {
    let mut app = connected(setup());
    let mut sample = quiet(END);
    sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
    let listener = |application: &str, channel: &str| pgwake::model::Session {
        application: application.to_owned(),
        query: Some(format!("LISTEN \"{channel}\"")),
        marks: vec![pgwake::model::SessionMark::ProbableListener],
        ..Default::default()
    };
    let sessions = vec![listener("PostgREST", "pgrst"), listener("mailer", "pgwake_work")];
    sample.sessions = Reading::exact(sessions, sample.taken_at);
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    press(&mut app, Key::Char('6'));
    let shown = rows(&app, (120, 36), end()).concat();
    assert!(shown.contains("mailer") && !shown.contains("PostgREST"), "{shown}");
}

/// Wake-ups after ten seconds of such samples. No worker reports, and the channel is only a default.
fn unheard(sample: impl Fn(u64) -> Sample) -> Vec<String> {
    let (mut app, mut server) = (connected(setup()), server());
    server.queues[0].is_channel_assumed = true;
    send(&mut app, 0.3, Message::Link(Link::Up(Box::new(server))));
    for second in END - 10..=END {
        let mut sample = sample(second);
        sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    press(&mut app, Key::Char('6'));
    rows(&app, (120, 36), end())
}

#[test]
fn a_wait_is_bounded_and_workers_poll_only_if_jobs_are_seen_to_be_claimed() {
    let idle = unheard(quiet);
    assert!(row(&idle, "Wait of a new job").contains(" —  no job is seen"), "{idle:#?}");
    assert!(!idle.concat().contains("poll") && !idle.concat().contains("0ms"), "{idle:#?}");

    let unclaimed = unheard(|second| {
        let mut sample = quiet(second);
        sample.counts.ready = Reading::exact(1, sample.taken_at);
        sample.vitals.oldest_ready = Reading::exact(Some((second + 12 - END) as f64), sample.taken_at);
        sample
    });
    assert!(row(&unclaimed, "Wait of a new job").contains(" ≥12s "), "{unclaimed:#?}");

    let worked = unheard(|second| {
        let mut sample = quiet(second);
        sample.flow.arrived = Reading::exact(2.0, sample.taken_at);
        sample.flow.done = Reading::exact(2.0, sample.taken_at);
        sample
    });
    assert!(row(&worked, "Wait of a new job").contains(" under 1s "), "{worked:#?}");
    row(&worked, "so the workers probably poll");
}

#[test]
fn pgwakes_own_workers_count_as_listening_by_their_reports() {
    let mut app = connected(setup());
    send(&mut app, END as f64, Message::Sample(Box::new(flowing(END, 3.0, 3.0, 0))));
    press(&mut app, Key::Char('6'));
    let shown = rows(&app, (120, 36), end());
    let names = shown.iter().position(|line| line.contains("workers listening")).unwrap();
    assert!(shown[names + 1].contains(" 2 alive "), "{shown:#?}");
}

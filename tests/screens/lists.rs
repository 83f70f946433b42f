//! Lists hold still, show what's sick, and have only the columns that the table can fill.

use pgwake::model::*;
use pgwake::tui::state::{App, Setup, WorkerSetup};
use pgwake::tui::{Theme, screenshot};

use super::fixtures::*;
use super::view::{assert_shows, keys, rows, text};

const SMALL: (u16, u16) = (80, 24);
const LARGE: (u16, u16) = (200, 60);

fn type_name(n: u64) -> String {
    format!("type-{n:02}")
}

fn job(second: u64, n: u64, holder: &str, held_s: i64) -> Lease {
    Lease { job_type: type_name(n), ..lease(second, second * 100 + n, holder, held_s, 3_600 - n as i64) }
}

/// A library without heartbeats. Each of its 60 types does 2 jobs a second, which take up to 12 s.
fn library(second: u64, leases: Vec<Lease>) -> Sample {
    let mut s = quiet(second);
    s.ways.is_foreign = true;
    s.workers = Reading::unknown(Trouble::NotApplicable("its workers don't report".into()));
    let outcomes = Outcomes {
        just_now: Tally { succeeded: 20, failed: 0 },
        last_minute: Tally { succeeded: 120, failed: 0 },
        last_success_s: Some(0.1),
        ..Outcomes::default()
    };
    let types = (0..60).map(|n| TypeOutcomes {
        job_type: type_name(n),
        outcomes: outcomes.clone(),
        runs: 120,
        longest_run_s: Some(12.0),
        longest_wait_s: Some(0.1),
    });
    let attempts = Attempts {
        has_successes: true,
        is_whole: true,
        types: types.collect(),
        all: outcomes,
        ..Attempts::default()
    };
    s.activity.attempts = Reading::exact(attempts, s.taken_at);
    hold(&mut s, leases, &[]);
    s
}

/// Sends the sample, and counts by type that change every second.
fn show(app: &mut App, second: u64, sample: Sample) {
    let names: Vec<String> = (0..60).map(type_name).collect();
    let counts: Vec<_> =
        (1..).zip(&names).map(|(n, name)| (name.as_str(), n * second % 97, Some(0.1))).collect();
    let mut backlog = no_backlog(second);
    backlog.ready = looked(second, false, &counts);
    backlog.running = looked(second, false, &counts);
    send_counts(app, second as f64, backlog);
    send(app, second as f64, Message::Sample(Box::new(sample)));
}

fn watching(sample: Sample) -> App {
    let mut app = connected(setup());
    show(&mut app, END, sample);
    app
}

/// The words of the last row that has `part`.
#[track_caller]
fn row_with(app: &App, part: &str) -> String {
    let row = rows(app, SMALL).into_iter().rfind(|row| row.starts_with('│') && row.contains(part));
    row.unwrap_or_else(|| panic!("no {part}\n{}", text(app, SMALL)))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn among_60_types_and_40_holders_the_sick_are_on_top_and_the_rest_hold_still() {
    let mut app = connected(setup());
    for second in END - 6..=END {
        // Each worker is idle in every other sample.
        let busy = (0..39).filter(|n| (n + second) % 2 == 0);
        let mut leases: Vec<_> = busy.map(|n| job(second, n, &format!("pool-{n:02}"), 0)).collect();
        leases.push(job(END, 57, "pool-39", 720));
        let mut sample = library(second, leases);
        sample.counts.ready = Reading::exact(9, sample.taken_at);
        show(&mut app, second, sample);
        if second == END - 6 {
            continue;
        }
        let types: Vec<_> = app.types().iter().map(|line| line.job_type.clone()).collect();
        assert_eq!(types, [57].into_iter().chain(0..57).chain(58..60).map(type_name).collect::<Vec<_>>());
        let names = |app: &App| app.workers().iter().map(|line| line.name.clone()).collect::<Vec<_>>();
        let pools = |all: Vec<u64>| all.iter().map(|n| format!("pool-{n:02}")).collect::<Vec<_>>();
        assert_eq!(names(&app), pools([39].into_iter().chain(0..39).collect()));
        keys(&mut app, "4");
        assert_eq!(names(&app), pools([39].into_iter().chain(0..39).collect()));
        keys(&mut app, "1");
    }
    assert_shows(&app, SMALL, &["▲ type-57", "▲ pool-39"]);
    keys(&mut app, "4");
    assert!(row_with(&app, "▲ pool-39").contains("▲ pool-39 seen 12m ago 1 12m00s"));
    keys(&mut app, "3");
    assert!(row_with(&app, "▶▲").contains("pool-39"));
    assert!(!row_with(&app, "pool-0").contains('▲'));
}

#[test]
fn an_idle_holder_leaves_after_a_quarter_of_an_hour() {
    let mut app = watching(library(END, vec![job(END, 1, "pool-1", 0)]));
    keys(&mut app, "4");
    for (later, listed) in [(890, 1), (910, 0)] {
        show(&mut app, END + later, library(END + later, Vec::new()));
        assert_eq!(app.workers().len(), listed);
    }
}

#[test]
fn a_renewal_moves_no_lease() {
    let mut app = connected(setup());
    for left in [10, 30] {
        show(&mut app, END, library(END, vec![lease(END, 1, "w", 5, left), lease(END, 2, "w", 4, 20)]));
        assert_eq!(app.leases()[0].id, "1");
    }
}

#[test]
fn a_bad_deploy_shows_in_the_row_of_its_type() {
    let mut app = connected(setup());
    for second in (END - 80..=END).step_by(5) {
        let mut sample = library(second, Vec::new());
        let mut attempts = sample.activity.attempts.value().unwrap().clone();
        if second > END - 40 {
            attempts.types[1].outcomes.just_now = Tally { succeeded: 0, failed: 9 };
        }
        sample.activity.attempts = Reading::exact(attempts, sample.taken_at);
        show(&mut app, second, sample);
    }
    keys(&mut app, "2");
    let theme = Theme::load("dark").unwrap();
    let (buf, shown) = (super::view::buffer(&app, &theme, (130, 30)), rows(&app, (130, 30)));
    let has_red_bars = |name: &str| {
        let y = shown.iter().position(|row| row.contains(name)).unwrap() as u16;
        let is_red = |x| Some(buf[(x, y)].fg) == theme.style(pgwake::tui::Role::Failed).fg;
        assert!(shown[usize::from(y)].contains('▆'), "{}", shown[usize::from(y)]);
        (0..130).any(|x| is_red(x) && "▂▃▄▅▆".contains(buf[(x, y)].symbol()))
    };
    assert!(has_red_bars("type-01") && !has_red_bars("type-00"));
}

#[test]
fn a_table_without_workers_gets_no_invented_one_and_no_empty_columns() {
    let mut lease = Lease { since: None, ..job(END, 1, "a worker of mail", 0) };
    lease.run.first_seen = Some(quiet(END).taken_at);
    let mut sample = library(END, vec![lease]);
    sample.activity.attempts = Reading::default();
    sample.ways.unrecorded.times = true;
    let mut app = watching(sample);
    for screen in ["1", "2", "3", "4"] {
        keys(&mut app, screen);
        let shown = text(&app, LARGE);
        for absent in
            ["a worker of", "heartbeat", "backend", "claims ok", "run time", "done/s  fail/s", "≥0"]
        {
            assert!(!shown.contains(absent), "{absent}\n{shown}");
        }
    }
    assert_shows(&app, SMALL, &["(mail workers)", "the table names no workers"]);
}

#[test]
fn a_long_name_takes_the_room_that_other_columns_leave() {
    let name = "billing-worker-7d9f8b6c5d-x2k4p.eu-central-1.internal:4711";
    let mut app = watching(library(END, vec![job(END, 1, name, 0)]));
    for screen in ["3", "4"] {
        keys(&mut app, screen);
        assert_shows(&app, (120, 36), &[name]);
    }
}

#[test]
fn a_release_says_how_long_the_job_is_held_and_what_is_usual() {
    let mut app = watching(library(END, vec![job(END, 1, "pool-1", 720)]));
    let preview = preview(asked(&keys(&mut app, "3r")), "the job", None, 1);
    send(&mut app, END as f64, Message::Action(ActionEvent::Preview(Box::new(preview))));
    assert_shows(&app, SMALL, &["Held for 12m00s, usually up to 12.0s"]);
}

#[test]
fn a_time_has_its_day_as_soon_as_midnight_has_passed() {
    let mut app = empty();
    let at = |text: &str| text.parse::<chrono::DateTime<chrono::Utc>>().unwrap();
    let now = at("2026-03-10T00:05:00Z");
    assert_eq!(app.dated_clock(at("2026-03-10T00:01:00Z"), now), "00:01:00");
    assert_eq!(app.dated_clock(at("2026-03-09T23:59:00Z"), now), "Mar 9 23:59:00");
    assert_eq!(app.short_clock(at("2026-03-11T03:00:00Z"), now), "Mar 11 03:00");
    assert_eq!(app.short_clock(at("2025-03-10T03:00:00Z"), now), "2025-03-10 03:00");
    send(&mut app, END as f64, Message::Note(Note { warn: true, text: "can't record".into() }));
    keys(&mut app, "7");
    let tomorrow = Now { wall: end().wall + chrono::TimeDelta::days(1), ..end() };
    let screen = screenshot::screen(&mut app, SMALL, tomorrow, &Theme::load("dark").unwrap());
    let shown: String = screen.content().iter().map(|cell| cell.symbol()).collect();
    assert!(shown.contains(&app.events()[0].wall.format("%b %-d %H:%M:%S").to_string()), "{shown}");
}

#[test]
fn the_sort_key_goes_through_the_columns_on_the_screen_and_no_others() {
    let mut app = empty();
    show(&mut app, END, library(END, Vec::new()));
    screenshot::screen(&mut app, SMALL, end(), &Theme::load("dark").unwrap());
    for head in ["type", "ready"] {
        keys(&mut app, "s");
        assert_shows(&app, SMALL, &[&format!("sorted by {head}")]);
    }
    keys(&mut app, "s");
    assert_shows(&app, SMALL, &["default order"]);
}

#[test]
fn a_producer_is_no_live_worker_names_are_whole_and_internal_types_come_last() {
    let long = "send-order-confirmation-email";
    let mut sample = library(END, vec![job(END, 1, &format!("a worker of {long}"), 1)]);
    let process = |name: &str, role: Option<&str>| LibraryWorker {
        name: name.to_owned(),
        host: None,
        pid: None,
        started_at: None,
        seen_at: sample.taken_at,
        dead_after_s: 900.0,
        queues: None,
        role: role.map(str::to_owned),
    };
    let processes = vec![process("api", Some("no worker")), process("runner", None)];
    sample.library_workers = Reading::exact(processes, sample.taken_at);
    let mut backlog = no_backlog(END);
    backlog.ready = looked(END, false, &[("__pgboss__send-it", 1, Some(0.1)), (long, 1, Some(0.1))]);
    let mut app = empty();
    send_counts(&mut app, END as f64, backlog);
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    assert_eq!(app.types().last().unwrap().job_type, "__pgboss__send-it");
    assert!(!text(&app, SMALL).contains(" api "), "a producer holds no lease");
    keys(&mut app, "4");
    for size in [(100, 24), (140, 42)] {
        assert_shows(&app, size, &["1 alive", "no worker", &format!("({long} workers)")]);
        assert_eq!(
            rows(&app, size).iter().filter(|row| row.contains("runner") && row.contains("● alive")).count(),
            1
        );
        assert!(rows(&app, size).iter().all(|row| !row.contains(" api ") || !row.contains("● alive")));
    }
}

#[test]
fn a_narrow_demo_offers_the_worker_and_the_release() {
    let worker = WorkerSetup::Available { handler: "simulate".into() };
    let mut app = connected(Setup { worker, faults: Fault::ALL.to_vec(), ..setup() });
    show(&mut app, END, quiet(END));
    assert_shows(&app, SMALL, &["r release  w drain", "F break it"]);
}

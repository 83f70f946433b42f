//! The page of the leases, workers and sessions.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, Screen, update};

use super::fixtures::*;
use super::view::{assert_shows, keys, rows, text};

const SIZE: (u16, u16) = (120, 36);

fn show(app: &mut App, second: u64, leases: Vec<Lease>) {
    let mut sample = flowing(second, 3.0, 3.0, 0);
    hold(&mut sample, leases, &[]);
    send(app, second as f64, Message::Sample(Box::new(sample)));
}

/// The lines of the three headings, and of the time axis.
fn borders(app: &App) -> Vec<usize> {
    let shown = rows(app, SIZE);
    Vec::from_iter(
        (0..shown.len()).filter(|y| shown[*y].starts_with(['╭', '╰']) || shown[*y].starts_with("├ ")),
    )
}

fn line_with(app: &App, size: (u16, u16), words: &str) -> String {
    let shown = rows(app, size);
    shown.iter().find(|line| line.contains(words)).unwrap_or_else(|| panic!("{words}: {shown:#?}")).clone()
}

#[test]
fn a_section_without_rows_is_one_line_and_no_section_moves_when_jobs_end() {
    for key in ["3", "4", "5"] {
        let mut app = connected(setup());
        show(&mut app, END - 2, Vec::new());
        keys(&mut app, key);
        let [leases, workers, _, _] = borders(&app)[..] else { panic!("{}", text(&app, SIZE)) };
        assert_eq!(workers, leases + 1);
        show(&mut app, END - 1, (0..5).map(|id| lease(END - 1, id, "pod-1", 0, 60)).collect());
        let before = borders(&app);
        show(&mut app, END, Vec::new());
        assert_eq!(borders(&app), before);
    }
}

#[test]
fn tab_goes_round_the_panels_and_an_arrow_leaves_the_page() {
    let mut app = busy();
    keys(&mut app, "3");
    for screen in [Screen::Workers, Screen::Sessions, Screen::Leases, Screen::Workers] {
        press(&mut app, Key::Tab);
        assert_eq!(app.screen(), screen);
    }
    press(&mut app, Key::Left);
    assert_eq!(app.screen(), Screen::Jobs);
}

#[test]
fn a_session_that_only_listens_has_a_row_only_with_the_focus() {
    let mut app = connected(setup());
    let mut sample = quiet(END);
    let listeners = sessions().into_iter().filter(|session| session.application == "pgwake/listen");
    let own = Vec::from_iter(listeners);
    let other = pgwake::model::Session { pid: 77, application: "shop/listen".into(), ..own[0].clone() };
    sample.sessions = Reading::exact([own, vec![other]].concat(), sample.taken_at);
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    keys(&mut app, "3");
    assert_shows(&app, SIZE, &["1 listens · no session blocks another"]);
    assert!(!text(&app, SIZE).contains("/listen"));
    keys(&mut app, "5");
    assert_shows(&app, SIZE, &["shop/listen"]);
    assert!(!text(&app, SIZE).contains("pgwake/listen"));
}

#[test]
fn a_lease_is_a_bar_from_its_start() {
    let mut app = connected(setup());
    show(&mut app, END, vec![lease(END, 4711, "pod-1", 15, 40), lease(END, 4712, "pod-1", 0, 60)]);
    keys(&mut app, "3");
    let cells = |id| line_with(&app, SIZE, id).matches('━').count();
    // The axis has 30 s in 46 columns.
    assert!((23..=24).contains(&cells("4711")) && cells("4712") == 1, "{}", text(&app, SIZE));
}

/// A library whose workers are dead after 30 s without a heartbeat. Each worker's lease follows its heartbeat.
fn with_heartbeats(second: u64, workers: &[(&str, u64)]) -> Sample {
    let mut sample = flowing(second, 3.0, 3.0, 0);
    sample.ways.is_foreign = true;
    sample.ways.rescue =
        serde_json::from_str(r#"{"by": "nobody", "after": 30, "beats": 3, "heartbeat": true}"#).ok();
    let (mut rows, mut leases) = (Vec::new(), Vec::new());
    for (id, (name, beat)) in (239..).zip(workers) {
        let silent_s = (second - beat) as i64;
        let seen_at = sample.taken_at - chrono::TimeDelta::seconds(silent_s);
        rows.push(LibraryWorker {
            name: (*name).into(),
            seen_at,
            dead_after_s: 30.0,
            ..LibraryWorker::default()
        });
        leases.push(lease(second, id, name, silent_s, 30 - silent_s));
    }
    hold(&mut sample, leases, &[]);
    sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".into()));
    sample.library_workers = Reading::exact(rows, sample.taken_at);
    sample
}

fn lock_table(sample: &mut Sample, seconds: u64) {
    let lock = TableLock {
        pid: Some(22417),
        application: "migrate".into(),
        granted: true,
        mode: "AccessExclusiveLock".into(),
        seconds: Some(seconds as f64),
        ..TableLock::default()
    };
    sample.evidence.table_locks = Reading::exact(vec![lock], sample.taken_at);
}

#[test]
fn a_worker_behind_a_table_lock_is_dead_only_when_its_limit_has_passed_again() {
    for (unlocked_s, is_dead) in [(0, false), (25, false), (40, true)] {
        let mut app = connected(setup());
        let (locked, unlocked) = (END - 200, END - unlocked_s);
        for second in locked..=END {
            let mut sample = with_heartbeats(second, &[("w1", locked - 2)]);
            if second <= unlocked {
                lock_table(&mut sample, second - locked);
            }
            send(&mut app, second as f64, Message::Sample(Box::new(sample)));
        }
        let offers_release = rows(&app, SIZE)[2].contains("r release");
        keys(&mut app, "4");
        let shown = text(&app, SIZE);
        assert_eq!(
            (shown.contains("silent 3m"), offers_release),
            (is_dead, is_dead),
            "{unlocked_s}: {shown}"
        );
        assert_eq!(shown.contains("waits for pid 22417"), unlocked_s == 0, "{shown}");
    }
}

#[test]
fn a_worker_that_was_dead_before_the_lock_stays_dead() {
    let mut app = connected(setup());
    let mut sample = with_heartbeats(END, &[("w1", END - 200), ("w2", END - 101)]);
    lock_table(&mut sample, 100);
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    keys(&mut app, "4");
    assert!(line_with(&app, SIZE, "✖ w1 ").contains("silent 3m"), "{}", text(&app, SIZE));
    assert!(line_with(&app, SIZE, "waits for pid 22417").contains(" w2 "));
}

#[test]
fn opened_late_on_a_locked_table_the_lock_is_a_band_from_its_start() {
    let mut app = connected(setup());
    let mut sample = Sample::empty("jobs", quiet(END).taken_at);
    sample.counts.ready = Reading::unknown(Trouble::Locked);
    lock_table(&mut sample, 540);
    update(&mut app, Msg::Event(Box::new(Message::Sample(Box::new(sample)))), now_at(END as f64));
    for figure in ["│ Queue", "│ Oldest ready", "│ Leases", "│ Claims"] {
        // Nine of the ten minutes that 63 columns show.
        let cells = line_with(&app, SIZE, figure).matches('░').count();
        assert!((56..=58).contains(&cells), "{}", text(&app, SIZE));
    }
}

#[test]
fn a_worker_that_has_left_stays_for_the_rest_of_the_incident() {
    let mut app = connected(setup());
    let left = END - 280;
    send(
        &mut app,
        left as f64 - 1.0,
        Message::Sample(Box::new(with_heartbeats(left - 1, &[("w1", left - 1)]))),
    );
    let last = left + 900;
    for second in (left..=last).step_by(2) {
        let mut sample = with_heartbeats(second, &[]);
        sample.counts.ready = Reading::exact(second - left + 1, sample.taken_at);
        sample.vitals.oldest_ready = Reading::exact(Some((second - left) as f64), sample.taken_at);
        sample.flow.done = Reading::exact(0.0, sample.taken_at);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
    }
    update(&mut app, Msg::Key(Key::Char('4')), now_at(last as f64));
    let screen =
        pgwake::tui::screenshot::screen(&mut app, SIZE, now_at(last as f64), &super::pictures::dark());
    let shown: String = screen.content().iter().map(|cell| cell.symbol()).collect();
    assert!(shown.contains("left 15m ago"), "{shown}");
}

/// A frame shows job 1508. A sample replaces it before the key arrives.
fn overtaken_by_a_sample() -> App {
    let mut app = connected(setup());
    show(&mut app, END - 1, vec![lease(END - 1, 1508, "pod-1", 0, 60)]);
    keys(&mut app, "3");
    pgwake::tui::screenshot::screen(&mut app, SIZE, end(), &super::pictures::dark());
    show(&mut app, END, vec![lease(END, 1523, "pod-1", 0, 60)]);
    app
}

#[test]
fn a_key_acts_on_the_row_that_was_on_the_screen() {
    let opened = update(&mut overtaken_by_a_sample(), Msg::Key(Key::Enter), end());
    assert!(matches!(&opened[..], [Intent::Job { id, .. }] if id == "1508"), "{opened:?}");
    assert_eq!(keys(&mut overtaken_by_a_sample(), "r"), [], "it releases no other job instead");
}

#[test]
fn spare_lines_go_to_the_details_while_no_worker_has_anything_to_draw() {
    let lines_of_workers = |has_jobs: bool| {
        let mut app = connected(setup());
        for second in END - 5..=END {
            let leases = has_jobs.then(|| lease(second, second, "mail-worker-3", 0, 60));
            show(&mut app, second, Vec::from_iter(leases));
        }
        keys(&mut app, "4");
        let borders = borders(&app);
        borders[2] - borders[1] - 1
    };
    // The column heads and two workers.
    assert_eq!(lines_of_workers(false), 3);
    assert!(lines_of_workers(true) > 12);
}

//! The text of the header lines and of the overview.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::fixtures::*;

fn rows(app: &App, width: u16, at: f64) -> Vec<String> {
    let mut app = app.clone();
    update(&mut app, Msg::Resize(width, 36), now_at(at));
    let mut terminal = Terminal::new(TestBackend::new(width, 36)).unwrap();
    terminal.draw(|frame| draw(frame, &app, now_at(at), &Theme::load("dark").unwrap())).unwrap();
    let buf = terminal.backend().buffer();
    (0..36).map(|y| (0..width).map(|x| buf[(x, y)].symbol()).collect()).collect()
}

/// A queue whose first jobs another session has locked.
fn locked() -> App {
    let mut app = connected(setup());
    let mut s = quiet(END);
    s.counts.ready = Reading::exact(40, s.taken_at);
    s.vitals.oldest_ready = Reading::exact(Some(90.0), s.taken_at);
    s.workers = Reading::exact(vec![worker_row("w-1", END, 1)], s.taken_at);
    let by = RowLocker { pid: Some(4711), seconds: Some(90.0), rows: 20, ..RowLocker::default() };
    s.evidence.locked_rows = Reading::exact(LockedRows { seen: 20, by: vec![by] }, s.taken_at);
    send(&mut app, END as f64, Message::Sample(Box::new(s)));
    app
}

#[test]
fn a_problem_marks_the_tab_that_fixes_it_and_shows_the_keys() {
    let mut app = locked();
    let shown = rows(&app, 120, END as f64);
    assert!(shown[1].contains("5 Sessions ▲") && !shown[1].contains("Events ▲"), "{}", shown[1]);
    assert!(shown[2].starts_with("▶▲ ready rows are locked "), "{}", shown[2]);
    assert!(shown[2].ends_with("[5] sessions "), "{}", shown[2]);
    press(&mut app, Key::Char('5'));
    let there = rows(&app, 120, END as f64);
    assert!(there[2].ends_with("K end session "), "{}", there[2]);
    // The narrowest terminal has all tabs.
    let narrow = &rows(&locked(), 60, END as f64)[1];
    assert!(narrow.contains("2 Jobs▲ 3 Leases 4 Work 5 Sessions▲ 6 Wake  7 Log"), "{narrow}");
}

#[test]
fn healthy_is_one_line_and_its_evidence_is_one_key_away() {
    let mut app = calm();
    let shown = rows(&app, 80, END as f64);
    assert!(shown[2].starts_with(" ✔ healthy  3.0/s in · 3.0/s done · oldest 0s "), "{}", shown[2]);
    assert!(shown[2].ends_with("i explain ") && shown[3].trim().is_empty(), "{}", shown[3]);
    assert!(!shown.concat().contains("none stuck"));
    press(&mut app, Key::Char('i'));
    assert!(rows(&app, 80, END as f64).concat().contains("none stuck"));
}

#[test]
fn the_wake_up_timeline_ends_when_the_connection_is_lost() {
    let mut app = calm();
    press(&mut app, Key::Char('6'));
    let lane = |app: &App, at: f64| {
        let shown = rows(app, 120, at);
        let row = shown.iter().find(|row| row.contains("│ wake-ups ")).unwrap().clone();
        row.chars().filter(|c| *c == '·').count()
    };
    assert!(lane(&app, END as f64) > 80);
    let loss = ErrorDetails { sqlstate: None, message: "the server closed the connection".into() };
    send(&mut app, END as f64 + 0.1, Message::Link(Link::Down(loss)));
    assert!(lane(&app, END as f64 + 8.0) < 50, "nothing is known of the time since then");
}

#[test]
fn a_vital_sign_beyond_its_limit_is_never_healthy() {
    let mut app = connected(setup());
    let mut s = flowing(END, 3.0, 3.0, 0);
    s.vitals.claim_success = Reading::exact(Some(0.589), s.taken_at);
    send(&mut app, END as f64, Message::Sample(Box::new(s)));
    let shown = rows(&app, 120, END as f64);
    assert!(shown[2].starts_with("▶▲ claims return no jobs"), "{}", shown[2]);
    assert!(shown.concat().contains("▲ 58.9% ok"), "{shown:?}");
}

#[test]
fn no_worker_is_marked_dead_while_disconnected() {
    let mut app = lost();
    press(&mut app, Key::Char('6'));
    let shown = rows(&app, 120, END as f64 + 60.0).join("\n");
    assert!(shown.contains("mail-worker-3") && !shown.contains("✖✖"), "{shown}");
}

#[test]
fn a_count_that_is_old_or_stopped_at_its_limit_says_so() {
    let mut app = connected(setup());
    let mut shown = |second: u64, ready: Reading<u64>| {
        let mut s = quiet(second);
        s.counts.ready = ready;
        send(&mut app, second as f64, Message::Sample(Box::new(s)));
        rows(&app, 120, second as f64).join("\n")
    };
    let last = Reading::at_least(10_000, quiet(1).taken_at);
    assert!(shown(1, last.clone()).contains(" ≥10k ready"));
    let old = shown(15, Reading::unknown(Trouble::TimedOut).or_last(&last));
    assert!(old.contains(" ≥10k ready") && old.contains(" 14s old, timed out"), "{old}");
}

#[test]
fn a_type_without_jobs_stays_in_the_list_for_ten_minutes() {
    let mut app = connected(setup());
    let with = |groups, second| Message::Sample(Box::new(Sample { groups, ..quiet(second) }));
    send(&mut app, END as f64, with(some_backlog(END).groups(), END));
    let mut ready_after = |seconds: u64| {
        send(&mut app, (END + seconds) as f64, with(no_backlog(END + seconds).groups(), END + seconds));
        app.types().iter().find(|line| line.job_type == "search.index").map(|line| line.jobs[0])
    };
    assert_eq!([ready_after(5), ready_after(590), ready_after(610)], [Some(None), Some(None), None]);
}

#[test]
fn leases_that_rest_show_their_age_and_do_not_grow_longer_meanwhile() {
    let (mut app, mut s) = (connected(setup()), quiet(10));
    let read_at = s.taken_at - chrono::TimeDelta::seconds(4);
    let since = Some(read_at - chrono::TimeDelta::milliseconds(300));
    let lease = Lease { id: "7".to_owned(), holder: "w1".to_owned(), since, ..Lease::default() };
    let holder = Holder { name: "w1".to_owned(), held: 1, oldest_since: since, ..Holder::default() };
    s.counts.running = Reading::exact(1, read_at);
    s.leases = Reading::exact(vec![lease], read_at);
    s.holders = Reading::exact(vec![holder], read_at);
    send(&mut app, 10.0, Message::Sample(Box::new(s)));
    let screen = rows(&app, 120, 10.0).join("\n");
    assert!(screen.contains("1 held  4s old") && screen.contains(" · 4s old ─"), "{screen}");
    assert!(screen.contains(" 0.3s ") && !screen.contains("4.3s"), "{screen}");
}

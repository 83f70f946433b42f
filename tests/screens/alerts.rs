//! Alerts on the screen: in the log, the headline and the alert list, and their runbooks.

use pgwake::config::keys::{Action, Key};
use pgwake::diagnosis::{FINDINGS, Phase, find};
use pgwake::model::*;
use pgwake::tui::state::dialog::Dialog;
use pgwake::tui::state::playback::Playback;
use pgwake::tui::state::{App, Msg, Screen, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::fixtures::*;

/// The screen at second `t`, as one string.
pub fn text(app: &App, t: f64, width: u16, height: u16) -> String {
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw(frame, app, now_at(t), &Theme::load("dark").unwrap())).unwrap();
    let buf = terminal.backend().buffer();
    let row = |y| (0..width).map(|x| buf[(x, y)].symbol()).collect::<String>() + "\n";
    (0..height).map(row).collect()
}

/// A sample at second `t` whose oldest ready job has waited `oldest` seconds.
fn late(t: u64, oldest: f64) -> Message {
    let mut s = quiet(t);
    s.vitals.oldest_ready = Reading::exact(Some(oldest), s.taken_at);
    Message::Sample(Box::new(s))
}

/// 30 samples. The oldest ready job is late in seconds 2 to 4 only.
fn story() -> Vec<(u64, Message)> {
    let age = |t| if (2..5).contains(&t) { 75.0 } else { 2.0 };
    (1..=30).map(|t| (t, late(t, age(t)))).collect()
}

fn phase(app: &App, name: &str) -> Phase {
    let (at, _) = find(name).unwrap();
    app.queue().unwrap().alerts.all().nth(at).unwrap().1.phase
}

fn told(app: &App) -> Vec<(String, u64)> {
    let lines = app.live().log.newest().filter(|l| l.alert.is_some());
    lines.map(|l| (l.text.clone(), l.at.as_secs())).collect()
}

const TOLD: [(&str, u64); 2] =
    [("jobs: healthy again, after 93.0s", 20), ("jobs: oldest ready job is late", 0)];

fn is_told(app: &App) {
    let told = told(app);
    assert_eq!(told.iter().map(|(t, s)| (t.as_str(), *s)).collect::<Vec<_>>(), TOLD);
}

#[test]
fn an_alert_is_logged_when_it_fires_and_when_it_resolves() {
    let mut app = connected(setup());
    for (t, event) in story() {
        send(&mut app, t as f64, event);
        let firing = matches!(phase(&app, "oldest-ready"), Phase::Firing { .. });
        assert_eq!(firing, (2..20).contains(&t), "at {t}");
        assert_eq!(text(&app, t as f64, 80, 24).contains("▲ 1 problem !"), firing, "at {t}");
    }
    is_told(&app);
}

#[test]
fn a_replay_fires_the_same_alerts_at_the_same_samples_forward_and_back() {
    let events: Vec<Stamped> = story()
        .into_iter()
        .map(|(t, event)| Stamped { mono_ms: t * 1000, wall: now_at(t as f64).wall, event })
        .collect();
    let mut playback = Playback::new(setup(), events);
    let mut app = playback.app();
    let seconds = std::time::Duration::from_secs;
    playback.go(&mut app, seconds(30));
    is_told(&app);
    playback.go(&mut app, seconds(10));
    assert!(phase(&app, "oldest-ready").is_firing());
    assert_eq!(told(&app).len(), 1);
    playback.go(&mut app, seconds(30));
    is_told(&app);
}

#[test]
fn stepping_back_shows_the_alerts_of_that_moment() {
    let mut app = connected(setup());
    for (t, event) in story().into_iter().take(6) {
        send(&mut app, t as f64, event);
    }
    assert!(phase(&app, "oldest-ready").is_firing());
    for _ in 0..5 {
        press(&mut app, Key::Char('['));
    }
    assert_eq!(app.sample().unwrap().taken_at, quiet(1).taken_at);
    assert_eq!(phase(&app, "oldest-ready"), Phase::Ok);
    press(&mut app, Key::Char(' '));
    assert!(phase(&app, "oldest-ready").is_firing());
}

#[test]
fn missing_samples_raise_one_alert_that_resolves_when_they_return() {
    let mut app = connected(setup());
    send(&mut app, 1.0, late(1, 2.0));
    for t in [4.0, 6.0] {
        update(&mut app, Msg::Tick, now_at(t));
        assert_eq!(phase(&app, "numbers-stale"), Phase::Ok, "5 seconds are not too long");
    }
    let asked = update(&mut app, Msg::Tick, now_at(7.0));
    assert_eq!(asked, [Intent::Alarm]);
    assert!(phase(&app, "numbers-stale").is_firing());
    assert_eq!(update(&mut app, Msg::Tick, now_at(8.0)), []);
    press(&mut app, Key::Char('!'));
    assert!(
        text(&app, 9.0, 80, 24)
            .lines()
            .any(|row| row.contains("▲ numbers are stale ") && row.contains(" firing "))
    );
    press(&mut app, Key::PageDown);
    press(&mut app, Key::Enter);
    let shown = text(&app, 9.0, 80, 24);
    assert!(shown.contains("8.0s old") && shown.contains("no sample for 8.0s"), "{shown}");
    assert!(!shown.contains(" ok "), "of an old sample nothing is said to be ok\n{shown}");
    for t in 10..30 {
        send(&mut app, t as f64, late(t, 2.0));
    }
    assert_eq!(phase(&app, "numbers-stale"), Phase::Ok);
}

#[test]
fn enter_on_an_alert_in_the_log_opens_its_runbook_with_the_live_evidence() {
    let mut app = connected(setup());
    send(&mut app, 1.0, late(1, 75.0));
    press(&mut app, Key::Char('7'));
    press(&mut app, Key::Enter);
    assert!(matches!(app.dialog(), Some(Dialog::Runbook { listed: false, .. })));
    let shown = text(&app, 1.0, 120, 50);
    for part in ["Runbook: oldest ready job is late", "firing: 75.0s", "the oldest for 75.0s", "Steps"] {
        assert!(shown.contains(part), "{part}\n{shown}");
    }
    send(&mut app, 2.0, late(2, 90.0));
    assert!(text(&app, 2.0, 120, 50).contains("the oldest for 90.0s"), "it is live");
}

#[test]
fn the_list_opens_a_runbook_whose_keys_work_and_esc_goes_back() {
    let mut app = connected(setup());
    send(&mut app, 1.0, late(1, 75.0));
    update(&mut app, Msg::Key(Key::Char('!')), now_at(1.0));
    let (at, _) = find("oldest-ready").unwrap();
    assert_eq!(app.dialog(), Some(&Dialog::Alerts { at }), "it begins at the one that fires");
    for (width, height) in [(60, 18), (80, 24), (120, 36), (200, 60)] {
        let shown = text(&app, 1.0, width, height);
        assert!(shown.contains("▶ ▲ oldest ready job is late"), "{width}x{height}\n{shown}");
        assert!(shown.contains("75.0s"), "{width}x{height}\n{shown}");
    }
    press(&mut app, Key::Enter);
    press(&mut app, Key::Esc);
    assert_eq!(app.dialog(), Some(&Dialog::Alerts { at }));
    press(&mut app, Key::Enter);
    // Only the keys that the runbook's steps mention work here.
    press(&mut app, Key::Char('5'));
    assert!(matches!(app.dialog(), Some(Dialog::Runbook { .. })));
    press(&mut app, Key::Char('2'));
    assert_eq!((app.dialog(), app.screen()), (None, Screen::Jobs));
}

#[test]
fn an_alert_that_cannot_be_checked_is_unknown_and_says_why() {
    let mut app = no_privilege();
    for key in [Key::Char('!'), Key::Enter] {
        press(&mut app, key);
    }
    let shown = text(&app, END as f64, 120, 60);
    let row = shown.lines().find(|l| l.contains("claims return no jobs")).unwrap();
    assert!(row.contains("? claims") && row.contains("unknown  — no privilege"), "{row}");
    for c in ":runbook claims empty".chars() {
        press(&mut app, if c == ':' { Key::Esc } else { Key::Char(c) });
        if c == ':' {
            press(&mut app, Key::Char(':'));
        }
    }
    press(&mut app, Key::Enter);
    let shown = text(&app, END as f64, 120, 36);
    assert!(shown.contains("unknown, can't be checked: no privilege"), "{shown}");
}

#[test]
fn every_runbook_is_found_in_the_palette_and_can_be_read_to_its_end() {
    for (at, alert) in FINDINGS.iter().enumerate() {
        let mut app = stuck();
        press(&mut app, Key::Char(':'));
        for c in format!("runbook {}", alert.name.replace('-', " ")).chars() {
            press(&mut app, Key::Char(c));
        }
        press(&mut app, Key::Enter);
        assert!(
            matches!(app.dialog(), Some(Dialog::Runbook { alert, .. }) if *alert == at),
            "{}",
            alert.name
        );
        let last = alert.runbook.split_whitespace().next_back().unwrap().trim_end_matches(['`', '.']);
        let mut all = String::new();
        for _ in 0..40 {
            let page = text(&app, END as f64, 60, 18);
            if all.ends_with(&page) {
                break;
            }
            all += &page;
            press(&mut app, Key::Down);
        }
        assert!(all.contains(last), "{}: {last}", alert.name);
        assert!(!all.contains('{'), "{}", alert.name);
        // The steps show their keys as the key table defines them.
        for action in alert.actions().filter(|a| *a != Action::Wake) {
            assert!(all.contains(&app.keys().key_text(action)), "{}: {action:?}", alert.name);
        }
    }
}

#[test]
fn after_a_switchover_the_old_primarys_alert_ends() {
    let mut app = connected(setup());
    let mut seen = |times: std::ops::Range<u64>, read_only: Reading<bool>| {
        for t in times {
            let mut s = quiet(t);
            s.evidence.read_only = read_only.clone();
            send(&mut app, t as f64, Message::Sample(Box::new(s)));
        }
        phase(&app, "read-only")
    };
    assert!(seen(0..20, Reading::exact(true, quiet(0).taken_at)).is_firing());
    assert!(seen(20..40, Reading::unknown(Trouble::TimedOut)).is_firing());
    let standby = Trouble::NotApplicable(Trouble::ONLY_PRIMARY.to_owned());
    assert_eq!(seen(40..60, Reading::unknown(standby)), Phase::Ok);
}

#[test]
fn workers_whose_reports_cannot_be_read_are_not_called_dead() {
    let mut app = connected(setup());
    for t in 0..60 {
        let mut s = quiet(t);
        hold(&mut s, vec![lease(t, 1, "w-1", 5, 60)], &[]);
        s.workers = match t {
            0 => Reading::exact(vec![worker_row("w-1", t, 1)], s.taken_at),
            _ => Reading::unknown(Trouble::TimedOut).or_last(&app.sample().unwrap().workers),
        };
        send(&mut app, t as f64, Message::Sample(Box::new(s)));
    }
    press(&mut app, Key::Char('4'));
    let shown = text(&app, 59.0, 140, 42);
    assert!(shown.contains("timed out") && shown.contains("? "), "{shown}");
    assert!(!shown.contains("dead") && !shown.contains('✖'), "{shown}");
}

#[test]
fn the_list_of_alerts_shows_the_queue_that_has_one() {
    let mut app = connected(setup());
    for t in END - 30..=END {
        send(&mut app, t as f64, late(t, 2.0));
        let mut other = quiet(t);
        other.queue = "outbox".into();
        other.vitals.oldest_ready = Reading::exact(Some(75.0), other.taken_at);
        send(&mut app, t as f64, Message::Sample(Box::new(other)));
    }
    assert_eq!(app.queue().unwrap().name, "jobs");
    press(&mut app, Key::Char('!'));
    assert_eq!(app.queue().unwrap().name, "outbox");
    assert!(text(&app, END as f64, 80, 24).contains("firing"));
}

#[test]
fn a_runbook_describes_its_problem_only_while_the_problem_exists() {
    let mut app = connected(setup());
    let sample = |t, read_only| {
        let Message::Sample(mut sample) = late(t, 0.0) else { unreachable!() };
        sample.evidence.read_only = Reading::exact(read_only, sample.taken_at);
        Message::Sample(sample)
    };
    send(&mut app, 1.0, sample(1, false));
    super::view::keys(&mut app, ":runbook read only\n");
    let problem = "│ default_transaction_read_only is on";
    let shown = text(&app, 1.0, 120, 50);
    assert!(shown.contains("ok: writable") && !shown.contains(problem), "{shown}");
    send(&mut app, 2.0, sample(2, true));
    let shown = text(&app, 2.0, 120, 50);
    assert!(shown.contains(problem), "{shown}");
}

#[test]
fn the_top_line_counts_the_problems_that_the_list_marks() {
    for mut app in [busy(), stuck()] {
        press(&mut app, Key::Char('!'));
        let shown = super::view::rows(&app, (120, 36));
        let marked = shown.iter().filter(|row| {
            ["│ ▶ ▲", "│   ▲", "│ ▶ ✖", "│   ✖"].iter().any(|mark| row.contains(mark))
                && row.contains("firing")
        });
        assert!(shown[0].contains(&format!(" {} problem", marked.count())), "{shown:#?}");
    }
}

//! The server's notification queue: its row, and the sessions that keep it from shrinking.

use pgwake::model::*;
use pgwake::tui::state::App;
use pgwake::tui::state::lists::List;

use super::fixtures::*;
use super::view::{assert_shows, keys, text};

const SMALL: (u16, u16) = (80, 24);

fn in_transaction(pid: i32, seconds: f64) -> Session {
    Session {
        pid,
        application: "nightly-report-for-the-finance-team".to_owned(),
        state: Some("idle in transaction".to_owned()),
        transaction_age: Some(seconds),
        marks: vec![SessionMark::LongTransaction, SessionMark::IdleInTransaction],
        ..Session::default()
    }
}

/// One sample for each share, a second apart.
fn filled(shares: &[f64], sessions: &[Session]) -> App {
    let mut app = connected(setup());
    for (second, share) in (END + 1 - shares.len() as u64..).zip(shares) {
        let mut s = quiet(second);
        s.vitals.queue_usage = Reading::exact(*share, s.taken_at);
        s.sessions = Reading::exact(sessions.to_vec(), s.taken_at);
        send(&mut app, second as f64, Message::Sample(Box::new(s)));
    }
    app
}

fn selected(app: &App) -> Option<&str> {
    app.table(List::Sessions).selection.key().map(|key| key.id.as_str())
}

#[test]
fn it_has_a_row_once_it_has_been_in_use_on_the_axis() {
    for size in [SMALL, (120, 36)] {
        let shown = text(&filled(&[0.0, 0.005, 0.005], &[]), size);
        assert!(!shown.contains("Notify queue") && shown.contains("notify"), "{shown}");
        let shown = text(&filled(&[0.0, 0.05, 0.05, 0.0], &[]), size);
        assert!(shown.contains("Notify queue") && !shown.contains("notify"), "{shown}");
    }
}

#[test]
fn its_row_has_the_limit_as_it_was_set() {
    for (share, limit) in [(0.005, "limit 0.5%"), (0.07, "limit 7%")] {
        let mut setup = setup();
        setup.thresholds.queue_usage_warn = share;
        let mut app = connected(setup);
        for second in END - 3..=END {
            let mut s = quiet(second);
            s.vitals.queue_usage = Reading::exact(0.05, s.taken_at);
            send(&mut app, second as f64, Message::Sample(Box::new(s)));
        }
        assert_shows(&app, (120, 36), &[limit]);
    }
}

#[test]
fn several_sessions_that_fit_are_all_named_and_none_is_selected() {
    for share in [0.05, 0.4] {
        let mut app = filled(&[share; 3], &[in_transaction(11, 900.0), in_transaction(22, 300.0)]);
        assert_shows(&app, SMALL, &["pid 11 or 22 may be a listener"]);
        keys(&mut app, "5");
        assert_eq!(selected(&app), None);
        keys(&mut app, "KK");
        assert_eq!(selected(&app), None);
        assert_shows(&app, SMALL, &["no row is selected"]);
        keys(&mut app, "jK");
        assert_shows(&app, (120, 36), &["It may be the wrong one", "pid 22"]);
    }
}

#[test]
fn a_session_that_was_seen_to_listen_is_selected_although_another_is_older() {
    let mut listener = in_transaction(22, 300.0);
    listener.marks.push(SessionMark::ProbableListener);
    let mut app = filled(&[0.4; 3], &[in_transaction(11, 900.0), listener]);
    assert_shows(&app, SMALL, &["in use: pid 22"]);
    keys(&mut app, "5");
    assert_eq!(selected(&app), Some("22"));
    keys(&mut app, "K");
    assert!(!text(&app, SMALL).contains("wrong one"));
}

#[test]
fn the_only_session_that_fits_is_selected() {
    let mut app = filled(&[0.4; 3], &[in_transaction(11, 900.0)]);
    keys(&mut app, "5");
    assert_eq!(selected(&app), Some("11"));
}

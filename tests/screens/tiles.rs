//! The five tiles, their details, and the layout of the Overview.

use chrono::TimeDelta;
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::lists::List;
use pgwake::tui::state::{App, update};
use pgwake::tui::{Theme, Zones, draw_zones};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::fixtures::*;
use super::view::{assert_shows, keys, rows, text};

const SMALL: (u16, u16) = (80, 24);

/// A sample of a queue whose workers report nothing.
fn foreign(second: u64) -> Sample {
    let mut s = flowing(second, 4.0, 3.0, 0);
    let why = Trouble::NotApplicable("not reported".to_owned());
    s.vitals.claim_success = Reading::unknown(why.clone());
    s.vitals.reconnects = Reading::unknown(why);
    s.flow.failed = Reading::estimate(1.0, s.taken_at);
    s.clients.server_started = Reading::exact(quiet(0).taken_at, s.taken_at);
    s
}

fn see(app: &mut App, second: u64, change: impl FnOnce(&mut Sample)) {
    let mut sample = foreign(second);
    change(&mut sample);
    send(app, second as f64, Event::Sample(Box::new(sample)));
}

fn lose_both_connections(app: &mut App, at: f64) {
    let server = app.live().server.clone().unwrap();
    let loss = ErrorDetails::new(Some("57P01"), "terminating connection");
    send(app, at, Event::Listen(Listen::Down { loss: loss.clone(), up_ms: 1 }));
    send(app, at, Event::Link(Link::Down(loss)));
    send(app, at + 2.0, Event::Link(Link::Up(Box::new(server))));
    let up = Listen::Up { pid: 7, channels: Vec::new(), phases: Phases::default(), again: true };
    send(app, at + 3.0, Event::Listen(up));
}

fn focus_tiles(app: &mut App) {
    for _ in List::ALL {
        if app.list() != List::Tiles {
            press(app, Key::Tab);
        }
    }
}

#[test]
fn the_tiles_have_their_names_at_every_size_and_only_height_brings_a_chart() {
    for size in [(60, 18), SMALL, (80, 60), (140, 42), (200, 60)] {
        let heads = [connected(setup()), calm(), busy(), lost()].map(|app| {
            for panel in ["╭ Jobs over time", "╭ Events"] {
                assert_eq!(text(&app, size).matches(panel).count(), usize::from(size.1 > 24), "{size:?}");
            }
            rows(&app, size).into_iter().find(|row| row.contains("Oldest ready")).unwrap()
        });
        assert!(heads.iter().all(|head| *head == heads[0]), "{heads:?}");
        for name in ["Queue", "Leases", "Claims", "Reconnects"] {
            assert!(heads[0].contains(name), "{}", heads[0]);
        }
    }
}

#[test]
fn claimed_jobs_include_those_that_fail_and_an_unknown_rate_has_its_reason() {
    let mut app = connected(setup());
    see(&mut app, END, |_| {});
    assert_shows(&app, SMALL, &["│ ~4.0/s"]);
    let mut app = connected(setup());
    see(&mut app, END, |s| s.flow = Flow { done: Reading::unknown(Trouble::TimedOut), ..Flow::default() });
    assert_shows(&app, SMALL, &["│ — timed out"]);
}

#[test]
fn a_restart_counts_once_and_stays() {
    let mut app = connected(setup());
    let event =
        |second| Reconnected { worker: "w".into(), at: quiet(second).taken_at, ..Reconnected::default() };
    see(&mut app, 5, |s| s.clients.reconnects = vec![event(1)]);
    lose_both_connections(&mut app, 6.0);
    see(&mut app, 10, |_| {});
    lose_both_connections(&mut app, 20.0);
    for second in [25, 26, END] {
        see(&mut app, second, |s| {
            s.clients.server_started = Reading::exact(quiet(21).taken_at, s.taken_at);
            s.clients.reconnects.extend((second < END).then(|| event(24)));
        });
    }
    assert_shows(&app, SMALL, &["│ at least 3", &format!("│ at {}", &app.clock(event(24).at)[..5])]);
    focus_tiles(&mut app);
    keys(&mut app, "llll\n");
    assert_shows(&app, SMALL, &["1 restart", "1 other reconnect", "1 reconnect", "the server restarted"]);
}

#[test]
fn the_leases_tile_counts_expired_and_long_leases() {
    let mut app = connected(setup());
    see(&mut app, END, |s| {
        let mut long = lease(END, 2, "b", 0, 60);
        long.since = Some(s.taken_at - TimeDelta::minutes(10));
        long.run.timeout_s = Some(60.0);
        hold(s, vec![lease(END, 1, "a", 0, -5), long, lease(END, 3, "b", 0, 60)], &[]);
    });
    assert_shows(&app, SMALL, &["│ 3 held ", "│ ✖ 2 stuck"]);
    assert_shows(&app, (140, 42), &["│ ✖ 1 expired, 1 long"]);
}

#[test]
fn a_click_selects_a_tile_and_a_second_one_opens_it() {
    let mut app = calm();
    let y = rows(&app, SMALL).iter().position(|row| row.contains("Oldest ready")).unwrap() as u16;
    let mut zones = Zones::default();
    let mut terminal = Terminal::new(TestBackend::new(80, 24)).unwrap();
    terminal.draw(|frame| zones = draw_zones(frame, &app, end(), &Theme::load("dark").unwrap())).unwrap();
    for shown in ["▶Claims", "A claim is a worker's request"] {
        update(&mut app, zones.click(55, y + 1).unwrap(), end());
        assert_shows(&app, SMALL, &[shown]);
    }
    keys(&mut app, "4");
    assert!(app.dialog().is_none() && app.screen() == Screen::Workers);
}

#[test]
fn the_chart_marks_an_action() {
    let mut app = calm();
    send(&mut app, END as f64 - 5.0, Event::Action(ActionEvent::FaultDone { text: "done".into() }));
    let shown = rows(&app, (100, 40));
    let title = shown.iter().position(|row| row.contains("Jobs over time")).unwrap();
    assert!(shown[title + 1].contains('◆'), "{}", shown.join("\n"));
}

//! The five figures, their details, and the layout of the Overview.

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
    send(app, second as f64, Message::Sample(Box::new(sample)));
}

fn lose_both_connections(app: &mut App, at: f64) {
    let server = app.live().server.clone().unwrap();
    let loss = ErrorDetails::new(Some("57P01"), "terminating connection");
    send(app, at, Message::Listen(Listen::Down { loss: loss.clone(), up_ms: 1 }));
    send(app, at, Message::Link(Link::Down(loss)));
    send(app, at + 2.0, Message::Link(Link::Up(Box::new(server))));
    let up = Listen::Up { pid: 7, channels: Vec::new(), phases: Phases::default(), again: true };
    send(app, at + 3.0, Message::Listen(up));
}

fn focus_tiles(app: &mut App) {
    for _ in List::ALL {
        if app.list() != List::Tiles {
            press(app, Key::Tab);
        }
    }
}

/// The words of a figure's row, without its graph.
fn figure(app: &App, name: &str) -> String {
    let row = rows(app, SMALL).into_iter().find(|row| row.starts_with(&format!("│ {name}  "))).unwrap();
    row.chars().take(44).collect::<String>().split_whitespace().skip(2).collect::<Vec<_>>().join(" ")
}

#[test]
fn done_leads_and_each_figure_has_a_row_at_every_size() {
    for size in [(60, 18), SMALL, (80, 60), (140, 42), (200, 60)] {
        for app in [connected(setup()), calm(), busy(), lost()] {
            let shown = text(&app, size);
            for name in ["Queue", "Oldest ready", "Leases", "Claims", "Reconnects"] {
                assert_eq!(shown.matches(&format!("│ {name} ")).count(), 1, "{name}\n{shown}");
            }
            assert!(shown.find("│ Done ").is_some_and(|at| Some(at) < shown.find("│ Queue ")), "{shown}");
        }
    }
}

#[test]
fn a_graph_is_bright_only_for_the_time_of_its_alert() {
    let mut app = connected(setup());
    for second in END - 50..=END {
        let oldest_s = if (END - 30..END - 15).contains(&second) { 90.0 } else { 1.0 };
        see(&mut app, second, |s| {
            s.counts.ready = Reading::exact(30, s.taken_at);
            s.vitals.oldest_ready = Reading::exact(Some(oldest_s), s.taken_at);
        });
    }
    let buf = super::view::buffer(&app, &Theme::load("dark").unwrap(), SMALL);
    // the lowest line of the graph above, behind a rule
    let y = rows(&app, SMALL).iter().position(|row| row.contains("│ Leases")).unwrap() as u16 - 2;
    let bars = (45..78).map(|x| &buf[(x, y)]).filter(|cell| cell.symbol() != " ");
    let mut is_dim: Vec<bool> =
        bars.map(|cell| cell.modifier.contains(ratatui::style::Modifier::DIM)).collect();
    is_dim.dedup();
    assert_eq!(is_dim, [true, false, true]);
}

#[test]
fn while_jobs_wait_and_none_starts_there_are_no_claims_with_or_without_an_estimate() {
    for has_estimate in [false, true] {
        let mut app = connected(setup());
        see(&mut app, END, |s| {
            s.vitals.oldest_ready = Reading::exact(Some(40.0), s.taken_at);
            s.activity.pace.get_or_insert_default().last_progress =
                Some(s.taken_at - TimeDelta::seconds(40));
            if has_estimate {
                s.clients.claim_success = Reading::estimate(None, s.taken_at);
            }
        });
        assert_eq!(figure(&app, "Claims"), "0/s no claims");
    }
}

#[test]
fn the_details_of_the_claims_have_what_was_counted() {
    let mut app = connected(setup());
    see(&mut app, END, |s| {
        s.clients.claim_success = Reading::estimate(Some(1.0), s.taken_at);
        s.clients.counted_claims =
            Some(CountedClaims { claims: 200, empty: Some(150), are_more_empty: true, seconds: 20.0 });
    });
    assert_eq!(figure(&app, "Claims"), "~100% ok ~4.0 jobs/s");
    focus_tiles(&mut app);
    keys(&mut app, "jjjj\n");
    assert_shows(&app, SMALL, &["200 in 20s", "at least 75.0% of them got no job"]);
}

#[test]
fn claimed_jobs_include_those_that_fail_and_an_unknown_rate_has_its_reason() {
    let mut app = connected(setup());
    see(&mut app, END, |_| {});
    assert_eq!(figure(&app, "Claims"), "~4.0 jobs/s success unknown");
    let mut app = connected(setup());
    see(&mut app, END, |s| s.flow = Flow { done: Reading::unknown(Trouble::TimedOut), ..Flow::default() });
    assert_eq!(figure(&app, "Claims"), "— unknown");
    focus_tiles(&mut app);
    keys(&mut app, "jjjj\n");
    assert_shows(&app, SMALL, &["— timed out"]);
}

#[test]
fn done_names_its_source_and_an_old_rate_has_its_date() {
    let mut app = connected(setup());
    see(&mut app, END, |s| {
        s.flow.done = Reading::estimate(12.0, s.taken_at - TimeDelta::seconds(40));
        s.activity.done_source = Some(DoneSource::EndTimes);
    });
    assert_eq!(figure(&app, "Done"), "12/s 40s old");
    assert_shows(&app, SMALL, &["12/s done 40s ago"]);
    focus_tiles(&mut app);
    keys(&mut app, "\n");
    assert_shows(&app, SMALL, &["Done counts the successes whose times the table records."]);
}

#[test]
fn reconnects_counts_the_workers_and_neither_a_restart_nor_pgwakes_own() {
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
    assert_eq!(figure(&app, "Reconnects"), format!("≥1 last {}", &app.clock(event(24).at)[..5]));
    focus_tiles(&mut app);
    keys(&mut app, "jjjjj\n");
    assert_shows(&app, SMALL, &["1 reconnect since"]);
    let all = &app.queue().unwrap().reconnects;
    assert_eq!((all.restarts, all.own, all.total()), (1, 1, 3), "the JSON and the metrics have them all");
}

#[test]
fn expired_and_long_leases_count_as_stuck() {
    let mut app = connected(setup());
    see(&mut app, END, |s| {
        let mut long = lease(END, 2, "b", 0, 60);
        long.since = Some(s.taken_at - TimeDelta::minutes(10));
        long.run.timeout_s = Some(60.0);
        hold(s, vec![lease(END, 1, "a", 0, -5), long, lease(END, 3, "b", 0, 60)], &[]);
    });
    assert_eq!(figure(&app, "Leases"), "3 held ▲ 2 stuck");
}

#[test]
fn a_click_selects_a_figure_and_a_second_one_opens_it() {
    let mut app = calm();
    let y = rows(&app, SMALL).iter().position(|row| row.contains("Claims")).unwrap() as u16;
    let mut zones = Zones::default();
    let mut terminal = Terminal::new(TestBackend::new(80, 24)).unwrap();
    terminal.draw(|frame| zones = draw_zones(frame, &app, end(), &Theme::load("dark").unwrap())).unwrap();
    for shown in ["▶Claims", "A claim is a worker's request"] {
        update(&mut app, zones.click(55, y).unwrap(), end());
        assert_shows(&app, SMALL, &[shown]);
    }
    keys(&mut app, "4");
    assert!(app.dialog().is_none() && app.screen() == Screen::Workers);
}

#[test]
fn the_chart_marks_an_action() {
    let mut app = calm();
    send(&mut app, END as f64 - 5.0, Message::Action(ActionEvent::FaultDone { text: "done".into() }));
    let shown = rows(&app, (100, 40));
    let title = shown.iter().position(|row| row.starts_with('╭')).unwrap();
    assert!(shown[title].contains('◆'), "{}", shown.join("\n"));
}

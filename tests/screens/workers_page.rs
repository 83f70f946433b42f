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
    send(app, second as f64, Event::Sample(Box::new(sample)));
}

fn heights(app: &App) -> Vec<usize> {
    let shown = rows(app, SIZE);
    let tops = Vec::from_iter((0..shown.len()).filter(|y| shown[*y].starts_with('╭')));
    tops.windows(2).map(|pair| pair[1] - pair[0]).collect()
}

#[test]
fn the_panel_with_the_focus_is_the_highest_however_many_jobs_run() {
    for (at, key) in ["3", "4", "5"].into_iter().enumerate() {
        let mut app = connected(setup());
        show(&mut app, END - 1, Vec::new());
        keys(&mut app, key);
        let before = heights(&app);
        assert!((0..3).all(|other| other == at || before[other] < before[at]), "{before:?}");
        show(&mut app, END, (0..30).map(|id| lease(END, id, &format!("pod-{id}"), 0, 60)).collect());
        assert_eq!(heights(&app), before);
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
    sample.sessions = Reading::exact(listeners.collect(), sample.taken_at);
    send(&mut app, END as f64, Event::Sample(Box::new(sample)));
    keys(&mut app, "3");
    assert_shows(&app, SIZE, &["1 session listens. None blocks"]);
    assert!(!text(&app, SIZE).contains("pgwake/listen"));
    keys(&mut app, "5");
    assert_shows(&app, SIZE, &["pgwake/listen"]);
}

#[test]
fn the_bar_of_a_lease_grows_while_it_is_held() {
    let mut app = connected(setup());
    let mut bars = Vec::new();
    for held_s in [0, 20] {
        show(
            &mut app,
            END + held_s,
            vec![lease(END + held_s, 4711, "pod-1", held_s as i64, 40 - held_s as i64)],
        );
        keys(&mut app, "3");
        bars.push(text(&app, SIZE).matches('━').count());
    }
    assert_eq!(bars, [1, 4], "half of its lease, where no usual run is known");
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

//! What a dashboard says of a backlog that it has only just begun to watch.

use pgwake::model::*;
use pgwake::tui::state::App;

use super::fixtures::*;
use super::view::text;

/// The rates always promise that the backlog shrinks. Returns the screen of each second.
fn screens(ready: impl Fn(u64) -> u64, change: impl Fn(&mut Sample)) -> Vec<String> {
    let mut app: App = connected(setup());
    let mut all = Vec::new();
    for second in END - 60..=END {
        let mut sample = flowing(second, 2.0, 4.0, ready(second + 60 - END));
        sample.vitals.oldest_ready = Reading::exact(Some(90.0), sample.taken_at);
        change(&mut sample);
        send(&mut app, second as f64, Message::Wake(Wake::new("pgwake_work", 2)));
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
        all.push(super::alerts::text(&app, second as f64, 120, 36));
    }
    all.push(text(&app, (80, 24)));
    all
}

#[test]
fn only_a_measured_decline_is_good_news() {
    let is_good_news = |screen: &String| {
        ["catching up", "empty in", "shrinking"]
            .iter()
            .any(|it| screen.replace("not shrinking", "").contains(it))
    };
    let jitters =
        screens(|second| 174 + second / 12 + [6, 4, 5, 2, 3, 1, 0, 0, 1][second as usize % 9], |_| {});
    assert_eq!(jitters.iter().find(|screen| is_good_news(screen)), None);
    let saws = screens(|second| 180 + second % 10 * 2, |_| {});
    assert_eq!(saws.iter().find(|screen| is_good_news(screen)), None);
    let falls = screens(|second| 400 - second * 2, |_| {});
    assert!(falls[20..].iter().all(is_good_news), "{}", falls[20]);
}

#[test]
fn more_workers_are_advised_only_if_nothing_holds_the_jobs() {
    let last = |change: fn(&mut Sample)| screens(|second| 400 - second * 2, change).pop().unwrap();
    let free = last(|_| {});
    assert!(free.contains("wait, or add workers"), "{free}");
    let limited = last(|sample| sample.counts.blocked = Some(Reading::exact(30, sample.taken_at)));
    assert!(
        limited.contains("find out what slows the workers") && !limited.contains("add workers"),
        "{limited}"
    );
}

//! Queues that come and go, and a list of queues that is cut.

use pgwake::config::keys::Key;
use pgwake::diagnosis::Watch;
use pgwake::model::{Intent, Link, Message, NotifyLock, QueueFacts, Reading, Sample, Server};
use pgwake::tui::state::{App, Msg, update};

use super::fixtures::{no_backlog, now_at, press, quiet, send, send_counts, server, setup};

fn with_queues(names: &[&str]) -> Message {
    let like = server().queues.remove(0);
    let queue =
        |name: &&str| QueueFacts { name: name.to_string(), relation: name.to_string(), ..like.clone() };
    Message::Link(Link::Up(Box::new(Server { queues: names.iter().map(queue).collect(), ..server() })))
}

fn names(app: &App) -> Vec<&str> {
    app.world().queues.iter().map(|queue| queue.name.as_str()).collect()
}

fn shown(app: &App) -> &str {
    &app.queue().unwrap().name
}

#[test]
fn a_queue_that_is_gone_neither_goes_stale_nor_mutes_the_alerts_of_the_server() {
    let mut app = App::new(setup());
    send(&mut app, 0.0, with_queues(&["jobs", "outbox"]));
    send(&mut app, 0.0, Message::Sample(Box::new(quiet(0))));
    send(&mut app, 1.0, with_queues(&["outbox"]));
    // The slow sampler may still deliver its figures.
    send_counts(&mut app, 1.0, no_backlog(1));
    for second in 1..40 {
        let mut sample = Sample { queue: "outbox".into(), ..quiet(second) };
        let lock = NotifyLock { holder: Some(7), waiters: 2, ..NotifyLock::default() };
        sample.notify_lock = Reading::exact(lock, sample.taken_at);
        send(&mut app, second as f64, Message::Sample(Box::new(sample)));
        update(&mut app, Msg::Tick, now_at(second as f64));
    }
    assert_eq!(names(&app), ["outbox"]);
    let alerts: Vec<_> = app.world().log.newest().filter_map(|line| line.alert).collect();
    assert_eq!(alerts, ["notify-lock"]);
}

#[test]
fn the_selection_stays_on_its_queue_and_returns_to_one_that_comes_back() {
    let mut app = App::new(setup());
    send(&mut app, 0.0, with_queues(&["b", "c"]));
    send(&mut app, 1.0, with_queues(&["a", "b", "c"]));
    assert_eq!(shown(&app), "b");
    send(&mut app, 2.0, with_queues(&["a", "c"]));
    assert_eq!(shown(&app), "c");
    assert_eq!(app.notice(now_at(2.0)), Some("b: the table is gone; showing c"));
    send(&mut app, 3.0, with_queues(&["a", "b", "c"]));
    assert_eq!(shown(&app), "b");
}

#[test]
fn within_a_level_a_known_queue_comes_before_a_guessed_one() {
    for (is_guessed, first) in [(true, "b"), (false, "a")] {
        let Message::Link(Link::Up(mut server)) = with_queues(&["b", "a"]) else { unreachable!() };
        server.queues[1].is_guessed = is_guessed;
        let mut app = App::new(setup());
        send(&mut app, 0.0, Message::Link(Link::Up(server)));
        for key in [Key::Char('0'), Key::Home, Key::Enter] {
            press(&mut app, key);
        }
        assert_eq!(shown(&app), first);
    }
}

#[test]
fn the_open_picker_follows_the_list_and_the_chosen_queue_is_kept_fresh() {
    let all: Vec<String> = (10..50).map(|n| format!("q{n}")).collect();
    let all: Vec<&str> = all.iter().map(String::as_str).collect();
    let mut app = App::new(setup());
    send(&mut app, 0.0, with_queues(&all));
    press(&mut app, Key::End);
    send(&mut app, 1.0, with_queues(&[&all[..1], &all[5..]].concat()));
    assert_eq!(press(&mut app, Key::Enter), [Intent::Show { queue: Some("q49".into()) }]);
    assert_eq!(shown(&app), "q49");
}

#[test]
fn status_says_that_the_list_is_cut() {
    let (server, tracker) = (Server { unlisted: 7, ..server() }, Watch::default());
    assert_eq!(pgwake::export::status(&server, &[], &tracker)["queues_unlisted"], 7);
    assert!(pgwake::export::status_text(&server, &[], &tracker).contains("7 more queues aren't read"));
}

//! No key is dropped in silence: it acts, or the screen says why it didn't.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, WorkerSetup, update};

use super::fixtures::*;
use super::view::{assert_shows, keys, text};

const SMALL: (u16, u16) = (80, 24);

/// At the end of a list, or on the screen that they lead to, these have nothing to do and nothing to explain.
/// `t` needs themes, which the fixtures lack.
const MOVES: &str = "jkgGhl1234567ft";

#[test]
fn every_key_changes_the_screen_or_sends_something() {
    let mut all: Vec<Key> = (' '..='~').filter(|c| !MOVES.contains(*c)).map(Key::Char).collect();
    all.extend([Key::Enter, Key::Backspace, Key::F(5), Key::Ctrl('s'), Key::Ctrl('x')]);
    let mut silent = Vec::new();
    // Each leads to a screen or a dialog.
    let ways = ["1", "2", "3", "3\n", "3r", "5", "7", "e", "?", "!", "w"];
    for (scene, start) in [("busy", busy()), ("empty", empty())] {
        for way in ways {
            let mut before = start.clone();
            keys(&mut before, way);
            let shown = text(&before, SMALL);
            for key in &all {
                let mut app = before.clone();
                if press(&mut app, *key).is_empty()
                    && app.notice(end()).is_none()
                    && text(&app, SMALL) == shown
                {
                    silent.push(format!("{key} after {way:?} in {scene}"));
                }
            }
        }
    }
    assert!(silent.is_empty(), "{silent:#?}");
}

#[test]
fn enter_before_the_preview_confirms_nothing_and_says_so() {
    let mut app = busy();
    let operation = asked(&keys(&mut app, "3r"));
    assert_eq!(press(&mut app, Key::Enter), []);
    assert_shows(&app, SMALL, &["Enter was ignored"]);
    let answer = ActionEvent::Preview(Box::new(preview(operation, "job 4700", None, 1)));
    assert_eq!(update(&mut app, Msg::Event(Box::new(Message::Action(answer))), end()), []);
}

#[test]
fn a_paste_outside_a_field_is_reported() {
    let mut app = busy();
    update(&mut app, Msg::Paste("q".into()), end());
    assert_shows(&app, SMALL, &["pasted text was ignored"]);
}

/// A dashboard with an alert, whose worker was asked to stop and hasn't yet.
fn stopping() -> App {
    let mut with = setup();
    with.worker = WorkerSetup::Available { handler: "simulate".into() };
    let mut app = connected(with);
    let mut sample = flowing(END, 3.0, 3.0, 1_204);
    sample.vitals.oldest_ready = Reading::exact(Some(75.0), sample.taken_at);
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    keys(&mut app, "w\n");
    send(&mut app, END as f64, Message::Worker(WorkerEvent::Started { name: "me".into() }));
    assert_eq!(keys(&mut app, "w"), [Intent::Worker { on: false }]);
    app
}

#[test]
fn a_narrow_screen_shows_that_the_worker_stops_and_that_it_has_stopped() {
    let mut app = stopping();
    assert_shows(&app, SMALL, &["worker stopping"]);
    send(&mut app, END as f64, Message::Worker(WorkerEvent::Stopped { given_back: 0, trouble: None }));
    assert_shows(&app, SMALL, &["worker stopped"]);
}

#[test]
fn w_while_the_worker_stops_asks_for_a_new_one() {
    let mut app = stopping();
    assert_eq!(keys(&mut app, "w\n"), [Intent::StartWorker { queues: vec!["jobs".into()] }]);
}

fn table_event(app: &mut App, event: TableEvent) -> Vec<Intent> {
    update(app, Msg::Event(Box::new(Message::Table(event))), end())
}

fn reading(is_unsaved: bool) -> TableEvent {
    let question = Question { choices: vec!["failed".into()], ..Question::default() };
    let line = ReadingLine { question: Some(question), ..ReadingLine::default() };
    TableEvent::Reading(TableReading {
        queue: "jobs".into(),
        table: "t".into(),
        lines: vec![line],
        is_unsaved,
        ..TableReading::default()
    })
}

/// The dialog of a saved profile, just after an answer and `s`.
fn saving_after_an_answer() -> App {
    let mut app = calm();
    keys(&mut app, "e");
    table_event(&mut app, reading(false));
    assert!(matches!(keys(&mut app, "\n\n")[..], [Intent::Table(TableIntent::Answer { .. })]));
    assert_eq!(keys(&mut app, "s"), []);
    app
}

#[test]
fn s_while_the_table_is_read_again_saves_once_the_reading_is_there() {
    let mut app = saving_after_an_answer();
    let save = Intent::Table(TableIntent::Save { queue: "jobs".into() });
    assert_eq!(table_event(&mut app, reading(true)), [save]);
}

#[test]
fn s_saves_nothing_if_the_answer_before_it_is_refused() {
    let mut app = saving_after_an_answer();
    assert_eq!(table_event(&mut app, TableEvent::Failed { why: "no such zone".into() }), []);
    assert_shows(&app, SMALL, &["no such zone", "nothing was saved"]);
    assert_eq!(table_event(&mut app, reading(true)), []);
}

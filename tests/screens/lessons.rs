//! The demo's lessons on the screen, played from recordings of real runs.

use std::fs::File;
use std::io::BufReader;
use std::time::Duration;

use chrono::TimeDelta;
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::recording;
use pgwake::tui::state::playback::Playback;
use pgwake::tui::state::{App, Msg, Setup, update};

use super::wakeups::{row, rows};

const SMALL: (u16, u16) = (80, 24);

fn events(lesson: Lesson) -> Vec<Stamped> {
    let path = format!("{}/tests/recordings/lesson-{}.jsonl", env!("CARGO_MANIFEST_DIR"), lesson.name());
    recording::read(BufReader::new(File::open(path).unwrap())).unwrap().events
}

/// The demo's dashboard after the last event.
struct Played {
    app: App,
    now: Now,
}

impl Played {
    fn new(events: Vec<Stamped>) -> Self {
        let mut setup = Setup::new("demo");
        setup.faults = Fault::ALL.to_vec();
        let mut playback = Playback::new(setup, events);
        let mut app = playback.app();
        playback.go(&mut app, std::time::Duration::MAX);
        Self { app, now: playback.now() }
    }

    fn press(&mut self, key: Key) -> Vec<Intent> {
        update(&mut self.app, Msg::Key(key), self.now)
    }

    fn rows(&self, size: (u16, u16)) -> Vec<String> {
        rows(&self.app, size, self.now)
    }

    fn guide(&self) -> Guide {
        self.app.world().guide.clone().unwrap().0
    }
}

/// The SQL at the bottom of the panel, unwrapped.
fn shown_sql(rows: &[String]) -> String {
    let mut parts = Vec::new();
    for row in rows.iter().skip_while(|row| !row.starts_with("│ SQL ")) {
        if !row.starts_with('│') {
            break;
        }
        parts.push(row.trim_matches(['│', ' ']).trim_start_matches("SQL "));
    }
    parts.join(" ")
}

fn timelines(lesson: Lesson) -> Vec<&'static str> {
    let mut names = vec!["producer"];
    names.extend(lesson.sessions());
    if lesson.has_workers() {
        names.extend(["slow-1", "steady-1", "steady-2"]);
    }
    names
}

#[test]
fn every_step_of_every_lesson_has_its_sql_and_the_timelines_on_a_small_screen() {
    for lesson in Lesson::ALL {
        let mut played = Played::new(events(lesson));
        let guide = played.guide();
        assert!(guide.is_proven(), "{guide:#?}");
        let steps = played.app.queue().unwrap().steps.story(guide.since.unwrap(), guide.until.unwrap());
        let mut copied = Vec::new();
        played.press(Key::Char('g'));
        for step in &steps {
            let shown = played.rows(SMALL);
            assert!(row(&shown, "│▶").contains(&step.after()), "{step:?}\n{shown:#?}");
            for name in timelines(lesson) {
                row(&shown, &format!("│ {name} "));
            }
            let sql = shown_sql(&shown);
            assert!(sql.ends_with(';'), "{shown:#?}");
            assert_eq!(played.press(Key::Char('y')), [Intent::Copy(sql.clone())]);
            copied.push(sql);
            played.press(Key::Down);
        }
        let mut rest = copied.iter();
        for action in &guide.script.actions {
            assert!(rest.any(|sql| *sql == action.sql), "{action:?} has no step: {copied:#?}");
        }
    }
}

#[test]
fn a_lesson_gives_away_nothing_before_it_has_happened() {
    let mut begun = events(Lesson::Folding);
    let first_guide = begun.iter().position(|it| matches!(it.event, Message::Guide(_))).unwrap();
    begun.truncate(first_guide + 1);
    let shown = Played::new(begun).rows(SMALL).concat();
    assert!(shown.contains("How many of 1,000 equal wake-ups"), "{shown}");
    assert!(
        !shown.contains("not 1,000") && !shown.contains("as one") && !shown.contains("Never count"),
        "{shown}"
    );
    let shown = Played::new(events(Lesson::Folding)).rows(SMALL).concat();
    assert!(shown.contains("arrive as one") && shown.contains("Never count"), "{shown}");
    row(&Played::new(events(Lesson::Folding)).rows((140, 42)), "not 1,000");
}

#[test]
fn the_question_is_on_top_the_conclusion_follows_the_steps_and_one_key_goes_on() {
    for (at, lesson) in Lesson::ALL.into_iter().enumerate() {
        let mut played = Played::new(events(lesson));
        let shown = played.rows(SMALL);
        let places = [lesson.question(), "│▶", &lesson.title()[1..], "N next lesson"]
            .map(|text| shown.iter().position(|row| row.contains(text)));
        assert!(places[0].is_some() && places.is_sorted(), "{shown:#?}");
        let next = Lesson::ALL[(at + 1) % Lesson::ALL.len()];
        assert_eq!(played.press(Key::Char('N')), [], "the class guesses first");
        assert_eq!(played.press(Key::Enter), [Intent::Lesson(Some(next))]);
    }
}

#[test]
fn a_step_that_sends_a_wake_up_has_its_notify_in_its_sql() {
    for lesson in Lesson::ALL.into_iter().filter(|lesson| !lesson.is_about_leases()) {
        let all: String = Played::new(events(lesson))
            .guide()
            .script
            .actions
            .into_iter()
            .map(|action| action.sql)
            .collect();
        assert!(all.contains("listen pgwake_work") && !all.contains("enqueue"), "{all}");
        assert_eq!(all.contains("notify"), lesson != Lesson::WakeUpsLost, "{all}");
    }
}

#[test]
fn the_timelines_of_the_traps_show_which_session_was_woken() {
    let race = Played::new(events(Lesson::StartRace)).rows(SMALL);
    let late = row(&race, "│ scans first ");
    assert!(late.contains("○ scan") && late.contains("LISTEN") && !late.contains('◉'), "{late}");
    assert!(row(&race, "│ listens first ").contains('◉'), "{race:#?}");
    let pool = Played::new(events(Lesson::PooledConnection)).rows(SMALL);
    let (_, in_pool) = row(&pool, "│ session 1 ").split_once("in the pool").unwrap();
    assert!(in_pool.contains('◉') && !row(&pool, "│ session 2 ").contains('◉'), "{pool:#?}");
}

#[test]
fn a_wide_screen_has_the_sql_beside_each_step_and_enter_opens_a_step() {
    let mut played = Played::new(events(Lesson::Broadcast));
    let shown = played.rows((140, 42));
    assert!(row(&shown, "COMMIT of 1 job").contains("insert into pgwake.jobs"), "{shown:#?}");
    assert!(row(&shown, "claims job").contains("pgwake.claim("), "{shown:#?}");
    played.press(Key::Enter);
    row(&played.rows((60, 18)), "notify pgwake_work;");
    assert!(matches!(&played.press(Key::Char('y'))[..], [Intent::Copy(sql)] if sql.contains("notify")));
}

#[test]
fn no_lesson_starts_beside_the_dashboards_own_worker() {
    let mut played = Played::new(events(Lesson::Broadcast));
    let started = Message::Worker(WorkerEvent::Started { name: "me".to_owned() });
    update(&mut played.app, Msg::Event(Box::new(started)), played.now);
    assert_eq!(played.press(Key::Char('o')), []);
    row(&played.rows(SMALL), "your worker would take the lesson's jobs");
}

#[test]
fn a_lesson_keeps_its_statements_and_timelines_on_a_small_screen_long_after_its_end() {
    let Played { app, now } = Played::new(events(Lesson::AtCommit));
    let body = |height, seconds: u32| {
        let mono = now.mono + Duration::from_secs(seconds.into());
        let later = Now { mono, wall: now.wall + TimeDelta::seconds(seconds.into()) };
        rows(&app, (80, height), later).split_off(3)
    };
    // A verdict with trouble takes up to two more rows.
    for height in [22, 23, 24] {
        let shown = body(height, 3);
        for part in ["BEGIN, adds a job, NOTIFY …", "COMMIT of 1 job", "NOTIFY, ROLLBACK", "rollback;"] {
            row(&shown, part);
        }
        let producer = row(&shown, "│ producer ");
        assert!(["BEGIN", "◆COMMIT", "ROLLBACK"].iter().all(|word| producer.contains(word)), "{producer}");
        assert!(row(&shown, "│ steady-1 ").contains('◉'), "{shown:#?}");
    }
    row(&body(24, 3), "hear 1 wake-up");
    assert_eq!(body(24, 1), body(24, 3), "nothing scrolls away");
}

#[test]
fn a_lesson_that_begins_before_the_dashboard_has_connected_keeps_its_first_steps() {
    let mut events = events(Lesson::NobodyListens);
    let first = events.iter().position(|e| matches!(e.event, Message::Moments(_))).unwrap();
    let step = Stamped { mono_ms: 0, ..events.remove(first) };
    events.insert(0, step);
    row(&Played::new(events).rows((140, 42)), "are stopped, so nobody listens");
}

#[test]
fn an_old_recording_of_a_lesson_has_steps_without_sql() {
    let mut events = events(Lesson::AtCommit);
    for event in &mut events {
        if let Message::Guide(guide) = &mut event.event {
            guide.script = LessonScript::default();
        }
    }
    let mut played = Played::new(events);
    let shown = played.rows(SMALL);
    row(&shown, "NOTIFY, ROLLBACK");
    assert!(shown.iter().all(|row| !row.contains("SQL")), "{shown:#?}");
    assert_eq!(played.press(Key::Char('y')), []);
}

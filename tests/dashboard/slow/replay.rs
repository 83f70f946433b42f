//! A replay shows exactly what the live dashboard showed, and a recording contains no payloads.

#[allow(dead_code)]
use crate::effort::effort;
use crate::fixtures;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use crate::program::{self, Screen};
use crate::support::{DEADLINE, queue::migrated, wait_until};
use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::recording::{self, Writer};
use pgwake::tui::state::lists::List;
use pgwake::tui::state::playback::Playback;
use pgwake::tui::state::{App, Msg, Setup, update};
use pgwake::tui::{Theme, screenshot};
use ratatui::buffer::Buffer;

/// Five minutes of events: samples with a gap, wake-ups, lost connections, actions and hostile text.
fn session() -> Vec<Stamped> {
    let loss =
        |code: &str| ErrorDetails { sqlstate: Some(code.into()), message: "terminating connection".into() };
    let mut events = vec![
        (0.1, Message::Link(Link::Up(Box::new(fixtures::server())))),
        (
            0.25,
            Message::Listen(Listen::Up {
                pid: 4101,
                channels: vec!["pgwake_work".into()],
                phases: Phases { connected_ms: 12, listening_ms: 21 },
                again: false,
            }),
        ),
    ];
    for t in (1..300_u32).filter(|t| !(150..170).contains(t)) {
        let at = f64::from(t) + f64::from(t * 37 % 100) / 1000.0;
        let mut s = fixtures::flowing(t.into(), 40.0 + f64::from(t % 11) / 3.0, 41.7, u64::from(t % 90));
        if t % 50 > 40 {
            s.counts.ready = Reading::unknown(Trouble::TimedOut).or_last(&s.counts.ready);
            let leases = vec![fixtures::lease(t.into(), 7, "担当者-@", 130, i64::from(t % 7) - 3)];
            fixtures::hold(&mut s, leases, &[]);
        }
        events.push((at, Message::Sample(Box::new(s))));
        if t % 9 == 0 {
            events.push((at + 0.2, Message::Wake(Wake::new("pgwake_work", 3))));
        }
    }
    events.push((149.5, Message::Link(Link::Down(loss("57P01")))));
    events.push((149.5, Message::Listen(Listen::Down { loss: loss("57P01"), up_ms: 149_000 })));
    events.push((155.0, Message::Link(Link::Retry { attempt: 2, after_ms: 4_000, loss: loss("57P03") })));
    events.push((169.0, Message::Link(Link::Up(Box::new(fixtures::server())))));
    events.push((200.0, Message::Worker(WorkerEvent::Started { name: "here".into() })));
    events.push((231.5, Message::Action(ActionEvent::FaultDone { text: "a fault".into() })));
    events.push((240.0, Message::Note(Note { warn: true, text: "메일 \u{240a} @".into() })));
    events.sort_by(|a, b| a.0.total_cmp(&b.0));
    let stamp = |(at, event): (f64, Message)| {
        let now = fixtures::now_at(at);
        Stamped { mono_ms: now.mono.as_millis() as u64, wall: now.wall, event }
    };
    events.into_iter().map(stamp).collect()
}

/// The times at which the screens are compared, in milliseconds.
const MOMENTS: [u64; 11] =
    [250, 3_777, 90_400, 149_499, 149_900, 158_300, 172_400, 180_400, 233_300, 240_400, 299_063];

/// Draws every screen at `now` in three sizes, some also with a row selected and a dialog open.
fn looks(app: &App, now: Now) -> Vec<Buffer> {
    let (light, dark) = (Theme::load("light").unwrap(), Theme::load("dark").unwrap());
    let mut out = Vec::new();
    let terminals = [((120, 36), &dark), ((60, 18), &light), ((200, 60), &dark)];
    for keys in ["1", "2", "3", "4", "5", "6", "7", "3j\n", "7jj\n", "1j?"] {
        for &(size, theme) in &terminals[..effort(1, 3)] {
            let mut app = app.clone();
            for c in keys.chars() {
                let key = if c == '\n' { Key::Enter } else { Key::Char(c) };
                update(&mut app, Msg::Key(key), now);
            }
            out.push(screenshot::screen(&mut app, size, now, theme));
        }
    }
    out
}

#[test]
fn a_replay_draws_exactly_the_same_screens() {
    let setup = fixtures::setup();
    let mut app = App::new(setup.clone());
    let mut bytes = Vec::new();
    let mut writer = Writer::new(&mut bytes, &setup).unwrap();
    let events = session();
    let mut seen = Vec::new();
    let mut next = 0;
    for moment in MOMENTS {
        while let Some(event) = events.get(next).filter(|e| e.mono_ms <= moment) {
            let now = Now { mono: Duration::from_millis(event.mono_ms), wall: event.wall };
            writer.write(event).unwrap();
            update(&mut app, Msg::Event(Box::new(event.event.clone())), now);
            next += 1;
        }
        seen.push(looks(&app, fixtures::now_at(moment as f64 / 1e3)));
    }
    assert_eq!(next, events.len(), "the last moment is the last event's");
    let recording = recording::read(bytes.as_slice()).unwrap();
    assert_eq!((&recording.events, &recording.broken), (&events, &None));
    let setup: Setup = serde_json::from_value(recording.about).unwrap();
    let mut playback = Playback::new(setup, recording.events);
    let mut app = playback.app();
    // Play forward, then backward.
    for i in (0..MOMENTS.len()).chain((0..MOMENTS.len()).rev()) {
        playback.go(&mut app, Duration::from_millis(MOMENTS[i]));
        let again = looks(&app, playback.now());
        for (again, seen) in again.iter().zip(&seen[i]).filter(|(again, seen)| again != seen) {
            let difference = seen.diff(again).into_iter().map(|(x, y, c)| (x, y, c.symbol().to_owned()));
            assert_eq!(difference.collect::<Vec<_>>(), [], "the screens of {} ms differ", MOMENTS[i]);
        }
    }
}

#[test]
fn the_selection_and_the_screen_survive_a_rewind() {
    let mut playback = Playback::new(fixtures::setup(), session());
    let mut app = playback.app();
    playback.go(&mut app, Duration::from_secs(100));
    for key in [Key::Char('3'), Key::Down] {
        update(&mut app, Msg::Key(key), playback.now());
    }
    let chosen = app.table(List::Leases).selection.key().cloned();
    assert!(chosen.is_some());
    playback.go(&mut app, Duration::from_secs(60));
    assert_eq!(app.table(List::Leases).selection.key().cloned(), chosen);
    assert_eq!(app.screen(), pgwake::tui::state::Screen::Leases);
}

#[test]
fn a_damaged_recording_is_drawn_up_to_the_damage_with_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("cut.jsonl");
    let mut bytes = Vec::new();
    let mut writer = Writer::new(&mut bytes, &fixtures::setup()).unwrap();
    session()[..40].iter().for_each(|e| writer.write(e).unwrap());
    fs::write(&path, &bytes[..bytes.len() - 7]).unwrap();
    let shot = || program::run(&["screenshot", path.to_str().unwrap()], &[], "");
    let ran = shot();
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(ran.err.contains("cut.jsonl is damaged: line 41: the line is cut off"), "{}", ran.err);
    assert!(ran.out.starts_with("<svg") && ran.out.contains("mail-worker-3"));
    fs::write(&path, "no recording\n").unwrap();
    let ran = shot();
    assert_eq!(ran.code, 1);
    assert!(ran.err.contains("isn't a recording of pgwake"), "{}", ran.err);
}

#[test]
fn pictures_are_the_same_every_time() {
    let path = tempfile::NamedTempFile::new().unwrap();
    let mut writer = Writer::new(path.reopen().unwrap(), &fixtures::setup()).unwrap();
    session().iter().for_each(|e| writer.write(e).unwrap());
    let shot = || {
        let recording = path.path().to_str().unwrap();
        let options = ["--screen", "3", "--size", "80x24", "--theme", "light", "--at", "2m"];
        let ran = program::run(&[&["screenshot", recording][..], &options].concat(), &[], "");
        assert_eq!(ran.code, 0, "{ran:?}");
        ran.out
    };
    let first = shot();
    assert_eq!(first, shot());
    assert!(first.contains("<title>pgwake, 21:28:07</title>"));
}

fn start(args: &[&str]) -> Screen {
    Screen::start(args, &[], (120, 36))
}

/// Ctrl-C quits even if a dialog is open.
fn quit(screen: &mut Screen) {
    screen.press("\x03");
    assert_eq!(screen.end().0, 0);
}

#[test]
fn a_replay_can_pause_and_seek_but_cannot_start_a_worker() {
    let path = tempfile::NamedTempFile::new().unwrap();
    let mut writer = Writer::new(path.reopen().unwrap(), &fixtures::setup()).unwrap();
    session().iter().for_each(|e| writer.write(e).unwrap());
    let mut run = start(&["replay", path.path().to_str().unwrap()]);
    run.wait_for("REPLAY ▶ ×1");
    run.press("+");
    run.wait_for("REPLAY ▶ ×2");
    run.press(" ");
    run.wait_for("REPLAY paused");
    run.press("\x1b[H\x1b[C\x1b[C\x1b[C\x1b[C");
    run.wait_for("0:40 of 4:58");
    run.press("\x1b[F");
    run.wait_for("REPLAY ended 4:58 of 4:58");
    run.press("w");
    run.wait_for("can't start a worker: this is a recording");
    run.press("\x1b[H");
    run.wait_for(" 0:00 of 4:58");
    quit(&mut run);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recording_of_a_real_session_is_private_replays_and_holds_no_payload() {
    let db = migrated().await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("night.jsonl");
    let client = db.connect().await;
    // The dashboard lists this session, and its last statement contains a payload.
    let sql = "LISTEN pgwake_work; SELECT pgwake.enqueue('mail.send', '{\"to\": \"MARKER-7c1e\"}')";
    client.batch_execute(sql).await.unwrap();
    let name = path.to_str().unwrap().to_owned();
    let args = ["--record", &name, "--interval", "100ms", db.conninfo()];
    let mut run = start(&args);
    run.wait_for("● pgwake listens");
    let text = wait_until("the listening session is recorded", DEADLINE, async || {
        let text = fs::read_to_string(&path).ok()?;
        text.contains("LISTEN pgwake_work; SELECT pgwake.enqueue").then_some(text)
    })
    .await;
    assert!(!text.contains("MARKER"), "a payload");
    // The payload appears on the screen on request, but still not in the recording.
    run.press("2");
    run.wait_for("mail.send");
    run.press("\r");
    run.wait_for("0 of 5");
    run.press("v");
    run.wait_for("MARKER-7c1e");
    assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, 0o600);
    quit(&mut run);
    assert!(!fs::read_to_string(&path).unwrap().contains("MARKER"));
    let whole = recording::read(fs::read(&path).unwrap().as_slice()).unwrap();
    assert_eq!(whole.broken, None);
    assert!(whole.events.iter().any(|e| matches!(e.event, Message::Sample(_))));
    let mut again = start(&args);
    again.wait_for("the file exists already");
    assert_eq!(again.end().0, 1);
    let mut replay = start(&["replay", &name]);
    replay.wait_for("REPLAY");
    quit(&mut replay);
    assert!(Path::new(&name).exists());
}

/// Goes sample by sample, because a busy machine would miss a step of the running tour.
fn step_to(screen: &mut Screen, caption: &str, shown: &str) {
    loop {
        let before = screen.text();
        if before.contains(caption) && before.contains(shown) {
            return;
        }
        screen.press("]");
        screen.wait(shown, |t| t != before);
    }
}

#[test]
fn the_tour_fixes_an_incident_without_a_server() {
    let mut screen = Screen::start(&["tour"], &[("PATH", "")], (100, 30));
    screen.wait_for("▶ ×1");
    screen.press(" \x1b[H");
    screen.wait("the first sentence", |t| t.contains("paused") && t.contains("The queue is healthy."));
    step_to(&mut screen, "The alarm names", "ready rows are locked");
    step_to(&mut screen, "K ends it.", "Type 15962 to confirm");
    screen.press("\x1b");
    screen.wait("the popup closes", |t| t.contains("K ends it.") && !t.contains("Type 15962 to confirm"));
    step_to(&mut screen, "It only wakes the workers", "woken by NOTIFY");
    step_to(&mut screen, "r releases the leases", "Release stuck jobs");
    screen.press("\x1b");
    screen.wait("the popup closes", |t| !t.contains("Release stuck jobs"));
    step_to(&mut screen, "w starts a worker", "Start a worker in this program");
    screen.press("\x1b");
    screen.wait("the popup closes", |t| !t.contains("Start a worker in this program"));
    step_to(&mut screen, "They're back. q quits.", "healthy");
    screen.press(" +++");
    screen.wait_for(" ended ");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

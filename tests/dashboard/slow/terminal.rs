//! The dashboard's event loop in a pseudo-terminal, read by a terminal emulator. The loop enters the alternate screen
//! only after its first event, and leaves it exactly once, whatever happens. The program under test is this test
//! binary, started again to run its one ignored test.

#[allow(dead_code)]
use crate::fixtures;
use crate::program::Screen;
use std::sync::Arc;
use std::time::{Duration, Instant};

use pgwake::cli::event_loop::{self, ScreenOptions};
use pgwake::model::*;
use pgwake::sampler::EventBuffer;
use pgwake::tui::terminal::Colours;

/// The environment variable that selects how the program under test behaves.
const MODE: &str = "PGWAKE_TEST_SCREEN";

/// Not a test: the program under test.
#[test]
#[ignore = "started by the others"]
fn program() {
    let Ok(mode) = std::env::var(MODE) else { return };
    let events = Arc::new(EventBuffer::default());
    let (intents, mut requests) = tokio::sync::mpsc::channel(16);
    let other_half = Arc::clone(&events);
    pgwake::tui::terminal::watch_panics();
    std::thread::spawn(move || {
        assert_ne!(mode, "panic first", "a fault before the first word");
        if mode == "slow" {
            std::thread::sleep(Duration::from_millis(700));
        }
        other_half.emit(Message::Link(Link::Up(Box::new(fixtures::server()))));
        for leases in 0..3 {
            let mut s = fixtures::flowing(1, 3.0, 3.0, 1_204 + leases);
            fixtures::hold(&mut s, vec![fixtures::lease(1, 4700, "mail-worker-7", 130, -10)], &[]);
            other_half.emit(Message::Sample(Box::new(s)));
        }
        // From here on the database hangs: no more samples arrive on their own.
        while let Some(intent) = requests.blocking_recv() {
            match intent {
                Intent::Preview(Operation::Jobs { .. }) if mode == "panic here" => {
                    other_half.emit(Message::Note(Note { warn: true, text: "break".into() }));
                }
                Intent::Run(_) if mode.starts_with("ring") => {
                    // Two alerts fire, one right after the other.
                    let mut s = fixtures::flowing(2, 3.0, 3.0, 1_204);
                    s.vitals.oldest_ready = Reading::exact(Some(75.0), s.taken_at);
                    s.queue = "jobs".into();
                    other_half.emit(Message::Sample(Box::new(s.clone())));
                    s.queue = "outbox".into();
                    other_half.emit(Message::Sample(Box::new(s)));
                }
                Intent::Run(_) if mode == "panic" => panic!("a fault on another thread"),
                Intent::Run(_) => {
                    let ended = Ended {
                        queue: "jobs".into(),
                        target: "a wake-up".into(),
                        ok: true,
                        text: "wake-up sent on pgwake_work".into(),
                        ..Ended::default()
                    };
                    other_half.emit(Message::Action(ActionEvent::Ended(ended)));
                }
                Intent::Preview(operation) => {
                    let preview = fixtures::preview(operation, "a wake-up", None, 0);
                    other_half.emit(Message::Action(ActionEvent::Preview(Box::new(preview))));
                }
                _ => {}
            }
        }
    });
    let options = ScreenOptions {
        ascii: false,
        bell: std::env::var(MODE).as_deref() == Ok("ring"),
        colours: Colours::True,
        ..ScreenOptions::from_env(Instant::now())
    };
    // The recorder runs on the drawing thread, so it can cause a panic there.
    let recorder = Box::new(|stamped: pgwake::model::Stamped| {
        if let Message::Note(note) = &stamped.event {
            assert_ne!(note.text, "break", "a fault on the drawing thread");
        }
    });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mut setup = fixtures::setup();
    // Stale figures would be an alert of their own.
    setup.thresholds.stale_s = 3600.0;
    let left = runtime.block_on(event_loop::run(setup, events, intents, recorder, options));
    match left {
        Ok(()) => println!("LEFT"),
        Err(e) => println!("FAILED {e}"),
    }
    std::process::exit(0);
}

const PROGRAM: &str = "dashboard::slow::terminal::program";

fn start(mode: &str) -> Screen {
    Screen::of_test(PROGRAM, &[(MODE, mode)], (80, 24))
}

/// Starts the program, and waits for its figures.
fn live(mode: &str) -> Screen {
    let screen = start(mode);
    screen.wait_for("mail-worker-7");
    assert!(screen.is_alternate());
    screen
}

fn output(screen: &Screen) -> String {
    String::from_utf8_lossy(&screen.raw()).into_owned()
}

/// Waits until `word` appears, and checks that the terminal was restored exactly once.
fn wait_left(screen: &Screen, word: &str) {
    screen.wait_for(word);
    assert!(screen.is_restored());
    assert_eq!(output(screen).matches("\x1b[?1049h").count(), 1, "entered once");
    assert_eq!(output(screen).matches("\x1b[?1049l").count(), 1, "left once");
}

#[test]
fn q_restores_the_terminal() {
    let mut run = live("calm");
    run.press("q");
    wait_left(&run, "LEFT");
}

#[test]
fn signals_restore_the_terminal() {
    for signal in ["-TERM", "-HUP", "-INT"] {
        let run = live("calm");
        let sent = std::process::Command::new("kill").args([signal, &run.pid().to_string()]).status();
        assert!(sent.unwrap().success());
        wait_left(&run, "LEFT");
    }
}

#[test]
fn a_panic_on_another_thread_ends_the_dashboard_with_a_readable_report() {
    let mut run = live("panic");
    run.press("n");
    run.wait_for("Enter confirm");
    run.press("y");
    wait_left(&run, "FAILED the dashboard ended because of an internal error");
    run.wait_for("a fault on another thread");
}

#[test]
fn a_panic_on_the_drawing_thread_restores_the_terminal_first() {
    let mut run = live("panic here");
    run.press("R");
    wait_left(&run, "a fault on the drawing thread");
}

#[test]
fn a_panic_before_the_first_event_never_enters_the_alternate_screen() {
    let run = start("panic first");
    run.wait_for("FAILED the dashboard ended because of an internal error");
    assert!(!output(&run).contains("\x1b[?1049h"));
    assert!(run.text().contains("a fault before the first word"));
}

#[test]
fn the_first_frame_waits_for_the_first_connection_event() {
    let run = live("slow");
    let raw = output(&run);
    let entered = raw.split("\x1b[?1049h").nth(1).unwrap();
    assert!(!entered.contains("? connecting"), "the first frame already knows");
}

#[test]
fn keys_work_while_the_database_hangs() {
    let mut run = live("calm");
    run.press("3");
    run.wait_for("heartbeat");
    run.press("7");
    run.wait_for("newest first");
    run.press("\x1b");
    run.wait_for("Oldest ready");
    run.press("?");
    run.wait_for("Keys on the");
}

#[test]
fn a_paste_presses_no_key() {
    let mut run = live("calm");
    run.press("\x1b[200~q\x03y\n7\x1b[201~");
    run.press("n");
    run.wait_for("Enter confirm");
    run.press("\x1b[200~y\ny\n\x1b[201~");
    // Decline, then switch to another screen.
    run.press("n3");
    run.wait_for("heartbeat");
    assert!(!run.text().contains("wake-up sent"));
}

#[test]
fn alerts_ring_the_bell_once_and_only_if_it_is_enabled() {
    for (mode, bells) in [("ring off", 0), ("ring", 1)] {
        let mut run = live(mode);
        run.press("n");
        run.wait_for("Enter confirm");
        run.press("y");
        run.wait_for("1 problem");
        run.close_dialog("Send a wake-up");
        run.press("q");
        wait_left(&run, "LEFT");
        assert_eq!(output(&run).matches('\x07').count(), bells, "{mode}");
    }
}

#[test]
fn the_dashboard_survives_any_size_and_redraws() {
    let mut run = Screen::of_test(PROGRAM, &[(MODE, "calm")], (10, 3));
    run.wait("too small", |t| run.is_alternate() && t.contains("terminal"));
    for (rows, cols, text) in [
        (24, 80, "mail-worker-7"),
        (10, 40, "terminal too small (40x10, needs 60x18)"),
        (1, 1, "…"),
        (3, 10, "terminal"),
        (60, 200, "Oldest ready"),
        (24, 80, "Oldest ready"),
    ] {
        run.resize(cols, rows);
        run.wait_for(text);
    }
    run.press("q");
    wait_left(&run, "LEFT");
}

#[test]
fn without_a_terminal_it_prints_an_error_and_no_escape_codes() {
    let out = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", PROGRAM, "--ignored", "--nocapture"])
        .env(MODE, "calm")
        .stdin(std::process::Stdio::null())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&out.stdout);
    assert!(
        text.contains("FAILED can't show the dashboard: standard input is not a terminal; `pgwake status`"),
        "{text}"
    );
    assert!(!text.contains('\x1b'));
}

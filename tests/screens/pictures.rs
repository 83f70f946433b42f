//! Snapshots of the screens, text and styles. Look at a changed snapshot before you accept it.

use std::fmt::Write;

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::style::{Color, Modifier, Style};
use unicode_width::UnicodeWidthStr;

use super::fixtures::*;

/// The four terminal sizes that every screen is designed for.
const SIZES: [(u16, u16); 2] = [(80, 24), (120, 36)];

/// Scenes whose styles have a snapshot, too: each screen, a lost connection, a dialog, and two other themes.
const WITH_COLOURS: &[&str] = &[
    "overview_stuck",
    "overview_lost",
    "backlog_busy",
    "workers_stuck",
    "sessions_busy",
    "wakeups_stuck",
    "events_busy",
    "operation_live_lease",
    "light",
    "no_colour",
];

fn buffer(app: &App, keys: &str, (width, height): (u16, u16), theme: &Theme) -> Buffer {
    let mut app = app.clone();
    update(&mut app, Msg::Resize(width, height), end());
    for c in keys.chars() {
        press(&mut app, if c == '\n' { Key::Enter } else { Key::Char(c) });
    }
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw(frame, &app, end(), theme)).unwrap();
    terminal.backend().buffer().clone()
}

fn text(buf: &Buffer) -> String {
    let mut out = String::new();
    for y in 0..buf.area.height {
        let mut x = 0;
        let mut row = String::new();
        while x < buf.area.width {
            let symbol = buf[(x, y)].symbol();
            row.push_str(symbol);
            x += (symbol.width().max(1)) as u16;
        }
        out.push_str(row.trim_end());
        out.push('\n');
    }
    out
}

fn name(style: Style) -> String {
    let colour = |c: Option<Color>| match c {
        None | Some(Color::Reset) => None,
        Some(c) => Some(c.to_string()),
    };
    let mut words = Vec::new();
    words.extend(colour(style.fg).map(|c| format!("fg={c}")));
    words.extend(colour(style.bg).map(|c| format!("bg={c}")));
    for (modifier, word) in [
        (Modifier::BOLD, "bold"),
        (Modifier::DIM, "dim"),
        (Modifier::UNDERLINED, "underlined"),
        (Modifier::REVERSED, "reversed"),
    ] {
        if style.add_modifier.contains(modifier) {
            words.push(word.to_owned());
        }
    }
    words.join(" ")
}

/// One line per styled run, such as `2:4-11 fg=114`: row, first and last column, style. Unstyled runs are left out.
fn styles(buf: &Buffer) -> String {
    let mut out = String::new();
    for y in 0..buf.area.height {
        let mut x = 0;
        while x < buf.area.width {
            let style = name(buf[(x, y)].style());
            let from = x;
            while x < buf.area.width && name(buf[(x, y)].style()) == style {
                x += 1;
            }
            if !style.is_empty() {
                let _ = writeln!(out, "{y}:{from}-{} {style}", x - 1);
            }
        }
    }
    out
}

pub(super) fn dark() -> Theme {
    Theme::load("dark").unwrap()
}

pub(super) fn picture(name: &str, app: &App, keys: &str, size: (u16, u16), theme: &Theme) {
    let buf = buffer(app, keys, size, theme);
    insta::assert_snapshot!(format!("{name}_{}x{}_text", size.0, size.1), text(&buf));
    if size == (80, 24) {
        colours(name, &buf);
    }
}

/// Takes one snapshot with the text at both sizes.
fn pictures(name: &str, app: &App, keys: &str) {
    let mut out = String::new();
    for size in SIZES {
        let buf = buffer(app, keys, size, &dark());
        let _ = writeln!(out, "{}x{}\n{}", size.0, size.1, text(&buf));
        if size == (80, 24) {
            colours(name, &buf);
        }
    }
    insta::assert_snapshot!(name, out);
}

/// Styles don't depend on the size, so one size is enough.
fn colours(name: &str, buf: &Buffer) {
    if WITH_COLOURS.contains(&name) {
        insta::assert_snapshot!(format!("{name}_80x24_styles"), styles(buf));
    }
}

/// Takes a snapshot of the screen that `keys` opens, in each of these states of the queue.
fn in_states(name: &str, keys: &str, states: &[&str]) {
    for state in states {
        let app = match *state {
            "empty" => empty(),
            "busy" => busy(),
            "stuck" => stuck(),
            "stale" => stale(),
            "lost" => lost(),
            "no_privilege" => no_privilege(),
            "hostile" => hostile(),
            other => panic!("no state is called {other}"),
        };
        pictures(&format!("{name}_{state}"), &app, keys);
    }
}

#[test]
fn overview() {
    in_states("overview", "", &["empty", "busy", "stuck", "lost", "no_privilege", "hostile"]);
    picture("overview_connecting", &connecting(), "", (80, 24), &dark());
}

#[test]
fn backlog() {
    in_states("backlog", "2", &["busy", "no_privilege", "hostile"]);
}

#[test]
fn workers_leases_and_sessions() {
    in_states("workers", "4", &["empty", "stuck", "stale", "no_privilege", "hostile"]);
    in_states("leases", "3", &["busy"]);
    in_states("sessions", "5", &["busy"]);
    picture("leases_of_a_holder", &busy(), "4\n\n", (80, 24), &dark());
}

#[test]
fn wakeups() {
    in_states("wakeups", "6", &["stuck"]);
    pictures("wakeups_working", &working(), "6");
    pictures("wakeups_of_a_library", &library(), "6");
}

#[test]
fn a_table_of_several_queues_has_a_column_for_them() {
    picture("backlog_of_queues", &library(), "2", (120, 36), &dark());
    picture("leases_of_queues", &library(), "3", (200, 50), &dark());
}

#[test]
fn events() {
    in_states("events", "7", &["busy", "hostile"]);
}

/// The job list of `mail.send`, after the server has answered.
fn looking() -> App {
    let mut app = busy();
    press(&mut app, Key::Char('2'));
    press(&mut app, Key::Char('j'));
    press(&mut app, Key::Enter);
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    app
}

#[test]
fn jobs() {
    pictures("jobs", &looking(), "");
    picture("jobs_asking", &busy(), "2j\n", (80, 24), &dark());
    let mut app = looking();
    press(&mut app, Key::Enter);
    picture("job_asking", &app, "", (80, 24), &dark());
    send(&mut app, END as f64, Message::Job(Box::new(job_4700(END, false))));
    pictures("job", &app, "");
    press(&mut app, Key::Char('v'));
    send(&mut app, END as f64, Message::Job(Box::new(job_4700(END, true))));
    picture("job_payload", &app, "", (120, 36), &dark());
    press(&mut app, Key::Char('v'));
    let hidden = text(&buffer(&app, "", (120, 36), &dark()));
    assert!(hidden.contains("payload     hidden") && !hidden.contains("someone@example.com"));
}

/// Opens an operation's popup and delivers the preview it asks for.
fn ask(app: &mut App, keys: &str, target: &str, typing: Option<(&str, &str)>, jobs: usize) {
    let intents: Vec<Intent> = keys.chars().flat_map(|c| press(app, Key::Char(c))).collect();
    let preview = preview(asked(&intents), target, typing, jobs);
    send(app, END as f64, Message::Action(ActionEvent::Preview(Box::new(preview))));
}

#[test]
fn operations() {
    let mut app = looking();
    press(&mut app, Key::Char('G'));
    press(&mut app, Key::Char('a'));
    picture("operation_loading", &app, "", (80, 24), &dark());
    press(&mut app, Key::Esc);
    ask(&mut app, "a", "job 4400 of type mail.send, failed, attempts 5 of 5", None, 1);
    picture("operation_one_job", &app, "", (80, 24), &dark());
    press(&mut app, Key::Tab);
    picture("operation_sql", &app, "", (80, 24), &dark());
    let mut app = looking();
    ask(&mut app, "A", "230 failed jobs of type mail.send", None, 230);
    picture("operation_many_jobs", &app, "", (80, 24), &dark());
    press(&mut app, Key::Enter);
    send(&mut app, END as f64, Message::Action(ActionEvent::Progress(100)));
    picture("operation_running", &app, "", (80, 24), &dark());
    let mut app = busy();
    let typing = Some(("the job id", "4720"));
    ask(&mut app, "3Gr", "job 4720 of type mail.send, running, attempts 2 of 5", typing, 1);
    for size in [(60, 18), (80, 24)] {
        picture("operation_live_lease", &app, "47", size, &dark());
    }
    let mut app = busy();
    ask(&mut app, "n", "a wake-up on the channel pgwake_work", None, 0);
    picture("operation_wake", &app, "", (80, 24), &dark());
}

#[test]
fn details_of_a_worker_and_of_a_session() {
    picture("dialog_worker_detail", &busy(), "4j\n", (80, 24), &dark());
    picture("dialog_holder_without_reports", &hostile(), "4\n", (80, 24), &dark());
    picture("dialog_session_detail", &busy(), "5j\n", (80, 24), &dark());
}

#[test]
fn the_filter_and_the_sort_order_are_shown() {
    picture("filter_typing", &busy(), "3/er-4", (80, 24), &dark());
    picture("filter_without_match", &busy(), "3/zzz\n", (80, 24), &dark());
    picture("sorted", &busy(), "3ssS", (80, 24), &dark());
}

#[test]
fn a_view_of_the_past_is_clearly_marked() {
    picture("past_small", &busy(), "{{", (60, 18), &dark());
    picture("past_wakeups", &busy(), "6[[", (80, 24), &dark());
    // Half a minute without samples is a gap, and the screen says so when you step over it.
    picture("past_gap", &busy(), "{{[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[", (120, 36), &dark());
}

#[test]
fn dialogs() {
    picture("dialog_event", &hostile(), "7\n", (80, 24), &dark());
    picture("dialog_worker", &busy(), "w", (80, 24), &dark());
    picture("dialog_help", &busy(), "?", (120, 36), &dark());
    picture("dialog_palette", &busy(), ":rel", (80, 24), &dark());
    picture("dialog_alerts", &stuck(), "!", (80, 24), &dark());
    picture("dialog_runbook", &stuck(), "!\n", (80, 24), &dark());
    picture("dialog_palette_nothing", &busy(), ":zzzz", (60, 18), &dark());
    let mut demo = setup();
    demo.faults = Fault::ALL.to_vec();
    picture("dialog_faults", &connected(demo), "F", (80, 24), &dark());
}

#[test]
fn a_frozen_and_a_read_only_screen_say_so() {
    picture("frozen", &busy(), " ", (80, 24), &dark());
    let mut app = setup();
    app.read_only = Some("started with --read-only".into());
    picture("read_only", &connected(app), "", (80, 24), &dark());
}

#[test]
fn no_colour_ascii_and_the_light_theme_lose_no_information() {
    picture("no_colour", &busy(), "", (80, 24), &dark().without_colour().unwrap());
    picture("ascii", &busy(), "", (80, 24), &dark().with_ascii(true));
    picture("ascii_hostile", &hostile(), "3", (80, 24), &dark().with_ascii(true));
    picture("light", &busy(), "", (80, 24), &Theme::load("light").unwrap());
}

//! The details of the selected row, and the room that the verdict takes.

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, update};

use super::fixtures::*;
use super::view::{assert_shows, keys, rows, text};

const SMALL: (u16, u16) = (80, 24);
const WIDE: (u16, u16) = (140, 42);

fn sized(mut app: App, (width, height): (u16, u16)) -> App {
    update(&mut app, Msg::Resize(width, height), end());
    app
}

#[test]
fn every_list_has_a_pane_when_the_terminal_has_room_and_a_key_when_it_has_not() {
    for (pressed, title, detail) in [
        ("2j", "╭ Job type ─", "p50 200ms"),
        ("f", "╭ Cause ─", "failed      30 jobs"),
        ("3", "╭ Lease of job 4700 ─", "held since"),
        ("4/mail-worker-3\n", "╭ Worker mail-worker-3 ─", "found by"),
        ("5/admin-psql\n", "╭ Session 4250 ─", "It sits idle"),
        ("7", "╭ Event ─", "│ time   "),
    ] {
        let mut app = busy();
        let mut s = app.sample().unwrap().clone();
        s.sessions = Reading::exact(sessions(), s.taken_at);
        send(&mut app, END as f64, Message::Sample(Box::new(s)));
        keys(&mut app, pressed);
        if pressed.starts_with(['3', '4', '5']) {
            let below_frame = format!("\n {} ", title.trim_matches(['╭', '─', ' ']));
            assert_shows(&app, (120, 36), &[&below_frame, detail]);
        } else {
            assert_shows(&app, WIDE, &[title, detail]);
            assert!(!text(&app, (139, 42)).contains(title), "{pressed}");
        }
        keys(&mut app, "i");
        assert_shows(&app, SMALL, &[title, detail]);
    }
}

#[test]
fn the_whole_error_of_the_selected_job_is_read_once_and_can_be_scrolled() {
    let mut app = sized(busy(), WIDE);
    keys(&mut app, "2j\n");
    send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
    let asked = keys(&mut app, "G");
    let [Intent::Job { id, payload: false, .. }] = asked.as_slice() else { panic!("{asked:?}") };
    assert_eq!(keys(&mut app, "kG"), [], "one request at a time");
    let mut detail = detail_of(id, END);
    let trace: Vec<String> = (0..60).map(|n| format!("  at frame_{n}()")).collect();
    detail.found = detail.found.map(|facts| {
        let facts = facts.clone().unwrap();
        Some(Box::new(JobFacts { error: Some(trace.join("\n")), ..*facts }))
    });
    send(&mut app, END as f64, Message::Job(Box::new(detail)));
    assert_shows(&app, WIDE, &["│   at frame_0()", "… i shows all"]);
    assert_eq!(keys(&mut app, "iG"), []);
    assert_shows(&app, SMALL, &["at frame_59()"]);
    press(&mut app, Key::Esc);
    assert_eq!(app.dialog(), None);
}

#[test]
fn causes_that_differ_only_at_their_end_have_different_rows() {
    let mut app = busy();
    let mut backlog = some_backlog(END);
    let cause = |status: &str| Cause {
        cause: format!(
            "requests.exceptions.HTTPError: the request to the payment service failed with {status}"
        ),
        jobs: 5,
        ..Cause::default()
    };
    let causes = Causes { causes: vec![cause("401"), cause("503")], seen: 10, ..Causes::default() };
    backlog.causes = Reading::exact(causes, backlog.taken_at);
    send_counts(&mut app, END as f64, backlog);
    keys(&mut app, "2");
    for size in [(60, 18), SMALL, WIDE] {
        assert_shows(&app, size, &["401 ", "503 "]);
    }
}

#[test]
fn a_verdict_with_a_long_name_takes_another_line() {
    let mut app = sized(connected(setup()), SMALL);
    let mut lock = |second: u64, application: &str| {
        let mut s = quiet(second);
        s.workers = Reading::exact(vec![worker_row("w-1", second, 1)], s.taken_at);
        let application = application.to_owned();
        let by =
            RowLocker { pid: Some(7), seconds: Some(30.0), rows: 20, application, ..RowLocker::default() };
        s.evidence.locked_rows = Reading::exact(LockedRows { seen: 20, by: vec![by] }, s.taken_at);
        send(&mut app, second as f64, Message::Sample(Box::new(s)));
        let shown = rows(&app, SMALL);
        let words = shown[2..5].join(" ").split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains("locked 20 waiting jobs"), "{words}");
        shown.iter().position(|row| row.starts_with('╭'))
    };
    let long = lock(END, "the nightly export of all orders to the warehouse of the eastern region");
    assert_eq!([lock(END + 1, "psql"), long], [Some(4), Some(5)]);
}

#[test]
fn a_cause_shows_its_whole_error_at_every_width() {
    let mut app = busy();
    let mut backlog = some_backlog(END);
    let error = "Traceback (most recent call last):\n  File \"pay.py\", line 7\nKeyError: 'currency'";
    let (example, example_id) = (Some(error.to_owned()), Some("77".to_owned()));
    let cause = Cause { cause: "KeyError: *".into(), jobs: 5, example, example_id, ..Cause::default() };
    backlog.causes =
        Reading::exact(Causes { causes: vec![cause], seen: 5, ..Causes::default() }, backlog.taken_at);
    send_counts(&mut app, END as f64, backlog);
    let whole = ["Newest error (job 77)", "│   File \"pay.py\", line 7", "KeyError: 'currency'"];
    keys(&mut app, "f");
    assert_shows(&app, WIDE, &whole);
    assert_shows(&app, SMALL, &["i explain"]);
    keys(&mut app, "i");
    assert_shows(&app, SMALL, &whole);
}

#[test]
fn a_tall_terminal_keeps_the_figures_below_a_list() {
    let mut app = busy();
    keys(&mut app, "7");
    assert_shows(&app, (200, 60), &["╭ Events", "Oldest ready"]);
    assert!(!text(&app, WIDE).contains("Oldest ready"));
}

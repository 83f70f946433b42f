//! The dashboard draws each screen.

use super::exam::Exam;
use crate::program::Screen;
use crate::suite::story::{DECLINED, Job, State};
use crate::suite::table::Fact;

/// The key of each screen, and a title that it has.
const SCREENS: [(&str, &str); 6] = [
    ("2", "╭ Jobs by type"),
    ("3", "╭ 3 Leases"),
    ("4", "├ 4 Workers"),
    ("5", "├ 5 Sessions"),
    // Its title names the channel, or says that none is known.
    ("6", "hannel "),
    ("7", "╭ Events"),
];

pub fn each_screen(exam: &Exam) {
    let table = exam.table;
    let mut screen = Screen::start(&table.arguments(&[]), &[], (140, 42));
    screen.wait_for(&format!(" {} ready", exam.in_state(State::Ready).len()));
    if table.records_all(&exam.in_state(State::Failed), Fact::Error) {
        screen.press("f");
        // After a long class name, the panel has no room for the last word.
        screen.wait_for(table.story.error_line(DECLINED).rsplit_once(' ').unwrap().0);
    }
    let running = exam.in_state(State::Running);
    for (key, title) in SCREENS {
        screen.press(key);
        let text = screen.wait_for(title);
        if matches!(key, "3" | "4") && table.records_all(&running, Fact::Worker) {
            let shows = |job: &&Job| job.holder.as_ref().is_some_and(|name| text.contains(&name[..6]));
            exam.expect(running.iter().all(shows), || format!("screen {key}:\n{text}"));
        }
    }
    screen.press("q");
    exam.expect(screen.end().0 == 0, || format!("the dashboard fails:\n{}", screen.text()));
}

//! Whether the Workers screen and the events agree with the workers that run, and with those that came and went.

use super::frame::Frame;
use super::shift::Shift;

const MISSING: [&str; 4] = [" left ", " silent ", " dead ", " lost lock"];

/// `before` are the names of the workers that ran before the episode.
pub async fn compare(shift: &mut Shift, before: &[String]) {
    let running = shift.application.worker_names();
    let left = Vec::from_iter(before.iter().filter(|name| !running.contains(name)));
    let started = Vec::from_iter(running.iter().filter(|name| !before.contains(name)));

    shift.screen.press("4");
    let are_states_right = |frame: &Frame| {
        let is_missing = |name: &String| {
            MISSING.iter().any(|word| row_of(frame, name).is_some_and(|row| row.contains(word)))
        };
        // A table may name no workers.
        let has_left = |name: &&String| row_of(frame, name).is_none() || is_missing(name);
        frame.has("├ 4 Workers") && !running.iter().any(is_missing) && left.iter().all(has_left)
    };
    let what = format!("{running:?} aren't missing, and {left:?} are");
    shift.until(&what, |frame, _| are_states_right(frame)).await;

    shift.screen.press("7");
    let are_events_right = |frame: &Frame| {
        let has_event = |name: &str, by_session: &str, by_row: &str| {
            entries(frame).iter().any(|line| {
                line.contains(&format!("{name} on ")) && line.contains(by_session)
                    || [' ', ','].iter().any(|end| line.contains(&format!("worker {name}{end}")))
                        && line.contains(by_row)
            })
        };
        frame.has("╭ Events")
            && started.iter().all(|name| has_event(name, " connected", " started"))
            // Of some workers, only the listener can be seen.
            && left.iter().all(|name| has_event(name, " disconnected", " left") || has_event(name, " ended", " left"))
    };
    let what = format!("the events say that {started:?} started, and that {left:?} left");
    shift.until(&what, |frame, _| are_events_right(frame)).await;

    shift.screen.press("1");
    shift.until_shown("│ Reconnects").await;
}

/// The entries of the list of events. A long one goes on in lines without a time.
fn entries(frame: &Frame) -> Vec<String> {
    let mut entries: Vec<String> = Vec::new();
    for line in frame.text.lines() {
        let Some(cell) = line.strip_prefix('│').and_then(|rest| rest.split('│').next()) else {
            continue;
        };
        match entries.last_mut() {
            Some(entry) if cell.starts_with("     ") => *entry += &format!(" {}", cell.trim()),
            _ => entries.push(cell.trim().to_owned()),
        }
    }
    entries
}

fn row_of<'a>(frame: &'a Frame, name: &str) -> Option<&'a str> {
    frame.panel("4 Workers").into_iter().find(|row| row.split_whitespace().take(3).any(|word| word == name))
}

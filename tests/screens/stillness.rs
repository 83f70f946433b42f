//! While nothing happens, nothing moves: no label, no panel and no row.

use std::time::Duration;

use pgwake::model::{Event, JobState, Reading};
use pgwake::recording;
use pgwake::tui::state::playback::Playback;
use pgwake::tui::state::{Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::fixtures::{END, connected, looked, no_backlog, quiet, send, setup};

/// The tabs, the tiles, the lists, the heads of their columns, and the corners of all panels.
const LABELS: [&str; 14] = [
    "7 Events",
    "╭ Queue",
    "╭ Oldest",
    "╭ Leases",
    "╭ Claims",
    "╭ Reconnects",
    "╭ Jobs",
    "╭ Lease holders",
    "│    type ",
    "longest",
    "╭",
    "╮",
    "╰",
    "╯",
];

/// The Overview after each sample, once all lists have been read.
fn frames(path: &str, width: u16, height: u16) -> Vec<Vec<String>> {
    let bytes = std::fs::read(format!("{}/tests/{path}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let recorded = recording::read(bytes.as_slice()).unwrap();
    let mut playback = Playback::new(serde_json::from_value(recorded.about).unwrap(), recorded.events);
    let mut app = playback.app();
    update(&mut app, Msg::Resize(width, height), playback.now());
    let theme = Theme::load("dark").unwrap();
    let mut frames = Vec::new();
    let mut at = playback.begin() + Duration::from_secs(12);
    while let Some(next) = playback.sample_after(at) {
        at = next;
        playback.go(&mut app, at);
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| draw(frame, &app, playback.now(), &theme)).unwrap();
        let buf = terminal.backend().buffer();
        frames.push((0..height).map(|y| (0..width).map(|x| buf[(x, y)].symbol()).collect()).collect());
    }
    frames
}

/// Row and column of each occurrence.
fn places(frame: &[String], label: &str) -> Vec<[usize; 2]> {
    let mut places = Vec::new();
    for (y, row) in frame.iter().enumerate() {
        places.extend(row.match_indices(label).map(|(at, _)| [y, row[..at].chars().count()]));
    }
    places
}

/// The first word of each row of the list with this title.
fn row_names(frame: &[String], title: &str) -> Vec<String> {
    let [y, x] = places(frame, title)[0];
    let mut names = Vec::new();
    for row in &frame[y + 2..] {
        let row: String = row.chars().skip(x).collect();
        let Some(inside) = row.strip_prefix('│').and_then(|rest| rest.split('│').next()) else { break };
        let name = inside.split_whitespace().find(|word| word.starts_with(char::is_alphanumeric));
        names.extend(name.map(str::to_owned));
    }
    names
}

fn assert_still(path: &str, list: &str) {
    for (width, height) in [(80, 24), (140, 42)] {
        let frames = frames(path, width, height);
        assert!(frames.len() > 20, "{}", frames.len());
        for pair in frames.windows(2) {
            let both = pair.concat().join("\n");
            for label in LABELS {
                let before = places(&pair[0], label);
                assert!(!before.is_empty() && before == places(&pair[1], label), "{label:?} moved\n{both}");
            }
            let before = row_names(&pair[0], list);
            assert!(
                before.len() > 1 && before == row_names(&pair[1], list),
                "the rows of {list} moved\n{both}"
            );
        }
    }
}

#[test]
fn the_types_of_a_calm_queue_hold_still() {
    assert_still("screens/incidents/steady.pgwake.jsonl", "╭ Jobs");
}

#[test]
fn the_holders_of_a_calm_queue_hold_still() {
    assert_still("recordings/calm.jsonl", "╭ Lease holders");
}

#[test]
fn a_slow_pass_does_not_replace_the_rows_that_a_sample_is_the_sum_of() {
    let mut app = connected(setup());
    let mut sample = quiet(END);
    sample.counts.ready = Reading::exact(900, sample.taken_at);
    sample
        .groups
        .by_type
        .insert(JobState::Ready, looked(END, false, &[("mail", 893, None), ("sms", 7, None)]));
    send(&mut app, END as f64, Event::Sample(Box::new(sample)));
    send(&mut app, END as f64, Event::Backlog(Box::new(no_backlog(END))));
    super::view::assert_shows(&app, (80, 24), &["│ 900 ready", "· 900 ready", " 893 "]);
    assert_eq!(app.types().iter().filter_map(|line| line.jobs[0]).sum::<u64>(), 900);
}

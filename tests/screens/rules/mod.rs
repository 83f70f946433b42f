//! The rules of the Overview, on every frame of recordings of real libraries and of the demo.
//!
//! `tests/libraries/record.py` makes those of the libraries. Each has a fault, and most have a deploy that renames the workers.
//! That of the demo is from `pgwake demo --record`, without the steps of the workers and the samples of the outbox.

mod frame;
mod hard_cases;
mod other_screens;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use frame::{Frame, frames, phrases};

const RECORDINGS: [&str; 8] =
    ["graphile-worker", "pg-boss", "river", "laravel", "outbox", "demo", "late-kill", "late-slow"];
/// Those whose rows name their worker.
const WITH_NAMES: [&str; 3] = ["graphile-worker", "river", "demo"];
const FIGURES: [&str; 5] = ["Queue", "Oldest ready", "Leases", "Claims", "Reconnects"];

struct Film {
    name: &'static str,
    frames: Vec<Frame>,
}

static FILMS: LazyLock<Vec<Film>> = LazyLock::new(|| {
    let mut films = Vec::new();
    for name in RECORDINGS {
        for size in [(80, 24), (140, 42)] {
            films.push(Film { name, frames: frames(name, size) });
        }
    }
    films
});

fn all_frames() -> impl Iterator<Item = &'static Frame> {
    FILMS.iter().flat_map(|film| &film.frames)
}

fn number(text: &str) -> Option<u64> {
    text.split(' ').next()?.trim_start_matches(['≥', '~']).replace(',', "").parse().ok()
}

fn sum(cells: &[String]) -> Option<u64> {
    cells.iter().map(|cell| number(cell)).sum()
}

fn is_sentence(phrase: &str) -> bool {
    phrase.split(' ').filter(|word| word.contains(char::is_alphabetic)).count() >= 3
}

#[test]
fn no_sentence_of_the_verdict_stands_twice() {
    for frame in all_frames() {
        let above_keys = frame.lines[..frame.lines.len() - 1].join(" \n");
        for phrase in frame.verdict().into_iter().flat_map(phrases).filter(|it| is_sentence(it)) {
            assert_eq!(above_keys.matches(&format!("{phrase} ")).count(), 1, "{phrase:?}\n{frame}");
        }
    }
}

#[test]
fn two_figures_for_the_same_thing_agree() {
    let mut compared = 0;
    for frame in all_frames() {
        if let Some(of_types) =
            frame.panel("Jobs").filter(|jobs| jobs.is_whole).and_then(|jobs| sum(&jobs.column("ready")))
        {
            assert_eq!(number(&frame.figure("Queue")[0]), Some(of_types), "\n{frame}");
            compared += 1;
        }
        if let Some(of_holders) = frame.panel("Lease holders").and_then(|it| sum(&it.column("holds"))) {
            assert!(number(&frame.figure("Leases")[0]) >= Some(of_holders), "\n{frame}");
        }
        let said: Vec<String> = frame.lines.iter().flat_map(|line| phrases(line)).collect();
        for unit in ["/s in", "/s done"] {
            let rates =
                BTreeSet::from_iter(said.iter().filter_map(|it| it.strip_suffix(unit)?.rsplit(' ').next()));
            assert!(rates.len() <= 1, "{rates:?}\n{frame}");
        }
        if let Some(done) = phrases(frame.verdict()[0]).iter().find_map(|it| it.strip_suffix(" done")) {
            assert!(frame.title() != "healthy" || frame.figure("Done")[0] == done, "\n{frame}");
        }
        if let Some(oldest) = phrases(frame.verdict()[0]).iter().find_map(|it| it.strip_prefix("oldest ")) {
            assert!(frame.title() != "healthy" || frame.figure("Oldest ready")[0] == oldest, "\n{frame}");
        }
    }
    assert!(compared > 1000, "{compared}");
}

#[test]
fn no_column_is_shown_before_it_has_something_to_say() {
    let says_something = |cell: &String| cell.contains(|c| ('1'..='9').contains(&c));
    for film in FILMS.iter() {
        let mut used = BTreeSet::new();
        for frame in &film.frames {
            let Some(jobs) = frame.panel("Jobs") else { continue };
            for head in ["running", "fail/s", "failed", "scheduled", "wait p95", "run p95"] {
                let cells = jobs.column(head);
                if cells.iter().any(says_something) {
                    used.insert(head);
                }
                assert!(cells.is_empty() || used.contains(head), "{head}\n{frame}");
            }
        }
    }
}

#[test]
fn a_panel_appears_with_its_first_row_and_then_stays() {
    for film in FILMS.iter() {
        for (title, head) in [("Lease holders", "holds"), ("Jobs", "ready")] {
            let Some(first) = film.frames.iter().position(|frame| frame.panel(title).is_some()) else {
                assert!(
                    title == "Lease holders" && !WITH_NAMES.contains(&film.name),
                    "{} has no {title}",
                    film.name
                );
                continue;
            };
            let cells = film.frames[first].panel(title).unwrap().column(head);
            assert!(cells.first().is_some_and(|cell| number(cell).is_some()), "\n{}", film.frames[first]);
            for frame in &film.frames[first..] {
                assert!(frame.panel(title).is_some(), "{title} is gone\n{frame}");
            }
        }
    }
}

#[test]
fn the_lease_holders_hold_all_running_jobs() {
    let mut compared = 0;
    for frame in all_frames() {
        if let Some(holders) =
            frame.panel("Lease holders").filter(|it| it.is_whole && frame.running.is_some())
        {
            let mut cells = holders.column("holds");
            if ["not recorded", "locked rows"].iter().any(|name| holders.rows[0].contains(name)) {
                // The other rows are connected clients.
                cells.truncate(1);
            }
            // Nothing says what a client holds.
            cells.retain(|cell| !["—", "claim"].contains(&cell.as_str()));
            assert_eq!(sum(&cells), frame.running, "\n{frame}");
            compared += 1;
        }
    }
    assert!(compared > 200, "{compared}");
}

#[test]
fn lease_holders_keep_their_order_and_their_lines_while_short_jobs_come_and_go() {
    for film in FILMS.iter().filter(|film| WITH_NAMES.contains(&film.name)) {
        let mut changes = 0;
        for pair in film.frames.windows(2) {
            let [before, after] = pair else { unreachable!() };
            let healthy = |frame: &Frame| {
                let mut holders = frame.panel("Lease holders")?;
                holders.rows.retain(|row| !row.contains(['○', '▲', '✖']));
                Some(holders.names())
            };
            let (Some(was), Some(is)) = (healthy(before), healthy(after)) else { continue };
            let stayed = |these: &[String], others: &[String]| {
                Vec::from_iter(these.iter().filter(|it| others.contains(it)).cloned())
            };
            assert_eq!(stayed(&was, &is), stayed(&is, &was), "\n{before}\n{after}");
            changes += usize::from(was != is);
        }
        // The first jobs, a deploy and a fault bring new workers.
        assert!(changes <= 12, "{} has {changes} changes", film.name);
    }
}

/// What may move things when it changes: the verdict, the number of workers, and the types with their marks.
fn news(frame: &Frame) -> Vec<String> {
    let mut news = vec![frame.title(), frame.verdict().len().max(2).to_string()];
    news.push(format!(
        "{:?}",
        frame.panel("Lease holders").map(|holders| (holders.rows.len(), holders.is_whole))
    ));
    if let Some(jobs) = frame.panel("Jobs") {
        let marks = jobs.rows.iter().map(|row| row.contains(['○', '▲', '✖']));
        news.extend(BTreeSet::from_iter(jobs.names().into_iter().zip(marks).map(|it| format!("{it:?}"))));
    }
    news
}

#[test]
fn nothing_moves_unless_something_happened() {
    for film in FILMS.iter() {
        let mut changes = 0;
        for pair in film.frames.windows(2) {
            let [before, after] = pair else { unreachable!() };
            if news(before) != news(after) {
                changes += 1;
                continue;
            }
            for label in ["╭", "╮", "╰", "╯", "7 Events", "Oldest ready", "Reconnects", "r release"]
            {
                assert_eq!(before.places(label), after.places(label), "{label} moved\n{before}\n{after}");
            }
            let types = |frame: &Frame| frame.panel("Jobs").map(|jobs| jobs.names());
            assert_eq!(types(before), types(after), "\n{before}\n{after}");
        }
        assert!(changes <= 16, "{} has {changes} changes", film.name);
    }
}

#[test]
fn a_figure_keeps_its_form() {
    // Behind a slow type, the claims come in bursts, and there's no share in between.
    for film in FILMS.iter().filter(|film| film.name != "late-slow") {
        for name in FIGURES {
            let words = |frame: &Frame| frame.figure(name)[0].split(' ').nth(1).map(str::to_owned);
            let mut forms: Vec<_> = film.frames.iter().map(words).collect();
            forms.dedup();
            // One change when its source begins, and one for the fault.
            assert!(forms.len() <= 3, "{name} in {}: {forms:?}", film.name);
        }
    }
}

#[test]
fn sick_rows_are_on_top() {
    for frame in all_frames() {
        for panel in ["Lease holders", "Jobs"].into_iter().filter_map(|title| frame.panel(title)) {
            assert!(panel.rows.is_sorted_by_key(|row| !row.contains(['○', '▲', '✖'])), "\n{frame}");
        }
    }
}

#[test]
fn the_verdict_is_short_and_never_cut() {
    for frame in all_frames() {
        let verdict = frame.verdict();
        assert!(verdict.len() <= 3 && !verdict.concat().contains('…'), "\n{frame}");
        if frame.title() == "healthy" {
            assert!(verdict[0].matches(" · ").count() <= 2, "\n{frame}");
        }
    }
}

#[test]
fn a_row_is_never_marked_worse_than_the_verdict() {
    let mut marked = BTreeSet::new();
    for film in FILMS.iter() {
        for frame in &film.frames {
            let verdict = frame.verdict().concat();
            let mut rows = frame.lines.iter().filter(|line| line.starts_with('│'));
            let figures = rows.by_ref().take_while(|line| !line.contains("Reconnects")).cloned();
            let lists = ["Lease holders", "Jobs"].into_iter().filter_map(|title| frame.panel(title));
            let rows: String = figures.chain(lists.flat_map(|panel| panel.rows)).collect();
            assert!(!rows.contains('✖') || verdict.contains('✖'), "\n{frame}");
            assert!(!rows.contains('▲') || verdict.contains(['▲', '✖']), "\n{frame}");
            if rows.contains(['○', '▲', '✖']) {
                marked.insert(film.name);
            }
        }
    }
    assert!(RECORDINGS[..5].iter().all(|name| marked.contains(name)), "{marked:?}");
}

#[test]
fn both_keys_lead_the_bar_where_they_work() {
    for film in FILMS.iter() {
        let has_worker = ["outbox", "demo"].contains(&film.name);
        for frame in &film.frames {
            let bar = phrases(frame.lines.last().unwrap());
            let first = if frame.title() == "healthy" { &bar[..2] } else { &bar[..3] };
            assert!(first.contains(&"r release".to_owned()), "\n{frame}");
            assert_eq!(first.contains(&"w drain".to_owned()), has_worker, "\n{frame}");
            assert_eq!(bar[bar.len() - 2..], ["? help", "q quit"], "\n{frame}");
        }
    }
}

//! Dashboards that were opened late, a drain beside another problem, and the keys that the recordings offer.

use super::frame::{Frame, frames, phrases};
use super::{FILMS, Film};

/// Takes a snapshot of one frame in both sizes.
fn pictures(name: &str, choose: impl Fn(Vec<Frame>) -> Frame) -> [Frame; 2] {
    [(80, 24), (120, 36)].map(|size| {
        let frame = choose(frames(name, size));
        insta::assert_snapshot!(format!("{name}_{}x{}", size.0, size.1), frame.to_string());
        frame
    })
}

fn bar_cells(row: &str) -> usize {
    row.matches(|c| ('▂'..='█').contains(&c)).count()
}

#[test]
fn opened_late_a_killed_workers_leases_reach_back() {
    for frame in pictures("late-kill", |mut all| all.remove(4)) {
        assert!(
            frame.verdict().concat().contains("for 8m") && frame.verdict()[0].ends_with("r release"),
            "\n{frame}"
        );
        let holder = &frame.panel("Lease holders").unwrap().rows[0];
        assert!(holder.contains('▲') && bar_cells(holder) > 20, "\n{frame}");
    }
}

#[test]
fn opened_late_only_the_slow_type_is_named_and_marked() {
    for frame in pictures("late-slow", |mut all| all.remove(10)) {
        let mut jobs = frame.panel("Jobs").unwrap();
        jobs.rows.retain(|row| row.contains(['○', '▲', '✖']));
        assert_eq!(jobs.names(), ["report"], "\n{frame}");
        assert!(frame.verdict()[1].trim().starts_with("report h"), "\n{frame}");
    }
}

#[test]
fn a_drain_stays_visible_while_another_problem_leads() {
    for frame in pictures("drain", |mut all| all.pop().unwrap()) {
        assert!(frame.lines[0].contains("draining"), "\n{frame}");
        assert!(!frame.panel("Jobs").unwrap().rows.concat().contains('▲'), "a worker was killed\n{frame}");
        assert!(
            !frame.title().contains("late") && frame.verdict().concat().contains("empty in"),
            "\n{frame}"
        );
    }
}

#[test]
fn a_drain_does_not_turn_a_kill_into_the_fault_of_a_type() {
    let all = frames("watched-drain", (80, 24));
    assert!(all.last().unwrap().title().contains("stuck"));
    for frame in all {
        assert!(!frame.verdict().concat().contains("invoice"), "\n{frame}");
    }
}

#[test]
fn a_recording_offers_only_keys_that_would_help_in_its_story() {
    let drain = Film { name: "drain", frames: frames("drain", (80, 24)) };
    for film in FILMS.iter().chain([&drain]) {
        let helpful: &[&str] = match film.name {
            // Their workers were killed.
            "graphile-worker" | "late-kill" => &["r release"],
            "outbox" => &["w drain"],
            "drain" => &["r release", "w drain"],
            _ => &[],
        };
        for frame in &film.frames {
            let offer = phrases(frame.verdict()[0]).pop().unwrap();
            let changes_jobs =
                ["r ", "w ", "a ", "u ", "x ", "z ", "K "].iter().any(|key| offer.starts_with(key));
            assert!(!changes_jobs || helpful.contains(&offer.as_str()), "\n{frame}");
        }
    }
}

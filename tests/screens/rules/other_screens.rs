//! The same rules on the screens 2 to 7.

use super::frame::{Frame, OTHER_SCREENS, phrases};
use super::{FILMS, Film, all_frames, is_sentence, number};

fn frames_of<'a>(film: &'a Film, keys: &str) -> Vec<&'a Frame> {
    let mut frames = Vec::new();
    for frame in &film.frames {
        let of_keys =
            OTHER_SCREENS.chars().zip(frame.others.chunks(2)).filter(|(key, _)| keys.contains(*key));
        frames.extend(of_keys.flat_map(|(_, sizes)| sizes));
    }
    frames
}

fn all_of(keys: &str) -> Vec<&'static Frame> {
    let frames = Vec::from_iter(FILMS.iter().flat_map(|film| frames_of(film, keys)));
    assert!(frames.len() > 100, "{}", frames.len());
    frames
}

fn panels(frame: &Frame) -> String {
    Vec::from_iter(frame.lines.iter().filter(|line| line.starts_with('│')).cloned()).join("\n")
}

/// Events keeps what the verdict has said.
#[test]
fn no_panel_repeats_a_sentence_of_the_verdict() {
    for frame in all_of("3456") {
        for phrase in frame.verdict().into_iter().flat_map(phrases).filter(|it| is_sentence(it)) {
            assert!(!panels(frame).contains(&format!("{phrase} ")), "{phrase:?}\n{frame}");
        }
    }
}

#[test]
fn the_title_of_the_leases_has_the_running_jobs() {
    let mut compared = 0;
    for frame in all_of("345") {
        let title = frame.lines.iter().find(|line| line.starts_with("╭ 3 Leases")).unwrap();
        if let Some(held) =
            phrases(title).iter().find(|part| part.ends_with(" held")).filter(|_| frame.running.is_some())
        {
            assert_eq!(number(held), frame.running, "\n{frame}");
            compared += 1;
        }
    }
    assert!(compared > 100, "{compared}");
}

#[test]
fn a_queue_has_nothing_that_its_workers_cant_report() {
    for film in FILMS.iter().filter(|film| film.name != "demo") {
        for frame in frames_of(film, OTHER_SCREENS) {
            for absent in
                ["asleep", "step by step", "claims ok", "by timer", "backend ", "Oldest ready", "dead rows"]
            {
                assert!(
                    !frame.to_string().replace("client backend", "").contains(absent),
                    "{absent}\n{frame}"
                );
            }
        }
        for frame in frames_of(film, "6").into_iter().filter(|_| film.name == "laravel") {
            assert!(frame.places("workers poll").len() == 1 && frame.places("╭").len() == 1, "\n{frame}");
        }
    }
}

#[test]
fn while_all_is_well_a_section_of_the_page_shrinks_only_for_another_that_grows() {
    let is_heading = |line: &str| line.starts_with(['╭', '╰']) || line.starts_with("├ ");
    let heights = |frame: &Frame| {
        let borders = Vec::from_iter((0..frame.lines.len()).filter(|y| is_heading(&frame.lines[*y])));
        Vec::from_iter(borders.windows(2).map(|pair| pair[1] - pair[0]))
    };
    let mut compared = 0;
    for film in FILMS.iter() {
        // With the focus, Sessions also lists the listeners, which a deploy replaces.
        for key in ["3", "4"] {
            for [before, _, after] in frames_of(film, key).windows(3).map(|it| [it[0], it[1], it[2]]) {
                if [before, after].iter().all(|it| it.title() == "healthy")
                    && before.places("╭") == after.places("╭")
                {
                    let (was, is) = (heights(before), heights(after));
                    let has_grown = (0..3).any(|at| is[at] > was[at]);
                    assert!(has_grown || is[1..] == was[1..], "\n{before}\n{after}");
                    compared += 1;
                }
            }
        }
    }
    assert!(compared > 100, "{compared}");
}

#[test]
fn the_verdict_is_never_cut_and_no_row_is_marked_worse() {
    for frame in all_of("23456") {
        let (verdict, rows) = (frame.verdict().concat(), panels(frame));
        assert!(!verdict.contains('…'), "\n{frame}");
        assert!(!rows.contains('✖') || verdict.contains('✖'), "\n{frame}");
        assert!(
            !rows.contains("│ ▲") && !rows.contains("│  ▲") && !rows.contains("▶▲")
                || verdict.contains(['▲', '✖']),
            "\n{frame}"
        );
    }
}

#[test]
fn a_zero_is_never_an_estimate() {
    for frame in all_frames().chain(all_of(OTHER_SCREENS)) {
        assert!(frame.places("~0 ").is_empty() && frame.places("~0/").is_empty(), "\n{frame}");
    }
}

#[test]
fn events_name_no_alert_and_dont_warn_of_a_worker_that_came_or_left() {
    for frame in all_of("7") {
        for line in frame.lines.iter().filter(|line| line.starts_with('│')) {
            let is_change = [" left", " disconnected", " started "].iter().any(|word| line.contains(word))
                && line.contains("worker ");
            assert!(!line.contains(": alert "), "\n{frame}");
            assert!(!(is_change && line.contains('▲')), "\n{frame}");
        }
    }
}

/// Leases come and go, so a single frame may have more.
#[test]
fn while_jobs_flow_a_quarter_of_the_rows_at_most_is_blank() {
    let mut too_blank = Vec::new();
    for film in FILMS.iter() {
        for key in ["2", "3", "4", "5", "6"] {
            let mut frames = frames_of(film, key);
            frames.retain(|it| it.lines.len() == 36 && it.title() == "healthy" && it.running > Some(0));
            // A recording has the workers' steps only from when somebody opened their screen.
            frames.retain(|it| it.places("since this screen was opened").is_empty());
            let blank = |frame: &Frame| {
                frame.lines.iter().filter(|line| line.trim_matches(['│', ' ']).is_empty()).count()
            };
            frames.sort_by_key(|frame| blank(frame));
            if let Some(usual) = frames.get(frames.len() / 2).filter(|frame| blank(frame) > 9) {
                too_blank.push(format!("{} {key}: {}\n{usual}", film.name, blank(usual)));
            }
        }
    }
    assert!(too_blank.is_empty(), "{}", too_blank.join("\n"));
}

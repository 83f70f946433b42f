//! The demo's first picture has a story.

use crate::program::Screen;

/// The heights of the bars in the last line of the graph above this label, in eighths.
fn bars(screen: &str, label: &str) -> Vec<usize> {
    let above = screen.lines().take_while(|line| !line.contains(label));
    let line = above.filter(|line| line.starts_with('│')).last().unwrap_or_default();
    line.chars().filter_map(|cell| Some("▁▂▃▄▅▆▇█".chars().position(|bar| bar == cell)? + 1)).collect()
}

#[test]
fn the_demo_opens_healthy_on_two_minutes_with_a_past_in_every_row() {
    crate::support::turns::wait_for_turn();
    let mut screen = Screen::start(&["demo", "--rate", "10"], &[], (160, 50));
    screen.wait("an outage among the done jobs", |text| {
        let done = bars(text, "│ Queue ");
        let Some(outage) = done.windows(3).position(|bars| bars.iter().all(|bar| *bar <= 2)) else {
            return false;
        };
        done[..outage].contains(&8) && done[outage..].contains(&8)
    });
    screen.wait_for("✔ healthy");
    for row in ["│ Reconnects", " steady-1 ", " slow-1 "] {
        let is_filled = |line: &str| line.matches(|cell| "·▁▂▃▄▅▆▇█".contains(cell)).count() > 85;
        let text = screen.wait(row, |text| text.lines().any(|line| line.contains(row) && is_filled(line)));
        assert!(text.contains("before pgwake started"), "{text}");
    }
    screen.press("f");
    screen.wait_for("the warehouse");
    screen.press("q");
    assert_eq!(screen.end().0, 0);
}

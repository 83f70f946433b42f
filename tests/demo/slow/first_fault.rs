//! The demo's first fault, as a visitor plays it.

use crate::program::Screen;

#[test]
fn a_bad_deploy_is_rolled_back_and_retried_until_the_queue_is_healthy() {
    crate::support::turns::wait_for_turn();
    let mut screen = Screen::start(&["demo", "--rate", "10"], &[], (160, 50));
    screen.wait_for("✔ healthy");
    screen.press("F");
    screen.wait_for("a bad deploy");
    screen.press("1");
    let has_row = |text: &str, parts: [&str; 2]| {
        text.lines().take(7).any(|line| parts.iter().all(|part| line.contains(part)))
    };
    screen.wait("jobs that have failed for good", |text| {
        (20..100).any(|jobs| has_row(text, ["▲ invoice jobs fail", &format!("{jobs} failed for good")]))
    });
    screen.press("F");
    screen.wait_for("roll the deploy back");
    screen.press("1");
    screen.wait("the offer to retry", |text| has_row(text, ["invoice jobs failed", "a retry"]));
    screen.press("a");
    screen.wait_for("Enter confirm");
    screen.press("\r");
    screen.wait("a healthy queue without those jobs", |text| {
        assert!(!text.contains("stopped, because"), "{text}");
        text.contains("✔ healthy") && !has_row(text, ["invoice job", "failed"])
    });
}

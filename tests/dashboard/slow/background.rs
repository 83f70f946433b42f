//! The theme follows the terminal's background, and the terminal's answer is never taken for keys.

use crate::program::Screen;

const QUESTION: &str = "\x1b]11;?";
const WHITE: &str = "\x1b]10;rgb:0000/0000/0000\x07\x1b]11;rgb:ffff/ffff/ffff\x07\x1b[?62c";
const BLACK: &str = "\x1b]10;rgb:ffff/ffff/ffff\x07\x1b]11;rgb:0000/0000/0000\x07\x1b[?62c";
const TERM: &[(&str, &str)] = &[("TERM", "xterm-256color")];
/// The colours of keys in `themes/dark.toml` and `themes/light.toml`.
const DARK_KEY: &str = "38;5;117";
const LIGHT_KEY: &str = "38;5;25";

fn has_written(screen: &Screen, text: &str) -> bool {
    String::from_utf8_lossy(&screen.raw()).contains(text)
}

fn has_colour(screen: &Screen, code: &str) -> bool {
    has_written(screen, &format!("{code};")) || has_written(screen, &format!("{code}m"))
}

#[test]
fn the_theme_is_light_if_the_terminal_says_so() {
    for (answer, is_light) in [(WHITE, true), (BLACK, false)] {
        // The program's clock is slow, so that the answer is in time on a busy machine.
        let mut screen = Screen::shell("exec faketime -f '+0 x0.02' \"$PGWAKE\" tour", TERM, (80, 24));
        screen.wait("the question", |_| has_written(&screen, QUESTION));
        screen.press(answer);
        screen.wait_for("Overview");
        assert_eq!([has_colour(&screen, LIGHT_KEY), has_colour(&screen, DARK_KEY)], [is_light, !is_light]);
        screen.press("q");
        screen.end();
    }
}

#[test]
fn without_an_answer_the_theme_is_dark_and_a_late_one_presses_no_key() {
    let mut screen = Screen::start(&["tour"], TERM, (80, 24));
    screen.wait_for("Overview");
    assert!(has_written(&screen, QUESTION) && has_colour(&screen, DARK_KEY));
    screen.press(&format!(" :before{WHITE}after"));
    screen.wait_for(": beforeafter");
}

#[test]
fn the_terminal_is_not_asked_if_a_theme_is_set() {
    let screen = Screen::start(&["tour", "--theme", "dark"], TERM, (80, 24));
    screen.wait_for("Overview");
    assert!(!has_written(&screen, QUESTION));
}

#[test]
fn a_key_before_the_answer_spoils_neither() {
    let mut screen = Screen::shell("exec faketime -f '+0 x0.02' \"$PGWAKE\" tour", TERM, (80, 24));
    screen.wait("the question", |_| has_written(&screen, QUESTION));
    screen.press("\x1b[B");
    screen.press(WHITE);
    screen.wait_for("Overview");
    assert!(has_colour(&screen, LIGHT_KEY) && !screen.text().contains("ffff"), "{}", screen.text());
    screen.press("q");
    screen.end();
}

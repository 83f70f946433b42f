//! Checks the rendered help and command palette against the key table.

use pgwake::config::keys::{Action, KEYS, Key};
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::effort::effort;
use super::fixtures::*;

/// The screen, one string per row.
pub(super) fn rows(app: &App, width: u16, height: u16) -> Vec<String> {
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw(frame, app, end(), &Theme::load("dark").unwrap())).unwrap();
    let buf = terminal.backend().buffer();
    (0..height).map(|y| (0..width).map(|x| buf[(x, y)].symbol()).collect()).collect()
}

/// Scrolls with `key` until the screen stops changing, and returns each row that was shown, once and in order.
fn all_rows(app: &mut App, key: Key, width: u16, height: u16) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    let mut previous = Vec::new();
    for _ in 0..2 * KEYS.len() {
        let shown = rows(app, width, height);
        if shown == previous {
            break;
        }
        for row in &shown {
            if !all.contains(row) {
                all.push(row.clone());
            }
        }
        previous = shown;
        press(app, key);
    }
    all
}

#[test]
fn the_help_lists_exactly_the_keys_of_its_screen_in_full() {
    for (width, height) in effort(vec![(80, 24), (200, 60)], vec![(80, 24), (120, 36), (200, 60)]) {
        for screen in '1'..='7' {
            let mut app = busy();
            update(&mut app, Msg::Resize(width, height), end());
            press(&mut app, Key::Char(screen));
            let here = KEYS.iter().filter(|b| app.offers(b.scope)).collect::<Vec<_>>();
            let elsewhere = KEYS.iter().filter(|b| !app.offers(b.scope)).collect::<Vec<_>>();
            assert!(here.len() > 20, "screen {screen}");
            press(&mut app, Key::Char('?'));
            let all = all_rows(&mut app, Key::Char('j'), width, height);
            // Look for the key, padding, the full help text and a space, so that a truncated text doesn't match.
            let lists = |keys: &str, help: &str| {
                let is = |row: &&String| {
                    row.split_once(&format!("│ {keys} ")).is_some_and(|(_, rest)| {
                        rest.trim_start().strip_prefix(help).is_some_and(|end| end.starts_with(' '))
                    })
                };
                all.iter().any(|row| is(&row))
            };
            assert!(
                all.iter().any(|row| row.contains("│ 1 2 3 4 5 6 7  the screens")),
                "{}",
                all.join("\n")
            );
            for b in here.into_iter().filter(|b| !matches!(b.action, Action::Show(_))) {
                assert!(
                    lists(&b.keys_text(), b.help),
                    "{width}x{height}, screen {screen}: {} {}\n{}",
                    b.keys_text(),
                    b.help,
                    all.join("\n")
                );
            }
            for b in elsewhere {
                assert!(
                    !lists(&b.keys_text(), b.help),
                    "screen {screen}: {} works not here",
                    b.keys_text()
                );
            }
        }
    }
}

#[test]
fn the_first_page_of_the_help_fits_a_small_screen() {
    for screen in '1'..='7' {
        let mut app = busy();
        press(&mut app, Key::Char(screen));
        press(&mut app, Key::Char('?'));
        let page = rows(&app, 80, 24);
        let at = |start: &str| page.iter().position(|row| row.starts_with(&format!("│ {start} ")));
        assert!(at("Fix").is_some() && at("Fix") < at("Look") && at("Look") < at("Move"), "{page:#?}");
        assert!(at("All keys").is_none() && page.concat().contains("q     quit"), "{page:#?}");
        let last =
            page.iter().take(22).map(|row| row.trim_matches(['│', ' '])).rfind(|row| !row.is_empty());
        assert!(last.unwrap().ends_with('.'), "the text about the screen is cut: {page:#?}");
    }
}

#[test]
fn the_palette_finds_every_action_and_shows_its_key() {
    let mut app = busy();
    update(&mut app, Msg::Resize(120, 36), end());
    press(&mut app, Key::Char(':'));
    let all = all_rows(&mut app, Key::Down, 120, 36);
    // The palette doesn't list the action that opens it.
    for b in KEYS.iter().filter(|b| b.action != Action::Palette && busy().offers(b.scope)) {
        let name = b.action.name().replace(['_', '-'], " ");
        // One of the rows starts with the cursor.
        let row = all.iter().find(|r| r.replace('▶', " ").contains(&format!("  {name}  ")));
        let row = row.unwrap_or_else(|| panic!("{name} is not in the palette\n{}", all.join("\n")));
        assert!(row.contains(&b.keys_text()), "{name} without {}: {row}", b.keys_text());
    }
}

#[test]
fn keys_that_the_queue_refuses_are_neither_in_the_footer_nor_first_in_the_help() {
    for is_refused in [false, true] {
        let mut app = busy();
        let mut sample = app.sample().unwrap().clone();
        sample.ways.refuses_pause = is_refused;
        sample.ways.refuses_wake_up = is_refused;
        send(&mut app, END as f64, pgwake::model::Message::Sample(Box::new(sample)));
        press(&mut app, Key::Char('2'));
        assert_eq!(rows(&app, 200, 60)[59].contains("z pause"), !is_refused);
        press(&mut app, Key::Char('?'));
        let help = rows(&app, 200, 60).join("\n");
        let (first, _) = help.split_once("All keys").unwrap();
        assert_eq!([first.contains(" z  "), first.contains(" n  ")], [!is_refused; 2], "{help}");
    }
}

#[test]
fn tabs_keep_their_names_and_places_when_trouble_comes() {
    let calm = rows(&calm(), 80, 24).remove(1);
    let troubled = rows(&busy(), 80, 24).remove(1);
    assert!(calm.contains("7 Events") && calm != troubled, "{troubled}");
    assert_eq!(troubled.replace(['▲', '✖'], " "), calm);
}

#[test]
fn the_prompt_says_how_to_search_payloads() {
    let mut app = busy();
    press(&mut app, Key::Char('/'));
    assert!(rows(&app, 80, 24)[23].contains("name=value, 03:00..03:15"));
}

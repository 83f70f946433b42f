//! The cursor of text fields, on the screen.

use pgwake::config::keys::Key;
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, screenshot};
use ratatui::style::Modifier;

use super::fixtures::*;
use super::operation::keys;

/// The screen's text, with brackets around what's reversed.
fn shown(app: &mut App) -> String {
    let mut text = String::new();
    for cell in screenshot::screen(app, (80, 24), end(), &Theme::load("dark").unwrap()).content() {
        match cell.modifier.contains(Modifier::REVERSED) {
            true => text += &format!("[{}]", cell.symbol()),
            false => text += cell.symbol(),
        }
    }
    text
}

#[test]
fn letters_and_pasted_text_go_where_the_cursor_is() {
    for opener in ["2/", ":"] {
        let mut app = busy();
        keys(&mut app, &format!("{opener}abc def"));
        press(&mut app, Key::Left);
        press(&mut app, Key::Left);
        keys(&mut app, "X");
        assert!(shown(&mut app).contains("abc dX[e]f"), "{}", shown(&mut app));
        press(&mut app, Key::Home);
        assert_eq!(update(&mut app, Msg::Paste("q\n".into()), end()), []);
        assert!(shown(&mut app).contains("q[a]bc dXef"), "{}", shown(&mut app));
    }
}

#[test]
fn a_text_that_is_longer_than_its_field_scrolls_with_the_cursor() {
    let mut app = busy();
    keys(&mut app, &format!("2/first{}last", "-".repeat(150)));
    assert!(shown(&mut app).contains("--last▏"), "{}", shown(&mut app));
    press(&mut app, Key::Ctrl('a'));
    assert!(shown(&mut app).contains("/[f]irst--"), "{}", shown(&mut app));
}

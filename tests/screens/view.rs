//! Presses keys, and reads the screen as text.

use pgwake::config::keys::Key;
use pgwake::model::Intent;
use pgwake::tui::state::App;
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;

use super::fixtures::{end, press};

/// A line break is Enter.
pub fn keys(app: &mut App, keys: &str) -> Vec<Intent> {
    keys.chars().flat_map(|c| press(app, if c == '\n' { Key::Enter } else { Key::Char(c) })).collect()
}

pub fn buffer(app: &App, theme: &Theme, (width, height): (u16, u16)) -> Buffer {
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw(frame, app, end(), theme)).unwrap();
    terminal.backend().buffer().clone()
}

pub fn rows(app: &App, size: (u16, u16)) -> Vec<String> {
    let buf = buffer(app, &Theme::load("dark").unwrap(), size);
    (0..size.1).map(|y| (0..size.0).map(|x| buf[(x, y)].symbol()).collect()).collect()
}

pub fn text(app: &App, size: (u16, u16)) -> String {
    rows(app, size).join("\n")
}

#[track_caller]
pub fn assert_shows(app: &App, size: (u16, u16), parts: &[&str]) {
    let shown = text(app, size);
    for part in parts {
        assert!(shown.contains(part), "{part:?} isn't on the screen\n{shown}");
    }
}

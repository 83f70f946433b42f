//! Mouse clicks hit the right target, wherever the layout puts it.

use pgwake::config::keys::Key;
use pgwake::model::Intent;
use pgwake::tui::state::lists::List;
use pgwake::tui::state::{App, Msg, Screen, update};
use pgwake::tui::{Theme, Zones, draw_zones};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::fixtures::*;

/// The frame's rows as text, and its clickable zones.
fn drawn(app: &App) -> (Vec<String>, Zones) {
    let mut terminal = Terminal::new(TestBackend::new(120, 36)).unwrap();
    let mut zones = Zones::default();
    terminal.draw(|frame| zones = draw_zones(frame, app, end(), &Theme::load("dark").unwrap())).unwrap();
    let buf = terminal.backend().buffer();
    let row = |y| (0..120).map(|x| buf[(x, y)].symbol()).collect();
    ((0..36).map(row).collect(), zones)
}

fn cursor(rows: &[String]) -> usize {
    rows.iter().rposition(|r| r.starts_with("│ ▶") || r.starts_with("│▶")).unwrap()
}

#[test]
fn a_click_selects_the_row_it_is_on_in_every_list() {
    // The sixth screen has no list.
    for screen in ['1', '2', '3', '4', '5', '7'] {
        let mut app = busy();
        press(&mut app, Key::Char(screen));
        // A problem or its culprit has the cursor.
        press(&mut app, if screen == '1' { Key::Tab } else { Key::Home });
        // The newest event has two lines.
        if screen == '7' {
            press(&mut app, Key::End);
            press(&mut app, Key::Up);
        }
        let (rows, zones) = drawn(&app);
        let next = app.table(app.list()).selection.row() + 1;
        // A row with a graph may have several lines, and a rule below.
        let is_next =
            |y: &u16| matches!(zones.click(10, *y), Some(Msg::Row { row, .. }) if row + 1 != next);
        let below = (cursor(&rows) as u16 + 1..36)
            .find(is_next)
            .unwrap_or_else(|| panic!("screen {screen}: no next row"));
        let msg = zones.click(10, below).unwrap_or_else(|| panic!("screen {screen}: nothing to click"));
        assert!(matches!(msg, Msg::Row { row, .. } if row == next), "screen {screen}: {msg:?}");
        update(&mut app, msg, end());
        assert_eq!(cursor(&drawn(&app).0) as u16, below, "screen {screen}");
    }
}

/// Where `text` begins on the screen.
fn find(rows: &[String], text: &str) -> (u16, u16) {
    let (y, row) = rows.iter().enumerate().find(|(_, row)| row.contains(text)).unwrap();
    (row[..row.find(text).unwrap()].chars().count() as u16, y as u16)
}

#[test]
fn a_second_click_on_a_row_opens_it() {
    let mut app = busy();
    let (rows, zones) = drawn(&app);
    let (x, y) = find(&rows, "invoice.render");
    let click = zones.click(x, y).unwrap();
    assert_eq!(update(&mut app, click.clone(), end()), []);
    assert!(matches!(update(&mut app, click, end())[..], [Intent::Jobs { .. }]));
    assert_eq!(app.screen(), Screen::Jobs);
}

#[test]
fn a_click_in_another_list_moves_the_cursor_there() {
    let mut app = busy();
    let (rows, zones) = drawn(&app);
    let (x, y) = find(&rows, "● alive");
    update(&mut app, zones.click(x, y).unwrap(), end());
    assert_eq!((app.screen(), app.list()), (Screen::Overview, List::Workers));
    assert!(app.table(List::Workers).selection.row() > 0);
}

#[test]
fn tabs_and_column_heads_can_be_clicked() {
    let mut app = busy();
    let (rows, zones) = drawn(&app);
    let (x, y) = find(&rows, "3 Leases");
    assert_eq!(zones.click(x, y), Some(Msg::Key(Key::Char('3'))));
    let (x, y) = find(&rows, "running  failed");
    let head = zones.click(x, y).unwrap();
    for sorted in [(Some(4), false), (Some(4), true)] {
        update(&mut app, head.clone(), end());
        let table = app.table(List::Types);
        assert_eq!((table.sort, table.reverse), sorted);
    }
}

#[test]
fn a_click_on_a_footer_hint_presses_its_key() {
    let mut app = busy();
    let (rows, zones) = drawn(&app);
    let at = rows[35].find("? help").unwrap() as u16;
    assert_eq!(zones.click(at, 35), Some(Msg::Key(Key::Char('?'))));
    assert_eq!(zones.click(0, 0), None);
    press(&mut app, Key::Char('?'));
    assert_eq!(drawn(&app).1.click(at, 35), None, "under a dialog nothing is clicked");
}

#[test]
fn after_scrolling_past_the_end_the_first_key_up_scrolls_back() {
    let mut app = busy();
    press(&mut app, Key::Char('?'));
    for _ in 0..20 {
        press(&mut app, Key::PageDown);
    }
    let (rows, zones) = drawn(&app);
    app.limit_scrolling(zones.last_top);
    press(&mut app, Key::Up);
    assert_ne!(drawn(&app).0, rows);
}

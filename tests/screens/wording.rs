//! What a screen says can be understood and read: numbers agree, problems come first, and colours come in pairs.

use pgwake::model::*;
use pgwake::text::ago;
use pgwake::tui::{Theme, Themes};
use ratatui::style::Color;

use super::fixtures::*;
use super::view::{assert_shows, buffer, keys, text};

const SIZE: (u16, u16) = (120, 36);

#[test]
fn only_counts_that_are_stale_say_how_old_they_are() {
    for (seconds, is_stale) in [(2, false), (20, true)] {
        let mut app = connected(setup());
        send_counts(&mut app, (END - seconds) as f64, some_backlog(END - seconds));
        send(
            &mut app,
            (END - seconds) as f64,
            Message::Sample(Box::new(flowing(END - seconds, 3.0, 3.0, 26))),
        );
        let shown = text(&app, (80, 24));
        assert_eq!(shown.contains(&format!(" · counted {seconds}s ago")), is_stale, "{shown}");
    }
}

#[test]
fn an_older_time_never_looks_younger() {
    let seconds = [59.0, 60.0, 91.0, 120.0, 3_599.0, 3_600.0, 5_999.0];
    assert_eq!(seconds.map(ago), ["59s ago", "1m ago", "1m ago", "2m ago", "59m ago", "1h ago", "1h ago"]);
}

#[test]
fn alerts_that_fire_come_first_and_the_others_are_folded() {
    let mut app = stuck();
    let headline = app.diagnosis(end()).name;
    keys(&mut app, "!");
    let title = pgwake::diagnosis::find(headline).unwrap().1.title;
    assert_shows(&app, (80, 24), &[&format!("▶ ▲ {title}"), "checks · ", " fine"]);
    assert!(!text(&app, SIZE).contains("table locked"));
    keys(&mut app, "G\n");
    assert_shows(&app, (120, 60), &["table locked", title]);
    keys(&mut app, "g");
    assert!(!text(&app, SIZE).contains("table locked"));

    let mut app = calm();
    keys(&mut app, "!");
    assert_shows(&app, SIZE, &["No alert of this queue is firing.", "Enter show them"]);
}

fn users_theme(text: &str) -> Theme {
    let mut themes = Themes::built_in();
    themes.add(&format!("name = 'mine'\n{text}")).unwrap();
    themes.get("mine").unwrap()
}

#[test]
fn no_cell_has_a_background_and_the_terminals_text_colour() {
    let built_in = Themes::built_in();
    let mut themes: Vec<Theme> = built_in.names().map(|name| built_in.get(name).unwrap()).collect();
    themes.extend(
        [
            "inherits = 'dark'\nbackground = '#ffffe0'\nfilled = true",
            "inherits = 'dark'\n[roles]\nselection = { bg = '#ffffff' }\nlabel = { bg = 'yellow' }",
            "inherits = 'light'\n[roles]\ntext = { fg = '#000000' }\nselection = { bg = '#000000' }",
        ]
        .map(users_theme),
    );
    for pressed in ["", ":", "4"] {
        let mut app = busy();
        keys(&mut app, pressed);
        for theme in themes.iter().flat_map(|theme| [theme.clone(), theme.clone().unfilled()]) {
            for cell in
                buffer(&app, &theme, (80, 24)).content().iter().filter(|cell| cell.bg != Color::Reset)
            {
                assert!(![Color::Reset, cell.bg].contains(&cell.fg), "{}: {cell:?}", theme.name());
            }
        }
    }
}

#[test]
fn a_text_colour_comes_with_a_background_or_not_at_all() {
    use pgwake::tui::Role;
    let black = users_theme("inherits = 'dark'\n[roles]\ntext = { fg = '#000000' }");
    assert_eq!(black.fill(), Some(Color::Indexed(231)));
    let unfilled = Theme::load("solarized-light").unwrap().unfilled();
    assert_eq!((unfilled.fill(), unfilled.style(Role::Text).fg), (None, None));
}

#[test]
fn the_times_of_a_list_change_to_minutes_together() {
    let mut app = busy();
    keys(&mut app, "3");
    assert_shows(&app, (120, 60), &[" 1m03s", " 1m33s", " 1m52s"]);
}

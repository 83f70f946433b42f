//! No terminal size breaks the screen.

use std::sync::OnceLock;

use pgwake::config::keys::Key;
use pgwake::model::*;
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, draw};
use proptest::prelude::*;
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::effort::effort;
use super::fixtures::*;

/// Every state, on every screen, with every dialog.
fn apps() -> &'static [App] {
    static APPS: OnceLock<Vec<App>> = OnceLock::new();
    APPS.get_or_init(|| {
        let mut all = Vec::new();
        for state in [
            empty(),
            calm(),
            busy(),
            stuck(),
            stale(),
            lost(),
            no_privilege(),
            hostile(),
            working(),
            connecting(),
        ] {
            for keys in [
                "",
                "2",
                "2\n",
                "2\n\n",
                "3",
                "4",
                "4\n",
                "4j\n",
                "5",
                "5\n",
                "6",
                "6j",
                "7",
                "3r",
                "3Gr",
                "3\n",
                "7\n",
                "R",
                "n",
                "w",
                "F",
                "?",
                "?jjjjjjjjjjjj",
                " ",
                "[",
                "{{[",
                "3/ma",
                "4sS",
                "6/x\n",
                "a",
                "!",
                "!jjjjjjjjjjjjjjjjj",
                "!\njjjjjjjjjjjjjjjjjjjj",
                "!j\n",
            ] {
                let mut app = state.clone();
                for c in keys.chars() {
                    press(&mut app, if c == '\n' { Key::Enter } else { Key::Char(c) });
                }
                // Deliver the job list, in case the keys asked for it.
                send(&mut app, END as f64, Message::Jobs(Box::new(jobs_of_mail(END))));
                all.push(app.clone());
                if keys == "2\n" {
                    press(&mut app, Key::Enter);
                    press(&mut app, Key::Char('v'));
                    send(&mut app, END as f64, Message::Job(Box::new(job_4700(END, true))));
                    all.push(app);
                }
            }
        }
        all
    })
}

fn render(app: &App, theme: &Theme, width: u16, height: u16) -> Terminal<TestBackend> {
    let mut app = app.clone();
    update(&mut app, Msg::Resize(width, height), end());
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw(frame, &app, end(), theme)).unwrap();
    terminal
}

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(24, 192), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_size_panics(width in 0u16..500, height in 0u16..200, which in 0..apps().len(), ascii: bool) {
        let theme = Theme::load("dark").unwrap().with_ascii(ascii);
        render(&apps()[which], &theme, width, height);
    }

    #[test]
    fn no_small_size_panics(width in 0u16..70, height in 0u16..24, which in 0..apps().len()) {
        render(&apps()[which], &Theme::load("light").unwrap(), width, height);
    }

    #[test]
    fn in_ascii_every_cell_is_ascii(width in 60u16..200, height in 18u16..60, which in 0..apps().len()) {
        let theme = Theme::load("dark").unwrap().with_ascii(true);
        let terminal = render(&apps()[which], &theme, width, height);
        for cell in terminal.backend().buffer().content() {
            prop_assert!(cell.symbol().is_ascii(), "{:?}", cell.symbol());
        }
    }
}

#[test]
fn every_screen_and_dialog_has_a_last_line_at_the_standard_sizes() {
    let theme = Theme::load("dark").unwrap();
    for app in apps() {
        for (width, height) in
            effort(vec![(60, 18), (80, 24)], vec![(60, 18), (80, 24), (120, 36), (200, 60)])
        {
            let terminal = render(app, &theme, width, height);
            let last: String = (0..width)
                .map(|x| terminal.backend().buffer()[(x, height - 1)].symbol().to_owned())
                .collect();
            assert!(!last.trim().is_empty(), "the last line of {width}x{height} is empty");
        }
    }
}

#[test]
fn below_the_smallest_size_one_line_says_so() {
    let terminal = render(&calm(), &Theme::load("dark").unwrap(), 59, 18);
    let first: String = (0..59).map(|x| terminal.backend().buffer()[(x, 0)].symbol().to_owned()).collect();
    assert_eq!(first.trim(), "terminal too small (59x18, needs 60x18)");
}

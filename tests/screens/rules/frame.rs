//! The screens of a recording after each sample, read as a person would read it.

use std::sync::LazyLock;

use pgwake::config::keys::Key;
use pgwake::model::Now;
use pgwake::recording;
use pgwake::tui::state::playback::Playback;
use pgwake::tui::state::{App, Msg, update};
use pgwake::tui::{Theme, draw};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

pub struct Frame {
    pub lines: Vec<String>,
    /// The jobs that the sample has as running, if it has counted them.
    pub running: Option<u64>,
    /// Now and then, what the keys of `OTHER_SCREENS` show at this moment, in two sizes.
    pub others: Vec<Frame>,
}

pub const OTHER_SCREENS: &str = "234567";

/// A list: the heads of its columns, and its rows.
pub struct Panel {
    pub heads: String,
    pub rows: Vec<String>,
    /// Whether each row has a line.
    pub is_whole: bool,
}

fn lines(app: &App, (width, height): (u16, u16), now: Now) -> Vec<String> {
    static THEME: LazyLock<Theme> = LazyLock::new(|| Theme::load("dark").unwrap());
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw(frame, app, now, &THEME)).unwrap();
    let buf = terminal.backend().buffer();
    (0..height).map(|y| (0..width).map(|x| buf[(x, y)].symbol()).collect()).collect()
}

pub fn frames(name: &str, (width, height): (u16, u16)) -> Vec<Frame> {
    let bytes =
        std::fs::read(format!("{}/tests/recordings/{name}.jsonl", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let recorded = recording::read(bytes.as_slice()).unwrap();
    let mut playback = Playback::new(serde_json::from_value(recorded.about).unwrap(), recorded.events);
    let mut app = playback.app();
    update(&mut app, Msg::Resize(width, height), playback.now());
    let mut frames = Vec::new();
    let mut at = playback.begin();
    while let Some(next) = playback.sample_after(at) {
        at = next;
        playback.go(&mut app, at);
        let Some(sample) = app.sample() else { continue };
        let running = sample.shown_running().current().copied();
        let mut others = Vec::new();
        if width == 80 && frames.len() % 8 == 0 {
            let mut app = app.clone();
            for key in OTHER_SCREENS.chars() {
                update(&mut app, Msg::Key(Key::Char(key)), playback.now());
                for size in [(80, 24), (120, 36)] {
                    others.push(Frame {
                        lines: lines(&app, size, playback.now()),
                        running,
                        others: Vec::new(),
                    });
                }
            }
        }
        frames.push(Frame { lines: lines(&app, (width, height), playback.now()), running, others });
    }
    assert!(frames.len() > 40, "{name} has {} frames", frames.len());
    frames
}

/// The parts of a line between frames, dots and wide gaps.
pub fn phrases(line: &str) -> Vec<String> {
    let line = line.replace(['│', '╭', '╮', '╰', '╯', '─', '·', '▶', '▲', '✖', '○', '✔'], "  ");
    line.split("  ").map(str::trim).filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

impl Frame {
    /// The lines between the tabs and the first panel.
    pub fn verdict(&self) -> Vec<&str> {
        let above = self.lines[2..].iter().take_while(|line| !line.starts_with('╭'));
        above.map(|line| line.trim_end()).filter(|line| !line.is_empty()).collect()
    }

    pub fn title(&self) -> String {
        phrases(self.verdict()[0]).remove(0)
    }

    /// Row and column of each occurrence.
    pub fn places(&self, label: &str) -> Vec<[usize; 2]> {
        let mut places = Vec::new();
        for (y, line) in self.lines.iter().enumerate() {
            places.extend(line.match_indices(label).map(|(at, _)| [y, line[..at].chars().count()]));
        }
        places
    }

    /// The figure with this name, and its note.
    pub fn figure(&self, name: &str) -> Vec<String> {
        let mut rows = self.lines.iter().filter(|line| line.starts_with('│')).map(|line| phrases(line));
        let row = rows.find(|row| row.first().is_some_and(|first| first == name));
        row.unwrap_or_else(|| panic!("{name} has no row\n{self}")).split_off(1)
    }

    pub fn panel(&self, title: &str) -> Option<Panel> {
        let [y, _] = *self.places(&format!("├ {title} ")).first()?;
        let lines = self.lines[y + 1..].iter().take_while(|line| line.starts_with('│'));
        // The further lines of a tall graph have no name.
        let lines = lines.filter(|line| line.chars().skip(1).take(20).any(|c| c != ' '));
        let (others, rows): (Vec<String>, Vec<String>) =
            lines.cloned().partition(|row| row.contains(" others"));
        Some(Panel { heads: self.lines[y].clone(), rows, is_whole: others.is_empty() })
    }
}

impl std::fmt::Display for Frame {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.lines.join("\n"))
    }
}

impl Panel {
    /// What stands below a head. Empty if there's no such column.
    pub fn column(&self, head: &str) -> Vec<String> {
        let Some(at) = self.heads.find(head) else { return Vec::new() };
        let from = self.heads[..at].chars().count();
        let cell = |row: &String| row.chars().skip(from).take(head.len()).collect::<String>();
        self.rows.iter().map(|row| cell(row).trim().to_owned()).collect()
    }

    pub fn names(&self) -> Vec<String> {
        self.rows.iter().map(|row| phrases(row).remove(0)).collect()
    }
}

//! `pgwake screenshot`: draws SVG pictures from recordings.

use std::cell::LazyCell;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde_json::Value;

use crate::cli::{Failure, Outcome, print, print_err};
use crate::config::create_file;
use crate::config::keys::Key;
use crate::model::{Intent, JobList, Message, Stamped};
use crate::recording::{self, Events};
use crate::text::parse_time;
use crate::tui::state::playback::Playback;
use crate::tui::state::{Msg, Setup, update};
use crate::tui::{Theme, Themes, screenshot};

#[derive(Debug, Args)]
pub struct ScreenshotArgs {
    /// A recording made with `--record`.
    #[arg(value_name = "RECORDING")]
    pub recording: PathBuf,
    /// Number of the screen.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub screen: u8,
    /// Size in cells.
    #[arg(long, value_name = "WxH", value_parser = parse_size, default_value = "120x36")]
    pub size: (u16, u16),
    /// Theme name.
    #[arg(long, value_name = "NAME", default_value = "dark")]
    pub theme: String,
    /// Draw the screen this long after the beginning of the recording [default: its end].
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub at: Option<Duration>,
    /// Keys to press first. "\n" is Enter.
    #[arg(long, default_value = "")]
    pub keys: String,
    /// File to write [default: standard output].
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// Parses a size such as `120x36`.
pub fn parse_size(text: &str) -> Result<(u16, u16), String> {
    let (width, height) =
        text.split_once(['x', 'X']).ok_or("a size is written as WIDTHxHEIGHT, such as 120x36")?;
    let part = |text: &str| match text.parse() {
        Ok(n @ 1..=1000) => Ok(n),
        _ => Err("width and height must be between 1 and 1000 cells".to_owned()),
    };
    Ok((part(width)?, part(height)?))
}

/// `errors` are those of the files of the user's own themes.
pub(in crate::cli) fn run(args: &ScreenshotArgs, (themes, errors): (Themes, Vec<String>)) -> Outcome {
    let theme = themes.get(&args.theme).map_err(|e| Failure::usage(e.because_of(&errors)))?;
    let (about, events) = open_recording(&args.recording)?;
    let picture = Picture {
        keys: format!("{}{}", args.screen, args.keys.replace("\\n", "\n")),
        size: args.size,
        theme,
        at: args.at,
    };
    let svg = picture.draw(about, events.clone());
    report_damage(&args.recording, &events);
    let svg = svg?;
    match &args.output {
        Some(path) => write(path, &svg),
        None => print(&svg),
    }
}

pub struct Picture {
    /// Keys to press first, beginning with the number of the screen.
    pub keys: String,
    pub size: (u16, u16),
    pub theme: Theme,
    /// Offset from the start of the recording. `None` means the end.
    pub at: Option<Duration>,
}

impl Picture {
    pub fn draw(
        &self,
        about: Value,
        events: impl Iterator<Item = Stamped> + Clone,
    ) -> Result<String, Failure> {
        let theme = &self.theme;
        let mut playback = playback(about, events.clone(), |setup| setup)?;
        let mut app = playback.app();
        let at = self.at.map_or(Duration::MAX, |at| playback.begin() + at);
        playback.go(&mut app, at);
        let lists = LazyCell::new(|| job_lists(events));
        let now = playback.now();
        update(&mut app, Msg::Resize(self.size.0, self.size.1), now);
        // With many queues, a dashboard opens with their list, which would take the screen's number as text.
        if app.dialog().is_some() {
            update(&mut app, Msg::Key(Key::Esc), now);
        }
        for c in self.keys.chars() {
            let key = if c == '\n' { Key::Enter } else { Key::Char(c) };
            // A recording has no server, but it may have the list that the key asks for.
            for intent in update(&mut app, Msg::Key(key), now) {
                let Intent::Jobs { queue, query } = intent else { continue };
                if let Some(list) = lists.iter().rfind(|list| list.queue == queue && list.query == query) {
                    update(&mut app, Msg::Event(Box::new(Message::Jobs(Box::new(list.clone())))), now);
                }
            }
        }
        let title = format!("pgwake, {}", app.clock(now.wall));
        let buf = screenshot::screen(&mut app, self.size, now, theme);
        Ok(screenshot::svg(&buf, theme, &title))
    }
}

fn job_lists(events: impl Iterator<Item = Stamped>) -> Vec<JobList> {
    let mut lists = Vec::new();
    for stamped in events {
        if let Message::Jobs(list) = stamped.event {
            lists.push(*list);
        }
    }
    lists
}

/// Prepares a recording to be played, with the setup in `about` changed by `change`.
pub(in crate::cli) fn playback<E: Iterator<Item = Stamped> + Clone>(
    about: Value,
    events: E,
    change: impl FnOnce(Setup) -> Setup,
) -> Result<Playback<E>, Failure> {
    let playback = Playback::new(change(serde_json::from_value(about).unwrap_or_default()), events);
    if playback.next().is_none() {
        return Err(Failure::failed("the recording contains no events"));
    }
    Ok(playback)
}

pub(in crate::cli) fn open_recording(path: &Path) -> Result<(Value, Events<'static>), Failure> {
    let failed = |e: recording::RecordError| Failure::failed(format!("{}: {e}", path.display()));
    let file = File::open(path).map_err(|e| failed(e.into()))?;
    recording::open(file).map_err(failed)
}

pub(in crate::cli) fn report_damage(path: &Path, events: &Events<'_>) {
    if let Some(damage) = events.damage() {
        print_err(format_args!("pgwake: {} is damaged: {damage}", path.display()));
    }
}

fn write(path: &Path, svg: &str) -> Outcome {
    // Like recordings, screenshots are readable only by their owner.
    create_file(path, 0o600, true)
        .and_then(|mut file| file.write_all(svg.as_bytes()))
        .map_err(|e| Failure::failed(format!("can't write {}: {e}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_two_numbers() {
        assert_eq!(parse_size("80x24"), Ok((80, 24)));
        for bad in ["80", "0x5", "80x", "9999x9999"] {
            assert!(parse_size(bad).is_err(), "{bad}");
        }
    }
}

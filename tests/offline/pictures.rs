//! Checks that the pictures in `screenshots/` match what the program draws.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use pgwake::cli::screenshot::{Picture, parse_size};
use pgwake::recording;
use pgwake::text::parse_time;
use pgwake::tui::Themes;
use serde::Deserialize;

/// Maximum size of a recording in the repository, in bytes.
const HEAVIEST: u64 = 450 * 1024;

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn names(folder: &Path, extension: &str) -> BTreeSet<String> {
    let files = fs::read_dir(folder).unwrap().map(|e| e.unwrap().path());
    files
        .filter(|p| p.extension().is_some_and(|e| e == extension))
        .map(|p| p.file_name().unwrap().to_string_lossy().into_owned())
        .collect()
}

/// A picture in `pictures.toml`.
#[derive(Deserialize)]
struct Entry {
    /// A `*` stands for the theme.
    name: String,
    recording: String,
    #[serde(default)]
    keys: String,
    size: Option<String>,
    /// `*` is every theme.
    theme: Option<String>,
    at: Option<String>,
    /// If there are frames, the picture is animated.
    #[serde(default)]
    frames: Vec<Frame>,
}

/// One frame of an animated picture.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Frame {
    at: String,
    keys: String,
    seconds: f64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct List {
    picture: Vec<Entry>,
}

/// File names and contents of all pictures.
fn draw_pictures() -> Vec<(String, String)> {
    let recordings = folder("tests/recordings");
    let list = fs::read_to_string(recordings.join("pictures.toml")).unwrap();
    let mut out = Vec::new();
    for entry in toml::from_str::<List>(&list).unwrap().picture {
        let recording = fs::read(recordings.join(&entry.recording).with_extension("jsonl")).unwrap();
        if !entry.frames.is_empty() {
            out.push((format!("{}.svg", entry.name), moving(&entry, &recording)));
            continue;
        }
        let wanted = entry.theme.as_deref().unwrap_or("dark");
        for theme in Themes::built_in().names().filter(|name| wanted == "*" || wanted == *name) {
            out.push((format!("{}.svg", entry.name.replace('*', theme)), still(&entry, theme, &recording)));
        }
    }
    out
}

fn draw(picture: &Picture, recording: &[u8]) -> String {
    let read = recording::read(recording).unwrap();
    picture.draw(read.about, read.events.into_iter()).unwrap()
}

fn still(entry: &Entry, theme: &str, recording: &[u8]) -> String {
    let picture = Picture {
        keys: entry.keys.clone(),
        size: parse_size(entry.size.as_deref().unwrap_or("120x36")).unwrap(),
        theme: pgwake::tui::Theme::load(theme).unwrap(),
        at: entry.at.as_deref().map(|at| parse_time(at).unwrap()),
    };
    draw(&picture, recording)
}

/// Draws an SVG that shows the frames in a loop. Viewers who prefer reduced motion see only the first frame.
fn moving(entry: &Entry, recording: &[u8]) -> String {
    let total: f64 = entry.frames.iter().map(|f| f.seconds).sum();
    let (mut style, mut body, mut from) = (String::new(), String::new(), 0.0);
    let mut head = String::new();
    for (i, frame) in entry.frames.iter().enumerate() {
        let picture = Picture {
            keys: frame.keys.clone(),
            size: parse_size(entry.size.as_deref().unwrap_or("120x36")).unwrap(),
            theme: pgwake::tui::Theme::load("dark").unwrap(),
            at: Some(parse_time(&frame.at).unwrap()),
        };
        let svg = draw(&picture, recording);
        let at = svg.find("<g transform").unwrap();
        let to = from + frame.seconds;
        let share = |seconds: f64| (seconds / total * 1e4).round() / 100.0;
        style += &format!(
            "@keyframes f{i}{{0%{{visibility:hidden}}{}%{{visibility:visible}}{}%{{visibility:hidden}}}}\n\
             .f{i}{{animation:f{i} {total}s step-end infinite}}\n",
            share(from),
            share(to)
        );
        if i == 0 {
            svg[..at].clone_into(&mut head);
            style = style.replacen("0%{visibility:hidden}0%", "0%", 1);
        }
        let hidden = if i == 0 { "" } else { " visibility=\"hidden\"" };
        body +=
            &format!("<g class=\"f{i}\"{hidden}>\n{}</g>\n", svg[at..].strip_suffix("</svg>\n").unwrap());
        from = to;
    }
    format!(
        "{head}<style>@media (prefers-reduced-motion:no-preference){{\n{style}}}</style>\n{body}</svg>\n"
    )
}

#[test]
fn the_pictures_are_up_to_date() {
    let mut pages = fs::read_to_string(folder("README.md")).unwrap();
    for page in names(&folder("docs"), "md") {
        pages += &fs::read_to_string(folder("docs").join(page)).unwrap();
    }
    let is_shown = |name: &str| pages.contains(&format!("screenshots/{name}"));
    let made: Vec<_> = draw_pictures().into_iter().filter(|(name, _)| is_shown(name)).collect();
    let mut old: Vec<String> = Vec::new();
    for (name, svg) in &made {
        let path = folder("screenshots").join(name);
        if std::env::var_os("PGWAKE_WRITE_DOCS").is_some() {
            fs::write(&path, svg).unwrap();
        }
        if fs::read_to_string(path).ok().as_ref() != Some(svg) {
            old.push(name.clone());
        }
    }
    let listed: BTreeSet<String> = made.into_iter().map(|(name, _)| name).collect();
    let there = names(&folder("screenshots"), "svg");
    old.extend(there.difference(&listed).map(|n| format!("{n} (no page shows it)")));
    assert!(
        old.is_empty(),
        "out of date in screenshots/: {}\nwrite them with: PGWAKE_WRITE_DOCS=1 cargo test --test offline",
        old.join(", ")
    );
}

#[test]
fn the_recordings_are_small_undamaged_and_name_no_machine() {
    let all = names(&folder("tests/recordings"), "jsonl");
    assert!(all.len() >= 4, "calm, a stuck holder, a dead listener, a full queue: {all:?}");
    for name in all {
        let path = folder("tests/recordings").join(&name);
        let bytes = fs::read(&path).unwrap();
        assert!(bytes.len() as u64 <= HEAVIEST, "{name}: {} kB", bytes.len() / 1024);
        let read = recording::read(bytes.as_slice()).unwrap();
        assert_eq!(read.broken, None, "{name}");
        let text = String::from_utf8(bytes).unwrap();
        for word in ["/tmp", "/home", "/root", "localhost", "127.0.0.1", "\"vm\""] {
            assert!(!text.contains(word), "{name} names {word}");
        }
    }
}

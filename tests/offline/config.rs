//! The configuration file, its example, and the documents that are generated from the source.

use crate::documents;
use std::fs;
use std::path::{Path, PathBuf};

use pgwake::config::Settings;
use pgwake::config::keys::{Action, KEYS, Key};
use pgwake::diagnosis::FINDINGS;

fn top(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn corpus(kind: &str) -> Vec<(String, String)> {
    let mut files: Vec<_> = fs::read_dir(top("tests/config").join(kind))
        .unwrap()
        .map(|e| e.unwrap().path())
        .map(|p| (p.file_name().unwrap().to_string_lossy().into_owned(), fs::read_to_string(p).unwrap()))
        .collect();
    files.sort();
    assert!(!files.is_empty());
    files
}

/// Asserts that the generated file `name` contains `wanted`. With `PGWAKE_WRITE_DOCS` set, writes the file first.
fn held(name: &str, wanted: &str) {
    let path = top(name);
    if std::env::var_os("PGWAKE_WRITE_DOCS").is_some() {
        fs::write(&path, wanted).unwrap();
    }
    let found = fs::read_to_string(&path).unwrap_or_default();
    let same = found == wanted;
    assert!(same, "{name} is out of date; write it anew: PGWAKE_WRITE_DOCS=1 cargo test --test offline");
}

#[test]
fn the_example_has_every_setting_at_its_default() {
    let example = Settings::default().to_toml();
    assert_eq!(Settings::parse(&example, "example").unwrap(), Settings::default());
    held("docs/reference/config.example.toml", &example);
    // The example is generated but must read well: its lines fit a terminal, and it lists every key.
    assert!(example.lines().all(|l| l.chars().count() <= 120), "a line is too long");
    for b in KEYS {
        let has_key = example.contains(&format!("\n{} = [\"", b.action.name()));
        assert!(has_key && !b.help.is_empty(), "{:?}", b.action);
    }
}

#[test]
fn the_targets_of_the_example_can_be_used() {
    let example = Settings::default().to_toml();
    let from = example.find("# [targets.production]").unwrap();
    let text: String = example[from..].lines().map(|l| l.strip_prefix("# ").unwrap_or("")).fold(
        String::new(),
        |mut all, line| {
            all.push_str(line);
            all.push('\n');
            all
        },
    );
    let targets = Settings::parse(&text, "example").unwrap().targets;
    assert_eq!(targets.iter().map(|t| t.name.as_str()).collect::<Vec<_>>(), ["production", "staging"]);
    assert!(targets[0].read_only && targets.iter().all(|t| !t.has_password));
}

#[test]
fn the_keys_are_listed_in_their_document() {
    held("docs/reference/keys.md", &documents::keys(&Settings::default().keys));
}

#[test]
fn the_runbooks_are_printed_into_their_document() {
    let text = pgwake::diagnosis::runbook::document(&Settings::default().keys);
    assert!(!text.contains(['{', '}']), "a placeholder was left");
    held("docs/reference/runbooks.md", &text);
}

#[test]
fn the_alerts_are_listed_in_their_document() {
    let page = fs::read_to_string(top("docs/reference/alerts.md")).unwrap();
    let table = page.split_once("| alert |").unwrap().1.split_once("\n\n").unwrap().0;
    let rows: Vec<&str> = table.lines().skip(2).collect();
    assert_eq!(rows.len(), FINDINGS.len());
    for (row, alert) in rows.iter().zip(FINDINGS) {
        let start = format!("| [`{0}`](runbooks.md#{0}) | {1} | ", alert.name, alert.level.word());
        assert!(row.starts_with(&start), "docs/reference/alerts.md needs a row that starts with {start}");
    }
}

#[test]
fn the_metrics_are_listed_in_their_document() {
    held("docs/reference/metrics.md", &documents::metrics());
}

#[test]
fn the_libraries_are_listed_in_their_document() {
    let text = documents::libraries();
    assert!(!text.contains(['{', '}']), "a placeholder was left");
    held("docs/reference/libraries.md", &text);
}

#[test]
fn valid_files_are_read() {
    for (name, text) in corpus("valid") {
        Settings::parse(&text, &name).unwrap_or_else(|e| panic!("{e}"));
    }
}

#[test]
fn invalid_files_are_refused_with_the_location_and_a_hint() {
    for (name, text) in corpus("invalid") {
        let wanted =
            text.lines().next().unwrap().strip_prefix("# expect: ").unwrap_or_else(|| panic!("{name}"));
        let e = match Settings::parse(&text, &name) {
            Ok(_) => panic!("{name} was read"),
            Err(e) => e.to_string(),
        };
        assert!(e.starts_with(&name), "{e}");
        for part in wanted.split(" | ") {
            assert!(e.contains(part), "{name}: {part:?} is not in: {e}");
        }
        assert!(!e.contains('\n') && !e.contains('\u{1b}'), "{name}: one line of plain text: {e:?}");
        assert!(!e.contains("sesame"), "{name}: a password in: {e}");
    }
}

#[test]
fn settings_survive_a_round_trip_through_toml() {
    for (_, text) in corpus("valid") {
        let mut settings = Settings::parse(&text, "x").unwrap();
        settings.targets.clear();
        assert_eq!(Settings::parse(&settings.to_toml(), "x").unwrap(), settings);
    }
}

#[test]
fn every_setting_in_a_file_is_applied() {
    let (_, text) = corpus("valid").into_iter().find(|(n, _)| n.starts_with("everything")).unwrap();
    let s = Settings::parse(&text, "x").unwrap();
    assert_eq!((s.theme.as_str(), s.sampling.interval.as_millis(), s.sampling.cap), ("nord", 250, 10_000));
    assert_eq!((s.thresholds.oldest_ready_s, s.worker.budget), (120.0, None));
    assert!(s.bell);
    assert_eq!(s.thresholds.queue_usage_for_s, 300.0);
    assert_eq!(s.handling.command, ["./job", "", "it's\ttwo\n"]);
    assert_eq!(s.handling.job_timeout, Some(std::time::Duration::from_secs(300)));
    assert_eq!(s.worker.keep, Some(std::time::Duration::from_secs(604_800)));
    assert_eq!(s.keys.lookup(Key::Char('W'), |_| true), Some(Action::Worker));
    assert_eq!(s.keys.lookup(Key::Char('w'), |_| true), None);
    assert_eq!(s.keys.lookup(Key::F(12), |_| true), Some(Action::Suspend));
    assert_eq!(s.keys.lookup(Key::Ctrl('l'), |_| true), Some(Action::Down));
    let target = |name: &str| s.targets.iter().find(|t| t.name == name).unwrap();
    assert_eq!(target("eu-west.1").conninfo, r"dbname='o\'brien\\s'");
    assert_eq!(target("eu-west.1").bar.as_deref(), Some("208"));
    assert!(target("production").conninfo.contains("port=5433"));
    assert_eq!(target("production").profiles, ["jobs", "outbox"]);
}

#[test]
fn a_password_is_never_shown() {
    let text = "[targets.a]\nhost = \"h\"\npassword = \"sesame\"\n[targets.b]\nconninfo = \"postgres://u:sesame@h/d\"";
    let s = Settings::parse(text, "x").unwrap();
    assert!(s.targets.iter().all(|t| t.has_password));
    assert!(!format!("{s:?}").contains("sesame"));
    assert!(!s.to_toml().contains("sesame"));
}

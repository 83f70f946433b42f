//! The keys of configuration files, profiles and themes.

use pgwake::config::Settings;
use pgwake::queue::profile::{Profile, RowSource};
use pgwake::tui::Themes;

use super::list::{Lines, assert_listed};
use crate::program::run;

/// Valid lines that the example configuration doesn't have: targets, and old names.
const NOT_IN_THE_EXAMPLE: [&str; 28] = [
    "limits.shop.expect_every = '1h'",
    "limits.shop.ignore = ['failing']",
    "alerts.broken_for = '5s'",
    "limits.shop.longest_run = '1h'",
    "limits.shop.oldest_ready = '1h'",
    "limits.shop.on_demand = true",
    "limits.shop.rescue_after = '1h'",
    "limits.shop.zone = 'Europe/Berlin'",
    "alerts.notify = 'bell'",
    "keys.backlog = 'F5'",
    "keys.claim-plan = 'F5'",
    "keys.next-ledger = 'F5'",
    "sampling.cap = 5000",
    "targets.shop.bar = 'red'",
    "targets.shop.conninfo = 'dbname=shop'",
    "targets.shop.dbname = 'shop'",
    "targets.shop.host = 'db-1.example'",
    "targets.shop.label = 'PROD'",
    "targets.shop.listen = 'port=5432'",
    "targets.shop.port = 5432",
    "targets.shop.profiles = ['jobs']",
    "targets.shop.read_only = true",
    "targets.shop.sslmode = 'require'",
    "targets.shop.exclude_databases = ['old_*']",
    "targets.shop.trust = ['owner']",
    "targets.shop.user = 'oncall'",
    "worker.concurrency = 3",
    "worker.fallback = '5s'",
];

const KEYBOARD: &str = "space Enter Esc Tab Shift-Tab ↑ Up ↓ Down ← Left → Right PgUp PgDn Home End Backspace \
                        F1 F12 Ctrl-L r R";

#[test]
fn settings_and_key_names_are_listed() {
    let example: toml::Table = run(&["config", "--example"], &[], "").out.parse().unwrap();
    let mut lines = Lines::new();
    for (name, value) in &example {
        match value.as_table() {
            Some(section) => lines.extend(section.keys().map(|key| format!("{name}.{key}"))),
            None => lines.extend([name.clone()]),
        }
    }
    let is_accepted = |text: &str| Settings::parse(text, "test").is_ok();
    for line in NOT_IN_THE_EXAMPLE.into_iter().filter(|line| is_accepted(&as_section(line))) {
        lines.insert(line.split(' ').next().unwrap().replace(".shop.", ".NAME."));
    }
    for key in KEYBOARD.split(' ').filter(|key| is_accepted(&format!("[keys]\nredraw = '{key}'"))) {
        lines.insert(format!("keyboard: {key}"));
    }
    assert_listed("settings", &lines);
}

/// Rewrites `a.b = 1` as the table `[a]` with the line `b = 1`.
fn as_section(line: &str) -> String {
    let (path, value) = line.split_once(" = ").unwrap();
    let (section, key) = path.rsplit_once('.').unwrap();
    format!("[{section}]\n{key} = {value}")
}

/// Reads a TOML file, and returns the error.
type Reader = fn(&str) -> Option<String>;

#[test]
fn keys_of_profiles_and_themes_are_listed() {
    let readers: [(&str, Reader); 4] = [
        ("table profile", |text| profile_error(text)),
        ("library profile", |text| profile_error(&format!("library = 'any'\n{text}"))),
        ("rows of a state", |text| toml::from_str::<RowSource>(text).err().map(|e| e.message().to_owned())),
        ("theme", |text| Themes::built_in().add(text).err().map(|e| e.to_string())),
    ];
    let mut lines = Lines::new();
    for (kind, read) in readers {
        lines.extend(keys_below("", read).iter().map(|key| format!("{kind}: {key}")));
    }
    assert_listed("profiles-and-themes", &lines);
}

fn profile_error(text: &str) -> Option<String> {
    Profile::parse(text, "test").err().map(|e| e.problem)
}

/// Finds the keys below `prefix`, and the words that they accept. An unknown name gets an error that lists the known
/// ones.
fn keys_below(prefix: &str, read: Reader) -> Vec<String> {
    let mut found = Vec::new();
    for key in expected_names(read(&format!("{prefix}zzz = 1"))) {
        let path = format!("{prefix}{key}");
        let words = expected_names(read(&format!("{path} = 'zzz'")));
        let in_list = expected_names(read(&format!("{path} = [{{ zzz = 1 }}]")));
        found.extend(words.iter().map(|word| format!("{path} = {word}")));
        if words.is_empty() {
            found.extend(in_list.iter().map(|inner| format!("{path}[].{inner}")));
            // `otherwise` holds a whole action again, so its keys would never end.
            if key != "otherwise" {
                found.extend(keys_below(&format!("{path}."), read));
            }
        }
        found.push(path);
    }
    found
}

fn expected_names(error: Option<String>) -> Vec<String> {
    let error = error.unwrap_or_default();
    let names = error.split_once("`zzz`, expected ").map_or("", |(_, names)| names);
    names.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

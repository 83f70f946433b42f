//! Reads the configuration file, and writes the example with every default.

use std::fmt::Write;

use toml::Value;

use super::Keymap;
use super::keys::{self, Action, KEYS, Key};
use super::limits;
use super::reader::{ConfigError, Entry, Mistake, Section};
use super::settings::{HandlerKind, Sampling, Settings};
use super::settings_table::{SECTIONS, SETTINGS};
use super::target::Target;
use super::validate::words;
use crate::text::{clean, did_you_mean};

impl Settings {
    /// Reads a configuration file. Missing settings keep their defaults; `origin` is the file's name in errors.
    ///
    /// Fails at the first mistake, with its line and, for a typo, the word that was probably meant.
    pub fn parse(text: &str, origin: &str) -> Result<Self, ConfigError> {
        let settings = Section::read(text).and_then(|root| Self::read(&root));
        settings.map_err(|(line, text)| ConfigError { origin: clean(origin), line, text: clean(&text) })
    }

    fn read(root: &Section) -> Result<Self, Mistake> {
        let mut settings = Self::default();
        for entry in &root.entries {
            set(&mut settings, "", entry)?;
        }
        for (name, line, section) in &root.sections {
            match name.as_str() {
                "keys" => settings.keys = keymap(section, *line)?,
                "targets" => settings.targets = targets(section)?,
                "limits" => settings.limits = limits::read(section)?,
                _ if SECTIONS.iter().any(|(s, _)| s == name) => {
                    if let Some((inner, line, _)) = section.sections.first() {
                        return Err((Some(*line), format!("{name}.{inner}: unknown table")));
                    }
                    for entry in &section.entries {
                        set(&mut settings, name, entry)?;
                    }
                }
                _ => {
                    let known = SECTIONS.iter().map(|(s, _)| *s).chain(["keys", "targets", "limits"]);
                    let near = did_you_mean(name, known.filter(|s| !s.is_empty()));
                    return Err((Some(*line), format!("[{name}]: unknown table{near}")));
                }
            }
        }
        check_combinations(&settings).map_err(|text| (None, text))?;
        Ok(settings)
    }

    /// Changes a setting. The value is written without quotes, as on the command line.
    pub fn set(&mut self, section: &str, key: &str, value: &str) -> Result<(), String> {
        let Some(setting) = SETTINGS.iter().find(|s| s.section == section && s.key == key) else {
            return Err("there is no such setting".to_owned());
        };
        let text = (setting.set)(self, &Value::String(value.to_owned()));
        text.or_else(|why| (setting.set)(self, &Value::Integer(value.parse().map_err(|_| why)?)))
    }

    /// Writes these settings as a configuration file, each with its explanation.
    pub fn to_toml(&self) -> String {
        let mut out = String::from(
            "# pgwake: every setting with its default. Write only what you want to change.\n\
             # Place: ~/.config/pgwake/config.toml, or $XDG_CONFIG_HOME/pgwake/config.toml, or --config FILE.\n\
             # Options win over environment variables, and those win over this file.\n",
        );
        let usual = Self::default().worker;
        for (section, about) in SECTIONS {
            out.push('\n');
            if !section.is_empty() {
                let _ = write!(out, "# {about}\n[{section}]\n");
            }
            for setting in SETTINGS.iter().filter(|s| s.section == *section) {
                // Naming it has an effect, even with its default value.
                let is_left_out = match setting.key {
                    "broken_for" => !self.thresholds.has_own_broken_for(),
                    "cap" => self.sampling.cap == Sampling::default().cap,
                    "concurrency" => {
                        !self.handling.is_concurrency_set && self.worker.concurrency == usual.concurrency
                    }
                    "fallback" => !self.handling.is_fallback_set && self.worker.fallback == usual.fallback,
                    _ => false,
                };
                let mark = if is_left_out { "# " } else { "" };
                let _ =
                    write!(out, "# {}\n{mark}{} = {}\n", setting.help, setting.key, (setting.get)(self));
            }
        }
        out += "\n# Keys of each action, such as r, R, Ctrl-L, space, Enter, PgUp or F5. What you write replaces all keys of that action.\n\
                # Other actions lose the keys that you use here. Ctrl-C always quits.\n[keys]\n";
        for b in self.keys.iter() {
            let keys: Vec<String> =
                b.keys.iter().map(|k| Value::String(k.to_string()).to_string()).collect();
            let _ = writeln!(out, "{} = [{}] # {}", b.action.name(), keys.join(", "), b.help);
        }
        out += &limits::to_toml(&self.limits);
        out += TARGETS;
        out
    }
}

/// There are no targets by default, so the example shows one as a comment.
const TARGETS: &str = r##"
# Databases by name: `pgwake @production`. Use a connection string (conninfo), or its parts, such as host, port, user,
# dbname and sslmode. If this file contains a password, it must be readable only by you.
# [targets.production]
# host = "db-1.example"
# dbname = "orders"
# user = "oncall"
# listen = "port=5432"     # where to connect for wake-ups, to bypass a pooler; the rest is as above
# label = "PROD"           # always on the screen
# bar = "red"              # colour of the first line: a name, "#rrggbb", or an index up to 255
# read_only = true         # refuse everything that changes the database
# profiles = ["jobs"]      # show only these queues
# trust = ["shop_owner"]   # with a powerful role, also read the tables of this owner; see docs/safety.md
# each_database = true     # with --fleet, show all databases of this server
# exclude_databases = []   # except those that match one of these patterns
#
# [targets.staging]
# conninfo = "postgres://me@staging.example/orders?sslmode=require"
# bar = "#ffaf00"
"##;

fn set(settings: &mut Settings, section: &str, entry: &Entry) -> Result<(), Mistake> {
    let path = if section.is_empty() { entry.key.clone() } else { format!("{section}.{}", entry.key) };
    if path == "alerts.notify" {
        // `alerts.notify` is the old setting for desktop notifications. It now turns on the bell.
        settings.bell |= !matches!(&entry.value, Value::String(text) if text == "off");
        return Ok(());
    }
    let Some(setting) = SETTINGS.iter().find(|s| s.section == section && s.key == entry.key) else {
        let here = SETTINGS.iter().filter(|s| s.section == section).map(|s| s.key);
        let near = did_you_mean(&entry.key, here);
        let near = if near.is_empty() { suggest_table(&entry.key) } else { near };
        return Err((Some(entry.line), format!("{path}: unknown key{near}")));
    };
    (setting.set)(settings, &entry.value).map_err(|why| (Some(entry.line), format!("{path}: {why}")))
}

fn suggest_table(key: &str) -> String {
    let found = SETTINGS.iter().find(|s| s.key == key && !s.section.is_empty());
    found.map(|s| format!("; it belongs in [{}]", s.section)).unwrap_or_default()
}

fn keymap(section: &Section, line: usize) -> Result<Keymap, Mistake> {
    let mut changes: Vec<(Action, Vec<Key>)> = Vec::new();
    for entry in &section.entries {
        let name = match entry.key.as_str() {
            // old names
            "next-ledger" => "next-queue",
            "backlog" => "jobs",
            name => name,
        };
        if name == "claim-plan" {
            continue; // removed action, replaced by `pgwake doctor`
        }
        let Some(binding) = KEYS.iter().find(|b| b.action.name() == name) else {
            let names: Vec<String> = KEYS.iter().map(|b| b.action.name()).collect();
            let near = did_you_mean(&entry.key, names.iter().map(String::as_str));
            return Err((Some(entry.line), format!("keys.{}: unknown action{near}", entry.key)));
        };
        let wrong = |why: String| (Some(entry.line), format!("keys.{}: {why}", entry.key));
        let keys = match &entry.value {
            Value::String(_) | Value::Array(_) => words(&entry.value).map_err(wrong)?,
            _ => return Err(wrong("must be a key or a list of keys, in quotes".to_owned())),
        };
        let keys: Vec<keys::Key> =
            keys.iter().map(|k| k.parse()).collect::<Result<_, _>>().map_err(wrong)?;
        changes.push((binding.action, keys));
    }
    Keymap::with_changes(changes).map_err(|why| (Some(line), format!("[keys]: {why}")))
}

fn targets(section: &Section) -> Result<Vec<Target>, Mistake> {
    if let Some(entry) = section.entries.first() {
        let text = format!("targets.{}: must be a table: [targets.{}]", entry.key, entry.key);
        return Err((Some(entry.line), text));
    }
    section.sections.iter().map(|(name, line, inner)| Target::read(name, inner, *line)).collect()
}

/// Finds settings that are valid alone but not together.
fn check_combinations(s: &Settings) -> Result<(), String> {
    if s.thresholds.queue_usage_warn > s.thresholds.queue_usage_critical {
        return Err("thresholds: queue_usage_warn must not be above queue_usage_critical".to_owned());
    }
    let (command, handler) = (&s.handling.command, s.handling.handler);
    if handler == Some(HandlerKind::Exec) && command.is_empty() {
        return Err("worker: handler \"exec\" needs a command, such as command = [\"./job\", \"--flag\"]"
            .to_owned());
    }
    if !command.is_empty() && s.handling.kind() != Some(HandlerKind::Exec) {
        return Err("worker: this handler doesn't run the command; remove one of them".to_owned());
    }
    if s.worker.backoff > s.worker.backoff_max {
        return Err("worker: backoff must not be longer than backoff_max".to_owned());
    }
    Ok(())
}

//! Named databases of the configuration file: `pgwake @production`.

use std::fmt;

use super::reader::{Mistake, Section};
use super::validate::{colour, switch, text, text_or_number, word, words};
use crate::model::{KEYWORDS, keyword};
use crate::text::{did_you_mean, holds_secret, quote_conninfo};

#[derive(Clone, Default, PartialEq, Eq)]
pub struct Target {
    pub name: String,
    /// Connection string. It may contain a password, so `Debug` leaves it out.
    pub conninfo: String,
    /// Connection string for the LISTEN session, to bypass a pooler. It may contain a password, too.
    pub listen: Option<String>,
    /// Always on the screen, such as `PROD`.
    pub label: Option<String>,
    /// Colour of the first line.
    pub bar: Option<String>,
    pub read_only: bool,
    /// Queues to show. Empty: all that pgwake finds.
    pub profiles: Vec<String>,
    /// Owners whose tables pgwake reads even when it connects with a powerful role.
    pub trust: Vec<String>,
    pub has_password: bool,
    /// In a fleet, it stands for all databases of its server.
    pub each_database: bool,
    /// Patterns for the databases that a fleet leaves out of that list.
    pub exclude_databases: Vec<String>,
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Target")
            .field("name", &self.name)
            .field("label", &self.label)
            .field("bar", &self.bar)
            .field("read_only", &self.read_only)
            .field("profiles", &self.profiles)
            .field("trust", &self.trust)
            .finish_non_exhaustive()
    }
}

/// Keys of a target that aren't connection options.
const TARGET_KEYS: [&str; 9] = [
    "conninfo",
    "listen",
    "label",
    "bar",
    "read_only",
    "profiles",
    "trust",
    "each_database",
    "exclude_databases",
];

impl Target {
    pub(super) fn read(name: &str, section: &Section, line: usize) -> Result<Self, Mistake> {
        let path = format!("targets.{name}");
        if !name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.')) {
            return Err((
                Some(line),
                format!("{path}: a name can only contain letters, digits, -, _ and ."),
            ));
        }
        if let Some((inner, line, _)) = section.sections.first() {
            return Err((Some(*line), format!("{path}.{inner}: a target can't contain tables")));
        }
        let mut target = Self { name: name.to_owned(), ..Self::default() };
        let mut pairs = Vec::new();
        for entry in &section.entries {
            let key = entry.key.as_str();
            let wrong = |why: String| (Some(entry.line), format!("{path}.{key}: {why}"));
            let value = &entry.value;
            match key {
                "conninfo" => target.conninfo = text(value).map_err(wrong)?,
                "listen" => target.listen = Some(text(value).map_err(wrong)?).filter(|t| !t.is_empty()),
                "label" => target.label = Some(word(value).map_err(wrong)?),
                "bar" => target.bar = Some(colour(value).map_err(wrong)?),
                "read_only" => target.read_only = switch(value).map_err(wrong)?,
                "each_database" => target.each_database = switch(value).map_err(wrong)?,
                "exclude_databases" => target.exclude_databases = words(value).map_err(wrong)?,
                "profiles" => target.profiles = words(value).map_err(wrong)?,
                "trust" => target.trust = words(value).map_err(wrong)?,
                _ if keyword(key).is_some() => {
                    let value = text_or_number(value).map_err(wrong)?;
                    pairs.push(format!("{key}={}", quote_conninfo(&value)));
                }
                _ => {
                    let near = did_you_mean(key, KEYWORDS.iter().map(|k| k.name).chain(TARGET_KEYS));
                    return Err((Some(entry.line), format!("{path}.{key}: unknown key{near}")));
                }
            }
        }
        if !target.conninfo.is_empty() && !pairs.is_empty() {
            let why = "use either conninfo or host, port, user and so on, not both";
            return Err((Some(line), format!("{path}: {why}")));
        }
        if !pairs.is_empty() {
            target.conninfo = pairs.join(" ");
        }
        target.has_password = std::iter::once(&target.conninfo)
            .chain(&target.listen)
            .any(|c| c.contains("password") || c.contains("://") && holds_secret(c));
        Ok(target)
    }
}

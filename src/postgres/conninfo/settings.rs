//! Connection keywords with their values, and the source of each.

use std::fmt;
use std::path::PathBuf;

use crate::model::{KEYWORDS, Keyword, Treatment, keyword};
use crate::text::{clean, did_you_mean, holds_secret};

/// Error in a connection string or setting. It never quotes a value that may contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ConninfoError(pub(super) String);

pub(super) fn err<T>(text: impl Into<String>) -> Result<T, ConninfoError> {
    Err(ConninfoError(text.into()))
}

/// Password. `Debug` prints stars, and there is no `Display`.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Returns the password itself, for the driver only.
    pub(in crate::postgres) fn reveal(&self) -> &str {
        &self.0
    }
}

impl From<String> for Secret {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// `-h`, `-p`, `-U`.
    CommandLine,
    Conninfo,
    Service(String, PathBuf),
    Variable(&'static str),
    File(PathBuf),
    Typed,
    Default,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CommandLine => f.write_str("command line"),
            Self::Conninfo => f.write_str("connection string"),
            Self::Service(name, file) => {
                f.write_str(&clean(&format!("service {name} in {}", file.display())))
            }
            Self::Variable(name) => f.write_str(name),
            Self::File(path) => f.write_str(&clean(&path.display().to_string())),
            Self::Typed => f.write_str("typed"),
            Self::Default => f.write_str("default"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    pub keyword: &'static str,
    /// Value sanitized for display, or a placeholder for a password.
    pub value: String,
    pub source: Source,
    /// Reason why the setting has no effect.
    pub note: Option<&'static str>,
}

impl Setting {
    pub fn is_secret(&self) -> bool {
        is_secret(self.keyword)
    }
}

fn is_secret(name: &str) -> bool {
    matches!(name, "password" | "sslpassword")
}

pub(super) const NOT_SHOWN: &str = "(not shown)";

/// Makes a role or database name safe to show. `me/secret`, the login syntax of some other databases, becomes `me/…`.
/// It could be a role's name, so it's still sent whole, and the server may log it.
pub(super) fn shown_name(name: &str) -> String {
    clean(&name.split_once('/').map_or(name.to_owned(), |(user, _)| format!("{user}/…")))
}

#[derive(Clone, Default)]
pub(super) struct Settings(Vec<Given>);

#[derive(Clone)]
struct Given {
    keyword: &'static Keyword,
    value: String,
    source: Source,
    /// For `sslmode`: whether the system's root certificates count if no others are found.
    has_system_roots: bool,
}

impl Settings {
    /// Sets a keyword, and replaces an earlier value.
    pub(super) fn set(&mut self, name: &str, value: String, source: Source) -> Result<(), ConninfoError> {
        let Some(keyword) = keyword(name) else {
            let near = did_you_mean(name, KEYWORDS.iter().map(|k| k.name));
            if near.is_empty() {
                // the error omits the keyword, which may be part of a password
                return err(format!(
                    "{source}: unknown keyword; put single quotes around values with spaces"
                ));
            }
            return err(format!("{source}: there is no keyword \"{}\"{near}", clean(name)));
        };
        if let Treatment::Only(values, why) = keyword.treatment
            && !value.is_empty()
            && !values.contains(&value.as_str())
        {
            // the error omits the value, which may be a secret
            let what = match values {
                [] => "is not supported".to_owned(),
                _ => format!("is not one of {}", values.join(", ")),
            };
            return err(format!("{source}: {name} {what}: {why}"));
        }
        if name == "requiressl" {
            let mode = if value.starts_with('1') { "require" } else { "prefer" };
            return self.set("sslmode", mode.to_owned(), source);
        }
        let is_login =
            name == "user" && (value.contains(':') || value.contains('/') && value.contains('@'));
        if !is_secret(name) && (is_login || holds_secret(&value)) {
            return err(format!(
                "{source}: {name} seems to contain a password; begin a connection string with postgresql://, or use PGPASSWORD"
            ));
        }
        self.0.retain(|given| given.keyword.name != name);
        self.0.push(Given { keyword, value, source, has_system_roots: false });
        Ok(())
    }

    /// Lets the present `sslmode` check the server against the system's root certificates, if no others are found.
    pub(super) fn imply_system_roots(&mut self) {
        for given in self.0.iter_mut().filter(|given| given.keyword.name == "sslmode") {
            given.has_system_roots = true;
        }
    }

    pub(super) fn implies_system_roots(&self) -> bool {
        self.0.iter().any(|given| given.has_system_roots)
    }

    /// Sets a keyword unless it's already set.
    pub(super) fn set_missing(
        &mut self,
        name: &str,
        value: String,
        source: Source,
    ) -> Result<(), ConninfoError> {
        let stored_as = if name == "requiressl" { "sslmode" } else { name };
        if self.has(stored_as) { Ok(()) } else { self.set(name, value, source) }
    }

    /// Copies missing settings from `others`, except these keywords.
    pub(super) fn inherit(&mut self, others: &Self, except: &[&str]) {
        let new = |given: &&Given| !except.contains(&given.keyword.name) && !self.has(given.keyword.name);
        let more: Vec<Given> = others.0.iter().filter(new).cloned().collect();
        self.0.extend(more);
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|given| given.keyword.name == name)
    }

    /// Value of a keyword. An empty value counts as missing.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let given = self.0.iter().find(|given| given.keyword.name == name)?;
        Some(given.value.as_str()).filter(|value| !value.is_empty())
    }

    pub(super) fn source(&self, name: &str) -> Source {
        let given = self.0.iter().find(|given| given.keyword.name == name && !given.value.is_empty());
        given.map_or(Source::Default, |given| given.source.clone())
    }

    /// Names the source and the keyword, for the beginning of an error.
    pub(super) fn locate(&self, name: &str) -> String {
        match self.source(name) {
            Source::Variable(variable) => variable.to_owned(),
            source => format!("{source}: {name}"),
        }
    }

    /// Value as a whole number. As in libpq, spaces around it are allowed.
    pub(super) fn number(&self, name: &str) -> Result<Option<i32>, ConninfoError> {
        let Some(text) = self.get(name) else { return Ok(None) };
        match text.trim().parse() {
            Ok(number) => Ok(Some(number)),
            Err(_) => err(format!("{} \"{}\" isn't a whole number", self.locate(name), clean(text))),
        }
    }

    /// All settings, without passwords.
    pub(super) fn describe(&self) -> Vec<Setting> {
        let given = self.0.iter().filter(|given| !given.value.is_empty());
        let shown = given.map(|given| Setting {
            keyword: given.keyword.name,
            value: match given.keyword.name {
                "password" | "sslpassword" => NOT_SHOWN.to_owned(),
                "user" | "dbname" => shown_name(&given.value),
                _ => clean(&given.value),
            },
            source: given.source.clone(),
            note: match given.keyword.treatment {
                Treatment::Idle(why) => Some(why),
                _ => None,
            },
        });
        shown.collect()
    }
}

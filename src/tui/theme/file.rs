//! Reads theme files and resolves inheritance between them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Role, ThemeError};
use crate::text::clean;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    pub(super) name: String,
    pub(super) inherits: Option<String>,
    /// The colour to check contrast against; drawn only if `filled`.
    pub(super) background: Option<String>,
    pub(super) filled: Option<bool>,
    #[serde(default)]
    pub(super) palette: BTreeMap<String, String>,
    #[serde(default)]
    pub(super) roles: BTreeMap<Role, Looks>,
    #[serde(skip)]
    text: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Looks {
    pub(super) fg: Option<String>,
    pub(super) bg: Option<String>,
    pub(super) bold: bool,
    pub(super) dim: bool,
    pub(super) underlined: bool,
    pub(super) reversed: bool,
}

impl File {
    /// Unknown roles and keys are errors.
    pub(super) fn read(text: &str) -> Result<Self, ThemeError> {
        toml::from_str(text).map(|file| Self { text: text.to_owned(), ..file }).map_err(|e| {
            let line = e.span().map(|span| text[..span.start.min(text.len())].matches('\n').count() + 1);
            let place = line.map_or_else(String::new, |line| format!("line {line}: "));
            ThemeError::Bad { name: "?".to_owned(), text: format!("{place}{}", clean(e.message())) }
        })
    }

    pub(super) fn bad(&self, text: impl Into<String>) -> ThemeError {
        ThemeError::Bad { name: clean(&self.name), text: clean(&text.into()) }
    }

    /// An error about a value, with its line.
    pub(super) fn bad_word(&self, word: &str, problem: &str) -> ThemeError {
        let quoted = [format!("\"{word}\""), format!("'{word}'")];
        let line = self.text.lines().position(|line| quoted.iter().any(|value| line.contains(value)));
        let place = line.map_or_else(String::new, |line| format!("line {}: ", line + 1));
        self.bad(format!("{place}{word:?} {problem}"))
    }

    /// Fills in everything that this theme inherits. `find(wanted, by)` looks up `wanted`, the parent of theme `by`.
    pub(super) fn merged<'a>(
        mut self,
        find: &impl Fn(&str, &str) -> Option<&'a Self>,
        depth: u8,
    ) -> Result<Self, ThemeError> {
        let Some(parent) = self.inherits.take() else { return Ok(self) };
        let Some(found) = find(&parent, &self.name).filter(|_| depth < 8) else {
            return Err(self.bad(format!("can't inherit from {parent:?}")));
        };
        let parent = found.clone().merged(find, depth + 1)?;
        for (word, colour) in parent.palette {
            self.palette.entry(word).or_insert(colour);
        }
        for (role, looks) in parent.roles {
            self.roles.entry(role).or_insert(looks);
        }
        self.background = self.background.or(parent.background);
        self.filled = self.filled.or(parent.filled);
        Ok(self)
    }
}

//! TOML values with their line numbers, for error messages.

use serde::Deserialize;
use serde::de::IntoDeserializer;
use toml::Value;
use toml::de::{DeTable, DeValue};

/// A mistake in a configuration file: `config.toml:12: …`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{origin}{}: {text}", .line.map(|l| format!(":{l}")).unwrap_or_default())]
pub struct ConfigError {
    pub origin: String,
    pub line: Option<usize>,
    /// The mistake and the fix. Never contains a value that could hold a password.
    pub text: String,
}

pub(super) type Mistake = (Option<usize>, String);

pub(super) struct Entry {
    pub(super) key: String,
    pub(super) line: usize,
    pub(super) value: Value,
}

#[derive(Default)]
pub(super) struct Section {
    pub(super) entries: Vec<Entry>,
    pub(super) sections: Vec<(String, usize, Section)>,
}

impl Section {
    pub(super) fn read(text: &str) -> Result<Self, Mistake> {
        let line_ends = Vec::from_iter(text.match_indices('\n').map(|(at, _)| at));
        let line_at = |offset: usize| line_ends.partition_point(|end| *end < offset) + 1;
        let root = DeTable::parse(text)
            .map_err(|e| (e.span().map(|s| line_at(s.start)), e.message().to_owned()))?;
        read_table(root.get_ref(), &line_at)
    }
}

fn read_table(table: &DeTable<'_>, line_at: &impl Fn(usize) -> usize) -> Result<Section, Mistake> {
    let mut out = Section::default();
    for (key, value) in table {
        let name = key.get_ref().to_string();
        let line = line_at(key.span().start);
        if let DeValue::Table(inner) = value.get_ref() {
            out.sections.push((name, line, read_table(inner, line_at)?));
            continue;
        }
        // the toml crate's error would include the number, which may be a password
        let value = Value::deserialize(value.clone().into_deserializer()).map_err(|_| {
            (Some(line), format!("{name}: this number is too large; if it's text, put it in quotes"))
        })?;
        out.entries.push(Entry { key: name, line, value });
    }
    Ok(out)
}

//! The key `attempt_limit`: how often the application tries a job that has no limit in a column.

use serde::Deserialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(in crate::queue) enum AttemptLimit {
    Attempts(u32),
    Forever,
}

const INVALID: &str = "attempt_limit: give a number from 1 up, or \"forever\"";

impl AttemptLimit {
    pub(in crate::queue) fn parse(text: &str) -> Option<Self> {
        if ["forever", "for ever"].contains(&text.to_lowercase().as_str()) {
            return Some(Self::Forever);
        }
        text.parse().ok().filter(|limit| *limit > 0).map(Self::Attempts)
    }

    pub(super) fn to_toml(self) -> String {
        match self {
            Self::Attempts(limit) => limit.to_string(),
            Self::Forever => "\"forever\"".to_owned(),
        }
    }
}

impl TryFrom<toml::Value> for AttemptLimit {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Self, Self::Error> {
        match value {
            toml::Value::String(text) => Self::parse(&text).ok_or(INVALID),
            other => Self::parse(&other.to_string()).ok_or(INVALID),
        }
    }
}

//! The roles of screen elements. A theme assigns a style to each role.

use serde::Deserialize;

use crate::diagnosis::Level;
use crate::model::text_enum;

text_enum! {
    name:
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Role {
        Text = "text",
        /// Secondary text, and values that are old.
        Dim = "dim",
        Title = "title",
        Border = "border",
        /// Frame of the list or dialog that has the keyboard focus.
        Focus = "focus",
        /// Highlighted, but not alarming.
        Accent = "accent",
        /// Key names in the footer and the help.
        Key = "key",
        Ok = "ok",
        Warn = "warn",
        Critical = "critical",
        Unknown = "unknown",
        Selection = "selection",
        Frozen = "frozen",
        Label = "label",
        Spark = "spark",
        Arrived = "arrived",
        Done = "done",
        Failed = "failed",
    }
}

impl Role {
    pub fn for_level(level: Level) -> Self {
        match level {
            Level::Ok => Self::Ok,
            Level::Unknown => Self::Unknown,
            Level::Warn => Self::Warn,
            Level::Critical => Self::Critical,
        }
    }
}

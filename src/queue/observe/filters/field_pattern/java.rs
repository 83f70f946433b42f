//! Patterns for Java's maps: as a properties file, as XML, or serialized, with bytes escaped as PostgreSQL does that.
//!
//! ```text
//! order=42      order=42
//! order=42      t\000␅ordert\000␂42
//! 42            <string>42</string>
//! ```

use super::syntax::{LINE_END, LINE_START, spellings};
use super::value::Value;

pub(super) fn field(name: &str, value: &Value<'_>) -> String {
    let line = format!("{LINE_START}{}={}{LINE_END}", spellings(name), value.bare);
    format!("{line}|{}{}", serialized(name), serialized(value.text))
}

pub(super) fn any_value(value: &Value<'_>) -> String {
    let Value { bare, text, .. } = value;
    format!("={bare}{LINE_END}|>{bare}</|{}", serialized(text))
}

/// A serialized string has a `t` and two bytes of length before it.
fn serialized(text: &str) -> String {
    let length = match text.len() {
        92 => r"\\\\".to_owned(),
        bytes @ 1..128 => format!(r"\u{bytes:04x}"),
        bytes => format!(r"\\{bytes:03o}"),
    };
    format!(r"t\\000{length}{}", spellings(text))
}

//! Patterns for JSON, also inside a string, and for the records that Active Job stores in it.
//!
//! ```text
//! order.id=42   {"order": {"note": "a", "id": 42}}
//! id=42         {"args": "{\"id\": \"42\"}"}
//! user=42       {"user": {"_aj_globalid": "gid://shop/User/42"}}
//! ```

use super::syntax::{QUOTE, balanced, spellings};
use super::value::Value;

/// A double quote of JSON that's inside one to three strings, and as .NET escapes it.
const INNER_QUOTES: [&str; 4] = [r#"\\""#, r#"\\{3}""#, r#"\\{7}""#, r"\\+u0022"];
const SPACE: &str = r"(?:\s|\\+[nrt])*";

/// The start of an object inside a string: `{\"`.
pub(super) const SIGN_OF_INNER: &str = r#"[{](?:\s|\\+[nrt])*\\+["u]"#;
pub(super) const SIGN_OF_RECORD: &str = "_aj_globalid";

pub(super) fn field(parents: &[&str], name: &str, value: &Value<'_>) -> String {
    path(parents, "\"") + &pair(name, value, "\"")
}

pub(super) fn inner_field(parents: &[&str], name: &str, value: &Value<'_>) -> String {
    INNER_QUOTES.map(|quote| path(parents, quote) + &pair(name, value, quote)).join("|")
}

pub(super) fn record(parents: &[&str], name: &str, value: &Value<'_>) -> String {
    let (name, id) = (spellings(name), &value.quoted);
    path(parents, "\"") + &format!(r#""{name}": ?\{{"_aj_globalid": ?"gid:[^"]*/{id}["?]"#)
}

/// An item of a list, or the value of any field. That includes Python's `('a', 42)`, and PostgreSQL's `{a,42}`.
pub(super) fn any_value(value: &Value<'_>) -> String {
    let Value { quoted, bare, .. } = value;
    let quotes = format!(r"(?:{QUOTE}|\\+u0022|')+");
    let before = format!("(?:^[({{]?|[[,]|{quotes}{SPACE}:)");
    let after = r"(?:[],}]|\)?$)";
    format!("{before}{SPACE}(?:{quotes}{quoted}{quotes}|{bare}){SPACE}{after}")
}

pub(super) fn any_record(value: &Value<'_>) -> String {
    format!(r#"gid:[^"\s]*/{}(?:["?\\\s]|$)"#, value.quoted)
}

/// From the first parent to a name in the last: `"order": {"note": "a", `. A parent may be a list of objects.
fn path(parents: &[&str], quote: &str) -> String {
    // Only outside a string can a brace in a value be told from one of an object.
    let other_fields = balanced(if quote == "\"" { r#"[^{}"]|"(?:[^"\\]|\\.)*""# } else { "[^{}]" });
    let earlier_items = format!(r"(?:\[(?:[^]{{}}]|\{{{other_fields}\}})*)?");
    let mut path = String::new();
    for parent in parents {
        let name = spellings(parent);
        path += &format!(r"{quote}{name}{quote}{SPACE}:{SPACE}{earlier_items}\{{{other_fields}");
    }
    path
}

/// `"id": "42"`, or `"id": 42` and what ends the number.
fn pair(name: &str, value: &Value<'_>, quote: &str) -> String {
    let (name, Value { quoted, bare, .. }) = (spellings(name), value);
    format!("{quote}{name}{quote}{SPACE}:{SPACE}(?:{quote}{quoted}{quote}|{bare}{SPACE}[],}}])")
}

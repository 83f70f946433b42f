//! Patterns for YAML as Ruby writes it. A colon before a name or a value makes it a symbol.
//!
//! ```text
//! order.id=42   order:
//!                 :id: 42
//! user=42       user:
//!                 _aj_globalid: gid://shop/User/42
//! email=a@b     - name: email
//!                 value_before_type_cast: a@b
//! ```

use super::syntax::{LINE_END, LINE_START, MOST_NESTED, spellings};
use super::value::Value;

pub(super) fn field(parents: &[&str], name: &str, value: &Value<'_>) -> String {
    // Active Record has a line for an attribute's name, and one for its value.
    let attribute = format!(r"name: {}\n +value(?:_before_type_cast)?:", spellings(name));
    let mut paths = Vec::new();
    if !parents.is_empty() {
        paths.extend((0..MOST_NESTED).map(|depth| path(parents, depth)));
    }
    let (paths, key, value) = (paths.join("|"), key(name), scalar(value));
    format!("{LINE_START}(?:{paths}) *(?:- +)*(?:{key}|{attribute}){value}")
}

/// An item of a list, or the value of any field.
pub(super) fn any_value(value: &Value<'_>) -> String {
    format!(r"{LINE_START}(?:[ -]*-|[^\n]*:){}", scalar(value))
}

/// From the first parent, which is at this depth, to the start of a line in the last. A level takes two spaces.
fn path(parents: &[&str], depth: usize) -> String {
    let mut path = format!("[ -]{{{}}}", depth * 2);
    for (below, parent) in parents.iter().enumerate() {
        let line_inside = format!(r"\n {{{}}}[ -] ", (depth + below) * 2);
        path += &format!(r"{}[^\n]*(?:{line_inside}[^\n]*)*{line_inside}", key(parent));
    }
    path
}

fn key(name: &str) -> String {
    format!(r#":?["']?{}["']?:"#, spellings(name))
}

/// What follows a key. The value may have a tag or an anchor before it, or be a record.
fn scalar(value: &Value<'_>) -> String {
    // A long value continues on the next line.
    let [bare, quoted] = [&value.bare, &value.quoted].map(|it| it.replace(r"\ ", r"(?: |\n +)"));
    let record = r"\s+_aj_globalid: gid:\S*/";
    format!(r#"(?: +(?:[!&]\S* )?|{record})(?::?{bare}|'{quoted}'|"{quoted}"){LINE_END}"#)
}

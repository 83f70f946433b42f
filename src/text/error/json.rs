//! Finds the exception in an error that is stored as JSON.

use serde_json::{Map, Value};

use super::trace::{self, Headline};

// Names of fields, in lower case and without underscores. The first that an object has counts.
const CLASS: &[&str] = &[
    "exceptionclass",
    "exceptiontype",
    "errorclass",
    "errortype",
    "exctype",
    "class",
    "name",
    "type",
    "kind",
];
const MESSAGE: &[&str] = &[
    "message",
    "exceptionmessage",
    "errormessage",
    "excmessage",
    "msg",
    "error",
    "err",
    "exception",
    "reason",
    "failedreason",
    "title",
    "detail",
    "description",
];
const TRACE: &[&str] = &["stack", "traceback", "exctraceback", "stacktrace", "trace"];
const CODE: &[&str] =
    &["status", "statuscode", "httpstatus", "code", "errorcode", "sqlstate", "errno", "exitcode"];
const INNER: &[&str] =
    &["cause", "innerexception", "originalerror", "error", "errors", "exception", "value", "response"];

/// `None` if the error isn't JSON, or has no field that says what went wrong.
pub(super) fn headline(error: &str) -> Option<Headline> {
    let error = error.trim();
    let inside = error.strip_prefix(['{', '[']).map(str::trim_start);
    if !error.starts_with('"') && !inside.is_some_and(|rest| rest.starts_with(['"', '{'])) {
        return None;
    }
    match serde_json::from_str(error) {
        Ok(value) => describe(&value),
        Err(_) => describe(&Value::Object(salvage(inside?, error.starts_with('[')))),
    }
}

fn describe(value: &Value) -> Option<Headline> {
    match value {
        Value::String(text) if !text.trim().is_empty() => Some(trace::headline(text)),
        // A list of attempts has the newest last.
        Value::Array(all) => describe(all.last()?),
        Value::Object(fields) => describe_object(fields),
        _ => None,
    }
}

fn describe_object(fields: &Map<String, Value>) -> Option<Headline> {
    let text = |names| named(fields, names).filter(|value| value.is_string()).find_map(describe);
    let (message, trace) = (text(MESSAGE), text(TRACE));
    let nested = named(fields, INNER).filter(|value| !value.is_string()).find_map(describe);
    let traced = trace.as_ref().and_then(|trace| trace.inner.clone());
    let class = text(CLASS).map(|class| class.outer);
    let Headline { mut outer, inner } = match (message, trace) {
        // A trace that has the message also has the class.
        (Some(message), Some(trace)) if class.is_none() && trace.outer.contains(&message.outer) => trace,
        (message, trace) => message.or(trace).unwrap_or_default(),
    };
    if let Some(class) = class.filter(|class| !outer.starts_with(class)) {
        outer = if outer.is_empty() { class } else { format!("{class}: {outer}") };
    }
    for code in named(fields, CODE) {
        let code = match code {
            Value::Number(number) => number.to_string(),
            Value::String(word) => word.clone(),
            _ => continue,
        };
        if !outer.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == code) {
            outer += &format!(" (error code {code})");
        }
    }
    if outer.is_empty() {
        return nested;
    }
    let nested = nested.map(|nested| nested.inner.unwrap_or(nested.outer));
    Some(Headline { outer, inner: nested.or(inner).or(traced) })
}

fn named<'a>(fields: &'a Map<String, Value>, names: &'static [&str]) -> impl Iterator<Item = &'a Value> {
    let is = |key: &str, name: &str| {
        key.chars().filter(|c| *c != '_').map(|c| c.to_ascii_lowercase()).eq(name.chars())
    };
    names.iter().filter_map(move |name| Some(fields.iter().find(|(key, _)| is(key, name))?.1))
}

/// Collects the strings and numbers of JSON that was cut. Of equal keys, the first counts, or the last in a list.
fn salvage(text: &str, is_list: bool) -> Map<String, Value> {
    let mut fields = Map::new();
    for (at, _) in text.match_indices("\":").filter(|(at, _)| !text[..*at].ends_with('\\')) {
        let key = text[..at].rsplit('"').next().unwrap_or_default();
        let rest = text[at + 2..].trim_start();
        let value = match rest.strip_prefix('"') {
            Some(string) => Some(Value::String(unescape(string))),
            None => {
                rest.split([',', '}']).next().and_then(|n| n.trim().parse::<i64>().ok()).map(Value::from)
            }
        };
        if let Some(value) = value.filter(|_| is_list || !fields.contains_key(key)) {
            fields.insert(key.to_owned(), value);
        }
    }
    fields
}

/// Reads a string up to its closing quote, or to the end of the text.
fn unescape(text: &str) -> String {
    let (mut out, mut chars) = (String::new(), text.chars());
    while let Some(c) = chars.next().filter(|c| *c != '"') {
        out.push(match (c == '\\').then(|| chars.next()).flatten() {
            None => c,
            Some('n') => '\n',
            Some('t' | 'r') => ' ',
            Some('u') => {
                let digits: String = chars.by_ref().take(4).collect();
                u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32).unwrap_or('\u{fffd}')
            }
            Some(other) => other,
        });
    }
    out
}

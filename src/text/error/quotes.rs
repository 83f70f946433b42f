//! Decides whether quoted text in an error tells what went wrong, as a column's name does, or is a job's own value.

use super::codes::last_words;

/// Longest quoted text, in bytes.
const LONGEST: usize = 400;

/// Words that introduce a name from the program or its schema.
const NAMES: &[&str] = &[
    "keyerror",
    "method",
    "attribute",
    "column",
    "relation",
    "table",
    "constraint",
    "index",
    "module",
    "named",
    "reading",
    "setting",
    "property",
    "function",
    "class",
    "constant",
    "argument",
    "parameter",
    "variable",
    "field",
    "name",
    "type",
    "role",
    "database",
    "schema",
    "host",
    "template",
    "queue",
];
/// Words that introduce the error itself.
const REASONS: &[&str] =
    &["code", "status", "reason", "message", "msg", "detail", "description", "err", "panic"];
/// Words that show that capitalized words aren't a person's name.
const OF_A_FAILURE: &[&str] = &[
    "Not",
    "Bad",
    "Error",
    "Unavailable",
    "Timeout",
    "Denied",
    "Failed",
    "Invalid",
    "Too",
    "Exceeded",
    "Refused",
    "Required",
    "Expired",
    "Declined",
];

/// If `text` starts with a quotation, returns what is between the quotes. Ruby closes a backtick with an apostrophe.
pub(super) fn quoted(text: &str) -> Option<&str> {
    let open = text.chars().next().filter(|c| matches!(c, '\'' | '"' | '`'))?;
    let rest = &text[1..];
    let closes = |(at, c): &(usize, char)| {
        (*c == open || open == '`' && *c == '\'')
            && !rest[..*at].ends_with('\\')
            && !rest[at + 1..].starts_with(char::is_alphanumeric)
    };
    let (end, _) = rest.char_indices().take_while(|(at, _)| *at <= LONGEST).find(closes)?;
    Some(&rest[..end])
}

/// `before` and `after` are the rest of the line, without the quotes.
pub(super) fn tells_errors_apart(before: &str, text: &str, after: &str) -> bool {
    let [last, second] = last_words(before);
    let is_value = before.trim_end().ends_with([':', '=', '>']);
    let is_key = before.trim_end().ends_with(['{', ',']) && after.trim_start().starts_with([':', '=']);
    let is_reason =
        REASONS.contains(&last.as_str()) || last.ends_with("error") || last.ends_with("exception");
    // `name: "Ann"` and `user named 'ann'` have values, but `name 'x' is not defined` has a name.
    let is_name = match last.as_str() {
        "name" => after.starts_with(" is not defined") || second == "import",
        "named" => second == "module",
        "key" => second == "array" || after.starts_with(" not found in"),
        _ => NAMES.contains(&last.as_str()),
    };
    let is_field_value = is_value && before.contains(['{', '<']);
    is_key
        || is_reason
        || is_name
        || before.is_empty()
        || after.starts_with(" object")
        || text.contains("://")
        || is_sentence(text) && !is_field_value
}

fn is_sentence(text: &str) -> bool {
    let mut later_words = text.split(' ').skip(1);
    later_words.any(|word| word.starts_with(char::is_lowercase))
        || text.split(' ').any(|word| OF_A_FAILURE.contains(&word))
}

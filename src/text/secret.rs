//! Finds and hides a password that a person has typed in the wrong place. The errors of jobs go through `error`.

use std::ops::Range;

pub(super) const HIDDEN: &str = "…";

/// Whether `text` looks like it holds a password, as in `user:secret@host` or `password=secret`.
pub fn holds_secret(text: &str) -> bool {
    find_assignment(text).is_some() || find_login(&decode(text)).is_some()
}

/// Hides everything that looks like a password. All of pgwake's own errors, warnings and logs go through this.
pub fn without_secrets(text: &str) -> String {
    text.split('\n').map(without_secrets_in_line).collect::<Vec<_>>().join("\n")
}

fn without_secrets_in_line(line: &str) -> String {
    let line = decode(line);
    let (mut rest, end) = match find_assignment(&line) {
        // The value may contain spaces and quotes, so its end is unknown.
        Some(at) => (&line[..at], HIDDEN),
        None => (line.as_str(), ""),
    };
    let mut out = String::with_capacity(rest.len());
    while !rest.is_empty() {
        let word = rest.split_inclusive(char::is_whitespace).next().unwrap_or(rest);
        let user = word.split_once("://").and_then(|(_, address)| address.split('@').next());
        // The password in a database's URI may contain spaces.
        let may_go_on = user.is_some_and(|user| user.contains(':') && !user.ends_with(HIDDEN))
            && !word.contains("http");
        let end = if may_go_on { rest.rfind('@') } else { None };
        let (text, after) = rest.split_at(end.map_or(0, |at| at + 1).max(word.len()));
        match find_login(text) {
            Some(secret) => out.extend([&text[..secret.start], HIDDEN, &text[secret.end..]]),
            None => out.push_str(text),
        }
        rest = after;
    }
    out + end
}

/// Position of the value in `password=`, `PGPASSWORD=` and the like.
fn find_assignment(text: &str) -> Option<usize> {
    let lower = text.to_ascii_lowercase();
    let names = ["password", "passwd", "pwd"];
    let ends = names.iter().flat_map(|name| lower.match_indices(name).map(|(at, _)| at + name.len()));
    let behind_sign = ends.filter_map(|end| {
        let value = lower[end..].trim_start_matches(|c: char| c.is_whitespace() || matches!(c, '"' | '\''));
        let value = value.strip_prefix('=').or_else(|| value.strip_prefix("%3d"))?;
        let is_hidden = value.trim_start_matches([' ', '"', '\'', '\\']).starts_with(HIDDEN);
        (!is_hidden).then_some(lower.len() - value.len())
    });
    behind_sign.min()
}

/// Position of the password in `user:password@host`, with or without a scheme.
fn find_login(text: &str) -> Option<Range<usize>> {
    let start = text.find("://").map_or(0, |at| at + 3);
    let end = text.rfind('@')?;
    let colon = text.get(start..end)?.find(':')?;
    Some(start + colon + 1..end)
}

/// Decodes `:` and `@` if they're percent-encoded.
fn decode(text: &str) -> String {
    text.replace("%3A", ":").replace("%3a", ":").replace("%40", "@")
}

//! Hides the secrets that an error quotes: the value behind a secret's name or behind `Bearer`, the login of a URL, and nameless keys.
//!
//! Everything else stays, because people need an error's ids, classes and reasons.

mod escapes;
mod keys;
mod logins;
mod names;
mod signs;
#[cfg(test)]
mod tests;
mod values;

use std::ops::Range;

use super::mask::leading;
use super::trace::GAP;
use crate::text::secret::HIDDEN;
use escapes::Unescaped;
pub(super) use names::is_variable_of_secret;
use names::{Name, is_in_name};

/// How often a text may have been escaped, as JSON inside a string of JSON is.
const LAYERS: usize = 3;
/// A text of fewer bytes wasn't cut, so a [`GAP`] in it is its author's.
const SHORTEST_CUT: usize = 1_000;
/// A cut through a name leaves this many words up to its value, as in `zation: Basic c2VjcmV0`.
const WORDS_AT_CUT: usize = 3;
/// A known password of this length or less may be a part of an ordinary word.
const SHORT_PASSWORD: usize = 8;

struct Secret {
    range: Range<usize>,
    /// If not, it may be an id, a name or the rest of a sentence.
    is_sure: bool,
}

/// Puts `…` in the place of all that may be a secret. It's for text that's shown, logged or recorded.
pub(crate) fn hide_secrets(text: &str) -> String {
    hide_found(text, &|text| {
        let mut secrets = named_secrets(text);
        secrets.extend(keys::find(text));
        secrets
    })
}

/// Hides only `passwords` and what's surely a secret. It's for text of which no other copy stays.
pub(crate) fn hide_sure_secrets(text: &str, passwords: &[String]) -> String {
    hide_found(text, &|text| {
        let mut secrets = named_secrets(text);
        secrets.extend(keys::find(text));
        secrets.retain(|secret| secret.is_sure);
        for password in passwords.iter().filter(|password| !password.is_empty()) {
            secrets.extend(known_password(text, password));
        }
        secrets
    })
}

fn hide_found(text: &str, find: &dyn Fn(&str) -> Vec<Secret>) -> String {
    let mut secrets: Vec<Range<usize>> = find(text).into_iter().map(|secret| secret.range).collect();
    let mut layer = Unescaped::of(text);
    for _ in 0..LAYERS {
        let Some(plain) = layer else { break };
        secrets.extend(find(&plain.text).into_iter().map(|secret| plain.origin(secret.range)));
        layer = plain.again();
    }
    secrets.sort_by_key(|secret| secret.start);
    let (mut out, mut copied) = (String::with_capacity(text.len()), 0);
    for secret in secrets {
        if secret.start > copied || out.is_empty() {
            out.extend([&text[copied..secret.start], HIDDEN]);
        }
        copied = copied.max(secret.end);
    }
    out + &text[copied..]
}

/// Hides secrets, and also drops the first words after each gap, because a secret's name may be in the part that's missing.
pub(super) fn hide_in_excerpt(text: &str) -> String {
    drop_words_after_gaps(hide_secrets(text))
}

/// For the name of a cause. A nameless key becomes `*` like an id, so that no cause depends on what a value looks like.
pub(super) fn hide_in_cause(text: &str) -> String {
    let named = drop_words_after_gaps(hide_found(text, &named_secrets));
    let parts: Vec<String> =
        named.split(HIDDEN).map(|part| hide_found(part, &keys::find).replace(HIDDEN, "*")).collect();
    parts.join(HIDDEN)
}

fn drop_words_after_gaps(text: String) -> String {
    if text.len() < SHORTEST_CUT {
        return text;
    }
    let mut parts = text.split(GAP.trim());
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let mut rest = part.trim_start();
        out.extend([GAP.trim(), &part[..part.len() - rest.len()]]);
        let is_between = |c: char| " \"',:{}".contains(c);
        for _ in 0..WORDS_AT_CUT {
            rest = rest.trim_start_matches(is_between).trim_start_matches(|c| !is_between(c) && c != '\n');
        }
        out += rest.trim_start_matches(' ');
    }
    out
}

fn named_secrets(text: &str) -> Vec<Secret> {
    let mut secrets = logins::find(text);
    secrets.extend(private_keys(text).into_iter().map(|range| Secret { range, is_sure: true }));
    let mut at = 0;
    while let Some(skipped) = text[at..].find(is_in_name) {
        let (before, rest) = text.split_at(at + skipped);
        let word = leading(rest, is_in_name);
        at = before.len() + word.len();
        if let Some((value, is_sure)) = values::behind(&Name { before, word, after: &text[at..] }) {
            let start = text.len() - value.rest.len();
            at = start + value.length;
            secrets.push(Secret { range: start..at, is_sure });
        }
    }
    secrets.retain(|secret| !secret.range.is_empty());
    secrets
}

fn known_password(text: &str, password: &str) -> Vec<Secret> {
    let may_be_in_word = password.len() <= SHORT_PASSWORD && password.chars().all(char::is_alphabetic);
    let mut secrets = Vec::new();
    for (start, _) in text.match_indices(password) {
        let end = start + password.len();
        let is_in_word =
            text[..start].ends_with(char::is_alphabetic) || text[end..].starts_with(char::is_alphabetic);
        if !(may_be_in_word && is_in_word) {
            secrets.push(Secret { range: start..end, is_sure: true });
        }
    }
    secrets
}

/// What follows `-----BEGIN PRIVATE KEY-----`, over any number of lines.
fn private_keys(text: &str) -> Vec<Range<usize>> {
    let mut keys = Vec::new();
    for (at, mark) in text.match_indices("PRIVATE KEY-----") {
        if text[..at].rsplit("-----").next().is_some_and(|label| label.starts_with("BEGIN")) {
            let start = at + mark.len();
            keys.push(start..text[start..].find("-----END").map_or(text.len(), |length| start + length));
        }
    }
    keys
}

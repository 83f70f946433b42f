//! Hides the secrets that an error quotes: the value behind a secret's name or behind `Bearer`, and the login of a URL.
//!
//! Everything else stays, because people need an error's ids, classes and reasons.

mod escapes;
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
use names::{Name, is_in_name};

/// How often a text may have been escaped, as JSON inside a string of JSON is.
const LAYERS: usize = 3;
/// A text of fewer bytes wasn't cut, so a [`GAP`] in it is its author's.
const SHORTEST_CUT: usize = 1_000;
/// A cut through a name leaves this many words up to its value, as in `zation: Basic c2VjcmV0`.
const WORDS_AT_CUT: usize = 3;

/// Puts `…` in the place of each secret.
pub(crate) fn hide_secrets(text: &str) -> String {
    let mut secrets = find_secrets(text);
    let mut layer = Unescaped::of(text);
    for _ in 0..LAYERS {
        let Some(plain) = layer else { break };
        secrets.extend(find_secrets(&plain.text).into_iter().map(|secret| plain.origin(secret)));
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

/// Also drops the first words after each gap of an excerpt, because a secret's name may be in the part that's missing.
pub(super) fn hide_in_excerpt(text: &str) -> String {
    let text = hide_secrets(text);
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

fn find_secrets(text: &str) -> Vec<Range<usize>> {
    let mut secrets = logins::find(text);
    secrets.extend(private_keys(text));
    let mut at = 0;
    while let Some(skipped) = text[at..].find(is_in_name) {
        let (before, rest) = text.split_at(at + skipped);
        let word = leading(rest, is_in_name);
        at = before.len() + word.len();
        if let Some(value) = values::behind(&Name { before, word, after: &text[at..] }) {
            let start = text.len() - value.rest.len();
            at = start + value.length;
            secrets.push(start..at);
        }
    }
    secrets.retain(|secret| !secret.is_empty());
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

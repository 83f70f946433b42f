//! Finds keys that no name announces: by a vendor's prefix, by their place in a webhook's address, or because they look random.

use std::ops::Range;

use super::names::{is_among, split_words};
use super::{Secret, leading};

/// Starts of the keys of Stripe, GitHub, GitLab, Slack, SendGrid, Google, OpenAI and Anthropic.
const PREFIXES: &str = "sk_live_ sk_test_ rk_live_ rk_test_ whsec_ ghp_ gho_ ghs_ ghu_ github_pat_ glpat- xoxb- xoxp- \
    xapp- SG. AIza sk-proj- sk-ant-";
/// Words that announce an id, as in `job 5f3a…` and `"requestId":"5f3a…"`.
const BEFORE_AN_ID: &str = "job jobs id ids jid uuid ulid";
/// A shorter word is no key, unless it has a prefix or stands in a webhook's address.
const KEY_LENGTH: usize = 24;
const WEBHOOK_KEY_LENGTH: usize = 20;
/// So many letters and digits follow each other in a key. UUIDs and the names of hosts and indexes have shorter parts.
const RUN_LENGTH: usize = 16;
/// Bytes before a word that can say what it is.
const CONTEXT: usize = 200;

pub(super) fn find(text: &str) -> Vec<Secret> {
    let mut keys = Vec::new();
    let (mut at, mut end_of_id) = (0, None);
    while let Some(skipped) = text[at..].find(is_in_key) {
        let start = at + skipped;
        let word = leading(&text[start..], is_in_key);
        at = start + word.len();
        let word = word.trim_end_matches('.');
        if is_known_key(word) {
            keys.push(Secret { range: start..start + word.len(), is_sure: true });
        } else if word.len() >= WEBHOOK_KEY_LENGTH {
            let before = &text[text.ceil_char_boundary(start.saturating_sub(CONTEXT))..start];
            let is_listed = end_of_id.is_some_and(|end| [", ", " and "].contains(&&text[end..start]));
            if is_listed || announces_id(before) || word.starts_with("job-") || word.starts_with("job_") {
                end_of_id = Some(at);
                continue;
            }
            for part in random_parts(word, before) {
                keys.push(Secret { range: start + part.start..start + part.end, is_sure: false });
            }
        }
    }
    keys
}

fn is_in_key(c: char) -> bool {
    c.is_ascii_alphanumeric() || "_-.+".contains(c)
}

fn is_known_key(word: &str) -> bool {
    let is_jwt = word.starts_with("eyJ") && word.contains('.') && word.len() >= KEY_LENGTH;
    let Some(rest) = PREFIXES.split_whitespace().find_map(|prefix| word.strip_prefix(prefix)) else {
        return is_jwt;
    };
    // `sk_live_key_missing` is an error's code.
    rest.len() >= 8
        && (rest.contains(|c: char| c.is_ascii_digit() || c.is_uppercase()) || !rest.contains('_'))
}

fn announces_id(before: &str) -> bool {
    let before = before.trim_end_matches(|c| " :=>#\"'`()[".contains(c));
    let words = split_words(&before[before.trim_end_matches(is_in_key).len()..]);
    // Whoever has a session's id can take it over.
    words.last().is_some_and(|last| is_among(last, BEFORE_AN_ID)) && !words.concat().contains("session")
}

/// Those of the word's parts between dots that look like a key.
fn random_parts(word: &str, before: &str) -> Vec<Range<usize>> {
    let line = before.rsplit(|c: char| c.is_whitespace() || "\"'<".contains(c)).next().unwrap_or_default();
    let address = line.rfind("http").map(|at| &line[at..]).filter(|address| address.contains("://"));
    let is_in_webhook = address.is_some_and(|address| address.contains("hook") && !address.ends_with("//"));
    let mut parts = Vec::new();
    let mut at = 0;
    for part in word.split('.') {
        let is_key = if is_in_webhook {
            part.len() >= WEBHOOK_KEY_LENGTH
                && part.contains(|c: char| c.is_ascii_digit() || c.is_uppercase())
        } else {
            part.len() >= KEY_LENGTH && has_random_runs(part, address.is_some())
        };
        if is_key {
            parts.push(at..at + part.len());
        }
        at += part.len() + 1;
    }
    parts
}

fn has_random_runs(part: &str, is_in_address: bool) -> bool {
    // A key in Base64 may have a dash anywhere, so its runs add up.
    let mut mixed = 0;
    for run in part.split(['-', '_', '+']).filter(|run| run.len() >= RUN_LENGTH / 2 && !is_ulid(run)) {
        let count = |is_of_kind: fn(&u8) -> bool| run.bytes().filter(is_of_kind).count();
        let has_digits = (3..run.len()).contains(&count(u8::is_ascii_digit));
        if run.len() >= RUN_LENGTH && has_digits && (is_in_address || !is_name(run)) {
            return true;
        }
        if count(u8::is_ascii_uppercase).min(count(u8::is_ascii_lowercase)) * 5 >= run.len()
            && !is_name(run)
        {
            mixed += run.len();
        }
    }
    mixed >= RUN_LENGTH
}

fn is_ulid(run: &str) -> bool {
    let has_one_case = !run.contains(char::is_lowercase) || !run.contains(char::is_uppercase);
    run.len() == 26
        && run.starts_with('0')
        && has_one_case
        && !run.to_ascii_uppercase().contains(['I', 'L', 'O', 'U'])
}

/// Whether most of it is words, as in the class `SyncS3ToGcs2024InvoicesJob` or the method `findOrderByIdOrFail`.
fn is_name(run: &str) -> bool {
    let (mut in_words, mut rest) = (0, run);
    while !rest.is_empty() {
        let length = 1 + leading(&rest[1..], |c| c.is_ascii_lowercase()).len();
        let word = &rest[..length];
        let can_be_said =
            word.len() >= 3 && word.to_ascii_lowercase().contains(['a', 'e', 'i', 'o', 'u', 'y']);
        let is_word = can_be_said || is_among(word, "To By Or Of In On Id Is At As");
        if is_word && word.starts_with(char::is_alphabetic) {
            in_words += length;
        }
        rest = &rest[length..];
    }
    let least_percent = if run.starts_with(char::is_uppercase) { 60 } else { 75 };
    in_words * 100 >= run.len() * least_percent
}

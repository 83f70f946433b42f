//! Finds the secret in a login such as `user:password@host`, with or without a scheme.

use std::ops::Range;

use super::names::{is_among, is_in_name};
use super::{Secret, leading};

/// How far the `@` may be from the start of a login whose password has a space, in bytes.
const LONGEST: usize = 200;
/// `to:ann@shop.example` is a label and an address.
const BEFORE_AN_ADDRESS: &str =
    "mailto sip xmpp to from cc bcc email e-mail mail recipient sender address rcpt rfc822";

pub(super) fn find(text: &str) -> Vec<Secret> {
    let mut secrets = Vec::new();
    let mut at = 0;
    while let Some(skipped) = text[at..].find(|c| !ends_word(c)) {
        let start = at + skipped;
        let word = leading(&text[start..], |c| !ends_word(c));
        at = start + word.len();
        let mut add = |from: usize, secret: Range<usize>, is_sure: bool| {
            secrets.push(Secret { range: from + secret.start..from + secret.end, is_sure });
        };
        for (scheme, mark) in word.match_indices("://") {
            let from = start + scheme + mark.len();
            let is_web = word[..scheme].ends_with("http") || word[..scheme].ends_with("https");
            if let Some(secret) = in_url(&text[from..], is_web) {
                // Past a space, the `@` may be that of a mail address.
                let is_sure = from + secret.end <= at;
                add(from, secret, is_sure);
            }
        }
        if let Some(secret) = without_scheme(word) {
            // `image:tag@sha256:…` has the same form.
            add(start, secret, word.contains("@tcp("));
        }
    }
    secrets
}

fn ends_word(c: char) -> bool {
    c.is_whitespace() || "\"<>".contains(c)
}

/// `rest` is all that follows `://`.
fn in_url(rest: &str, is_web: bool) -> Option<Range<usize>> {
    let url = leading(rest, |c| !ends_word(c));
    let authority = leading(url, |c| !"/?#".contains(c));
    let end = match authority.rfind('@') {
        Some(end) => end,
        // A password that wasn't encoded may have a slash or a space, but it doesn't look like a port.
        None => {
            let (_, port) = authority.split_once(':').filter(|_| !authority.starts_with('['))?;
            let after_port = port.trim_start_matches(|c: char| c.is_ascii_digit());
            let is_port = after_port.len() < port.len() && !after_port.starts_with(char::is_alphabetic);
            if is_port || !port.contains(char::is_alphanumeric) {
                return None;
            }
            leading(&rest[..rest.floor_char_boundary(url.len().max(LONGEST))], |c| !"\"\n".contains(c))
                .find('@')?
        }
    };
    match rest[..end].split_once(':') {
        // On the web, a user without a password of its own is a token.
        None | Some((_, "" | "x-oauth-basic")) => is_web.then_some(0..end),
        Some((user, _)) => Some(user.len() + 1..end),
    }
}

/// As in Go's `app:secret@tcp(db-1:3306)/shop`.
fn without_scheme(word: &str) -> Option<Range<usize>> {
    let (before, host) = word.rsplit_once('@').filter(|_| !word.contains("://"))?;
    // In `order:7,to=ann@shop.example`, the colon is another field's.
    let login =
        if host.starts_with("tcp(") { before } else { before.rsplit([',', ';', '=', '\'']).next()? };
    let (label, password) = login.split_once(':')?;
    let user = &label[label.trim_end_matches(is_in_name).len()..];
    let is_login = !user.is_empty()
        && !is_among(&user.to_ascii_lowercase(), BEFORE_AN_ADDRESS)
        && !password.starts_with([':', '\\', '[', '{'])
        && host.starts_with(|c: char| c.is_alphanumeric() || "[(/".contains(c));
    is_login.then_some(before.len() - password.len()..before.len())
}

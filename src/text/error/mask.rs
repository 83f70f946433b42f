//! Replaces the values that differ from job to job with `*`: ids, addresses, times, durations and quoted values.

use super::codes::{is_class, is_code, is_mail_status, is_unit};
use super::quotes::{quoted, tells_errors_apart};
use super::secrets::is_variable_of_secret;

const DATE_WORDS: &[&str] = &[
    "Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul",
    "Aug", "Sep", "Oct", "Nov", "Dec",
];
/// How much of the line around a word decides what it is, in bytes.
const CONTEXT: usize = 160;

pub(super) fn without_values(line: &str) -> String {
    let mut masker = Masker { line, at: 0, out: String::with_capacity(line.len()) };
    while let Some(c) = masker.rest().chars().next() {
        masker.step(c);
    }
    merge_stars(&masker.out)
}

/// Makes one `*` of a date, a list, or a number and its unit, so that `1 second` and `2.5 minutes` are the same.
pub(super) fn merge_stars(line: &str) -> String {
    let mut parts = line.split('*');
    let mut out = parts.next().unwrap_or_default().to_owned();
    let mut parts = parts.peekable();
    while let Some(part) = parts.next() {
        let word = part.strip_prefix(' ').and_then(|rest| rest.split(|c| !is_word(c)).next());
        let part = word.filter(|word| is_unit(word)).map_or(part, |unit| &part[unit.len() + 1..]);
        let is_joint = !part.is_empty() && part.len() <= 2 && part.chars().all(|c| " .:,/+-".contains(c));
        if !is_joint || parts.peek().is_none() {
            out.push('*');
            out.push_str(part);
        }
    }
    out
}

struct Masker<'a> {
    line: &'a str,
    at: usize,
    out: String,
}

impl<'a> Masker<'a> {
    fn rest(&self) -> &'a str {
        &self.line[self.at..]
    }

    fn before(&self) -> &'a str {
        &self.line[self.line.ceil_char_boundary(self.at.saturating_sub(CONTEXT))..self.at]
    }

    /// The text that follows the next `length` bytes.
    fn after(&self, length: usize) -> &'a str {
        let after = &self.rest()[length..];
        &after[..after.floor_char_boundary(CONTEXT)]
    }

    fn keep(&mut self, length: usize) {
        self.out.push_str(&self.rest()[..length]);
        self.at += length;
    }

    fn hide(&mut self, length: usize) {
        self.out.push('*');
        self.at += length;
    }

    fn step(&mut self, c: char) {
        let (before, rest) = (self.before(), self.rest());
        let is_in_word = before.ends_with(is_word) && !is_string_prefix(before);
        if let Some(text) = quoted(rest).filter(|_| !is_in_word) {
            // What is kept is read like the rest of the line, so that ids in it are masked.
            match is_variable_of_secret(text)
                || tells_errors_apart(before, text, self.after(text.len() + 2))
            {
                true => self.keep_quoted(text.len()),
                false => self.hide(text.len() + 2),
            }
        } else if let Some(end) =
            before.ends_with(")=(").then(|| rest.find(')')).flatten().filter(|end| *end > 0)
        {
            // PostgreSQL's `Key (email)=(value)`.
            self.hide(end);
        } else if is_word(c) {
            self.name();
        } else {
            self.keep(c.len_utf8());
        }
    }

    fn keep_quoted(&mut self, length: usize) {
        self.keep(1);
        let end = self.at + length;
        let mut inside = Masker { line: &self.line[..end], at: self.at, out: String::new() };
        while let Some(c) = inside.rest().chars().next() {
            inside.step(c);
        }
        self.out += &inside.out;
        self.at = end;
        self.keep(1);
    }

    /// Reads words that dots or colons join, such as a class, an address or a time.
    fn name(&mut self) {
        let rest = self.rest();
        let name = leading(rest, |c| is_word(c) || "-.:+@".contains(c)).trim_end_matches(|c| !is_word(c));
        let is_address =
            name.contains([':', '.']) && name.chars().all(|c| c.is_ascii_hexdigit() || ":.".contains(c));
        if rest[name.len()..].starts_with("://") {
            self.url(name.len() + 3);
        } else if is_class(name) || is_mail_status(self.before(), name) {
            self.keep(name.len());
        } else if name.contains('@') || is_address && name.contains(char::is_numeric) {
            self.hide(name.len());
        } else {
            self.words(self.at + name.len());
        }
    }

    fn words(&mut self, end: usize) {
        while self.at < end {
            let word = leading(&self.line[self.at..end], |c| is_word(c) || c == '-');
            // `550-5.1.1` starts a reply of several lines.
            let status = word.split_once('-').map(|(status, _)| status).filter(|_| word.len() == 5);
            let word = status.filter(|status| status.parse::<u16>().is_ok()).unwrap_or(word);
            match word.len() {
                0 => self.keep(1),
                length if self.is_value(word) => self.hide(length),
                length => self.keep(length),
            }
        }
    }

    fn is_value(&self, word: &str) -> bool {
        let after = self.after(word.len());
        if word.contains(char::is_numeric) {
            return !is_code(self.before(), word, after) && !is_variable_of_secret(word);
        }
        let next = leading(after.trim_start_matches([' ', ',']), is_word);
        let is_date = DATE_WORDS.contains(&word)
            && (next.starts_with(char::is_numeric) || DATE_WORDS.contains(&next));
        is_date || is_random(word)
    }

    /// Keeps the host, because it says which service failed. Drops the login, the port and the path.
    fn url(&mut self, scheme: usize) {
        self.keep(scheme);
        let url = leading(self.rest(), |c| !c.is_whitespace() && !"\"'`<>),".contains(c))
            .trim_end_matches([':', '.']);
        let address = url.rsplit('@').next().unwrap_or(url);
        let host = leading(address, |c| !":/?#".contains(c));
        let labels: Vec<&str> = host
            .split('.')
            .map(|label| if label.contains(char::is_numeric) { "*" } else { label })
            .collect();
        self.out += &labels.join(".");
        if address.contains(['/', '?']) {
            self.out += "/*";
        }
        self.at += url.len();
    }
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

pub(super) fn leading(text: &str, fits: impl Fn(char) -> bool) -> &str {
    &text[..text.find(|c| !fits(c)).unwrap_or(text.len())]
}

/// Whether a text ends with the `b` of Python's `b'bytes'`.
fn is_string_prefix(text: &str) -> bool {
    text.strip_suffix('b').is_some_and(|rest| !rest.ends_with(is_word))
}

/// Whether a word without digits is an id all the same, such as `cus_NffrFeUfNVXk` or `deadbeef`.
fn is_random(word: &str) -> bool {
    let is_hex = word.len() >= 8 && word.chars().all(|c| c.is_ascii_hexdigit());
    let is_mixed = |id: &str| {
        id.len() >= 8
            && id.contains(char::is_lowercase)
            && id.matches(char::is_uppercase).count() * 4 > id.len()
    };
    is_hex
        || word.split_once('_').is_some_and(|(kind, id)| !kind.contains(char::is_uppercase) && is_mixed(id))
}

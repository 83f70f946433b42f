//! Finds where the value behind a secret's name begins and ends.

use super::leading;
use super::names::{Kind, Name, is_among, is_in_name, is_variable, is_variable_of_secret};
use super::signs::{Link, QUOTES, Sign, link};

/// Values that say that there is no secret, which may be the cause of the error.
const ABSENT: &str = "null nil none undefined true false filtered redacted";
/// First words of a reason, as in `invalid password: too short`.
const BEGINS_A_REASON: &str = "a an the this that it is was has must should can can't cannot could couldn't does \
    doesn't not no too and or in for of to with from invalid expired missing revoked required empty wrong incorrect \
    bad unknown malformed mismatch denied refused rejected failed unable unauthorized forbidden unexpected error eof \
    timeout timed context connection permission authentication authorization auth oauth2 token tokens header scheme \
    realm credentials signature password field value string unbound unset parameter";
/// What stands before the secret in the header `Authorization`.
const SCHEMES: &str = "bearer basic token bot apikey api-key key digest negotiate ntlm oauth jwt";
/// A word with more letters is no part of a sentence.
const LONGEST_WORD: usize = 12;
/// After `token ` or `?key=`, a value with fewer bytes is a parser's token or an id.
const SHORTEST_KEY: usize = 16;

/// The first `length` bytes of `rest`, which goes to the end of the text.
pub(super) struct Value<'a> {
    pub rest: &'a str,
    pub length: usize,
}

impl<'a> Value<'a> {
    fn text(&self) -> &'a str {
        &self.rest[..self.length]
    }

    fn after(&self) -> &'a str {
        &self.rest[self.length..]
    }
}

/// The secret that follows the word, and whether it surely is one.
pub(super) fn behind<'a>(name: &Name<'a>) -> Option<(Value<'a>, bool)> {
    if name.word.eq_ignore_ascii_case("bearer") {
        let value =
            after_scheme(name.after.strip_prefix(':').unwrap_or(name.after).strip_prefix([' ', '+'])?)?;
        let is_sure = !is_word(value.text());
        return (!is_reference(value.text())).then_some((value, is_sure));
    }
    let link = link(name)?;
    let kind = name.kind()?;
    let value = read(name, kind, &link)?;
    let may_be_id = match link.sign {
        Sign::Space => kind != Kind::Password,
        _ => name.word == "key" && kind == Kind::Ambiguous,
    };
    let is_id = may_be_id && (value.length < SHORTEST_KEY || value.text().contains([' ', '/']));
    let is_prose = matches!(link.sign, Sign::Colon | Sign::Space) && !link.is_quoted;
    let text = value.text();
    let is_its_name = if is_prose && name.may_end_a_clause() {
        name.is_missing() || is_variable(text)
    } else {
        is_variable_of_secret(text) && (is_prose || kind != Kind::Password)
    };
    if is_id || is_its_name || is_reference(text) || is_among(&text.to_ascii_lowercase(), ABSENT) {
        return None;
    }
    let is_sure = if kind == Kind::Ambiguous {
        looks_random(text)
    } else if is_prose {
        let goes_on = is_word(text) && value.after().starts_with(' ');
        looks_random(text) || !name.may_end_a_clause() && !goes_on
    } else {
        true
    };
    Some((value, is_sure))
}

/// Whether it's `$TOKEN` or `${TOKEN}`, which nothing has expanded.
fn is_reference(text: &str) -> bool {
    let name = text.strip_prefix('$').unwrap_or_default().trim_matches(['{', '}']);
    is_variable(name) || is_among(name, "TOKEN SECRET PASSWORD PGPASSWORD")
}

/// Whether it's no path, and has letters and digits with nothing between them.
fn looks_random(text: &str) -> bool {
    let is_mixed =
        |run: &str| run.len() >= 6 && run.contains(char::is_numeric) && run.contains(char::is_alphabetic);
    !text.starts_with('/') && text.split(|c: char| !c.is_alphanumeric()).any(is_mixed)
}

fn read<'a>(name: &Name<'a>, kind: Kind, link: &Link<'a>) -> Option<Value<'a>> {
    let rest = link.rest;
    if let Sign::Until(end) = link.sign {
        return Some(Value { rest, length: rest.find(end).unwrap_or(rest.len()) });
    }
    if let Some(value) = quoted(rest) {
        // In `{"message":"no token:","id":7}`, this quote closes a string.
        let closes = !link.is_quoted && value.rest.starts_with([',', '}', ']']);
        return (!closes).then_some(value);
    }
    if let Some(value) = bracketed(rest) {
        // Such as `[Errno 111]`.
        let is_remark = value.text().starts_with(char::is_alphanumeric) && value.text().contains(' ');
        return (link.sign != Sign::Colon || !is_remark).then_some(value);
    }
    let value = bare(rest);
    if kind == Kind::Authorization && value.after().starts_with(' ') {
        if is_among(&value.text().to_ascii_lowercase(), SCHEMES) {
            return after_scheme(value.after());
        }
        // A scheme that isn't known can't be told from a secret.
        let second = bare(&value.after()[1..]);
        if value.text().chars().all(|c| c.is_alphabetic() || c == '-') && !is_word(second.text()) {
            return Some(Value { rest, length: value.length + 1 + second.length });
        }
    }
    if link.sign == Sign::Colon && (kind == Kind::Ambiguous || is_reason(name, kind, &value)) {
        return None;
    }
    let line = leading(rest, |c| c != '\n' && c != '"');
    if kind == Kind::Cookie {
        let end = line.rfind("; ").map_or(0, |at| at + 2);
        return Some(Value { rest, length: end + leading(&line[end..], |c| !c.is_whitespace()).len() });
    }
    // In `Host=db;Password=two words;`, only a semicolon ends a value.
    if name.before.ends_with(';') && link.sign == Sign::Assignment && !name.before.ends_with("&amp;") {
        return Some(Value { rest, length: line.find(';').unwrap_or(value.length) });
    }
    Some(value)
}

fn after_scheme(rest: &str) -> Option<Value<'_>> {
    let rest = rest.trim_start_matches(' ');
    if let Some(value) = quoted(rest) {
        return (!value.rest.starts_with([',', '}', ']', ')'])).then_some(value);
    }
    let value = bare(rest);
    let first = leading(value.text(), |c| c != '=').to_ascii_lowercase();
    (!is_among(&first, BEGINS_A_REASON) && !is_among(&first, ABSENT)).then_some(value)
}

/// Whether a sentence goes on after `name: `.
fn is_reason(name: &Name<'_>, kind: Kind, value: &Value<'_>) -> bool {
    let text = value.text();
    if is_among(&text.to_ascii_lowercase(), BEGINS_A_REASON) || !text.contains(char::is_alphanumeric) {
        return true;
    }
    let is_status = text.len() == 3 && text.parse::<u16>().is_ok();
    let goes_on = is_word(text) && value.after().starts_with(' ');
    kind != Kind::Password && (is_status || goes_on && name.may_end_a_clause())
}

fn is_word(text: &str) -> bool {
    text.len() <= LONGEST_WORD
        && text.starts_with(char::is_alphabetic)
        && text.chars().skip(1).all(|c| c.is_lowercase() || c == '\'')
}

/// What's between the quotes of `"value"`, `b'value'` or `Some("value")`. A text that was cut has no closing quote.
fn quoted(text: &str) -> Option<Value<'_>> {
    let wrapped = text.trim_start_matches(is_in_name).strip_prefix('(').unwrap_or(text);
    let opened = wrapped.strip_prefix(['b', 'u']).unwrap_or(wrapped);
    let quote = opened.chars().next().filter(|c| QUOTES.contains(c))?;
    let rest = &opened[1..];
    let mut is_escaped = false;
    let end = rest.find(|c| {
        let ends = c == '\n' || c == quote && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        ends
    });
    Some(Value { rest, length: end.unwrap_or(rest.len()) })
}

/// What's between the brackets of a list or an object.
fn bracketed(text: &str) -> Option<Value<'_>> {
    let rest = text.strip_prefix(['[', '{'])?;
    let (mut depth, mut length) = (1, 0);
    while let Some(c) = rest[length..].chars().next() {
        match c {
            '[' | '{' => depth += 1,
            ']' | '}' if depth == 1 => break,
            ']' | '}' => depth -= 1,
            '"' | '\'' => length += quoted(&rest[length..]).map_or(0, |string| string.length + 1),
            _ => {}
        }
        length = rest.len().min(length + c.len_utf8());
    }
    // In `password={a}b`, the brackets are a part of the value.
    let goes_on = rest.get(length + 1..).is_some_and(|after| after.starts_with(char::is_alphanumeric));
    (!goes_on).then_some(Value { rest, length })
}

/// A value without quotes. It may have punctuation, so it ends only at a space, or where the next field begins.
fn bare(rest: &str) -> Value<'_> {
    let ends = |&(at, c): &(usize, char)| {
        let after = &rest[at + c.len_utf8()..];
        match c {
            '&' | ';' | ',' => {
                let next = after.trim_start_matches(is_in_name);
                next.starts_with(['=', '[']) || after.starts_with(['"', '\'', '{'])
            }
            '"' | '\'' | '`' => !after.starts_with(char::is_alphanumeric) || at == 0,
            '<' => after.starts_with('/'),
            '\\' => {
                after.trim_start_matches('\\').starts_with(['"', '\'', 'n']) || after.starts_with("u0026")
            }
            _ => c.is_whitespace(),
        }
    };
    let end = rest.char_indices().find(ends).map_or(rest.len(), |(at, _)| at);
    Value { rest, length: rest[..end].trim_end_matches([')', ']', '}', '>', '.', ',', ':', ';']).len() }
}

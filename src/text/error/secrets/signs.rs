//! Reads what stands between a name and its value, in the ways that programs print them.

use super::names::{Name, is_in_name};

pub(super) const QUOTES: [char; 3] = ['"', '\'', '`'];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign {
    /// A value follows for sure, as in `name=`, `"name":` and `--name`.
    Assignment,
    /// `name: ` has a value, or the rest of a sentence.
    Colon,
    /// `name 'value'`.
    Space,
    /// The value ends at this text, as in `<name>value</name>`.
    Until(&'static str),
}

pub(super) struct Link<'a> {
    pub sign: Sign,
    /// Whether the name has quotes, as in JSON.
    pub is_quoted: bool,
    /// The text from the value on.
    pub rest: &'a str,
}

/// `None` if no value follows the name.
pub(super) fn link<'a>(name: &Name<'a>) -> Option<Link<'a>> {
    let mut rest = name.after.trim_start_matches(']');
    let is_quoted = rest.starts_with(QUOTES);
    if is_quoted {
        // In `Get "https://shop.example/token": timeout`, the quote isn't the name's.
        let opened = name.before.trim_end_matches(|c| is_in_name(c) || " [".contains(c));
        let before = opened.strip_suffix(&rest[..1])?;
        rest = rest[1..].trim_start_matches(']');
        let is_pair = before.ends_with(['(', '{']) || name.word.starts_with("--");
        let second = rest.strip_prefix(',').map(str::trim_start);
        let second = second.filter(|second| is_pair && second.starts_with(QUOTES));
        // PHP serializes a string as `s:6:"secret"`.
        let serialized = rest.strip_prefix(";s:").and_then(|rest| Some(rest.split_once(':')?.1));
        if let Some(rest) = second.or(serialized) {
            return Some(Link { sign: Sign::Assignment, is_quoted, rest });
        }
    }
    let link = |sign, rest| Some(Link { sign, is_quoted, rest });
    // PostgreSQL's `Key (token)=(value)`.
    if let Some(rest) = rest.strip_prefix(")=(") {
        return link(Sign::Until(")"), rest);
    }
    if let Some(rest) = element_content(name) {
        return link(Sign::Until("</"), rest);
    }
    let is_blank = |c: char| c == ' ' || c == '\t' || is_quoted && c.is_whitespace();
    let sign = rest.trim_start_matches(is_blank);
    let is_spaced = sign.len() < rest.len();
    if ["::", "://", "=="].iter().any(|other| sign.starts_with(other)) {
        None
    } else if let Some(value) = sign.strip_prefix("=>").or_else(|| sign.strip_prefix(":=")) {
        link(Sign::Assignment, value.trim_start_matches(is_blank))
    } else if let Some(value) = sign.strip_prefix('=') {
        // In `token= user=7`, the token is empty.
        link(Sign::Assignment, if is_spaced { value.trim_start_matches(is_blank) } else { value })
    } else if let Some(value) = sign.strip_prefix(':').filter(|_| !name.before.ends_with('/')) {
        let sign = if value.starts_with(is_blank) { Sign::Colon } else { Sign::Assignment };
        link(sign, value.trim_start_matches(is_blank))
    } else if !is_spaced || is_quoted {
        None
    } else if name.word.starts_with("--") && !sign.starts_with('-') {
        link(Sign::Colon, sign)
    } else if sign.starts_with(QUOTES) {
        link(Sign::Space, sign)
    } else {
        None
    }
}

/// The text after `<name>` or `<prefix:name attribute="…">`, if the element has only text.
fn element_content<'a>(name: &Name<'a>) -> Option<&'a str> {
    let before = name.before.strip_suffix(':').map_or(name.before, |b| b.trim_end_matches(is_in_name));
    if !before.ends_with('<') {
        return None;
    }
    let (_, content) = name.after.split_once('>')?;
    content[content.find('<')?..].starts_with("</").then_some(content)
}

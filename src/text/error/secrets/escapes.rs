//! Undoes the escapes of JSON, URLs and HTML, and drops a terminal's colours, so that they can't disguise a secret.

use std::ops::Range;

use super::leading;

const ESCAPES: [(&str, char); 9] = [
    ("\\\"", '"'),
    ("\\'", '\''),
    ("\\\\", '\\'),
    ("\\/", '/'),
    ("\\n", '\n'),
    ("\\r", '\r'),
    ("\\t", '\t'),
    ("&quot;", '"'),
    ("&amp;", '&'),
];

pub(super) struct Unescaped {
    pub text: String,
    /// For each byte of `text`, the part of the original text that it came from.
    origins: Vec<Range<usize>>,
}

struct Escape {
    length: usize,
    /// `None` for a colour.
    stands_for: Option<char>,
}

impl Unescaped {
    /// `None` if the text has no escape.
    pub(super) fn of(text: &str) -> Option<Self> {
        if !text.contains(['\\', '%', '&', '\x1b', '␛']) {
            return None;
        }
        let mut plain = Self { text: String::new(), origins: Vec::new() };
        let mut at = 0;
        while let Some(c) = text[at..].chars().next() {
            let Escape { length, stands_for } =
                escape_at(&text[at..]).unwrap_or(Escape { length: c.len_utf8(), stands_for: Some(c) });
            plain.text.extend(stands_for);
            plain.origins.resize(plain.text.len(), at..at + length);
            at += length;
        }
        (plain.text != text).then_some(plain)
    }

    /// Undoes the next layer of escapes.
    pub(super) fn again(&self) -> Option<Self> {
        let Self { text, origins } = Self::of(&self.text)?;
        Some(Self { text, origins: origins.into_iter().map(|part| self.origin(part)).collect() })
    }

    /// Where a part of `text` is in the original text. The part must not be empty.
    pub(super) fn origin(&self, part: Range<usize>) -> Range<usize> {
        self.origins[part.start].start..self.origins[part.end - 1].end
    }
}

fn escape_at(text: &str) -> Option<Escape> {
    if let Some((escape, c)) = ESCAPES.iter().find(|(escape, _)| text.starts_with(escape)) {
        return Some(Escape { length: escape.len(), stands_for: Some(*c) });
    }
    if let Some(rest) = text.strip_prefix(['\x1b', '␛']) {
        let rest = rest.strip_prefix('[')?;
        let rest = rest[leading(rest, |c| c.is_ascii_digit() || c == ';').len()..].strip_prefix('m')?;
        return Some(Escape { length: text.len() - rest.len(), stands_for: None });
    }
    let digits = text.strip_prefix('%').or_else(|| text.strip_prefix("\\u00"))?;
    let code = u8::from_str_radix(digits.get(..2)?, 16).ok().filter(u8::is_ascii)?;
    Some(Escape { length: text.len() - digits.len() + 2, stands_for: Some(code.into()) })
}

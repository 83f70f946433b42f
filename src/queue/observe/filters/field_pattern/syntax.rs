//! Pieces of regular expressions that several formats share.

/// A double quote, however often it was escaped: `"`, `\"` or `\\\"`.
pub(super) const QUOTE: &str = r#"\\*""#;
pub(super) const LINE_START: &str = r"(?:^|\n)";
pub(super) const LINE_END: &str = r" *(?:\r?\n|$)";

/// A path is followed past other objects that are nested this deep.
pub(super) const MOST_NESTED: usize = 6;

/// Any text in which each brace is closed. `other` matches what's between them.
pub(super) fn balanced(other: &str) -> String {
    (0..MOST_NESTED).fold(format!("(?:{other})*"), |inner, _| format!(r"(?:{other}|\{{{inner}\}})*"))
}

/// No format escapes ASCII letters and digits. So `a@b.org` gives the LIKE pattern `a%b%org`.
pub(super) fn plain_words(text: &str) -> String {
    text.split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join("%")
}

/// Matches the text as it is, and as serializers escape it. `a/ü` also matches `a\/\u00fc`.
pub(super) fn spellings(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        match c {
            _ if c.is_ascii_alphanumeric() => out.push(c),
            '\\' => out += r"\\+",
            '\'' => out += r"(?:\\*'|''|\\+u0027)",
            '"' | '/' | ':' | '=' | '#' | '!' | '+' | '<' | '>' | '&' | '`' => {
                out += &format!(r"(?:\\*\{c}|{})", unicode_escape(c));
            }
            _ if c.is_ascii() => out.extend(['\\', c]),
            _ => out += &format!("(?:{c}|{})", unicode_escape(c)),
        }
    }
    out
}

fn unicode_escape(c: char) -> String {
    let mut out = String::new();
    for unit in c.encode_utf16(&mut [0; 2]) {
        out += &format!(r"\\+u(?:{unit:04x}|{unit:04X})");
    }
    out
}

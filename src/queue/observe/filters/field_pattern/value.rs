//! The value that is searched for, in the ways that a payload may spell it.

use super::syntax::{plain_words, spellings};
use crate::model::jobs::search_terms::after_number_sign;
use crate::queue::observe::filters::filter_values::FilterValues;

/// A value, and the patterns for it inside and outside quotes.
pub(in crate::queue::observe) struct Value<'a> {
    pub(super) text: &'a str,
    pub(super) quoted: String,
    pub(super) bare: String,
    /// A LIKE pattern that every spelling contains.
    pub(super) words: String,
    ignores_case: bool,
}

impl<'a> Value<'a> {
    pub(in crate::queue::observe) fn exactly(text: &'a str) -> Self {
        // PHP spells `true` as `b:1`.
        let words =
            if ["true", "false", "null"].contains(&text) { String::new() } else { plain_words(text) };
        Self { text, quoted: spellings(text), bare: spellings(text), words, ignores_case: false }
    }

    /// A number may have more zeros, and a UUID or an address another case. `*` stands for any text.
    pub(in crate::queue::observe) fn by_type(text: &'a str) -> Self {
        if let Some(number) = after_number_sign(text) {
            let (value, sign) = (Self::by_type(number), spellings("#"));
            return Self {
                quoted: format!("{sign}?{}", value.quoted),
                bare: format!("{sign}?{}", value.bare),
                ..value
            };
        }
        let mut value = Self::exactly(text);
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let is_uuid = text.len() == 36 && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
        if is_digits(whole.trim_start_matches('-')) && is_digits(fraction) {
            value.words = plain_words(whole);
            match fraction.trim_end_matches('0') {
                "" => {
                    value.bare = format!(r"{whole}(?:\.0+)?");
                    value.quoted.clone_from(&value.bare);
                }
                // In quotes, 1.10 may be a version.
                digits => value.bare = format!(r"{whole}\.{digits}0*"),
            }
        } else if text.contains('*') {
            let parts: Vec<String> = text.split('*').map(spellings).collect();
            value.quoted = parts.join(r#"[^"\n]*"#);
            value.bare = parts.join(r#"[^]["\n,;{}]*"#);
        }
        value.ignores_case = is_uuid || text.contains(['@', '*']);
        value
    }

    pub(in crate::queue::observe) fn in_any_case(self) -> Self {
        Self { ignores_case: self.text.contains(char::is_alphabetic), ..self }
    }

    pub(in crate::queue::observe) fn rough(&self) -> Rough {
        Rough { pattern: format!("%{}%", self.words), ignores_case: self.ignores_case }
    }

    /// For the text of a column.
    pub(in crate::queue::observe) fn whole(&self) -> String {
        format!("{}^(?:{}|{})$", self.flags(), self.bare, self.quoted)
    }

    pub(super) fn flags(&self) -> &'static str {
        if self.ignores_case { "(?i)" } else { "" }
    }
}

/// A LIKE pattern that every match fits. It's several times faster than a regular expression.
pub(in crate::queue::observe) struct Rough {
    pub(super) pattern: String,
    pub(super) ignores_case: bool,
}

impl Rough {
    pub(in crate::queue::observe) fn test(&self, text: &str, values: &mut FilterValues) -> String {
        let like = if self.ignores_case { "ilike" } else { "like" };
        format!("{text} collate \"C\" {like} {}", values.bind(self.pattern.clone()))
    }
}

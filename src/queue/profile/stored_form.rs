//! The forms in which a column may store its value, besides that of its type.

use crate::text::quote_literal;

/// Only a text that the server can convert: no 30 February, and no 25th hour.
pub(in crate::queue) const ISO_TIME: &str = "^([1-9][0-9][0-9][0-9]-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|\
    (0[13578]|1[02])-31)|([1-9][0-9](0[48]|[2468][048]|[13579][26])|([2468][048]|[13579][26])00)-02-29)\
    [T ]([01][0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9]([.][0-9]{1,9})?)?(Z|[+-](0[0-9]|1[0-5])(:?[0-5][0-9])?)?$";
const DATE: &str = "YYYY-MM-DD";
const TIME: &str = "hh:mm:ss";
/// How a text may say that it's in UTC.
const UTC: [&str; 4] = ["Z", "+00:00", "+0000", "+00"];
/// Stands for any other offset.
const OFFSET: &str = "+hh:mm";

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Stored {
    #[default]
    Plain,
    Text(TextForm),
    /// A new job has this many attempts.
    CountFrom(u32),
}

/// A value of `[forms]`, such as `YYYY-MM-DDThh:mm:ss.sssZ`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TextForm {
    separator: char,
    /// After the seconds.
    pub(super) digits: usize,
    /// Empty for a time without a zone.
    zone: &'static str,
}

impl TextForm {
    pub(in crate::queue) const EXAMPLE: &str = "YYYY-MM-DDThh:mm:ss.sssZ";

    /// `zone` is the end of a value, such as `Z` or `+02:00`.
    pub(in crate::queue) fn new(separator: char, digits: usize, zone: &str) -> Self {
        let other = if zone.is_empty() { "" } else { OFFSET };
        Self { separator, digits, zone: UTC.into_iter().find(|utc| *utc == zone).unwrap_or(other) }
    }

    pub(in crate::queue) fn parse(text: &str) -> Option<Self> {
        let mut rest = text.strip_prefix(DATE)?.chars();
        let separator = rest.next().filter(|c| ['T', ' '].contains(c))?;
        let rest = rest.as_str().strip_prefix(TIME)?;
        let fraction = rest.strip_prefix('.').unwrap_or(rest);
        let zone = fraction.trim_start_matches('s');
        let form = Self::new(separator, fraction.len() - zone.len(), zone);
        (form.digits <= 9 && form.pattern() == text).then_some(form)
    }

    pub(in crate::queue) fn pattern(&self) -> String {
        let point = if self.digits > 0 { "." } else { "" };
        format!("{DATE}{}{TIME}{point}{}{}", self.separator, "s".repeat(self.digits), self.zone)
    }

    pub(super) fn has_zone(&self) -> bool {
        !self.zone.is_empty()
    }

    pub(super) fn has_local_offset(&self) -> bool {
        self.zone == OFFSET
    }

    /// The SQL that makes such a text of a time.
    pub(super) fn text_of(&self, time: &str) -> String {
        let mut format = format!("YYYY-MM-DD\"{}\"HH24:MI:SS", self.separator);
        if self.digits > 0 {
            // The server knows no more than microseconds.
            format +=
                &format!(".FF{}\"{}\"", self.digits.min(6), "0".repeat(self.digits.saturating_sub(6)));
        }
        format += &format!("\"{}\"", self.zone);
        let time = match self.zone {
            "" => format!("({time})::timestamp"),
            _ => format!("({time})::timestamptz at time zone 'UTC'"),
        };
        format!("to_char({time}, {})", quote_literal(&format))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_reads_back_as_it_was_written() {
        for text in [
            TextForm::EXAMPLE,
            "YYYY-MM-DD hh:mm:ss",
            "YYYY-MM-DDThh:mm:ss.ssssss+00:00",
            "YYYY-MM-DDThh:mm:ss+hh:mm",
        ] {
            assert_eq!(TextForm::parse(text).unwrap().pattern(), text);
        }
        for text in [
            "",
            "iso",
            "YYYY-MM-DD",
            "YYYY-MM-DDThh:mm:ss.",
            "YYYY-MM-DDThh:mm:sss",
            "YYYY-MM-DDThh:mm:ss+02:00",
        ] {
            assert_eq!(TextForm::parse(text), None, "{text}");
        }
    }
}

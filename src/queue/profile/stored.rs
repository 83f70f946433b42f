//! Columns that store their value in another form than pgwake works with: a time as ISO 8601 text, or attempts that start at 1.
//!
//! [`Shape::read_as`] makes such a column look like any other of its kind. Then only reading it and writing it differ.

use super::layout::{Layout, Role};
use super::shape::{Column, Kind, Shape};
use crate::text::{clean, quote_literal};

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
    digits: usize,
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

    fn text_of(&self, time: &str) -> String {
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

impl Shape {
    pub(in crate::queue) fn read_as(&mut self, layout: &Layout) {
        for column in &mut self.columns {
            let form = layout.forms.get(&column.name).and_then(|text| TextForm::parse(text));
            if let Some(form) = form.filter(|_| column.kind == Kind::Text) {
                column.kind = if form.zone.is_empty() { Kind::Timestamp } else { Kind::Timestamptz };
                column.precision = form.digits as i32;
                column.stored = Stored::Text(form);
            } else if column.kind.is_number() {
                let first = layout.attempts_from.filter(|_| layout.is(&column.name, &[Role::Attempts]));
                column.stored = first.map_or(Stored::Plain, Stored::CountFrom);
            }
        }
    }
}

impl Column {
    /// Its value in the row `t`, in SQL. A text that's no time counts as null.
    pub(crate) fn sql(&self) -> String {
        let stored = self.stored_sql();
        match &self.stored {
            Stored::Plain => stored,
            Stored::CountFrom(first) => format!("({stored} - {first})"),
            Stored::Text(form) => {
                let kind = if form.zone.is_empty() { "timestamp" } else { "timestamptz" };
                format!("(case when {stored} ~ '{ISO_TIME}' then {stored}::{kind} end)")
            }
        }
    }

    /// What to write into it, so that it has this value.
    pub(in crate::queue) fn to_stored(&self, value: &str) -> String {
        match &self.stored {
            Stored::Plain => value.to_owned(),
            Stored::CountFrom(first) => format!("({value}) + {first}"),
            Stored::Text(form) => {
                let mut text = form.text_of(value);
                let old = self.sql();
                if value.contains(&old) {
                    // A time that stays keeps its very text.
                    text =
                        format!("case when ({value}) = {old} then {} else {text} end", self.stored_sql());
                }
                if self.is_unset_empty() { format!("coalesce({text}, '')") } else { text }
            }
        }
    }

    /// Whether a text without a time is empty, and not null.
    pub(super) fn is_unset_empty(&self) -> bool {
        self.not_null || self.default_value().is_some_and(|text| text.is_empty())
    }

    pub(in crate::queue) fn is_time_as_text(&self) -> bool {
        matches!(self.stored, Stored::Text(_))
    }

    /// Whether [`Column::sql`] is never null.
    pub(in crate::queue) fn has_always_value(&self) -> bool {
        self.not_null && !self.is_time_as_text()
    }

    /// Why pgwake can't give it a time. The application may compare such texts letter by letter.
    pub(super) fn why_form_is_unknown(&self) -> Option<String> {
        let Stored::Text(form) = &self.stored else { return None };
        let name = clean(&self.name);
        (form.zone == OFFSET).then(|| {
            format!("that would write {name}, whose texts have a local offset that pgwake can't reproduce; change the job in the application")
        })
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

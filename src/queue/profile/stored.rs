//! Columns that store their value in another form than pgwake works with: a time as ISO 8601 text, or attempts that start at 1.
//!
//! [`Shape::read_as`] makes such a column look like any other of its kind. Then only reading it and writing it differ.

use super::layout::{Layout, Role};
use super::shape::{Column, Kind, Shape};
use super::stored_form::{ISO_TIME, Stored, TextForm};
use crate::text::{clean, sql_name};

impl Shape {
    /// A condition as a person would write it: with the bare names of its columns.
    pub(in crate::queue) fn readable(&self, sql: &str) -> String {
        let mut text = sql.to_owned();
        for column in &self.columns {
            let name = sql_name(&column.name);
            if column.is_time_as_text() {
                text = text.replace(&column.sql(), &name);
            }
            text = text.replace(&column.stored_sql(), &name);
        }
        text
    }

    pub(in crate::queue) fn read_as(&mut self, layout: &Layout) {
        for column in &mut self.columns {
            let form = layout.forms.get(&column.name).and_then(|text| TextForm::parse(text));
            if let Some(form) = form.filter(|_| column.kind == Kind::Text) {
                column.kind = if form.has_zone() { Kind::Timestamptz } else { Kind::Timestamp };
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
                let kind = if form.has_zone() { "timestamptz" } else { "timestamp" };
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
        form.has_local_offset().then(|| {
            format!("that would write {name}, whose texts have a local offset that pgwake can't reproduce; change the job in the application")
        })
    }
}

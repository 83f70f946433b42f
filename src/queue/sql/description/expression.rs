//! What one expression over the row `t` is made of.

use std::collections::BTreeSet;

use crate::text::{columns_of_row, quote_ident};

/// What follows `t.`, without quotes. It names no column if the expression goes on, so look it up in the catalog.
pub(in crate::queue) fn column_name(sql: &str) -> Option<&str> {
    Some(sql.strip_prefix("t.")?.trim_matches('"'))
}

pub(super) fn is_one_of(sql: &str, columns: &[String]) -> bool {
    let Some(name) = sql.trim_matches(['(', ')']).strip_prefix("t.") else { return false };
    columns.iter().any(|column| column == name || quote_ident(column) == name)
}

/// An index on a column doesn't sort a cast of it.
pub(super) fn is_sortable_column(sql: &str) -> bool {
    sql.strip_prefix("t.").is_some_and(|name| !name.contains([' ', ':']))
}

/// The one of these `bytea` columns that an expression reads, as it is or as text.
pub(super) fn bytes_behind<'a>(sql: &'a str, columns: &[String]) -> Option<&'a str> {
    let converted = sql.strip_prefix("convert_from(").and_then(|rest| rest.strip_suffix(", 'UTF8')"));
    let column = converted.unwrap_or(sql);
    is_one_of(column, columns).then_some(column)
}

/// The names of the columns of the row `t` that these expressions read.
pub(super) fn columns_read<'a>(expressions: impl IntoIterator<Item = &'a String>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for sql in expressions {
        for spelling in columns_of_row(sql) {
            names.insert(match spelling.strip_prefix('"').and_then(|name| name.strip_suffix('"')) {
                Some(quoted) => quoted.replace("\"\"", "\""),
                None => spelling.to_owned(),
            });
        }
    }
    names
}

/// A profile says with this that no row meets a condition.
pub(super) fn is_never(condition: &str) -> bool {
    condition == "false"
}

//! How an application writes errors into a column that can hold JSON, and the SQL that adds one in the same way.

use super::shape::Column;

/// The default is one object with a `message`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::queue) struct ErrorForm {
    pub is_list: bool,
    /// Whether each error is a string, and no object.
    pub is_string: bool,
}

impl ErrorForm {
    /// The column's value after this error. A row that has a list keeps it. `None` for a column that only takes a code.
    pub(super) fn added(self, column: &Column, text: &str) -> Option<String> {
        let old = column.sql();
        let error = match self.is_string {
            true => format!("to_jsonb(({text})::text)"),
            false => format!("jsonb_build_object('message', {text})"),
        };
        let first = if self.is_list { format!("jsonb_build_array({error})") } else { error.clone() };
        Some(match (column.base_type.as_str(), column.max_length()) {
            (json @ ("json" | "jsonb"), _) => {
                format!(
                    "(case {json}_typeof({old}) when 'array' then {old}::jsonb || {error} else {first} end)::{json}"
                )
            }
            ("_text", _) => format!("array_append({old}, {text})"),
            _ if !column.takes_any_word() => return None,
            (_, Some(length)) => format!("left({text}, {length})"),
            // No cast, which a single text that isn't JSON would make fail.
            (_, None) if self.is_list => format!(
                "case when {old} ~ '^[[].*[^[:space:][].*[]]$' then left({old}, -1) || ',' || {error}::text || ']' \
                 else {first}::text end"
            ),
            (_, None) => text.to_owned(),
        })
    }
}

//! The note in a job's error that says who gave it up, and why. In a table without a state for cancelled jobs, it's what
//! tells such a job from one that failed by itself.

use super::error_form::ErrorForm;
use super::shape::Column;

const START: &str = "given up by ";
/// The note's text. $6 operator, $7 reason.
const TEXT: &str = "'given up by ' || $6::text || ': ' || $7::text";
/// Stands between the note and the earlier error.
const SEPARATOR: &str = "E'\\nbefore: '";
/// Number of characters of the earlier error that a text keeps.
const KEPT: u32 = 2000;
/// A shorter column can't hold the start of the note and a name.
const SHORTEST: i32 = 16;

/// SQL for one column of errors.
pub(super) struct GiveUpNote {
    /// The error with the note. `None` if a new note would break the column's form. Older ones are still found.
    pub added: Option<String>,
    /// The condition that the error has the note.
    pub is_there: String,
    /// The error as it was before the note.
    pub removed: String,
}

impl GiveUpNote {
    /// `None` if the column can't hold a note, such as one for an error code.
    pub(super) fn of(column: &Column, form: ErrorForm) -> Option<Self> {
        match column.base_type.as_str() {
            "json" | "jsonb" => Some(Self::in_json(column, form)),
            "_text" => Some(Self::in_array(column)),
            _ if column.takes_any_word() && column.max_length().is_none_or(|n| n >= SHORTEST) => {
                Some(Self::in_text(column, form))
            }
            _ => None,
        }
    }

    fn in_text(column: &Column, form: ErrorForm) -> Self {
        let error = format!("{}::text", column.sql());
        let whole = format!("{TEXT} || coalesce({SEPARATOR} || left({error}, {KEPT}), '')");
        let none = if column.not_null { "''" } else { "null" };
        let at = format!("strpos({error}, {SEPARATOR})");
        Self {
            added: match column.max_length() {
                _ if form.is_list => None,
                Some(length) => Some(format!("left({whole}, {length})")),
                None => Some(whole),
            },
            // Unlike LIKE, it doesn't unpack all of a long error.
            is_there: format!("starts_with({error}, '{START}')"),
            removed: format!(
                "case when {at} > 0 then substr({error}, {at} + length({SEPARATOR})) else {none} end"
            ),
        }
    }

    /// A list of errors stays a list, because the application may add to it.
    fn in_json(column: &Column, form: ErrorForm) -> Self {
        let (sql, cast) = (column.sql(), &column.base_type);
        let error = format!("{sql}::jsonb");
        let is_list = format!("jsonb_typeof({error}) = 'array'");
        let note = format!("coalesce({error} -> -1, {error})");
        let before = match column.not_null {
            true => format!("{note} -> 'before'"),
            false => format!("nullif({note} -> 'before', 'null')"),
        };
        let mut instead = format!("jsonb_build_object('message', {TEXT}, 'before', {error})");
        if form.is_list {
            instead = format!("jsonb_build_array({instead})");
        }
        Self {
            added: Some(format!(
                "(case when {is_list} then {error} || jsonb_build_object('message', {TEXT}) else {instead} end)::{cast}"
            )),
            // Some values of type json aren't valid as jsonb, so only likely ones are converted.
            is_there: format!(
                "case when {sql}::text like '%{START}%' then {note} ->> 'message' like '{START}%' end"
            ),
            removed: format!(
                "(case when {is_list} and {note} -> 'before' is null then {error} - -1 else {before} end)::{cast}"
            ),
        }
    }

    fn in_array(column: &Column) -> Self {
        let errors = column.sql();
        let last = format!("array_upper({errors}, 1)");
        Self {
            added: Some(format!("array_append({errors}, {TEXT})")),
            is_there: format!("{errors}[{last}] like '{START}%'"),
            removed: format!("{errors}[:{last} - 1]"),
        }
    }
}

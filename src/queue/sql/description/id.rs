//! What a job's id is made of, and which texts can be one. The server would refuse others, with an error in its log.

use super::expression::column_name;
use crate::queue::profile::{JOB_ID, JobSql};
use crate::text::columns_of_row;

#[derive(Clone, Debug)]
pub(in crate::queue) struct JobId {
    pub form: Form,
    /// Whether it's a plain column, so that its index can find the newest jobs.
    pub is_column: bool,
    /// Whether it's a column of whole numbers.
    pub is_whole: bool,
    /// Whether it needs system columns such as `ctid`, which `t.*` doesn't select.
    pub needs_ctid: bool,
    casts: Vec<Cast>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::queue) enum Form {
    /// The values of one or more columns.
    Key,
    /// The address of the row, in a table without a key.
    Address,
    /// It's worked out, perhaps from a payload.
    Computed,
}

/// `job.by_id` casts this part of an id to this type.
#[derive(Clone, Debug)]
struct Cast {
    part: Part,
    type_name: String,
}

#[derive(Clone, Copy, Debug)]
enum Part {
    Whole,
    First,
    Last,
}

impl Part {
    /// The SQL that comes before the name of the type.
    fn cast(self) -> String {
        match self {
            Self::Whole => format!("= {JOB_ID}::"),
            Self::First => format!("= split_part({JOB_ID}, '/', 1)::"),
            Self::Last => format!("= substring({JOB_ID} from '[^/]*$')::"),
        }
    }

    fn of(self, id: &str) -> &str {
        match self {
            Self::Whole => id,
            Self::First => id.split_once('/').map_or(id, |(first, _)| first),
            Self::Last => id.rsplit_once('/').map_or(id, |(_, last)| last),
        }
    }
}

impl JobId {
    /// `is_plain` says that the profile names the id's column.
    pub(super) fn of(job: &JobSql, is_plain: bool, integers: &[String]) -> Self {
        let sql = job.id.as_str();
        let form = if columns_of_row(sql).starts_with(&["ctid"]) {
            Form::Address
        } else if !sql.contains(['(', '>']) || sql.starts_with("concat_ws('/', ") {
            Form::Key
        } else {
            Form::Computed
        };
        let mut casts = Vec::new();
        for part in [Part::Whole, Part::First, Part::Last] {
            if let Some((_, rest)) = job.by_id.split_once(&part.cast()) {
                let type_name = rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
                casts.push(Cast { part, type_name });
            }
        }
        let column = column_name(sql);
        Self {
            form,
            is_column: is_plain || column.is_some_and(|name| !name.contains(' ')),
            is_whole: column.is_some_and(|name| integers.iter().any(|integer| integer == name)),
            needs_ctid: sql.contains("t.ctid"),
            casts,
        }
    }

    pub(in crate::queue) fn could_be(&self, text: &str) -> bool {
        self.casts.iter().all(|cast| is_value_of(&cast.type_name, cast.part.of(text).trim()))
    }
}

/// True for a type that it doesn't know.
fn is_value_of(type_name: &str, text: &str) -> bool {
    match type_name {
        "smallint" | "int2" => text.parse::<i16>().is_ok(),
        "integer" | "int" | "int4" => text.parse::<i32>().is_ok(),
        "bigint" | "int8" => text.parse::<i64>().is_ok(),
        "numeric" => text.parse::<f64>().is_ok(),
        "uuid" => {
            let digits = text.replace(['-', '{', '}'], "");
            digits.len() == 32 && digits.chars().all(|c| c.is_ascii_hexdigit())
        }
        "tid" => {
            let place = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')?.split_once(','));
            place
                .is_some_and(|(page, row)| page.parse::<u32>().is_ok() && row.trim().parse::<u16>().is_ok())
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(id: &str, by_id: &str) -> JobId {
        let job = JobSql { id: id.to_owned(), by_id: by_id.replace("{id}", JOB_ID), ..JobSql::default() };
        JobId::of(&job, false, &["id".to_owned()])
    }

    #[test]
    fn an_id_is_a_key_an_address_or_computed() {
        for (sql, form, is_whole) in [
            ("t.\"id\"", Form::Key, true),
            ("t.uuid", Form::Key, false),
            ("concat_ws('/', t.id, t.tenant)", Form::Key, false),
            ("(t.ctid)::text", Form::Address, false),
            ("t.payload ->> 'id'", Form::Computed, false),
        ] {
            let id = id(sql, "");
            assert_eq!((id.form, id.is_whole), (form, is_whole), "{sql}");
        }
    }

    #[test]
    fn a_text_can_be_an_id_only_if_each_cast_takes_its_part() {
        let pair =
            id("", "t.id = split_part({id}, '/', 1)::int4 and t.n = substring({id} from '[^/]*$')::int2");
        assert!(pair.could_be("70000/mail/3"));
        assert!(!pair.could_be("3/mail/70000"));
        assert!(!pair.could_be("mail/3"));
        assert!(id("", "t.name = {id}").could_be("anything"));
    }
}

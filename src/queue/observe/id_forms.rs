//! Which texts can be ids of a queue's jobs. The server would refuse others, with an error in its log.

use crate::queue::Queue;
use crate::queue::profile::JOB_ID;

/// A piece of `job.by_id` that casts the id, or a part of it. The name of the type follows.
struct Cast {
    sql: &'static str,
    part: fn(&str) -> Option<&str>,
}

const CASTS: [Cast; 3] = [
    Cast { sql: "= {id}::", part: |id| Some(id) },
    Cast { sql: "= split_part({id}, '/', 1)::", part: |id| id.split('/').next() },
    Cast { sql: "= substring({id} from '[^/]*$')::", part: |id| id.rsplit('/').next() },
];

impl Queue {
    pub(in crate::queue) fn could_be_id(&self, text: &str) -> bool {
        for cast in CASTS {
            if let Some((_, rest)) =
                self.inner.library.job.by_id.split_once(&cast.sql.replace("{id}", JOB_ID))
                && let Some(type_name) = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()
                && !is_value_of(type_name, (cast.part)(text).unwrap_or_default().trim())
            {
                return false;
            }
        }
        true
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

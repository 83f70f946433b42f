//! Chooses the column for a job's type by the rows. A type's values differ, and repeat. No value leaves the server.
//! A column that only ends in `type` or `kind` comes last, and must be filled in every row.
//!
//! Example: `queue` is `default` in all 30 rows, `class` has three values, and `name` has 30. The type is `class`.

use super::names::{loose_type_columns, type_columns};
use super::sample::sampled_rows;
use crate::model::Trouble;
use crate::postgres::{Error, Session, column};
use crate::queue::profile::{Layout, Role, Shape};

const ROWS: u32 = 20_000;

/// `by_names` has the roles that the names give. `None` if the rows don't decide.
pub(super) async fn find_type(
    session: &Session,
    shape: &Shape,
    by_names: &Layout,
) -> Result<Option<String>, Error> {
    let mut candidates = type_columns(shape, by_names);
    let well_named = candidates.len();
    candidates.extend(loose_type_columns(shape, by_names));
    if candidates.iter().all(|candidate| by_names.is(&candidate.name, &[Role::JobType])) {
        return Ok(None);
    }
    let mut tests = Vec::new();
    for (place, candidate) in candidates.iter().enumerate() {
        let value = format!("hashtext(left({}::text, 200))", candidate.sql());
        let mut test = format!("count(distinct {value}) between 2 and count({value}) / 2");
        if place >= well_named {
            test += &format!(" and count(nullif({}::text, '')) = count(*)", candidate.sql());
        }
        tests.push(test);
    }
    let sql = format!(
        "select array[{}] as are_types from (select * from ({}) t limit {ROWS}) t",
        tests.join(", "),
        sampled_rows(shape)
    );
    let are_types: Vec<bool> = match session.query_one(&sql, &[]).await {
        Err(e) if !e.is_session_lost() && matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) => {
            return Ok(None);
        }
        row => column(&row?, "are_types")?,
    };
    Ok(candidates.iter().zip(are_types).find(|(_, is_type)| *is_type).map(|(found, _)| found.name.clone()))
}

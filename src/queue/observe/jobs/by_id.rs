//! Reads jobs by their ids, many in one statement.

use std::collections::{HashMap, HashSet};

use tokio_postgres::Row;

use crate::postgres::{Error, Session, column};
use crate::queue::Queue;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::WANTED_IDS;

/// Number of ids in one statement.
const AT_ONCE: usize = 1_000;
const INVALID_TEXT: &str = "22P02";

/// The rows that were found, by the index of their id.
pub(crate) struct ById<T> {
    pub found: HashMap<usize, T>,
    /// Ids that this table can't have, such as a word where ids are numbers.
    pub malformed: HashSet<usize>,
    /// Ids that several jobs have. None of those is found.
    pub shared: HashSet<usize>,
}

/// If a table can't read one id of such a form, it can read none.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Form {
    Number,
    Uuid,
}

impl Form {
    fn of(id: &str) -> Option<Self> {
        let is_hex = |part: &str| part.chars().all(|c| c.is_ascii_hexdigit());
        if id.parse::<u64>().is_ok() {
            Some(Self::Number)
        } else if id.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && id.split('-').all(is_hex) {
            Some(Self::Uuid)
        } else {
            None
        }
    }
}

impl Queue {
    /// The beginning of each job's payload, by the index of its id.
    pub(crate) async fn payloads(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<HashMap<usize, Option<String>>, Error> {
        let sql = self.builder().for_each_id(|builder, id| builder.job_with_id(id, true));
        Ok(look_up_ids(session, &sql, ids, |row| Ok(self.read_job(row)?.payload.text)).await?.found)
    }
}

/// Runs a statement of `for_each_id` for all `ids`.
pub(in crate::queue) async fn look_up_ids<T>(
    session: &Session,
    for_each_id: &Statement,
    ids: &[String],
    read: impl Fn(&Row) -> Result<T, Error>,
) -> Result<ById<T>, Error> {
    let mut all = ById { found: HashMap::new(), malformed: HashSet::new(), shared: HashSet::new() };
    let mut unreadable: HashSet<Form> = HashSet::new();
    let indexes: Vec<usize> = (0..ids.len()).collect();
    let mut left: Vec<&[usize]> = indexes.chunks(AT_ONCE).collect();
    while let Some(batch) = left.pop() {
        let is_unreadable = |at: &usize| Form::of(&ids[*at]).is_some_and(|form| unreadable.contains(&form));
        let (hopeless, asked): (Vec<usize>, Vec<usize>) = batch.iter().copied().partition(is_unreadable);
        all.malformed.extend(hopeless);
        if asked.is_empty() {
            continue;
        }
        let wanted: Vec<&str> = asked.iter().map(|at| ids[*at].as_str()).collect();
        match for_each_id.rows_patiently(session, &[WANTED_IDS.is(&wanted)]).await {
            Ok(rows) => {
                for row in rows {
                    let number: i64 = column(&row, "pgwake_n")?;
                    all.found.insert(asked[number as usize - 1], read(&row)?);
                }
            }
            Err(e) if !e.is_about_a_row() => return Err(e),
            // One malformed id fails the statement, so bisect the batch to find it.
            Err(_) if asked.len() > 1 => {
                let (first, second) = batch.split_at(batch.len() / 2);
                left.extend([second, first]);
            }
            Err(e) => {
                all.malformed.insert(asked[0]);
                unreadable.extend(Form::of(wanted[0]).filter(|_| e.sqlstate() == Some(INVALID_TEXT)));
            }
        }
    }
    Ok(all)
}

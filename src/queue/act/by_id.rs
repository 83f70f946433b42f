//! Finds jobs by their ids, many in one statement.

use std::collections::{HashMap, HashSet};

use tokio_postgres::Row;

use crate::model::{JobFacts, JobState, ShownJob};
use crate::postgres::{Error, Session, column, text_column};
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::WANTED_IDS;
use crate::queue::{Queue, shown_id};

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

/// A job, and the version of its row that an action may change.
pub(crate) struct NamedJob {
    pub shown: ShownJob,
    pub facts: JobFacts,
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
    pub async fn find_to_change(&self, session: &Session, id: &str) -> Result<Option<ShownJob>, Error> {
        let mut named = self.named_jobs(session, &[id.to_owned()]).await?;
        Ok(named.found.remove(&0).map(|job| job.shown))
    }

    pub(crate) async fn named_jobs(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<ById<NamedJob>, Error> {
        // The versions come first. If a job changes before its details are read, the action won't apply.
        let read_version = |row: &Row| match column(row, "is_shared")? {
            true => Ok(None),
            false => read_shown_job(row, None).map(Some),
        };
        let find = self.builder().for_each_id(LibraryBuilder::find_to_change);
        let ById { found: mut versions, mut malformed, mut shared } =
            look_up(session, &find, ids, read_version).await?;
        shared.extend(versions.iter().filter(|(_, version)| version.is_none()).map(|(at, _)| *at));
        let mut found = HashMap::new();
        if !versions.is_empty() {
            let details = look_up(session, &self.each_job(), ids, |row| self.read_job(row)).await?;
            malformed.extend(details.malformed);
            for (at, facts) in details.found {
                if let Some(shown) = versions.remove(&at).flatten() {
                    found.insert(
                        at,
                        NamedJob { shown: ShownJob { state: facts.row.state, ..shown }, facts },
                    );
                }
            }
        }
        Ok(ById { found, malformed, shared })
    }

    /// How many of these failed jobs a person gave up.
    pub(crate) async fn count_given_up(&self, session: &Session, ids: &[String]) -> Result<u64, Error> {
        if self.inner.library.job.given_up.is_none() {
            return Ok(0);
        }
        let sql = self.builder().for_each_id(LibraryBuilder::find_given_up);
        Ok(look_up(session, &sql, ids, |_| Ok(())).await?.found.len() as u64)
    }

    /// The indexes of the ids that a job has.
    pub(crate) async fn known_ids(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<HashSet<usize>, Error> {
        Ok(look_up(session, &self.each_job(), ids, |_| Ok(())).await?.found.into_keys().collect())
    }

    /// The beginning of each job's payload, by the index of its id.
    pub(crate) async fn payloads(
        &self,
        session: &Session,
        ids: &[String],
    ) -> Result<HashMap<usize, Option<String>>, Error> {
        let sql = self.builder().for_each_id(|builder, id| builder.job_with_id(id, true));
        Ok(look_up(session, &sql, ids, |row| Ok(self.read_job(row)?.payload.text)).await?.found)
    }

    fn each_job(&self) -> Statement {
        self.builder().for_each_id(|builder, id| builder.job_with_id(id, false))
    }
}

/// Runs a statement of [`LibraryBuilder::for_each_id`] for all `ids`.
async fn look_up<T>(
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

pub(super) fn read_shown_job(row: &Row, state: Option<JobState>) -> Result<ShownJob, Error> {
    let id = text_column(row, "id")?.as_deref().map(shown_id).unwrap_or_default();
    Ok(ShownJob { id, place: column(row, "place")?, version: column(row, "version")?, state })
}

//! Finds the tables of library releases that are too old or too new for the built-in profiles.

use std::collections::HashMap;

use tokio_postgres::Row;

use crate::model::MAX_QUEUES;
use crate::postgres::{Error, Fields, Session};
use crate::queue::profile::{Profile, all_builtin};
use crate::text::{clean, counted, qualified};

/// A library's job table in a release that pgwake wasn't tested with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UnsupportedRelease {
    pub schema: String,
    pub table: String,
    /// One line: the library, its release, whether that's too old or too new, and the supported range.
    pub text: String,
    /// Whether only its version number is too high. Its queue then opens, and each write is judged.
    is_only_newer: bool,
}

/// The supported releases of a library.
struct Range {
    /// The name of the profile for the library's current release.
    profile: &'static str,
    library: &'static str,
    releases: &'static str,
    versions: Option<Versions>,
}

/// The table in which a library numbers its schemas, and the supported numbers.
struct Versions {
    table: &'static str,
    column: &'static str,
    oldest: i64,
    newest: i64,
}

const RANGES: [Range; 4] = [
    Range {
        profile: "pg-boss",
        library: "pg-boss",
        releases: "9 to 12.45",
        versions: Some(Versions { table: "version", column: "version", oldest: 20, newest: 50 }),
    },
    Range { profile: "procrastinate", library: "Procrastinate", releases: "2.0 to 3.12", versions: None },
    Range {
        profile: "graphile-worker",
        library: "Graphile Worker",
        releases: "0.15 to 0.18",
        versions: Some(Versions { table: "migrations", column: "id", oldest: 14, newest: 20 }),
    },
    Range {
        profile: "graphile-worker",
        library: "Graphile Worker for Rust",
        releases: "up to 0.14",
        versions: Some(Versions { table: "migrations", column: "id", oldest: 14, newest: 22 }),
    },
];

/// Job tables of any release: the index in [`RANGES`], schema, name, columns, and the columns of the tables of versions
/// that this role may read. The last two fields say whether the catalog alone shows a release that's too old or too new.
/// Procrastinate keeps no version, but its functions took an integer as the id before 2.0, and have a suffix since 3.0.
const TABLES: &str = "\
with found as materialized (
  select c.relnamespace, n.nspname::text as schema, c.relname::text as name,
         array(select a.attname::text from pg_attribute a
               where a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped) as columns,
         array(select s.relname::text from pg_class s where s.relnamespace = n.oid
               and s.relname in ('version', 'job_queues', '_private_workers')) as beside
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relname in ('job', 'jobs', '_private_jobs', 'procrastinate_jobs')
    and c.relkind in ('r', 'p') and not c.relispartition and c.relpersistence <> 't'
)
select k.range, f.schema, f.name, f.columns,
       array(select v.relname || '.' || a.attname from pg_class v join pg_attribute a on a.attrelid = v.oid
             where v.relnamespace = f.relnamespace and v.relname in ('version', 'migrations')
               and v.relkind = 'r' and a.attname in ('version', 'id')
               and has_schema_privilege(v.relnamespace, 'usage') and has_table_privilege(v.oid, 'select')),
       coalesce(p.is_old, f.name = 'jobs' and 'task_identifier' = any (f.columns)), coalesce(p.is_new, false)
from found f
cross join lateral (
  select case
    when f.name = 'job' and (f.columns @> '{retrylimit, startafter, singletonkey}'
                             or f.columns @> '{retry_limit, start_after, singleton_key}'
                             or f.schema = 'pgboss' and 'version' = any (f.beside)) then 0
    when f.name = 'procrastinate_jobs' and 'task_name' = any (f.columns) then 1
    when f.name = '_private_jobs' and '_private_workers' = any (f.beside) then 3
    when f.name = '_private_jobs' and (f.schema = 'graphile_worker' or 'job_queue_id' = any (f.columns)) then 2
    when f.name = 'jobs' and f.columns && '{task_identifier, job_queue_id}'
         and (f.schema = 'graphile_worker' or 'job_queues' = any (f.beside) and 'revision' = any (f.columns))
    then 2
  end
) k(range)
cross join lateral (
  select bool_and(p.proargtypes[0] = 'int4'::regtype) filter (where p.proname ~ '_(finish|retry)_job'),
         bool_or(p.proname ~ '_((finish|cancel)_job_v[2-9]|(fetch|retry)_job_v[3-9])$')
  from pg_proc p
  where k.range = 1 and p.pronamespace = f.relnamespace and p.proname like 'procrastinate\\_%'
) p(is_old, is_new)
where k.range is not null
order by f.schema, f.name";

/// Tables of versions that one statement reads.
const BATCH: usize = 100;
/// Warnings that are printed in full.
const WARNINGS: usize = 3;

struct JobTable {
    range: &'static Range,
    schema: String,
    name: String,
    columns: Vec<String>,
    /// The table of versions, if it's there and this role may read it.
    versions: Option<&'static Versions>,
    /// What the catalog alone says.
    age: Option<Age>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Age {
    TooOld,
    TooNew,
}

/// The tables of unsupported releases, whether or not a built-in profile still fits them.
pub(crate) async fn unsupported_releases(session: &Session) -> Result<Vec<UnsupportedRelease>, Error> {
    let rows = session.query_catalog(&format!("{TABLES} limit {MAX_QUEUES}"), &[]).await?;
    let tables = rows.iter().filter_map(|row| JobTable::from_row(row).transpose());
    let tables: Vec<JobTable> = tables.collect::<Result<_, _>>()?;
    let profiles = if tables.is_empty() { Vec::new() } else { all_builtin() };
    let mut found = Vec::new();
    for batch in tables.chunks(BATCH) {
        let versions = read_versions(session, batch).await?;
        found.extend(batch.iter().enumerate().filter_map(|(at, table)| {
            let fits = profiles.iter().any(|profile| table.fits(profile));
            let version = versions.get(&at).copied();
            Some(UnsupportedRelease {
                schema: table.schema.clone(),
                table: table.name.clone(),
                text: table.describe(version, fits)?,
                is_only_newer: fits
                    && version.zip(table.versions).is_some_and(|(it, known)| it > known.newest),
            })
        }));
    }
    Ok(found)
}

/// Names the releases that the built-in profiles of this library fit. `None` for a profile of one's own.
pub(super) fn fitting_releases(profile: &Profile) -> Option<String> {
    if !profile.is_builtin() {
        return None;
    }
    let library = profile.library()?;
    Some(match RANGES.iter().find(|range| range.profile == library.profile_name) {
        Some(range) => format!("pgwake supports {} {}", range.library, range.releases),
        None => format!("pgwake's profile is for {} {}", library.library, library.version.as_ref()?),
    })
}

/// Warnings about unsupported releases, unless the user has named only other profiles. No command fails because of them.
pub(crate) async fn release_warnings(session: &Session, profiles: &[Profile]) -> Vec<String> {
    let has_range = |profile: &Profile| RANGES.iter().any(|range| range.profile == profile.usual_name());
    if !profiles.is_empty() && !profiles.iter().any(has_range) {
        return Vec::new();
    }
    let mut found = unsupported_releases(session).await.unwrap_or_default();
    found.retain(|release| !release.is_only_newer);
    let more = found.len().saturating_sub(WARNINGS) as u64;
    let mut lines: Vec<String> = found.into_iter().take(WARNINGS).map(|release| release.text).collect();
    if more > 0 {
        lines.push(format!("unsupported releases were found in {}", counted(more, "more schema")));
    }
    lines
}

/// The schema version of each table that has one, by the table's index. A version that can't be read is left out.
async fn read_versions(session: &Session, tables: &[JobTable]) -> Result<HashMap<usize, i64>, Error> {
    let select = |(at, table): (usize, &JobTable)| {
        let Versions { table: name, column, .. } = table.versions?;
        // The column was text in the first releases of pg-boss.
        Some(format!(
            "select {at}, max(substring(v.{column}::text from '^[0-9]{{1,9}}')::int8) \
             from (select {column} from {} limit 1000) v",
            qualified(&table.schema, name)
        ))
    };
    let selects: Vec<String> = tables.iter().enumerate().filter_map(select).collect();
    if selects.is_empty() {
        return Ok(HashMap::new());
    }
    let rows = match session.query(&selects.join("\nunion all "), &[]).await {
        Err(e) if e.is_session_lost() => return Err(e),
        rows => rows.unwrap_or_default(),
    };
    let mut versions = HashMap::new();
    for row in rows {
        versions.extend(usize::try_from(row.field::<i32>(0)?).ok().zip(row.field::<Option<i64>>(1)?));
    }
    Ok(versions)
}

impl JobTable {
    fn from_row(row: &Row) -> Result<Option<Self>, Error> {
        let at = usize::try_from(row.field::<i32>(0)?).unwrap_or(usize::MAX);
        let Some(range) = RANGES.get(at) else { return Ok(None) };
        let readable: Vec<String> = row.field(4)?;
        let is_readable = |v: &&Versions| readable.contains(&format!("{}.{}", v.table, v.column));
        let (is_old, is_new): (bool, bool) = (row.field(5)?, row.field(6)?);
        Ok(Some(Self {
            range,
            schema: row.field(1)?,
            name: row.field(2)?,
            columns: row.field(3)?,
            versions: range.versions.as_ref().filter(is_readable),
            age: is_old.then_some(Age::TooOld).or(is_new.then_some(Age::TooNew)),
        }))
    }

    fn fits(&self, profile: &Profile) -> bool {
        let Some(library) = profile.library() else { return false };
        profile.usual_name() == self.range.profile
            && profile.table == self.name
            && library.has.iter().all(|column| self.columns.contains(column))
            && !library.lacks.iter().any(|column| self.columns.contains(column))
    }

    /// `None` if the release is supported.
    fn describe(&self, version: Option<i64>, fits: bool) -> Option<String> {
        let Range { library, releases, versions, .. } = self.range;
        let age = match version.zip(self.versions) {
            Some((version, known)) if version < known.oldest => Some(Age::TooOld),
            Some((version, known)) if version > known.newest => Some(Age::TooNew),
            _ => self.age,
        };
        let (problem, advice) = match age {
            Some(Age::TooOld) => ("is too old", "upgrade the library"),
            Some(Age::TooNew) => ("is too new", "look for a newer pgwake"),
            None if fits => return None,
            None => {
                ("is too old, too new or altered: it lacks a column", "describe it with --profile FILE")
            }
        };
        let table = clean(&format!("{}.{}", self.schema, self.name));
        let version = version.map(|version| format!(" (schema version {version})")).unwrap_or_default();
        let numbers = versions.as_ref().map(|v| format!(" (schema versions {} to {})", v.oldest, v.newest));
        let danger = if fits { ", so figures and actions may be wrong" } else { "" };
        Some(format!(
            "the release of {library} in {table}{version} {problem}{danger}. \
             pgwake supports {library} {releases}{}; {advice}",
            numbers.unwrap_or_default()
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_range_ends_at_a_version_that_its_profile_names() {
        for range in &RANGES {
            let Some(versions) = &range.versions else { continue };
            let profile = Profile::find(range.profile).unwrap();
            let known = &profile.library().unwrap().schema_version;
            assert!(known.iter().any(|sql| sql.newest == versions.newest.to_string()), "{}", range.library);
        }
    }
}

//! Finds the queues of a database: one query over the catalog looks for the tables of all profiles.

use std::slice::from_ref;

use futures_util::future::join_all;
use tokio::join;
use tokio_postgres::types::Type;

use super::profile::{Profile, all_builtin};
use super::{Problem, Queue, QueueError};
use crate::postgres::{Error, Fields, Param, Session};
use crate::text::clean;

/// Maximum number of tables per profile. A library may create one table for each queue.
const MAX_TABLES: i64 = 50;
/// Maximum number of tables to search when the user asked for one queue by name.
const MAX_SEARCHED: i64 = 10_000;

/// Arrays with one element per profile: $1 number, $2 table pattern, $3 schema or empty string, $4 newline-separated
/// columns, $5 limit. A table matches only if it has all of the profile's columns.
const FIND: &str = "\
select f.nr, f.schema, f.name from (
  select p.nr, p.most, n.nspname::text as schema, c.relname::text as name,
         row_number() over (partition by p.nr order by n.nspname, c.relname) as place
  from unnest($1::int4[], $2::text[], $3::text[], $4::text[], $5::int8[]) p(nr, pattern, schema, columns, most)
  join pg_class c on c.relname like p.pattern and c.relkind in ('r', 'p', 'f', 'v') and not c.relispartition
  join pg_namespace n on n.oid = c.relnamespace and (p.schema = '' or n.nspname = p.schema)
  where n.nspname !~ '^pg_(toast|temp)' and n.nspname not in ('pg_catalog', 'information_schema')
    and not exists (
      select from unnest(string_to_array(nullif(p.columns, ''), E'\\n')) k(name)
      where not exists (select from pg_attribute a
                        where a.attrelid = c.oid and a.attname = k.name and a.attnum > 0 and not a.attisdropped))
) f where f.place <= f.most
order by f.nr, f.place";

/// Queues created by `pgwake migrate --queue NAME`, and whether each is an outbox. They're recognized by the claim
/// function named after the table, so a renamed table isn't found.
pub(super) const OWN: &str = "\
select c.relname::text as name, p.proname like 'claim_messages_%' as is_outbox
from pg_class c join pg_namespace n on n.oid = c.relnamespace and n.nspname = 'pgwake'
join pg_proc p on p.pronamespace = n.oid and p.proname in ('claim_' || c.relname, 'claim_messages_' || c.relname)
where c.relkind = 'r' and c.relname ~ '^[a-z][a-z0-9_]*$'
order by c.relname";

/// Opens the queues of the given profiles, in their order. Without profiles, opens all that exist. A library's
/// profile opens every table of its kind.
///
/// Fails if a profile doesn't match its table, or if its library isn't in this database.
pub async fn open_all(session: &Session, profiles: &[Profile]) -> Result<Vec<Queue>, QueueError> {
    if profiles.is_empty() {
        return open_existing(session, all_builtin()).await;
    }
    if profiles.iter().all(|p| p.optional) {
        return open_existing(session, profiles.to_vec()).await;
    }
    let opened = join_all(profiles.iter().map(|profile| open_tables(session, profile))).await;
    Ok(opened.into_iter().collect::<Result<Vec<_>, _>>()?.concat())
}

/// Opens the table of a profile, or all tables of a library.
async fn open_tables(session: &Session, profile: &Profile) -> Result<Vec<Queue>, QueueError> {
    if profile.library.is_none() {
        return Ok(vec![Queue::open(session, profile.clone()).await?]);
    }
    let tables = find_tables(session, from_ref(profile)).await?;
    if tables.is_empty() {
        return Err(QueueError::Problem {
            queue: profile.name.clone(),
            problem: Problem::NotFound {
                library: profile.library_name().unwrap_or_default().to_owned(),
                table: clean(&profile.table),
                columns: clean(&profile.column_names().join(", ")),
            },
        });
    }
    open_each(session, tables).await.into_iter().collect()
}

/// Opens the queues concurrently, because each round trip may be slow.
async fn open_each(session: &Session, profiles: Vec<Profile>) -> Vec<Result<Queue, QueueError>> {
    join_all(profiles.into_iter().map(|profile| Queue::open(session, profile))).await
}

/// Opens the queues whose table exists. Tables outside the schema `pgwake` that only share a name with a profile's table are
/// skipped.
async fn open_existing(session: &Session, profiles: Vec<Profile>) -> Result<Vec<Queue>, QueueError> {
    let mut queues = Vec::new();
    let mut refused = None;
    let (libraries, mut own): (Vec<Profile>, Vec<Profile>) =
        profiles.into_iter().partition(|p| p.library.is_some());
    let chosen = libraries.iter().find_map(|p| p.only_queue.clone());
    let (found, tables) = join!(find_own(session, chosen.as_deref()), find_tables(session, &libraries));
    own.extend(found?);
    // Plain tables have no named queues, so skip them if the user asked for a queue by name.
    own.retain(|p| p.only_queue.is_none());
    let kind = |p: &Profile| (p.schema == "pgwake", !["jobs", "outbox"].contains(&p.table.as_str()));
    let kinds: Vec<(bool, bool)> = own.iter().map(kind).collect();
    for (opened, (ours, is_other)) in open_each(session, own).await.into_iter().zip(kinds) {
        match opened {
            Ok(queue) => queues.push(queue),
            Err(QueueError::Problem { problem, .. }) if problem.is_absent() || !ours => {}
            // A queue that somebody created later must not lock out roles that may only use the others.
            Err(e @ QueueError::Problem { .. }) if is_other => refused = refused.or(Some(e)),
            Err(e @ QueueError::Pg(Error::Untrusted(_))) => refused = refused.or(Some(e)),
            Err(e) => return Err(e),
        }
    }
    let mut tables = tables?;
    if chosen.is_some() && !queues.is_empty() {
        tables.clear();
    }
    tables.retain(|p| !queues.iter().any(|q: &Queue| q.profile().relation() == p.relation()));
    for opened in open_each(session, tables).await {
        match opened {
            Ok(queue) => queues.push(queue),
            Err(QueueError::Pg(e)) if e.is_session_lost() => return Err(e.into()),
            // This role may not read the table, or the profile doesn't match this version of the library.
            Err(e) => refused = refused.or(Some(e)),
        }
    }
    match refused {
        // Fail only if no queue opened. Otherwise `pgwake doctor` reports the error.
        Some(e) if queues.is_empty() => Err(e),
        _ => Ok(queues),
    }
}

/// Profiles of the user-defined queues in the `pgwake` schema, or only of the `chosen` queue.
async fn find_own(session: &Session, chosen: Option<&str>) -> Result<Vec<Profile>, Error> {
    let sql = format!("{OWN} limit {MAX_TABLES}");
    let rows = session.query(&sql, &[]).await?;
    let mut found = Vec::new();
    for row in rows {
        let (name, is_outbox): (String, bool) = (row.field(0)?, row.field(1)?);
        if chosen.is_some_and(|chosen| chosen != name) {
            continue;
        }
        let like = Profile::find(if is_outbox { "outbox" } else { "jobs" }).ok();
        let channel = Some(format!("pgwake_{name}"));
        found.extend(like.map(|like| Profile { name: name.clone(), table: name, channel, ..like }));
    }
    Ok(found)
}

/// Returns a filled-in profile for each matching table, in the order of `profiles`. If a profile matches several
/// tables, each gets its own name, such as `river:shop` and `river:mail`. A table goes to the first matching profile.
async fn find_tables(session: &Session, profiles: &[Profile]) -> Result<Vec<Profile>, Error> {
    if profiles.is_empty() {
        return Ok(Vec::new());
    }
    let numbers: Vec<i32> = (0..profiles.len()).filter_map(|n| i32::try_from(n).ok()).collect();
    let patterns: Vec<String> = profiles.iter().map(Profile::table_pattern).collect();
    let schemas: Vec<&str> = profiles.iter().map(|p| p.schema.as_str()).collect();
    let columns: Vec<String> = profiles.iter().map(|p| p.column_names().join("\n")).collect();
    let is_searched = |p: &Profile| p.has_table_per_queue() && p.only_queue.is_some();
    let limits: Vec<i64> =
        profiles.iter().map(|p| if is_searched(p) { MAX_SEARCHED } else { MAX_TABLES }).collect();
    let params: [Param<'_>; 5] = [
        (&numbers, Type::INT4_ARRAY),
        (&patterns, Type::TEXT_ARRAY),
        (&schemas, Type::TEXT_ARRAY),
        (&columns, Type::TEXT_ARRAY),
        (&limits, Type::INT8_ARRAY),
    ];
    let mut found: Vec<(&Profile, Profile)> = Vec::new();
    for row in session.query(FIND, &params).await? {
        let (nr, schema, table): (i32, String, String) = (row.field(0)?, row.field(1)?, row.field(2)?);
        let Some(profile) = usize::try_from(nr).ok().and_then(|nr| profiles.get(nr)) else { continue };
        let Some(filled) = profile.for_table(&schema, &table) else { continue };
        let is_other_queue = profile.has_table_per_queue()
            && profile.only_queue.as_ref().is_some_and(|q| *q != profile.distinct_name(&filled));
        let is_taken = found.iter().any(|(_, f)| f.schema == filled.schema && f.table == filled.table);
        if !is_other_queue && !is_taken {
            found.push((profile, filled));
        }
    }
    let has_several = |profile| found.iter().filter(|(p, _)| std::ptr::eq(*p, profile)).count() > 1;
    let name = |(profile, filled): &(&Profile, Profile)| {
        let mut filled = filled.clone();
        if has_several(*profile) || profile.has_table_per_queue() {
            let suffix = clean(&profile.distinct_name(&filled));
            if !suffix.is_empty() {
                filled.name = format!("{}:{suffix}", profile.name);
            }
        }
        filled
    };
    Ok(found.iter().map(name).collect())
}

//! Finds the [`Partner`] of a job table: by its columns, by the usual names, and by which tables were ever used.
//!
//! It's a library's second table whose name doesn't follow from that of the job table, such as Laravel's `failed_jobs`.

use std::collections::{HashMap, HashSet};

use tokio::sync::Mutex;
use tokio_postgres::types::Type;

use crate::postgres::{Error, Param, Session, Used};
use crate::queue::profile::{Form, FoundPartner, Partner, Profile};
use crate::text::{clean, qualified};

/// The tables of schema `$1` that have all columns of `$2` (job tables) or of `$3` (partners). A job table without an
/// index is only a copy.
const CANDIDATES: &str = "
select name, is_partner from (
  select c.relname::text as name, c.relhasindex, a.names @> $2 as is_queue, a.names @> $3 as is_partner
  from pg_class c, lateral (select array_agg(attname::text) from pg_attribute where attrelid = c.oid) a(names)
  where c.relnamespace = (select oid from pg_namespace where nspname = $1)
    and c.relkind in ('r', 'p', 'v', 'f') and not c.relispartition
) t where is_partner or is_queue and relhasindex
order by name collate \"C\" limit 10000";

/// Those of the tables `$2` that never had a row. An index keeps its pages when a table is emptied, and when the
/// statistics are reset.
const UNUSED: &str = "
select c.relname::text as name from pg_class c
where c.relnamespace = (select oid from pg_namespace where nspname = $1) and c.relname = any ($2::name[])
  and case when c.relkind = 'r'
    then pg_stat_get_tuples_inserted(c.oid) = 0 and pg_relation_size(c.oid) = 0 and not exists (
      select from pg_index i
      where i.indrelid = c.oid and i.indisprimary and pg_relation_size(i.indexrelid) > current_setting('block_size')::int)
    else c.relkind = 'v' end
limit 10000";

#[derive(Clone, Debug)]
struct Table {
    name: String,
    is_used: bool,
}

/// The tables of a schema that could belong together, sorted by name.
#[derive(Debug, Default)]
struct Tables {
    queues: Vec<Table>,
    partners: Vec<Table>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Search {
    schema: String,
    queue_has: Vec<String>,
    partner_has: Vec<String>,
}

/// Finds partners for queues that are opened together. It reads the tables of each schema once.
#[derive(Default)]
pub(super) struct PartnerFinder {
    known: Mutex<HashMap<Search, Tables>>,
}

impl PartnerFinder {
    /// `None` if the profile has no partner.
    pub(super) async fn find(
        &self,
        session: &Session,
        profile: &Profile,
    ) -> Result<Option<FoundPartner>, Error> {
        let Profile { schema, table, form: Form::Sql(library), .. } = profile else { return Ok(None) };
        let Some(partner) = &library.partner else { return Ok(None) };
        let search = Search {
            schema: schema.clone(),
            queue_has: library.has.clone(),
            partner_has: partner.has.clone(),
        };
        let mut known = self.known.lock().await;
        if !known.contains_key(&search) {
            known.insert(search.clone(), Tables::read(session, &search).await?);
        }
        let mut found = known[&search].choose(table, partner, &library.profile_name);
        drop(known);
        if let Some(name) = &found.table {
            match session.ensure_trusted(Used::Read(&qualified(schema, name))).await {
                Err(Error::Untrusted(_)) => found = FoundPartner::default(),
                checked => checked?,
            }
        }
        Ok(Some(found))
    }
}

impl Tables {
    async fn read(session: &Session, search: &Search) -> Result<Self, Error> {
        let params: [Param<'_>; 3] = [
            (&search.schema, Type::TEXT),
            (&search.queue_has, Type::TEXT_ARRAY),
            (&search.partner_has, Type::TEXT_ARRAY),
        ];
        let mut tables = Self::default();
        for row in session.query_catalog(CANDIDATES, &params).await? {
            let table = Table { name: row.try_get("name")?, is_used: true };
            if row.try_get("is_partner")? {
                tables.partners.push(table);
            } else {
                tables.queues.push(table);
            }
        }
        tables.mark_unused(session, &search.schema).await?;
        Ok(tables)
    }

    async fn mark_unused(&mut self, session: &Session, schema: &str) -> Result<(), Error> {
        if self.queues.len() <= 1 && self.partners.len() <= 1 {
            return Ok(());
        }
        let names: Vec<&str> = self.queues.iter().chain(&self.partners).map(|t| t.name.as_str()).collect();
        let rows =
            match session.query_catalog(UNUSED, &[(&schema, Type::TEXT), (&names, Type::TEXT_ARRAY)]).await
            {
                Err(e) if e.is_session_lost() => return Err(e),
                // A table may be locked. Then all count as used, which can only make an action refuse.
                rows => rows.unwrap_or_default(),
            };
        let unused = rows.iter().map(|row| row.try_get("name")).collect::<Result<HashSet<String>, _>>()?;
        for table in self.queues.iter_mut().chain(&mut self.partners) {
            table.is_used = !unused.contains(&table.name);
        }
        Ok(())
    }

    /// The partner that has the usual name for this job table.
    fn namesake(&self, job_table: &str, partner: &Partner) -> Option<&Table> {
        let name = partner.usual_for(job_table)?;
        let at = self.partners.binary_search_by(|table| table.name.cmp(&name)).ok()?;
        self.partners.get(at)
    }

    /// The partners that no job table in use has a claim to by its name. Those in use, if there are any.
    fn unclaimed(&self, partner: &Partner) -> Vec<&Table> {
        let used = self.queues.iter().filter(|queue| queue.is_used);
        let claimed: HashSet<String> = used.filter_map(|queue| partner.usual_for(&queue.name)).collect();
        prefer_used(self.partners.iter().filter(|table| !claimed.contains(&table.name)).collect())
    }

    fn choose(&self, job_table: &str, partner: &Partner, profile: &str) -> FoundPartner {
        let is_used = !self.queues.iter().any(|queue| queue.name == job_table && !queue.is_used);
        let namesake = self.namesake(job_table, partner);
        let unclaimed = self.unclaimed(partner);
        let has_used_stray = unclaimed.iter().any(|table| table.is_used);
        let candidates = match namesake {
            _ if !partner.table.contains('*') => {
                self.partners.iter().filter(|table| table.name == partner.table).collect()
            }
            Some(own) if own.is_used || !is_used || !has_used_stray => vec![own],
            _ if unclaimed.is_empty() && partner.is_queue_named => {
                prefer_used(self.partners.iter().collect())
            }
            _ => unclaimed.clone(),
        };
        let Some(chosen) = candidates.first() else { return FoundPartner::default() };
        let table = Some(chosen.name.clone());
        if candidates.len() > 1 {
            let doubt = format!(
                "{} could each belong to {}; name one as partner.table in a profile with like = \"{profile}\"",
                list(&candidates, " and "),
                clean(job_table)
            );
            return FoundPartner { table, doubt: Some(doubt) };
        }
        // A job table with no partner of its own may share this one. Beside a partner that nobody else claims, it doesn't.
        let is_own = namesake.is_some_and(|own| own.name == chosen.name);
        let has_own = |queue: &Table| match self.namesake(&queue.name, partner) {
            Some(own) if own.is_used || is_own => true,
            _ => is_used && is_own && has_used_stray,
        };
        let others = prefer_used(self.queues.iter().collect());
        let rivals: Vec<&Table> =
            others.into_iter().filter(|queue| queue.name != job_table && !has_own(queue)).collect();
        if rivals.is_empty() || partner.is_queue_named {
            return FoundPartner { table, doubt: None };
        }
        let is_shown = |queue: &&Table| queue.is_used && partner.usual_for(&queue.name).is_some();
        if !is_used && rivals.iter().any(is_shown) {
            return FoundPartner::default();
        }
        let doubt = format!(
            "the jobs in {} may have come from {} or {}; name the job table that your workers read with --table",
            clean(&chosen.name),
            clean(job_table),
            list(&rivals, " or ")
        );
        FoundPartner { table, doubt: Some(doubt) }
    }
}

/// Those of the tables that are in use, or all if none is.
fn prefer_used(mut tables: Vec<&Table>) -> Vec<&Table> {
    if tables.iter().any(|table| table.is_used) {
        tables.retain(|table| table.is_used);
    }
    tables
}

/// The first few names.
fn list(tables: &[&Table], between: &str) -> String {
    const NAMED: usize = 4;
    let mut names: Vec<String> = tables.iter().take(NAMED).map(|table| clean(&table.name)).collect();
    if tables.len() > NAMED {
        names.push("others".to_owned());
    }
    names.join(between)
}

//! Measures other programs' claims with `pg_stat_statements`. The profile says which statements are claims.
//! If it doesn't, they're guessed among those with SKIP LOCKED on the queue's table.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::time::{Duration, Instant};

use tokio::try_join;
use tokio_postgres::types::Type;

use crate::estimate::Calls;
use crate::model::{ClaimRates, Trouble};
use crate::postgres::{Error, Fields, Param, Session, StatementStatistics, column, fill, raw_text};
use crate::queue::profile::{ClaimForm, Profile};
use crate::queue::{Fact, Queue};
use crate::sampler::pacer::{Periodic, SmallRead};
use crate::text::StatementWords;

/// So many reads follow each other at once.
const QUICK_READS: u32 = 3;
/// Two pauses of a worker that polls once a minute.
const KEPT_FOR: Duration = Duration::from_secs(140);
/// A statement counts as used for this long after a call.
const USED_FOR: Duration = Duration::from_secs(65);
const SHARED: &str =
    "several queues share one function; only pg_stat_statements.track = all tells them apart";
const TWINS: &str = "another schema has a table of this name, and since PostgreSQL 18 pg_stat_statements adds up their claims";

/// Libraries also use SKIP LOCKED to prune and to schedule jobs. Usually only a claim has a column with such a name.
const CLAIM_COLUMNS: [&str; 8] =
    ["attempt", "started_", "heartbeat", "locked_at", "locked_by", "locked_until", "lock_by", "read_ct"];

/// The schemas in $1 with several tables whose names begin as in $2.
const SCHEMAS_WITH_SEVERAL: &str = "\
select s.name from (select distinct * from unnest($1, $2) given(name, prefix)) s
where exists (select from pg_class c join pg_namespace n on n.oid = c.relnamespace
              where n.nspname = s.name and starts_with(c.relname, s.prefix)
                and c.relkind in ('r', 'p') and not c.relispartition offset 1)";

/// The tables in $1 whose statements the server can't tell from those on another table. That has the same name, and it's
/// in $1, too, or has mostly the same columns.
const TABLES_WITH_TWINS: &str = "\
select given.relation from unnest($1) given(relation) join pg_class t on t.oid = to_regclass(given.relation)
where current_setting('server_version_num')::int >= 180000 and exists (
  select from pg_class twin where twin.relname = t.relname and twin.oid <> t.oid and twin.relkind in ('r', 'p')
  and (twin.oid in (select to_regclass(relation) from unnest($1) relation)
       or t.relnatts < 2 * (select count(*) from pg_attribute a join pg_attribute b using (attnum, attname)
                            where a.attrelid = t.oid and b.attrelid = twin.oid and attnum > 0)))";

#[derive(Debug)]
struct Statement {
    words: StatementWords,
    skips_locked: bool,
    calls: i64,
    rows: i64,
    /// Calls and rows per second. `None` after the first read, and after a reset.
    rates: Option<(f64, f64)>,
    /// What each of the last reads has added, newest first.
    gains: VecDeque<Gain>,
}

impl Statement {
    /// `None` if it doesn't claim from this queue.
    fn claim_form(&self, queue: &Queue) -> Option<ClaimForm> {
        let patterns = queue.claim_patterns();
        if patterns.needs_guess && self.skips_locked && looks_like_claim(&self.words, queue.profile()) {
            return Some(ClaimForm::Statement);
        }
        patterns.form_of(&self.words)
    }

    fn was_called_lately(&self) -> bool {
        self.gains.iter().any(|gain| gain.calls > 0 && gain.since.elapsed() < USED_FOR)
    }

    /// An API, such as PostgREST, packs a function's rows into one.
    fn packs_rows(&self) -> bool {
        self.words.names().any(|name| matches!(name, "json_agg" | "jsonb_agg"))
    }
}

#[derive(Clone, Copy, Debug)]
struct Gain {
    /// The read before.
    since: Instant,
    calls: i64,
    rows: i64,
}

#[derive(Debug, Default)]
pub(super) struct Statements {
    function: String,
    pub missing_steps: Option<String>,
    by_id: HashMap<i64, Statement>,
    /// The schemas in which a shared claim may be another queue's.
    shared_schemas: BTreeSet<String>,
    /// The tables whose claims may be those on another schema's table.
    tables_with_twins: BTreeSet<String>,
    texts: Periodic<()>,
    counts: Periodic<()>,
    reads: u32,
}

impl Statements {
    /// Reads the counters if it's time to.
    pub(super) async fn refresh(&mut self, session: &Session, queues: &[Queue]) {
        let searches = self.texts.is_due();
        if !searches && (self.by_id.is_empty() || !self.counts.is_due()) {
            return;
        }
        if searches {
            _ = self.texts.keep_small(SmallRead::StatementTexts, Ok(()));
        }
        let answer = self.read(session, searches, queues).await;
        let kind = if self.reads < QUICK_READS {
            SmallRead::FirstStatementCounts
        } else {
            SmallRead::StatementCounts
        };
        // `claims_of` reports a failure.
        _ = self.counts.keep_small(kind, answer);
    }

    async fn read(&mut self, session: &Session, searches: bool, queues: &[Queue]) -> Result<(), Error> {
        let mut before = std::mem::take(&mut self.by_id);
        if searches {
            let statistics = StatementStatistics::find(session).await?;
            self.missing_steps = statistics.steps();
            self.function = statistics.usable_function(session).await?.to_owned();
            (self.shared_schemas, self.tables_with_twins) =
                try_join!(find_shared_schemas(session, queues), find_tables_with_twins(session, queues))?;
        }
        let sql = fill!("statements.sql", text = raw_text("min(query)", 8000), function = self.function);
        let ids: Vec<i64> = before.keys().copied().collect();
        let likes: BTreeSet<&String> =
            queues.iter().flat_map(|queue| &queue.claim_patterns().rough_likes).collect();
        let likes = Vec::from_iter(likes);
        let params: [Param<'_>; 3] =
            [(&searches, Type::BOOL), (&ids, Type::INT8_ARRAY), (&likes, Type::TEXT_ARRAY)];
        let rows = session.query(&sql, &params).await?;
        let read_before = self.counts.succeeded_at();
        let seconds = read_before.map(|at| at.elapsed().as_secs_f64());
        self.reads = self.reads.saturating_add(1);
        for row in rows {
            let (id, calls, rows): (i64, i64, i64) = (row.field(0)?, row.field(1)?, row.field(2)?);
            let known = before.remove(&id);
            let grown = known.as_ref().filter(|known| known.calls <= calls && known.rows <= rows);
            let rates = grown.zip(seconds).map(|(known, seconds)| {
                ((calls - known.calls) as f64 / seconds, (rows - known.rows) as f64 / seconds)
            });
            let mut gains = VecDeque::new();
            if let Some((known, since)) = grown.zip(read_before) {
                gains.clone_from(&known.gains);
                gains.retain(|gain| gain.since.elapsed() < KEPT_FOR);
                gains.push_front(Gain { since, calls: calls - known.calls, rows: rows - known.rows });
            }
            let (words, skips_locked) = match known {
                Some(known) => (known.words, known.skips_locked),
                None => {
                    (StatementWords::of(&row.text(3)?.unwrap_or_default()), column(&row, "skips_locked")?)
                }
            };
            self.by_id.insert(id, Statement { words, skips_locked, calls, rows, rates, gains });
        }
        Ok(())
    }

    /// The statements that claim from this queue, and whether their rows are jobs. A function may return an empty row.
    fn claims_of(&self, queue: &Queue) -> Result<(Vec<&Statement>, bool), Trouble> {
        let unknown = |why: &str| Err(Trouble::NotApplicable(why.to_owned()));
        if let Some(why) = queue.lack_of(Fact::Claims) {
            return unknown(why);
        }
        match self.counts.trouble() {
            Some(Trouble::NotApplicable(why)) => return unknown(why),
            Some(trouble) => return unknown(&format!("can't read pg_stat_statements: {trouble}")),
            None if !self.counts.has_run() => return Err(Trouble::NotYet),
            None => {}
        }
        let mut by_form: BTreeMap<ClaimForm, Vec<&Statement>> = BTreeMap::new();
        for statement in self.by_id.values() {
            if let Some(form) = statement.claim_form(queue) {
                by_form.entry(form).or_default().push(statement);
            }
        }
        // The server may count both a function's call and the claim inside it, so only one form counts.
        let is_unused = |claims: &[&Statement]| !claims.iter().any(|claim| claim.was_called_lately());
        let has_twin = self.tables_with_twins.contains(&queue.profile().relation());
        let Some((form, claims)) = by_form.into_iter().min_by_key(|(_, claims)| is_unused(claims)) else {
            if has_twin {
                return unknown(TWINS);
            }
            if queue.claim_patterns().needs_guess {
                return unknown("pg_stat_statements shows this role no claim with SKIP LOCKED");
            }
            return unknown("pg_stat_statements shows this role none of the library's claims");
        };
        if form == ClaimForm::Shared && self.shared_schemas.contains(&queue.profile().schema) {
            return unknown(SHARED);
        }
        if form == ClaimForm::Statement && has_twin {
            return unknown(TWINS);
        }
        if claims.iter().all(|statement| statement.rates.is_none()) {
            return unknown("needs a second sample");
        }
        let has_rows = match form {
            ClaimForm::Statement => true,
            ClaimForm::Shared => !claims.iter().any(|claim| claim.packs_rows()),
            ClaimForm::Function => false,
        };
        Ok((claims, has_rows))
    }

    pub(super) fn rates_of(&self, queue: &Queue) -> Result<ClaimRates, Trouble> {
        let (claims, has_rows) = self.claims_of(queue)?;
        let rates = claims.iter().filter_map(|statement| statement.rates);
        let (calls, rows) = rates.fold((0.0, 0.0), |a, b| (a.0 + b.0, a.1 + b.1));
        Ok(ClaimRates {
            per_second: calls,
            jobs_per_claim: (calls > 0.0 && has_rows).then(|| rows / calls),
        })
    }

    /// The claims that each of the last reads has added, the newest first.
    pub(super) fn recent_calls(&self, queue: &Queue) -> Result<Vec<Calls>, Trouble> {
        let (claims, has_rows) = self.claims_of(queue)?;
        let mut read_at = self.counts.succeeded_at().ok_or(Trouble::NotYet)?;
        let mut gains: Vec<Gain> =
            claims.iter().flat_map(|statement| statement.gains.iter().copied()).collect();
        gains.sort_by_key(|gain| std::cmp::Reverse(gain.since));
        let mut all = Vec::new();
        for of_read in gains.chunk_by(|a, b| a.since == b.since) {
            let since = of_read[0].since;
            all.push(Calls {
                calls: of_read.iter().map(|gain| gain.calls.unsigned_abs()).sum(),
                jobs: has_rows.then(|| of_read.iter().map(|gain| gain.rows.unsigned_abs()).sum()),
                seconds: read_at.saturating_duration_since(since).as_secs_f64(),
                began_s: since.elapsed().as_secs_f64(),
            });
            read_at = since;
        }
        Ok(all)
    }
}

async fn find_shared_schemas(session: &Session, queues: &[Queue]) -> Result<BTreeSet<String>, Error> {
    let (mut schemas, mut prefixes) = (Vec::new(), Vec::new());
    for queue in queues {
        if let Some(prefix) = &queue.claim_patterns().shared_by {
            schemas.push(queue.profile().schema.as_str());
            prefixes.push(prefix.as_str());
        }
    }
    if schemas.is_empty() {
        return Ok(BTreeSet::new());
    }
    let params: [Param<'_>; 2] = [(&schemas, Type::TEXT_ARRAY), (&prefixes, Type::TEXT_ARRAY)];
    session.query(SCHEMAS_WITH_SEVERAL, &params).await?.iter().map(|row| column(row, "name")).collect()
}

async fn find_tables_with_twins(session: &Session, queues: &[Queue]) -> Result<BTreeSet<String>, Error> {
    let relations: Vec<String> = queues.iter().map(|queue| queue.profile().relation()).collect();
    let rows = session.query(TABLES_WITH_TWINS, &[(&relations, Type::TEXT_ARRAY)]).await?;
    rows.iter().map(|row| column(row, "relation")).collect()
}

/// Guesses whether a statement with SKIP LOCKED is a claim.
fn looks_like_claim(statement: &StatementWords, profile: &Profile) -> bool {
    let has_table = statement.has_table(&profile.schema, &profile.table);
    if profile.is_of_application() {
        return has_table;
    }
    // A library may claim from the table's default partition.
    (has_table || statement.has_table(&profile.schema, &format!("{}_common", profile.table)))
        && statement.names().any(|name| CLAIM_COLUMNS.iter().any(|column| name.contains(column)))
        && statement.names().all(|name| name != "delete")
}

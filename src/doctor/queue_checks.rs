//! Checks of one queue: its table, indexes, workers and leases.

use std::collections::BTreeMap;

use tokio::join;
use tokio_postgres::types::Type;

use super::or_pass;
use super::owner::Owner;
use crate::model::{Check, VERSION};
use crate::postgres::{Error, Fields, Session, sqlstate};
use crate::queue::Queue;
use crate::sampler::server_figures;
use crate::text::{clean, count, counted, percent, quote_ident, quote_literal};

/// Without an index, a queue with this many rows nearly stops.
const LARGE: u64 = 100_000;
const SLOWS_A_DRAIN: u64 = 20_000;
/// Dead rows are reported only above this count. By default, autovacuum starts at 50 rows plus 20% of the table.
const DEAD: u64 = 10_000;

/// Warns about a missing claim index even while the table is small.
pub(super) async fn claim_index(session: &Session, queue: &Queue) -> Result<Check, Error> {
    const CHECK: &str = "claim index";
    let missing = queue.missing_claim_indexes(session).await?;
    if missing.is_empty() {
        return Ok(Check::pass(CHECK, "exists"));
    }
    let rows = queue.table_facts(session).await?.and_then(|facts| facts.live);
    let text = "missing: every claim reads the whole table";
    let is_large = rows.is_some_and(|n| n >= LARGE);
    let check = if is_large { Check::fail(CHECK, text) } else { Check::warn(CHECK, text) };
    Ok(check.sql_all(missing))
}

/// The application's own workers may not need this index, so it's advised only for a large table.
pub(super) async fn drain_index(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    if queue.work_refusal().is_some() {
        return Ok(Vec::new());
    }
    let (missing, facts) = join!(queue.missing_claim_indexes(session), queue.table_facts(session));
    let (missing, rows) = (missing?, facts?.and_then(|facts| facts.live));
    if missing.is_empty() || rows.is_none_or(|rows| rows < SLOWS_A_DRAIN) {
        return Ok(Vec::new());
    }
    Ok(vec![
        Check::warn("claim index", "missing: the claims of a drain pass over the finished jobs")
            .sql_all(missing),
    ])
}

/// Suggests a DDL statement only where it's known that no worker minds.
fn ddl(queue: &Queue, statement: String) -> Vec<String> {
    if Owner::of(queue) == Owner::Pgwake { vec![statement] } else { Vec::new() }
}

pub(super) async fn invalid_indexes(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "invalid indexes";
    let sql = "select x.indexrelid::regclass::text from pg_index x
               where x.indrelid = to_regclass($1) and not x.indisvalid
                 and x.indexrelid not in (select coalesce(index_relid, 0) from pg_stat_progress_create_index)
               order by 1 limit 10";
    let rows = session.query(sql, &[(&queue.profile().relation(), Type::TEXT)]).await?;
    let mut out = Vec::new();
    for r in &rows {
        let name: String = r.field(0)?;
        let text = format!("{}: its build failed, so it slows writes and is never used", clean(&name));
        // A failed REINDEX leaves copies with these endings. Manual: "Rebuilding Indexes Concurrently".
        let end = name.trim_end_matches('"').trim_end_matches(|c: char| c.is_ascii_digit());
        let is_copy = end.ends_with("_ccnew") || end.ends_with("_ccold");
        let repair = if is_copy { "drop" } else { "reindex" };
        out.push(Check::warn(CHECK, text).sql(format!("{repair} index concurrently {name};")));
    }
    Ok(or_pass(out, CHECK, "none"))
}

/// Finds columns of type `timestamp`, which each session reads in its own time zone.
pub(super) async fn time_columns(session: &Session, queue: &Queue) -> Result<Check, Error> {
    const CHECK: &str = "time columns";
    let (names, zone) = queue.times_without_zone(session).await?;
    if names.is_empty() {
        return Ok(Check::pass(CHECK, "all have a time zone"));
    }
    let shown: Vec<String> = names.iter().map(|n| clean(n)).collect();
    if let Owner::Library(library) = Owner::of(queue) {
        return Ok(Check::pass(CHECK, format!("{library} keeps {} without a time zone", shown.join(", "))));
    }
    let text = format!(
        "no time zone in {}: each session reads them in its own zone, here {zone}. If sessions use different \
         zones, jobs start and leases expire hours early or late",
        shown.join(", ")
    );
    let zone = quote_literal(&zone);
    let change: Vec<String> = names
        .iter()
        .map(|n| format!("alter column {0} type timestamptz using {0} at time zone {zone}", quote_ident(n)))
        .collect();
    Ok(Check::warn(CHECK, text)
        .advice(
            "use one time zone everywhere. Or, if all programs write times in this session's zone, stop \
                 the workers and convert the columns, which locks and rewrites the table",
        )
        .sql_all(ddl(queue, format!("alter table {} {};", queue.profile().relation(), change.join(", ")))))
}

pub(super) async fn unclaimable_jobs(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "unclaimable jobs";
    let rows = queue.inconsistent(session, 100).await?;
    if rows.is_empty() {
        return Ok(vec![Check::pass(CHECK, "none")]);
    }
    let more = if rows.more { "≥" } else { "" };
    let mut out = Vec::new();
    if rows.without_due + rows.for_ever > 0 {
        let (undue, leased) = (count(rows.without_due), count(rows.for_ever));
        let text = format!(
            "jobs that never run: {more}{undue} without a due time, {more}{leased} with an endless lease"
        );
        out.push(Check::fail(CHECK, text).advice("correct their status, due time and lease in the table"));
    }
    if rows.parked > 0 {
        let text = format!("{more}{} postponed forever", counted(rows.parked, "job"));
        out.push(Check::warn(CHECK, text).advice("to run one anyway: pgwake job run-now ID"));
    }
    for (state, share) in &rows.unknown_states {
        let share = percent(*share);
        let text = format!("status {state} isn't in the profile: no worker runs these jobs (~{share})");
        out.push(Check::warn(CHECK, text).advice("correct the status in the table or in the profile"));
    }
    Ok(out)
}

pub(super) async fn vacuum(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "vacuum";
    let relation = queue.profile().relation();
    let mut out = Vec::new();
    if queue.autovacuum_is_off(session).await? {
        out.push(
            Check::fail(CHECK, "autovacuum is switched off for this table: claims get slower and slower")
                .advice("switch it on again, unless something else vacuums the table")
                .sql_all(ddl(queue, format!("alter table {relation} reset (autovacuum_enabled);"))),
        );
    }
    let Some(facts) = queue.table_facts(session).await? else {
        out.push(Check::unknown(CHECK, "not checked: it isn't a plain table"));
        return Ok(out);
    };
    let (Some(live), Some(dead)) = (facts.live, facts.dead) else {
        out.push(Check::unknown(CHECK, "the server has no statistics for this table"));
        return Ok(out);
    };
    let text = format!("~{} live and ~{} dead rows", count(live), count(dead));
    if dead > DEAD.max(live / 5 * 2) {
        out.push(
            Check::warn(CHECK, format!("{text}: claims get slow, as autovacuum is behind or blocked"))
                .advice("end the session that blocks it (see the Sessions screen), then run")
                .sql(format!("vacuum (analyze) {relation};")),
        );
    } else if out.is_empty() {
        out.push(Check::pass(CHECK, text));
    }
    Ok(out)
}

pub(super) async fn workers(session: &Session, queue: &Queue) -> Result<Check, Error> {
    const CHECK: &str = "workers";
    let rows = match queue.workers(session).await {
        Err(e) if e.sqlstate() == Some(sqlstate::UNDEFINED_TABLE) => {
            let text = "not checked: this database has no table pgwake.workers";
            // For a table elsewhere, migrate would add two queues that nobody wants.
            let advice = match queue.profile().schema.as_str() {
                "pgwake" => "run pgwake migrate to create it",
                _ => "workers don't need it; pgwake status shows whether jobs get done",
            };
            return Ok(Check::unknown(CHECK, text).advice(advice));
        }
        rows => rows?,
    };
    let now = server_figures::clock(session).await?.now;
    let alive: Vec<_> = rows.iter().filter(|w| w.is_alive(now)).collect();
    if alive.is_empty() {
        let text = "none alive: jobs wait, unless workers of other programs run them";
        let name = crate::text::quote_shell(queue.name());
        return Ok(Check::warn(CHECK, text)
            .advice(format!("start one with pgwake work --queue {name} -- COMMAND")));
    }
    let others: Vec<&str> =
        alive.iter().filter(|w| !w.uses_sql() && w.version != VERSION).map(|w| w.name.as_str()).collect();
    let n = alive.len();
    if let Some(first) = others.first() {
        let text =
            format!("{n} alive, {} of another version than this pgwake ({VERSION}): {first}", others.len());
        return Ok(Check::warn(CHECK, text).advice("run the same version everywhere"));
    }
    Ok(Check::pass(CHECK, format!("{n} alive")))
}

pub(super) async fn leases(session: &Session, queue: &Queue) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "leases";
    if !queue.has_lease() {
        return Ok(vec![
            Check::warn(CHECK, "the table has no lease: a job whose worker crashes never runs again")
                .advice("reset such jobs by hand, or add a lease column and name it in the profile"),
        ]);
    }
    let (expired, capped) = queue.counts(session, 1_000).await?.expired.unwrap_or_default();
    let mut out = Vec::new();
    if expired > 0 {
        let (more, expired) = (if capped { "≥" } else { "" }, count(expired));
        let text = format!("{more}{expired} expired: the workers crashed or hang");
        out.push(Check::warn(CHECK, text).advice(
            "a worker takes these jobs over at its next scan; or run pgwake job release --expired",
        ));
    }
    Ok(or_pass(out, CHECK, "none expired"))
}

/// Lists the figures of another library's queue that lack an index.
pub(super) async fn library_indexes(queue: &Queue) -> Result<Vec<Check>, Error> {
    const CHECK: &str = "indexes";
    let mut by_fix: BTreeMap<&str, (Vec<&str>, &str)> = BTreeMap::new();
    let mut out: Vec<Check> = Vec::new();
    let estimated = |parts: &[&str], why: &str| {
        let verb = if parts.len() == 1 { "has" } else { "have" };
        Check::warn(
            CHECK,
            format!("{} {verb} to be estimated from the table's pages: {why}", parts.join(", ")),
        )
    };
    for (part, lack) in queue.missing_figures().unindexed() {
        match &lack.index {
            Some(sql) => by_fix.entry(sql).or_insert((Vec::new(), &lack.reason)).0.push(part.key()),
            None => out.push(estimated(&[part.key()], &lack.reason)),
        }
    }
    for (sql, (parts, why)) in by_fix {
        out.push(estimated(&parts, why).sql(format!("{sql};")));
    }
    Ok(or_pass(out, CHECK, "enough for every figure, or the table is small"))
}

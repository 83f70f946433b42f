//! Measures other programs' claims with `pg_stat_statements`. A claim is a statement on the queue's table with
//! SKIP LOCKED. If the server doesn't track the statements inside a library's function, each call of that function is one.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::time::{Duration, Instant};

use tokio_postgres::types::Type;

use super::claim_estimate::Calls;
use crate::model::{ClaimRates, Trouble};
use crate::postgres::{Error, Fields, Param, Session, Used, raw_text};
use crate::queue::Queue;
use crate::queue::profile::Profile;

/// The server copies all its entries for each read, so reads are rare. The first few follow each other at once,
/// for commands that look only briefly.
const COUNT_EVERY: Duration = Duration::from_secs(10);
const QUICK_READS: u32 = 3;
/// The texts are in a file of up to several megabytes.
const SEARCH_EVERY: Duration = Duration::from_secs(60);
/// Claim success is that of the last reads, over at least the first time and at most the second.
const WINDOW: [Duration; 2] = [Duration::from_secs(20), Duration::from_secs(65)];
const NOT_INSTALLED: &str = "needs the extension pg_stat_statements";

/// Libraries also use SKIP LOCKED to prune and to schedule jobs. Only a claim sets a column with such a name.
const CLAIM_COLUMNS: [&str; 8] =
    ["attempt", "started_", "heartbeat", "locked_at", "locked_by", "locked_until", "lock_by", "read_ct"];

/// The extension's own function, wherever it's installed.
const FUNCTION: &str = "\
select format('%s.pg_stat_statements', p.pronamespace::regnamespace)
from pg_extension e
join pg_proc p on p.proname = 'pg_stat_statements' and p.pronamespace = e.extnamespace
join pg_language l on l.oid = p.prolang and l.lanname = 'c'
where e.extname = 'pg_stat_statements' limit 1";

/// $1 says whether to search the texts. Otherwise only the statements in $2 are read. $3 names of functions that claim.
const COUNTS: &str = "\
select queryid, sum(calls)::int8, sum(rows)::int8, {text}
from {function}($1)
where dbid = (select oid from pg_database where datname = current_database()) and queryid is not null
  and (queryid = any ($2) or query ~* 'skip\\s+locked' or query ilike any ($3))
group by queryid order by 2 desc limit 200";

#[derive(Debug)]
struct Statement {
    /// Its names in lower case and without quotes, such as `public.jobs`.
    words: BTreeSet<String>,
    calls: i64,
    rows: i64,
    /// Calls and rows per second. `None` after the first read, and after a reset.
    rates: Option<(f64, f64)>,
    /// What each of the last reads has added, newest first.
    gains: VecDeque<Gain>,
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
    by_id: HashMap<i64, Statement>,
    trouble: Option<Trouble>,
    searched_at: Option<Instant>,
    counted_at: Option<Instant>,
    reads: u32,
}

impl Statements {
    /// Reads the counters if it's time to.
    pub(super) async fn refresh(&mut self, session: &Session, queues: &[Queue]) {
        let searches = self.searched_at.is_none_or(|at| at.elapsed() >= SEARCH_EVERY);
        let pause = if self.reads < QUICK_READS { COUNT_EVERY / 20 } else { COUNT_EVERY };
        let is_due = !self.by_id.is_empty() && self.counted_at.is_none_or(|at| at.elapsed() >= pause);
        if searches || is_due {
            self.trouble = self.read(session, searches, queues).await.err().map(|e| e.trouble());
        }
    }

    async fn read(&mut self, session: &Session, searches: bool, queues: &[Queue]) -> Result<(), Error> {
        let mut before = std::mem::take(&mut self.by_id);
        if searches {
            self.searched_at = Some(Instant::now());
            self.function = find_function(session).await?;
        }
        let sql =
            COUNTS.replace("{text}", &raw_text("min(query)", 8000)).replace("{function}", &self.function);
        let ids: Vec<i64> = before.keys().copied().collect();
        let functions: BTreeSet<&str> = queues.iter().filter_map(Queue::claim_function).collect();
        let functions: Vec<String> = functions.iter().map(|name| format!("%{name}%")).collect();
        let params: [Param<'_>; 3] =
            [(&searches, Type::BOOL), (&ids, Type::INT8_ARRAY), (&functions, Type::TEXT_ARRAY)];
        let rows = session.query(&sql, &params).await?;
        let read_before = self.counted_at.replace(Instant::now());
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
                gains.retain(|gain| gain.since.elapsed() < WINDOW[1]);
                gains.push_front(Gain { since, calls: calls - known.calls, rows: rows - known.rows });
            }
            let words = match known {
                Some(known) => known.words,
                None => words(&row.text(3)?.unwrap_or_default()),
            };
            self.by_id.insert(id, Statement { words, calls, rows, rates, gains });
        }
        Ok(())
    }

    /// The statements that claim from this queue, and whether their rows are jobs. A function may return an empty row.
    fn claims_of(&self, queue: &Queue) -> Result<(Vec<&Statement>, bool), Trouble> {
        let unknown = |why: &str| Err(Trouble::NotApplicable(why.to_owned()));
        match &self.trouble {
            Some(Trouble::NotApplicable(why)) => return unknown(why),
            Some(trouble) => return unknown(&format!("can't read pg_stat_statements: {trouble}")),
            None if self.searched_at.is_none() => return Err(Trouble::NotYet),
            None => {}
        }
        let mut claims: Vec<_> =
            self.by_id.values().filter(|s| is_claim(&s.words, queue.profile())).collect();
        // The text of a function's definition has its claim, too, but is never called.
        claims.retain(|statement| !statement.words.contains("create"));
        let has_rows = !claims.is_empty();
        if let Some(function) = queue.claim_function().filter(|_| !has_rows) {
            claims.extend(self.by_id.values().filter(|s| calls_function(&s.words, function)));
        }
        if claims.is_empty() {
            return unknown("pg_stat_statements shows this role no claim with SKIP LOCKED");
        }
        if claims.iter().all(|statement| statement.rates.is_none()) {
            return unknown("needs a second sample");
        }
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

    /// The claims of the shortest window that has any.
    pub(super) fn recent_calls(&self, queue: &Queue) -> Result<Calls, Trouble> {
        let (claims, has_rows) = self.claims_of(queue)?;
        let read_at = self.counted_at.ok_or(Trouble::NotYet)?;
        let mut gains: Vec<Gain> =
            claims.iter().flat_map(|statement| statement.gains.iter().copied()).collect();
        gains.sort_by_key(|gain| std::cmp::Reverse(gain.since));
        let (mut calls, mut rows, mut length) = (0, 0, Duration::ZERO);
        for of_read in gains.chunk_by(|a, b| a.since == b.since) {
            calls += of_read.iter().map(|gain| gain.calls).sum::<i64>();
            rows += of_read.iter().map(|gain| gain.rows).sum::<i64>();
            length = read_at.saturating_duration_since(of_read[0].since);
            if calls > 0 && length >= WINDOW[0] {
                break;
            }
        }
        Ok(Calls {
            calls: calls as f64,
            jobs: has_rows.then_some(rows as f64),
            seconds: length.as_secs_f64(),
            ended_s: read_at.elapsed().as_secs_f64(),
        })
    }
}

fn calls_function(words: &BTreeSet<String>, function: &str) -> bool {
    let is_it = |word: &String| word.rsplit('.').next().is_some_and(|name| name.starts_with(function));
    words.iter().any(is_it) && words.contains("select") && !words.contains("create")
}

async fn find_function(session: &Session) -> Result<String, Error> {
    let rows = session.query(FUNCTION, &[]).await?;
    let name: String = rows.first().ok_or(Error::NotApplicable(NOT_INSTALLED.to_owned()))?.field(0)?;
    // The owner of the schema could replace the function.
    if !session.untrusted_owners(Used::Function(&format!("{name}(boolean)"))).await?.is_empty() {
        let why = "another role could replace pg_stat_statements; connect as a role that can only monitor";
        return Err(Error::NotApplicable(why.to_owned()));
    }
    Ok(name)
}

fn words(statement: &str) -> BTreeSet<String> {
    let plain = statement.to_lowercase().replace('"', "");
    plain.split(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '.')).map(str::to_owned).collect()
}

fn is_claim(words: &BTreeSet<String>, profile: &Profile) -> bool {
    let table = profile.table.to_lowercase();
    let names = [format!("{}.{table}", profile.schema.to_lowercase()), table];
    if profile.is_of_application() {
        return names.iter().any(|name| words.contains(name));
    }
    // A library may claim from the table's default partition.
    let is_table = |word: &String| {
        let mut rests = names.iter().filter_map(|name| word.strip_prefix(name.as_str()));
        rests.any(|rest| rest.is_empty() || rest == "_common")
    };
    let is_claim_column = |word: &String| CLAIM_COLUMNS.iter().any(|column| word.contains(column));
    words.iter().any(is_table) && words.iter().any(is_claim_column) && !words.contains("delete")
}

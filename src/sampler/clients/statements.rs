//! Measures other programs' claims with `pg_stat_statements`. A claim is a statement on the queue's table with
//! SKIP LOCKED. Claims inside a function show only if the server tracks nested statements.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use tokio_postgres::types::Type;

use crate::model::{ClaimRates, Trouble};
use crate::postgres::{Error, Fields, Session, Used, raw_text};
use crate::queue::profile::Profile;

/// The server copies all its entries for each read, so reads are rare. The first few follow each other at once,
/// for commands that look only briefly.
const COUNT_EVERY: Duration = Duration::from_secs(10);
const QUICK_READS: u32 = 3;
/// The texts are in a file of up to several megabytes.
const SEARCH_EVERY: Duration = Duration::from_secs(60);
const NOT_INSTALLED: &str = "needs the extension pg_stat_statements";

/// Libraries also use SKIP LOCKED to prune and to schedule jobs. Only a claim sets a column with such a name.
const CLAIM_COLUMNS: [&str; 6] = ["attempt", "started_", "heartbeat", "locked_", "lock_by", "read_ct"];

/// The extension's own function, wherever it's installed.
const FUNCTION: &str = "\
select format('%s.pg_stat_statements', p.pronamespace::regnamespace)
from pg_extension e
join pg_proc p on p.proname = 'pg_stat_statements' and p.pronamespace = e.extnamespace
join pg_language l on l.oid = p.prolang and l.lanname = 'c'
where e.extname = 'pg_stat_statements' limit 1";

/// $1 says whether to search the texts. Otherwise only the statements in $2 are read.
const COUNTS: &str = "\
select queryid, sum(calls)::int8, sum(rows)::int8, {text}
from {function}($1)
where dbid = (select oid from pg_database where datname = current_database()) and queryid is not null
  and (queryid = any ($2) or query ~* 'skip\\s+locked')
group by queryid order by 2 desc limit 200";

#[derive(Debug)]
struct Statement {
    /// Its names in lower case and without quotes, such as `public.jobs`.
    words: BTreeSet<String>,
    calls: i64,
    rows: i64,
    /// Calls and rows per second. `None` after the first read, and after a reset.
    rates: Option<(f64, f64)>,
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
    pub(super) async fn refresh(&mut self, session: &Session) {
        let searches = self.searched_at.is_none_or(|at| at.elapsed() >= SEARCH_EVERY);
        let pause = if self.reads < QUICK_READS { COUNT_EVERY / 20 } else { COUNT_EVERY };
        let is_due = !self.by_id.is_empty() && self.counted_at.is_none_or(|at| at.elapsed() >= pause);
        if searches || is_due {
            self.trouble = self.read(session, searches).await.err().map(|e| e.trouble());
        }
    }

    async fn read(&mut self, session: &Session, searches: bool) -> Result<(), Error> {
        let mut before = std::mem::take(&mut self.by_id);
        if searches {
            self.searched_at = Some(Instant::now());
            self.function = find_function(session).await?;
        }
        let sql =
            COUNTS.replace("{text}", &raw_text("min(query)", 8000)).replace("{function}", &self.function);
        let ids: Vec<i64> = before.keys().copied().collect();
        let rows = session.query(&sql, &[(&searches, Type::BOOL), (&ids, Type::INT8_ARRAY)]).await?;
        let seconds = self.counted_at.replace(Instant::now()).map(|at| at.elapsed().as_secs_f64());
        self.reads = self.reads.saturating_add(1);
        for row in rows {
            let (id, calls, rows): (i64, i64, i64) = (row.field(0)?, row.field(1)?, row.field(2)?);
            let known = before.remove(&id);
            let grown = known.as_ref().filter(|known| known.calls <= calls && known.rows <= rows);
            let rates = grown.zip(seconds).map(|(known, seconds)| {
                ((calls - known.calls) as f64 / seconds, (rows - known.rows) as f64 / seconds)
            });
            let words = match known {
                Some(known) => known.words,
                None => words(&row.text(3)?.unwrap_or_default()),
            };
            self.by_id.insert(id, Statement { words, calls, rows, rates });
        }
        Ok(())
    }

    pub(super) fn rates_of(&self, profile: &Profile) -> Result<ClaimRates, Trouble> {
        let unknown = |why: &str| Err(Trouble::NotApplicable(why.to_owned()));
        match &self.trouble {
            Some(Trouble::NotApplicable(why)) => return unknown(why),
            Some(trouble) => return unknown(&format!("can't read pg_stat_statements: {trouble}")),
            None if self.searched_at.is_none() => return Err(Trouble::NotYet),
            None => {}
        }
        let claims: Vec<_> = self.by_id.values().filter(|s| is_claim(&s.words, profile)).collect();
        if claims.is_empty() {
            return unknown("pg_stat_statements shows this role no claim with SKIP LOCKED");
        }
        let rates = claims.iter().filter_map(|statement| statement.rates);
        let Some((calls, rows)) = rates.reduce(|a, b| (a.0 + b.0, a.1 + b.1)) else {
            return unknown("needs a second sample");
        };
        Ok(ClaimRates { per_second: calls, jobs_per_claim: (calls > 0.0).then(|| rows / calls) })
    }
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

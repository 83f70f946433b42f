//! Reads the latest times of a table, at a cost that doesn't grow with the table.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::join;
use tokio_postgres::types::Type;

use super::evidence::{Evidence, SEVERAL};
use crate::postgres::{Error, Fields, Param, Session};
use crate::queue::plans::{AS_MONITOR, Affordable, flaw, relations, sizes};
use crate::queue::profile::{Column, Kind, Library, Shape};
use crate::text::quote_literal;

/// Rows with the highest keys.
const NEWEST_ROWS: u32 = 200;
/// Pages at the end of a table whose key doesn't count up.
const LAST_PAGES: u32 = 64;
/// The most rows to read where nothing puts them in order.
const UNORDERED_ROWS: u32 = 5_000;

/// $1 names of zones.
const PRESENT: &str = "\
select current_database()::text, date_part('epoch', now()),
       array(select round(date_part('epoch', now() at time zone z.name) - date_part('epoch', now()))::int4
             from unnest($1::text[]) with ordinality z(name, place) order by z.place)";

/// The evidence for each table. It takes several looks to see rows arrive. They outlast a session, and the samplers and
/// the actions, which each open the queue, must agree on the result.
static SEEN: Mutex<BTreeMap<Source, Evidence>> = Mutex::new(BTreeMap::new());

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Source {
    server: String,
    database: String,
    rows: String,
}

/// Statements that each return a few times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Probe {
    rows: String,
    waiting: Option<String>,
    heartbeats: Option<String>,
    open: Option<String>,
}

impl Probe {
    /// `time` is an expression over the row `t`.
    pub(super) fn new(shape: &Shape, time: &str) -> Self {
        let rows = latest(time, &format!("({}) t", newest_rows(shape)));
        Self { rows, waiting: None, heartbeats: None, open: None }
    }

    /// Looks for open jobs among the newest rows. Each of the conditions in `finished` selects jobs that aren't open.
    pub(super) fn add_open_jobs(&mut self, shape: &Shape, created: &str, finished: &[String]) {
        // A time that's days ahead says nothing about zones, and mustn't hide those that do.
        let mut is_open = format!("{created} < (now() at time zone 'UTC') + interval '29 hours'");
        for condition in finished {
            is_open += &format!(" and ({condition}) is not true");
        }
        self.open = Some(latest(created, &format!("({}) t where {is_open}", newest_rows(shape))));
    }

    /// Unless the key counts up, new rows may be in any page that had room. So the first waiting jobs count, too, as far as
    /// they can be found at a bounded cost. Each of the `conditions` selects some of them.
    pub(super) async fn add_waiting(
        &mut self,
        session: &Session,
        shape: &Shape,
        time: &str,
        conditions: &[String],
    ) -> Result<(), Error> {
        if key_of(shape).is_some_and(|key| key.kind == Kind::Integer) || conditions.is_empty() {
            return Ok(());
        }
        let relation = shape.relation();
        let select =
            |condition| format!("(select * from {relation} t where {condition} limit {NEWEST_ROWS})");
        let parts: Vec<String> = conditions.iter().map(select).collect();
        let rows = parts.join("\nunion all ");
        match is_affordable(session, &rows).await {
            Ok(true) => self.waiting = Some(latest(time, &format!("({rows}) t"))),
            Err(e) if e.is_session_lost() => return Err(e),
            _ => {}
        }
        Ok(())
    }

    /// `workers` is the profile's `workers.select`.
    pub(super) fn add_heartbeats(&mut self, workers: &str) {
        let rows = format!("(select * from ({workers}) w(a, b, c, d, seen) limit {NEWEST_ROWS}) w");
        self.heartbeats = Some(latest("w.seen", &rows));
    }

    /// Takes one more look, and returns the evidence of all looks. A table that's locked or slow adds nothing.
    pub(super) async fn look(&self, session: &Session, zones: &[String]) -> Result<Evidence, Error> {
        let params: [Param<'_>; 1] = [(&zones, Type::TEXT_ARRAY)];
        let (present, rows, waiting, heartbeats, open) = join!(
            session.query_catalog_one(PRESENT, &params),
            read_times(session, Some(&self.rows)),
            read_times(session, self.waiting.as_deref()),
            read_times(session, self.heartbeats.as_deref()),
            read_times(session, self.open.as_deref())
        );
        let (present, mut times, mut open) = (present?, rows?, open?);
        let mut waiting = waiting?.unwrap_or_default();
        if let Some(open) = &mut open {
            open.extend(&waiting);
        }
        if let Some(times) = &mut times {
            // A row may be among both, and must not count twice.
            waiting.retain(|time| !times.contains(time));
            times.extend(waiting);
            times.extend(heartbeats?.unwrap_or_default());
            times.sort_by(|a, b| b.total_cmp(a));
            times.truncate(SEVERAL);
        }
        let source = Source {
            server: session.place().to_owned(),
            database: present.field(0)?,
            rows: self.rows.clone(),
        };
        let mut seen = SEEN.lock();
        let evidence = seen.entry(source).or_default();
        evidence.add(present.field(1)?, present.field(2)?, times);
        if let Some(open) = open {
            evidence.of_open_jobs = open;
        }
        Ok(evidence.clone())
    }
}

async fn read_times(session: &Session, sql: Option<&str>) -> Result<Option<Vec<f64>>, Error> {
    let Some(sql) = sql else { return Ok(None) };
    match session.query(sql, &[]).await {
        Ok(rows) => Ok(Some(rows.iter().map(|row| row.field(0)).collect::<Result<_, _>>()?)),
        Err(e) if e.is_session_lost() => Err(e),
        Err(_) => Ok(None),
    }
}

fn latest(time: &str, rows: &str) -> String {
    format!(
        "select date_part('epoch', m.at) from (select {time} as at from {rows}) m\n\
         where isfinite(m.at) order by 1 desc limit {SEVERAL}"
    )
}

async fn is_affordable(session: &Session, sql: &str) -> Result<bool, Error> {
    let plan = session.explain(AS_MONITOR, sql, &[]).await?;
    let plan = &plan[0]["Plan"];
    let sizes = sizes(session, &relations(plan)).await?;
    Ok(flaw(plan, &sizes, Affordable::every_second(&Library::default())).is_none())
}

fn key_of(shape: &Shape) -> Option<&Column> {
    shape.column(shape.key.first()?)
}

fn newest_rows(shape: &Shape) -> String {
    let relation = shape.relation();
    match key_of(shape) {
        Some(key) if key.kind == Kind::Integer => {
            format!("select * from {relation} t order by {} desc limit {NEWEST_ROWS}", key.sql())
        }
        Some(_) => format!(
            "select * from {relation} t where t.ctid >= (select format('(%s,0)', greatest(0,\n  \
             pg_relation_size({}::regclass) / current_setting('block_size')::int8 - {LAST_PAGES}))::tid)\n\
             limit {UNORDERED_ROWS}",
            quote_literal(&relation)
        ),
        // It may be a view, which has no pages.
        None => format!("select * from {relation} limit {UNORDERED_ROWS}"),
    }
}

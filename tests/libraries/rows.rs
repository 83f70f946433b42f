//! Reads every row of a database, and finds the differences between two copies of it.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::{Map, Value};
use tokio_postgres::Client;

/// Name, qualified name and timestamp columns of each table.
const TABLES: &str = "\
select c.relname::text, c.oid::regclass::text,
       array(select a.attname::text from pg_attribute a
             where a.attrelid = c.oid and a.atttypid in ('timestamptz'::regtype, 'timestamp'::regtype))
from pg_class c join pg_namespace n on n.oid = c.relnamespace
where c.relkind in ('r', 'p') and not c.relispartition
  and n.nspname not in ('pg_catalog', 'information_schema')";

/// How the rows of a table belong to jobs. `job` and `order` are SQL over the row `t`.
#[derive(Deserialize)]
pub struct Owner {
    job: String,
    /// The order of a job's rows.
    order: String,
    /// Columns that hold a time as seconds since 1970.
    #[serde(default)]
    epochs: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    table: String,
    /// Empty for rows that belong to no job.
    job: String,
}

struct Row {
    columns: Map<String, Value>,
    /// The timestamps among the columns, in seconds since 1970.
    times: BTreeMap<String, Option<f64>>,
}

pub struct Rows(BTreeMap<Place, Vec<Row>>);

/// The period in which both copies were changed, in seconds since 1970.
#[derive(Clone, Copy)]
pub struct Period {
    pub began: f64,
    pub ended: f64,
}

impl Period {
    /// Whether two times can come from the same rule. Times from before the period must be equal.
    fn explains(self, a: f64, b: f64) -> bool {
        let has_whole_seconds = a.fract() == 0.0 && b.fract() == 0.0;
        let began = if has_whole_seconds { self.began.floor() } else { self.began };
        a.min(b) >= began && (a - b).abs() <= self.ended - began
    }
}

pub struct Difference {
    pub job: String,
    /// `TABLE.COLUMN`, or `TABLE.rows` for the number of rows.
    pub what: String,
    pub library: Value,
    pub pgwake: Value,
}

impl Rows {
    pub async fn read(client: &Client, owners: &BTreeMap<String, Owner>) -> Result<Self, String> {
        let mut all = BTreeMap::<Place, Vec<Row>>::new();
        for table in client.query(TABLES, &[]).await.map_err(|e| format!("{e:?}"))? {
            let (name, relation, times): (String, &str, Vec<&str>) =
                (table.get(0), table.get(1), table.get(2));
            let (job, order) = match owners.get(&name) {
                Some(owner) => (owner.job.as_str(), owner.order.as_str()),
                None => ("''", "to_jsonb(t) -> 'id', t::text"),
            };
            let epochs = owners.get(&name).into_iter().flat_map(|owner| &owner.epochs);
            let times: Vec<String> = times
                .iter()
                .map(|c| format!("'{c}', case when isfinite(t.{c}) then date_part('epoch', t.{c}) end"))
                .chain(epochs.map(|c| format!("'{c}', t.{c}")))
                .collect();
            let sql = format!(
                "select ({job})::text, to_jsonb(t)::text, jsonb_build_object({})::text \
                 from {relation} t order by {order}",
                times.join(", ")
            );
            for row in client.query(&sql, &[]).await.map_err(|e| format!("{sql}: {e:?}"))? {
                let columns = serde_json::from_str(row.get(1)).map_err(|e| e.to_string())?;
                let times = serde_json::from_str(row.get(2)).map_err(|e| e.to_string())?;
                let place = Place { table: name.clone(), job: row.get(0) };
                all.entry(place).or_default().push(Row { columns, times });
            }
        }
        Ok(Self(all))
    }

    fn at(&self, place: &Place) -> &[Row] {
        self.0.get(place).map_or(&[], Vec::as_slice)
    }
}

pub fn differences(library: &Rows, pgwake: &Rows, period: Period) -> Vec<Difference> {
    let places: BTreeSet<&Place> = library.0.keys().chain(pgwake.0.keys()).collect();
    let mut found = Vec::new();
    for place in places {
        let mut differs = |what: &str, library: Value, pgwake: Value| {
            let what = format!("{}.{what}", place.table);
            found.push(Difference { job: place.job.clone(), what, library, pgwake });
        };
        let (theirs, ours) = (library.at(place), pgwake.at(place));
        if theirs.len() != ours.len() {
            differs("rows", theirs.len().into(), ours.len().into());
            continue;
        }
        for (theirs, ours) in theirs.iter().zip(ours) {
            for (column, value) in &theirs.columns {
                let time = |row: &Row| row.times.get(column).copied().flatten();
                let is_close = time(theirs).zip(time(ours)).is_some_and(|(a, b)| period.explains(a, b));
                let seconds = |row: &Row| Some(row.columns[column].as_f64()? / 1000.0);
                let is_close_in_ms =
                    seconds(theirs).zip(seconds(ours)).is_some_and(|(a, b)| period.explains(a, b));
                if *value != ours.columns[column] && !is_close && !is_close_in_ms {
                    differs(column, value.clone(), ours.columns[column].clone());
                }
            }
        }
    }
    found
}

//! Finds nodes in EXPLAIN plans that read or sort too many rows.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tokio_postgres::types::Type;

use crate::postgres::{Error, Fields, Session};
use crate::queue::profile::Library;
use crate::text::{clean, count};

/// Planner settings of the monitor's session.
pub(in crate::queue) const AS_MONITOR: &[(&str, &str)] =
    &[("enable_seqscan", "off"), ("enable_bitmapscan", "off")];

/// What a statement may cost.
#[derive(Clone, Copy, Debug)]
pub(in crate::queue) struct Affordable {
    /// Up to this many rows, reading a whole table is fine.
    rows: f64,
    /// An index scan reads too much if it costs more than this plus [`ROW_COST`] for each returned row.
    lookup_cost: f64,
}

impl Affordable {
    /// For a statement of every pass.
    pub(in crate::queue) fn every_second(library: &Library) -> Self {
        Self { rows: library.scan_up_to.map_or(20_000.0, f64::from), lookup_cost: 1_500.0 }
    }

    /// For a statement that rests for longer, the longer it takes.
    pub(in crate::queue) fn now_and_then(library: &Library) -> Self {
        Self { rows: library.scan_up_to.map_or(300_000.0, f64::from), lookup_cost: 5_000.0 }
    }
}

/// random_page_cost is 4, and a row needs two reads.
const ROW_COST: f64 = 10.0;

pub(in crate::queue) fn walk(node: &Value, visit: &mut impl FnMut(&Value)) {
    if !node.is_object() {
        return;
    }
    visit(node);
    for below in node["Plans"].as_array().into_iter().flatten() {
        walk(below, visit);
    }
}

/// The indexes of a plan that have only some of their table's rows.
pub(in crate::queue) async fn partial_indexes(
    session: &Session,
    plan: &Value,
) -> Result<Vec<String>, Error> {
    let names = Vec::from_iter(relations(plan));
    let sql = "select relname::text from pg_class c join pg_index i on i.indexrelid = c.oid
               where relname = any ($1) and indpred is not null";
    session
        .query_catalog(sql, &[(&names, Type::TEXT_ARRAY)])
        .await?
        .iter()
        .map(|row| row.field(0))
        .collect()
}

/// Whether a node may pass over all rows of its table. An index bounds them only if it's `partial`, or by a condition
/// that `narrows`.
pub(in crate::queue) fn is_unbounded(
    node: &Value,
    partial: &[String],
    narrows: impl Fn(&str) -> bool,
) -> bool {
    let Some(index) = node["Index Name"].as_str() else { return node["Node Type"] == "Seq Scan" };
    node["Filter"].is_string()
        && !partial.iter().any(|name| name == index)
        && !node["Index Cond"].as_str().is_some_and(narrows)
}

/// Whether a plan finds its rows in this table without an index that bounds them.
pub(in crate::queue) fn scans(plan: &Value, table: &str, partial: &[String]) -> bool {
    let mut found = false;
    walk(plan, &mut |node| {
        found |= node["Relation Name"] == table && is_unbounded(node, partial, |_| true)
    });
    found
}

pub(in crate::queue) fn relations(plan: &Value) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    walk(plan, &mut |node| {
        let here = ["Relation Name", "Index Name"].iter().filter_map(|key| node[*key].as_str());
        names.extend(here.map(str::to_owned));
    });
    names
}

/// Estimated rows of tables and indexes. If several have the same name, the largest counts.
pub(in crate::queue) async fn sizes(
    session: &Session,
    names: &BTreeSet<String>,
) -> Result<BTreeMap<String, f64>, Error> {
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let sql =
        "select relname::text, max(reltuples)::float8 from pg_class where relname = any ($1) group by 1";
    let rows = session.query_catalog(sql, &[(&names, Type::TEXT_ARRAY)]).await?;
    rows.iter().map(|r| Ok((r.field(0)?, r.field(1)?))).collect()
}

/// Says why a plan is too expensive: it reads a large table or sorts many rows.
pub(in crate::queue) fn flaw(
    plan: &Value,
    sizes: &BTreeMap<String, f64>,
    most: Affordable,
) -> Option<String> {
    let small = most.rows;
    let mut found = None;
    walk(plan, &mut |node| {
        if found.is_some() {
            return;
        }
        let kind = node["Node Type"].as_str().unwrap_or_default();
        let name = node["Relation Name"].as_str().unwrap_or_default();
        // A partial index may be much smaller than its table.
        let at = node["Index Name"].as_str().filter(|i| sizes.contains_key(*i)).unwrap_or(name);
        let rows = sizes.get(at).copied().unwrap_or(0.0);
        let large = rows > small;
        let filters = node["Filter"].is_string();
        let narrows = node["Index Cond"].is_string();
        // In a table of middling size, the planner may prefer a whole index to the fitting one, because it's cheap.
        let is_cheap = node["Total Cost"].as_f64().is_some_and(|cost| cost <= most.lookup_cost);
        let table = || format!("{} (~{} rows)", clean(name), count(rows.max(0.0) as u64));
        if kind == "Seq Scan" && large {
            found = Some(format!("it would read the whole of {}", table()));
        } else if kind.starts_with("Bitmap Heap") && large {
            found = Some(format!("it would collect too many rows of {}", table()));
        } else if kind.starts_with("Index")
            && large
            && ((filters && !narrows && !is_cheap) || is_expensive(node, most))
        {
            found = Some(format!("it would scan a whole index of {}", table()));
        } else if kind.ends_with("Sort") {
            let input = node["Plans"][0]["Plan Rows"].as_f64().unwrap_or(0.0);
            if input > small {
                found = Some(format!("it would sort ~{} rows", count(input as u64)));
            }
        }
    });
    found
}

/// Whether a node costs far too much for the rows it returns. Either the condition isn't on the index's first column
/// and is checked entry by entry, or a filter drops most of what the index returned.
fn is_expensive(node: &Value, most: Affordable) -> bool {
    let (Some(cost), Some(rows)) = (node["Total Cost"].as_f64(), node["Plan Rows"].as_f64()) else {
        return false;
    };
    cost > most.lookup_cost + ROW_COST * rows
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_index_bounds_the_rows_only_by_its_own_condition_or_the_statements() {
        let partial = ["waiting".to_owned()];
        for (mut node, reads_all) in [
            (json!({"Node Type": "Seq Scan"}), true),
            (json!({"Index Name": "key", "Filter": "x"}), true),
            (json!({"Index Name": "key"}), false),
            (json!({"Index Name": "key", "Filter": "x", "Index Cond": "y"}), false),
            (json!({"Index Name": "waiting", "Filter": "x"}), false),
        ] {
            node["Relation Name"] = json!("jobs");
            assert_eq!(scans(&node, "jobs", &partial), reads_all, "{node}");
        }
    }

    #[test]
    fn plans_that_read_or_sort_too_much_have_a_flaw() {
        let sizes = [("jobs".to_owned(), 1e6), ("few".to_owned(), 10.0)].into();
        let sort = |rows: f64| json!([{"Node Type": "Index Scan", "Index Cond": "x", "Plan Rows": rows}]);
        for (kind, fields, expected) in [
            ("Seq Scan", json!({"Filter": "x"}), Some("whole of jobs (~1.0M rows)")),
            ("Seq Scan", json!({"Relation Name": "few"}), None),
            ("Index Scan", json!({"Filter": "(state = 'failed')"}), Some("whole index of jobs")),
            // a partial index whose rows all match
            ("Index Scan", json!({}), None),
            ("Index Scan", json!({"Filter": "x", "Index Cond": "y"}), None),
            // the condition isn't on the first column of the index
            (
                "Index Scan",
                json!({"Index Cond": "x", "Total Cost": 28e3, "Plan Rows": 40.0}),
                Some("whole index"),
            ),
            ("Index Scan", json!({"Index Cond": "x", "Total Cost": 28e3, "Plan Rows": 20e3}), None),
            ("Index Scan", json!({"Index Cond": "x", "Total Cost": 900.0, "Plan Rows": 1.0}), None),
            ("Sort", json!({"Plans": sort(500e3)}), Some("sort ~500,000 rows")),
            ("Sort", json!({"Plans": sort(500.0)}), None),
        ] {
            let mut node = json!({"Node Type": kind, "Relation Name": "jobs"});
            node.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
            let most = Affordable::every_second(&Library::default());
            let found = flaw(&json!({"Node Type": "Limit", "Plans": [node]}), &sizes, most);
            let is_expected = expected.map_or(found.is_none(), |e| found.iter().any(|f| f.contains(e)));
            assert!(is_expected, "{kind} {fields}: {found:?}");
        }
    }
}

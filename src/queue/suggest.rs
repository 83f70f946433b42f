//! Suggests a profile for a table of your own, from its columns, its primary key and the values of its state column.
//!
//! Columns are recognized by name, because most such tables use the same few words. Missing ones are listed, and guesses
//! are marked for you to check.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Fields, Session, Used};
use crate::text::{clean, qualified, quote_ident};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableShape {
    pub schema: String,
    pub table: String,
    /// Names in order, and whether they may be null.
    pub columns: Vec<(String, bool)>,
    /// The primary key, if it's a single column.
    pub key: Option<String>,
    /// Known values of columns that have only a few, from an enum, a CHECK or the statistics.
    pub values: Vec<(String, Vec<String>)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion {
    pub toml: String,
    /// Parts that you have to fill in first. If empty, the profile can be checked as it is.
    pub missing: Vec<String>,
}

const VALUES: i64 = 20;

/// $1 the table's name in SQL syntax. `public` is tried explicitly, because it isn't on the session's search_path.
const TABLE: &str = "\
select c.oid::int8, n.nspname::text, c.relname::text,
       (select a.attname::text from pg_index i join pg_attribute a on a.attrelid = i.indrelid and a.attnum = i.indkey[0]
        where i.indrelid = c.oid and i.indisprimary and i.indnkeyatts = 1)
from pg_class c join pg_namespace n on n.oid = c.relnamespace
where c.oid = coalesce(to_regclass($1), case when strpos($1, '.') = 0 then to_regclass('public.' || $1) end) and c.relkind in ('r', 'p', 'f', 'v')";

/// Known values are an enum's labels, the literals in a single-column CHECK, or the most common values in `pg_stats`.
const COLUMNS: &str = "\
select a.attname::text, not a.attnotnull,
       case when t.typtype = 'e' then array(select e.enumlabel::text from pg_enum e where e.enumtypid = t.oid order by e.enumsortorder limit $2)
            else coalesce(
              (select array_agg(distinct m.found[1]) from pg_constraint k,
                      regexp_matches(pg_get_constraintdef(k.oid), '''((?:[^'']|'''')*)''', 'g') m(found)
               where k.conrelid = a.attrelid and k.contype = 'c' and k.conkey = array[a.attnum]),
              (select (s.most_common_vals::text::text[])[1:$2] from pg_stats s
               where s.schemaname = n.nspname and s.tablename = c.relname and s.attname = a.attname and s.n_distinct between 1 and $2),
              '{}')
       end
from pg_attribute a join pg_class c on c.oid = a.attrelid join pg_namespace n on n.oid = c.relnamespace
join pg_type t on t.oid = a.atttypid
where a.attrelid = $1::int8::oid and a.attnum > 0 and not a.attisdropped
order by a.attnum";

/// Reads the columns of a table from the catalog. The name is written as in SQL. `None`: there's no such table.
pub async fn read_table_shape(session: &Session, name: &str) -> Result<Option<TableShape>, Error> {
    let rows = session.query(TABLE, &[(&name, Type::TEXT)]).await?;
    let Some(row) = rows.first() else { return Ok(None) };
    let oid: i64 = row.field(0)?;
    let mut shape = TableShape {
        schema: row.field(1)?,
        table: row.field(2)?,
        key: row.field(3)?,
        ..TableShape::default()
    };
    for row in session.query(COLUMNS, &[(&oid, Type::INT8), (&VALUES, Type::INT8)]).await? {
        let name: String = row.field(0)?;
        shape.columns.push((name.clone(), row.field(1)?));
        let values: Vec<String> = row.field(2)?;
        if !values.is_empty() {
            shape.values.push((name, values));
        }
    }
    let status =
        shape.find_column(STATUS).filter(|s| !shape.values.iter().any(|(c, _)| c == s)).map(str::to_owned);
    if let Some(status) = status {
        // Sample the rows and read the column default: a small table has no statistics yet, and a new one has no rows.
        let relation = qualified(&shape.schema, &shape.table);
        session.ensure_trusted(Used::Read(&relation)).await?;
        let column = quote_ident(&status);
        let sql = format!(
            "select left({column}::text, 200) from (select {column} from {relation} limit 1000) s
             union select (regexp_match(pg_get_expr(d.adbin, d.adrelid), '^''(\\w+)'''))[1] from pg_attrdef d
             join pg_attribute a on a.attrelid = d.adrelid and a.attnum = d.adnum
             where d.adrelid = $1::int8::oid and a.attname = $2 limit {VALUES}"
        );
        let rows = session.query(&sql, &[(&oid, Type::INT8), (&status, Type::TEXT)]).await?;
        let values = rows.iter().filter_map(|row| row.text(0).transpose()).collect::<Result<_, _>>()?;
        shape.values.push((status, add_usual_states(values)));
    }
    Ok(Some(shape))
}

/// If all known states belong to one common naming scheme, adds the rest, which a new table may not contain yet.
fn add_usual_states(known: Vec<String>) -> Vec<String> {
    const USUAL: [&str; 2] = ["ready running done failed", "pending processing sent failed"];
    let sets = USUAL.iter().flat_map(|words| [(*words).to_owned(), words.to_uppercase()]);
    let mut sets = sets.map(|words| words.split(' ').map(str::to_owned).collect::<Vec<_>>());
    let usual = sets.find(|set| !known.is_empty() && known.iter().all(|state| set.contains(state)));
    usual.unwrap_or(known)
}

const STATUS: &str = "status state job_status job_state";
const RUN_AT: &str = "run_at scheduled_at scheduled_for execute_after available_at next_attempt_at visible_at start_after \
                      not_before due_at process_at";
const CREATED: &str = "created_at inserted_at enqueued_at created created_on";
const READY: &str = "ready pending queued available todo new waiting created open";
const RUNNING: &str = "running processing in_progress active executing doing claimed locked picked started";
const DONE: &str = "done completed complete succeeded success finished sent processed published";
const FAILED: &str = "failed dead error errored discarded gave_up cancelled canceled";
const CANCELLED: &str = "cancelled canceled aborted revoked";

/// Optional keys of `[columns]`, with common names for such columns.
const OPTIONAL: &[(&str, &str)] = &[
    ("job_type", "job_type type kind topic task task_name job_class event_type queue name"),
    ("payload", "payload data args body message params input"),
    ("key", "key message_key dedupe_key"),
    ("idempotency_key", "idempotency_key"),
    ("attempts", "attempts attempt retries retry_count tries attempt_count"),
    ("max_attempts", "max_attempts max_retries retry_limit max_tries"),
    ("lease_token", "lease_token claim_token lock_token claim_id token"),
    ("last_error", "last_error error error_message failure_reason"),
    ("started_at", "started_at"),
    ("finished_at", "finished_at completed_at ended_at processed_at done_at"),
    ("done_at", "sent_at published_at delivered_at"),
];
const HOLDER: &str = "locked_by claimed_by taken_by worker_id worker owner lease_owner leased_by lock_by";
const UNTIL: &str =
    "locked_until lease_until lease_expires_at claim_expires_at lock_expires_at leased_until expires_at";

impl TableShape {
    fn find_column(&self, names: &str) -> Option<&str> {
        names.split(' ').find_map(|n| {
            // lockedBy is the same word as locked_by
            let found = self
                .columns
                .iter()
                .find(|(c, _)| c.replace('_', "").eq_ignore_ascii_case(&n.replace('_', "")));
            found.map(|(c, _)| c.as_str())
        })
    }

    pub fn suggest(&self) -> Suggestion {
        let mut missing = Vec::new();
        let mut columns: Vec<(&str, &str)> = Vec::new();
        match self.key.as_deref().or_else(|| self.find_column("id")) {
            Some(id) => columns.push(("id", id)),
            None => missing.push("a primary key of one column (columns.id)".to_owned()),
        }
        let status = self.find_column(STATUS);
        match status {
            Some(status) => columns.push(("status", status)),
            None => missing.push("a column for the state (columns.status)".to_owned()),
        }
        let (run_at, created) = (self.find_column(RUN_AT), self.find_column(CREATED));
        match run_at.or(created) {
            Some(at) => columns.push(("run_at", at)),
            None => {
                missing.push("a column for the time at which a job may start (columns.run_at)".to_owned())
            }
        }
        if let Some(created) = created {
            if self.columns.iter().any(|(c, nullable)| Some(c.as_str()) == run_at && *nullable) {
                columns.push(("run_at_unset", created));
            }
            columns.push(("created_at", created));
        }
        for (key, names) in OPTIONAL {
            let found = self.find_column(names).filter(|found| !columns.iter().any(|(_, c)| c == found));
            columns.extend(found.map(|found| (*key, found)));
        }
        let has_token = columns.iter().any(|(key, _)| *key == "lease_token");
        let holder = self.find_column(HOLDER);
        let lease = self.find_column(UNTIL).filter(|_| holder.is_some() || has_token);
        columns.extend(lease.and(holder).map(|holder| ("locked_by", holder)));
        columns.extend(lease.map(|until| ("locked_until", until)));
        let toml = self.columns_toml(&columns, run_at.is_none()) + &self.states_toml(status, &mut missing);
        Suggestion { toml, missing }
    }

    fn columns_toml(&self, columns: &[(&str, &str)], no_run_at: bool) -> String {
        let mut out = format!(
            "# Suggested from the columns of {}.{}. Check every line.\nname = {}\nschema = {}\ntable = {}\n",
            clean(&quote_ident(&self.schema)),
            clean(&quote_ident(&self.table)),
            text(&clean(&self.table)),
            text(&self.schema),
            text(&self.table),
        );
        let has = |key: &str| columns.iter().any(|(k, _)| *k == key);
        let fencing = match (has("locked_until"), has("lease_token"), has("attempts")) {
            (true, true, _) => "token",
            (true, false, true) => "holder-attempts",
            _ => "none",
        };
        out.push_str("# The channel that producers notify, if any:\n# channel = \"\"\n");
        out.push_str("# How a late result is recognized: token, holder-attempts or none.\n");
        out.push_str(&format!("fencing = \"{fencing}\"\n"));
        // An outbox counts recorded failures only, and an expired message keeps its place.
        let count = if has("done_at") { "failures" } else { "claims" };
        out.push_str("# claims: a crash counts as an attempt. failures: it doesn't.\n");
        out.push_str(&format!("attempts_count = \"{count}\"\n\n[columns]\n"));
        for (key, column) in columns {
            if *key == "run_at" && no_run_at {
                out.push_str("# No column for a start time was found, so jobs run in order of creation.\n");
                out.push_str(
                    "# pgwake never changes this column, so the table can't hold a back-off or a delay.\n",
                );
            }
            out.push_str(&format!("{key} = {}\n", text(column)));
        }
        if !has("locked_until") {
            out.push_str("# Workers need a column for the end of the lease, and one for the worker or the token:\n# locked_until = \"\"\n# locked_by = \"\"\n");
        }
        let names = self.columns.iter().map(|(name, _)| name.as_str());
        let others: Vec<&str> =
            names.filter(|name| !columns.iter().any(|(_, used)| used == name)).collect();
        if !others.is_empty() {
            out.push_str(&format!("# not used: {}\n", clean(&others.join(", "))));
        }
        out
    }

    fn states_toml(&self, status: Option<&str>, missing: &mut Vec<String>) -> String {
        let known = self.values.iter().find(|(column, _)| Some(column.as_str()) == status);
        let mut left: Vec<&str> = known.iter().flat_map(|(_, values)| values).map(String::as_str).collect();
        let mut out = "\n[states]\n".to_owned();
        for (state, words) in [("ready", READY), ("running", RUNNING), ("done", DONE), ("failed", FAILED)] {
            let at = words.split(' ').find_map(|w| left.iter().position(|v| v.eq_ignore_ascii_case(w)));
            if let Some(at) = at {
                out.push_str(&format!("{state} = {}\n", text(left.remove(at))));
            } else {
                out.push_str(&format!("# {state} = \"\"\n"));
                missing.push(format!("the value of the state column that means {state} (states.{state})"));
            }
        }
        let cancelled =
            CANCELLED.split(' ').find_map(|w| left.iter().position(|v| v.eq_ignore_ascii_case(w)));
        if let Some(at) = cancelled {
            out.push_str(&format!("cancelled = {}\n", text(left.remove(at))));
        }
        if !left.is_empty() {
            out.push_str(&format!("# other values of the state column: {}\n", clean(&left.join(", "))));
        }
        out
    }
}

/// A TOML string that's safe to show: characters that [`clean`] would replace are escaped.
fn text(value: &str) -> String {
    let escape = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        c if c == ' ' || clean(&c.to_string()) == c.to_string() => c.to_string(),
        c => format!("\\U{:08X}", u32::from(c)),
    };
    format!("\"{}\"", value.chars().map(escape).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::queue::profile::Profile;

    fn shape(columns: &[&str], values: &[&str]) -> TableShape {
        TableShape {
            schema: "shop".into(),
            table: "Mail \"queue\"\\\n\u{202e}".into(),
            columns: columns.iter().map(|c| ((*c).to_owned(), false)).collect(),
            key: Some("id".into()),
            values: vec![("state".into(), values.iter().map(|v| (*v).to_owned()).collect())],
        }
    }

    #[test]
    fn a_table_with_the_usual_names_gives_a_profile_that_reads_back() {
        let columns: Vec<&str> =
            "id state Payload run_at created_at attempts locked_by locked_until lease_token shoe_size"
                .split(' ')
                .collect();
        let found = shape(&columns, &["queued", "active", "completed", "dead", "paused"]).suggest();
        assert_eq!(found.missing, Vec::<String>::new());
        let profile = Profile::parse(&found.toml, "suggested").unwrap();
        assert_eq!(
            (profile.schema.as_str(), profile.table.as_str()),
            ("shop", "Mail \"queue\"\\\n\u{202e}")
        );
        assert!(!found.toml.contains('\u{202e}'), "{}", found.toml);
        assert_eq!(profile.columns.payload.as_deref(), Some("Payload"));
        assert_eq!((profile.states.ready.as_str(), profile.states.failed.as_str()), ("queued", "dead"));
        assert!(profile.has_lease() && profile.fencing == crate::model::Fencing::Token);
        assert!(
            found.toml.contains("not used: shoe_size")
                && found.toml.contains("other values of the state column: paused")
        );
    }

    #[test]
    fn missing_columns_are_listed_and_none_is_made_up() {
        let found = shape(&["id", "note"], &[]).suggest();
        assert_eq!(found.missing.len(), 6, "{:?}", found.missing);
        assert!(!found.toml.contains("\nready ="));
        assert!(Profile::parse(&found.toml, "suggested").is_err());
    }
}

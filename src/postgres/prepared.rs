//! Prepared statements: planned once per session, also behind poolers.
//!
//! Planning a claim takes several times as long as running it. The driver gives prepared statements the same names in
//! every client, so behind a transaction pooler one client would run another client's statements. Here, PREPARE gives them
//! unique names. If a pooler has changed the backend, the server doesn't know the name (26000) and does nothing. From then
//! on, the session prepares, runs and deallocates each statement in one transaction.
//!
//! A plan may be made for an empty table and run when the table has a million rows. These statements have only one good
//! plan, with indexes and nested loops, so the session disables other plan types. That makes cost estimates
//! meaningless, so JIT, which depends on them, is off too. Manual: "PREPARE", "Planner Method Configuration".

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::Value;
use tokio::join;
use tokio::time::timeout;
use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};

use super::error::{Error, sqlstate};
use super::guard::Guard;
use super::session_settings::as_sql;
use super::{DEADLINE, Session};
use crate::text::quote_literal;

const PLANNER_SETTINGS: &[(&str, &str)] = &[
    ("enable_seqscan", "off"),
    ("enable_bitmapscan", "off"),
    ("enable_sort", "off"),
    ("enable_hashjoin", "off"),
    ("enable_mergejoin", "off"),
    ("plan_cache_mode", "force_generic_plan"),
];

#[derive(Clone, Copy, Debug)]
pub enum Arg<'a> {
    Int(i64),
    Float(f64),
    Text(&'a str),
    Texts(&'a [&'a str]),
    Floats(&'a [f64]),
    Ints(&'a [i32]),
    /// Type and value as SQL.
    Sql(&'a str, &'a str),
}

impl Arg<'_> {
    fn type_name(&self) -> &str {
        match self {
            Self::Int(_) => "int8",
            Self::Float(_) => "float8",
            Self::Text(_) => "text",
            Self::Texts(_) => "text[]",
            Self::Floats(_) => "float8[]",
            Self::Ints(_) => "int4[]",
            Self::Sql(of, _) => of,
        }
    }

    fn literal(&self) -> String {
        match self {
            Self::Int(v) => format!("'{v}'"),
            Self::Float(v) => format!("'{v}'"),
            Self::Text(v) => quote_literal(v),
            Self::Texts(v) => array_of_texts(v),
            Self::Floats(v) => array(v.iter().map(ToString::to_string)),
            Self::Ints(v) => array(v.iter().map(ToString::to_string)),
            Self::Sql(_, value) => (*value).to_owned(),
        }
    }
}

fn array(items: impl Iterator<Item = String>) -> String {
    quote_literal(&format!("{{{}}}", items.collect::<Vec<_>>().join(",")))
}

/// A batch has thousands, so none gets a string of its own.
fn array_of_texts(texts: &[&str]) -> String {
    let mut array = String::from("{");
    for (at, text) in texts.iter().enumerate() {
        array += if at == 0 { "\"" } else { ",\"" };
        if text.bytes().any(|byte| matches!(byte, b'\\' | b'"')) {
            array += &text.replace('\\', r"\\").replace('"', r#"\""#);
        } else {
            array += text;
        }
        array.push('"');
    }
    array.push('}');
    quote_literal(&array)
}

/// Row of the simple protocol, which returns every column as text. That also costs the server less.
#[derive(Debug)]
pub struct TextRow(SimpleQueryRow);

impl TextRow {
    pub fn cell(&self, i: usize) -> Option<&str> {
        if i < self.0.len() { self.0.get(i) } else { None }
    }

    pub fn number<T: std::str::FromStr>(&self, i: usize) -> Option<T> {
        self.cell(i)?.parse().ok()
    }

    pub fn is_true(&self, i: usize) -> bool {
        self.cell(i) == Some("t")
    }

    /// `None` for a null, and if the row has no such column.
    pub(crate) fn text_in(&self, column: &str) -> Option<&str> {
        self.cell(self.place_of(column))
    }

    /// For a caller that reads many rows. A column that's missing gets a place where there's no cell.
    pub(crate) fn place_of(&self, column: &str) -> usize {
        self.0.columns().iter().position(|known| known.name() == column).unwrap_or(usize::MAX)
    }

    pub(crate) fn number_in<T: std::str::FromStr>(&self, column: &str) -> Option<T> {
        self.text_in(column)?.parse().ok()
    }

    pub(crate) fn is_true_in(&self, column: &str) -> bool {
        self.text_in(column) == Some("t")
    }
}

#[derive(Debug, Default)]
pub(super) struct Prepared {
    /// Maps SQL text to the name of its prepared statement.
    names: Mutex<HashMap<String, String>>,
    /// Set once a pooler has switched backends, which loses prepared statements.
    is_pooled: AtomicBool,
    /// While a transaction is open: the guard of the statement that will end it.
    pub(super) open: Mutex<Option<Guard>>,
    has_planner_settings: AtomicBool,
}

impl Prepared {
    fn call<'a>(&self, sql: &'a str, args: &'a [Arg<'a>]) -> Call<'a> {
        let known = self.names.lock().get(sql).cloned();
        Call { sql, args, is_new: known.is_none(), name: known.unwrap_or_else(unique_name) }
    }
}

/// One execution of a prepared statement.
struct Call<'a> {
    sql: &'a str,
    args: &'a [Arg<'a>],
    name: String,
    /// The session has yet to prepare it.
    is_new: bool,
}

impl Call<'_> {
    fn to_sql(&self) -> String {
        let prepare = if self.is_new { prepare(&self.name, self.sql, self.args) } else { String::new() };
        prepare + &execute("execute", &self.name, self.args)
    }
}

impl Session {
    pub async fn query_prepared(&self, sql: &str, args: &[Arg<'_>]) -> Result<Vec<TextRow>, Error> {
        self.query_prepared_with(sql, args, None).await
    }

    /// Runs a prepared statement that waits at most `lock_timeout` for a lock. After that it fails with 55P03, and nothing
    /// was changed.
    pub async fn query_prepared_with(
        &self,
        sql: &str,
        args: &[Arg<'_>],
        lock_timeout: Option<Duration>,
    ) -> Result<Vec<TextRow>, Error> {
        let open = self.prepared.open.lock().clone();
        if let Some(guard) = open {
            // A short wait would only make the transaction lose its locks.
            let rows = self.run_between("", &guard, sql, args, "; commit").await;
            self.prepared.open.lock().take();
            return rows;
        }
        self.apply_planner_settings().await?;
        let guard = self.approve(sql, &types(args)).await?;
        let limit = lock_timeout.map(|limit| format!("set local lock_timeout = {}; ", limit.as_millis()));
        let limit = limit.unwrap_or_default();
        if self.prepared.is_pooled.load(Ordering::Relaxed) {
            return self
                .prepare_and_run(&unique_name(), &(limit + &guard.to_sql()), "execute", sql, args)
                .await;
        }
        // The guard is prepared, too: planning it costs as much as a claim of ten jobs.
        let check = guard.check();
        let check = check.as_deref().map(|check| self.prepared.call(check, &[]));
        let call = self.prepared.call(sql, args);
        let calls = || check.iter().chain([&call]);
        // The statements of one message are one transaction.
        let statements: Vec<String> = calls().map(Call::to_sql).collect();
        let local = self.settings.set_local();
        let message = format!("{local}{limit}{}{}", guard.locks, statements.join("; "));
        match self.query_simple(&message).await {
            Ok(rows) => {
                for call in calls().filter(|call| call.is_new) {
                    self.prepared.names.lock().insert(call.sql.to_owned(), call.name.clone());
                }
                Ok(rows)
            }
            Err(e) if e.sqlstate() == Some(sqlstate::NO_SUCH_STATEMENT) => {
                log::info!(
                    "a pooler drops this session's prepared statements, so they are planned each time"
                );
                self.prepared.is_pooled.store(true, Ordering::Relaxed);
                self.prepare_and_run(&unique_name(), &(limit + &guard.to_sql()), "execute", sql, args).await
            }
            Err(e) => {
                // a column's type has changed, so the prepared statement can never run again
                let is_stale = e.sqlstate() == Some(sqlstate::FEATURE_NOT_SUPPORTED);
                if is_stale {
                    self.prepared.names.lock().remove(sql);
                }
                // a rollback doesn't undo PREPARE
                let is_unused = |call: &&Call<'_>| call.is_new || is_stale && call.sql == sql;
                for call in calls().filter(is_unused).filter(|_| !e.is_session_lost()) {
                    let _ = self.query_simple(&format!("deallocate {}", call.name)).await;
                }
                Err(e)
            }
        }
    }

    /// Begins a transaction with a prepared statement, and leaves it open. The next prepared statement commits it, and may
    /// use only what `end` uses. The check of owners runs transactions of its own, so it has to come first.
    pub(crate) async fn begin_prepared(
        &self,
        sql: &str,
        args: &[Arg<'_>],
        end: &str,
        types_of_end: &[&str],
    ) -> Result<Vec<TextRow>, Error> {
        self.apply_planner_settings().await?;
        let guard = self.approve(sql, &types(args)).await?;
        let guard_of_end = self.approve(end, types_of_end).await?;
        *self.prepared.open.lock() = Some(guard_of_end);
        let begin = format!("begin isolation level read committed; {}", self.settings.set_local());
        self.run_between(&begin, &guard, sql, args, "").await
    }

    /// Runs a statement as a part of a longer transaction. An error rolls that back.
    async fn run_between(
        &self,
        before: &str,
        guard: &Guard,
        sql: &str,
        args: &[Arg<'_>],
        after: &str,
    ) -> Result<Vec<TextRow>, Error> {
        let is_pooled = self.is_behind_pooler() || self.prepared.is_pooled.load(Ordering::Relaxed);
        let check = guard.check();
        let mut calls = Vec::from_iter(check.as_deref().map(|check| self.prepared.call(check, &[])));
        calls.push(self.prepared.call(sql, args));
        let mut statements = Vec::new();
        for call in &mut calls {
            if is_pooled {
                (call.name, call.is_new) = (unique_name(), true);
                statements.push(format!("{}; deallocate {}", call.to_sql(), call.name));
            } else {
                statements.push(call.to_sql());
            }
        }
        let rows =
            self.query_simple(&format!("{before}{}{}{after}", guard.locks, statements.join("; "))).await;
        match &rows {
            Ok(_) => {
                for call in calls.into_iter().filter(|call| call.is_new && !is_pooled) {
                    self.prepared.names.lock().insert(call.sql.to_owned(), call.name);
                }
            }
            Err(error) if error.is_session_lost() => {}
            Err(error) => {
                if error.sqlstate() == Some(sqlstate::NO_SUCH_STATEMENT) {
                    self.prepared.is_pooled.store(true, Ordering::Relaxed);
                }
                self.prepared.open.lock().take();
                // A rollback doesn't undo PREPARE, and a changed column may have made the statement stale.
                self.prepared.names.lock().remove(sql);
                let name = calls.pop().map(|call| call.name).unwrap_or_default();
                let _ = self.query_simple(&format!("rollback; deallocate {name}")).await;
            }
        }
        rows
    }

    async fn apply_planner_settings(&self) -> Result<(), Error> {
        if !self.prepared.has_planner_settings.load(Ordering::Relaxed) {
            self.set(PLANNER_SETTINGS).await?;
            self.prepared.has_planner_settings.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    #[cfg(feature = "internals")]
    pub async fn explain_prepared(&self, sql: &str, args: &[Arg<'_>]) -> Result<String, Error> {
        self.apply_planner_settings().await?;
        let lines = self.prepare_and_explain("", "explain execute", sql, args).await?;
        Ok(lines.iter().filter_map(|line| line.cell(0)).collect::<Vec<_>>().join("\n"))
    }

    /// Plan that a statement would have with these settings. The statement isn't run. `params` has the type and value of
    /// each parameter as SQL.
    pub async fn explain(
        &self,
        settings: &[(&str, &str)],
        sql: &str,
        params: &[(&str, &str)],
    ) -> Result<Value, Error> {
        self.explain_as("format json", settings, sql, params).await
    }

    /// Runs a statement that only reads, and returns its plan with the rows and pages that each node has read.
    pub(crate) async fn explain_analyzed(
        &self,
        sql: &str,
        params: &[(&str, &str)],
    ) -> Result<Value, Error> {
        self.explain_as("analyze, buffers, timing off, format json", &[], sql, params).await
    }

    async fn explain_as(
        &self,
        options: &str,
        settings: &[(&str, &str)],
        sql: &str,
        params: &[(&str, &str)],
    ) -> Result<Value, Error> {
        let args: Vec<Arg<'_>> = params.iter().map(|(of, value)| Arg::Sql(of, value)).collect();
        let guard = self.approve(sql, &types(&args)).await?.to_sql();
        let settings = as_sql("set local", settings.iter().copied()) + &guard;
        let command = format!("explain ({options}) execute");
        let rows = self.prepare_and_explain(&settings, &command, sql, &args).await?;
        let plan = rows.first().and_then(|row| row.cell(0)).unwrap_or("null");
        serde_json::from_str(plan).map_err(|e| Error::Value(format!("the plan is not JSON: {e}")))
    }

    /// `pg_stat_statements` keeps an entry for each text of an EXPLAIN, so the same statement always gets the same name.
    async fn prepare_and_explain(
        &self,
        settings: &str,
        command: &str,
        sql: &str,
        args: &[Arg<'_>],
    ) -> Result<Vec<TextRow>, Error> {
        match self.prepare_and_run(&name_from_text(sql, args), settings, command, sql, args).await {
            // Another client of a pooler has left it behind. The failed try has deallocated it.
            Err(e) if e.sqlstate() == Some(sqlstate::DUPLICATE_PREPARED_STATEMENT) => {
                self.prepare_and_run(&unique_name(), settings, command, sql, args).await
            }
            rows => rows,
        }
    }

    /// Prepares, runs and deallocates a statement in one transaction, which a pooler gives to one backend.
    async fn prepare_and_run(
        &self,
        name: &str,
        settings: &str,
        command: &str,
        sql: &str,
        args: &[Arg<'_>],
    ) -> Result<Vec<TextRow>, Error> {
        let (prepare, execute) = (prepare(name, sql, args), execute(command, name, args));
        let message = format!("begin; {}{settings}{prepare}{execute}", self.settings.set_local());
        // an aborted transaction would reject DEALLOCATE, so COMMIT comes first
        let end = format!("commit; deallocate {name}");
        let (rows, ended) = join!(biased; self.query_simple(&message), self.query_simple(&end));
        let rows = rows?;
        ended.map(|_| rows)
    }

    /// Runs statements in the simple protocol. Returns the rows of all of them, as text.
    pub(super) async fn query_simple(&self, message: &str) -> Result<Vec<TextRow>, Error> {
        let message = self.with_comment(message);
        let answer = timeout(DEADLINE, self.stopwatch.time(self.client.simple_query(&message))).await;
        let answer = answer.map_err(|_| Error::Deadline(DEADLINE))?.map_err(|e| self.reason(e))?;
        let rows = answer.into_iter().filter_map(|m| match m {
            SimpleQueryMessage::Row(row) => Some(TextRow(row)),
            _ => None,
        });
        Ok(rows.collect())
    }
}

/// Name for a prepared statement that no other client of a pooler uses.
pub(super) fn unique_name() -> String {
    format!("pgwake_{:016x}", super::random_u64())
}

fn name_from_text(sql: &str, args: &[Arg<'_>]) -> String {
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((sql, types(args)));
    format!("pgwake_plan_{hash:016x}")
}

/// Makes the server parse a statement, which locks its relations until the transaction ends.
pub(super) fn parse_only(sql: &str, types: &[&str]) -> String {
    let name = unique_name();
    format!("prepare {name}{} as {sql}; deallocate {name}", in_parentheses(types))
}

/// ` (a, b)`, or nothing for an empty list.
fn in_parentheses(items: &[&str]) -> String {
    if items.is_empty() { String::new() } else { format!(" ({})", items.join(", ")) }
}

fn types<'a>(args: &'a [Arg<'_>]) -> Vec<&'a str> {
    args.iter().map(Arg::type_name).collect()
}

fn prepare(name: &str, sql: &str, args: &[Arg<'_>]) -> String {
    format!("prepare {name}{} as {sql}; ", in_parentheses(&types(args)))
}

fn execute(command: &str, name: &str, args: &[Arg<'_>]) -> String {
    let values: Vec<String> = args.iter().map(Arg::literal).collect();
    let values: Vec<&str> = values.iter().map(String::as_str).collect();
    format!("{command} {name}{}", in_parentheses(&values))
}

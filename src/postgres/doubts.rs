//! Statements that may name a table, column or function that isn't there.
//!
//! Running one would write an ERROR to the server's log. So the server first parses it in a block that catches the
//! error, and the caller gets that error without the log entry. Parsing runs nothing. Manual: "Trapping Errors".

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::prepared::{TextRow, parse_only};
use super::{Error, Session};
use crate::model::{ErrorDetails, Trouble};
use crate::text::{clean, quote_literal};

const BLOCK: &str = include_str!("parse_quietly.sql");
const CAUGHT: &str =
    "select current_setting('pgwake.caught_state'), current_setting('pgwake.caught_message')";
const MAX_STATEMENTS: usize = 10_000;

/// For each statement that was ever in doubt, whether it still is. Statements are long, so they're compared and not hashed.
#[derive(Debug, Default)]
pub(super) struct Doubts(Mutex<BTreeMap<String, bool>>);

impl Doubts {
    pub(super) fn contains(&self, sql: &str) -> bool {
        self.0.lock().get(sql) == Some(&true)
    }

    /// A statement that has missed something once is in doubt until it parses again.
    pub(super) fn note_failure(&self, sql: &str, error: &Error) {
        if error.trouble() == Trouble::Missing {
            self.set(sql, true);
        }
    }

    fn set(&self, sql: &str, is_in_doubt: bool) {
        let mut all = self.0.lock();
        if all.len() >= MAX_STATEMENTS {
            all.clear();
        }
        all.insert(sql.to_owned(), is_in_doubt);
    }
}

impl Session {
    /// Call this before a statement that only some versions of a schema accept.
    pub(crate) fn doubt(&self, sql: &str) {
        let is_known = self.doubts.0.lock().contains_key(sql);
        if !is_known {
            self.doubts.set(sql, true);
        }
    }

    /// Fails if the server can't parse the statement. It doesn't run.
    pub(crate) async fn ensure_parses(&self, sql: &str, types: &[&str]) -> Result<(), Error> {
        if self.parse_quietly(sql, types, "").await?.is_none() {
            self.query_simple(&(self.settings.set_local() + &parse_only(sql, types))).await?;
        }
        Ok(())
    }

    /// Fails if the statement misses something. Otherwise returns the rows of `then`, which runs in the same
    /// transaction. `None` if the block failed for another reason, such as a database without PL/pgSQL.
    pub(super) async fn parse_quietly(
        &self,
        sql: &str,
        types: &[&str],
        then: &str,
    ) -> Result<Option<Vec<TextRow>>, Error> {
        // `pg_stat_statements` keeps an entry for each text of a block, so the statement is passed in a setting.
        let parse = quote_literal(&parse_only(sql, types));
        let pass = format!("select where set_config('pgwake.to_parse', {parse}, true) is null");
        let message =
            format!("{}{pass}; do {}; {CAUGHT}; {then}", self.settings.set_local(), quote_literal(BLOCK));
        let mut rows = match self.query_simple(&message).await {
            Ok(rows) => rows.into_iter(),
            Err(e) if e.is_session_lost() || matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) => {
                return Err(e);
            }
            Err(_) => {
                self.doubts.set(sql, false);
                return Ok(None);
            }
        };
        if let Some(caught) = rows.next()
            && caught.cell(0) != Some("")
        {
            let message = clean(caught.cell(1).unwrap_or_default());
            return Err(Error::Statement(ErrorDetails::new(caught.cell(0), message)));
        }
        self.doubts.set(sql, false);
        Ok(Some(rows.collect()))
    }
}

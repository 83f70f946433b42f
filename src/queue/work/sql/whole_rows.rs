//! Selects a job's whole row as JSON: for its command, and to show what a worker has changed.

use crate::queue::sql::{Builder, MAX_INLINE_PAYLOAD};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{TOKEN, WANTED_ID};

/// Characters of a value that are shown.
const SHOWN: u32 = 200;

impl Builder<'_> {
    /// Two items for the RETURNING list of a claim. A large row is null, and so is one that may not be valid UTF-8.
    pub(super) fn returned_rows(&self) -> String {
        let sent = self.types.sent_rows;
        let mut claimed = "null".to_owned();
        if sent.claimed && !self.types.is_sql_ascii {
            claimed = format!(
                "case when not {} then null when pg_column_size(t.*) <= {MAX_INLINE_PAYLOAD} then row_to_json(t.*)::text end",
                self.is_stored_small()
            );
        }
        // A subquery doesn't see the changes of its own statement.
        let before = if sent.before {
            format!("({})", self.excerpt_where(&self.is_at("d")))
        } else {
            "null".to_owned()
        };
        format!("{claimed} as whole_row, {before} as row_before")
    }

    /// Like [`Builder::payload`].
    pub(super) fn whole_row(&self) -> Option<Statement> {
        if !self.types.sent_rows.claimed {
            return None;
        }
        // A heartbeat may have changed the row's version while the payload was fetched.
        let token = if self.goes_by_version() { self.claim_token() } else { TOKEN.to_string() };
        Some(self.in_chunks(&self.as_bytes("row_to_json(t.*)::text"), &token))
    }

    pub(super) fn row_excerpt(&self) -> Option<Statement> {
        if !self.types.sent_rows.before {
            return None;
        }
        let has_id = match self.work {
            Some(work) => work.has_id(WANTED_ID),
            None => format!("{} = {WANTED_ID}::{}", self.p.id(), self.types.id),
        };
        Some(Statement::new(&self.excerpt_where(&has_id)))
    }

    /// Selects a list of names and values, as JSON in hexadecimal.
    fn excerpt_where(&self, is_it: &str) -> String {
        let json = format!(
            "json_agg(json_build_object('column', c.key, 'json', left(c.value::text, {SHOWN})))::text"
        );
        format!(
            "select encode({}, 'hex') as excerpt from {} t, json_each(row_to_json(t.*)) c where {is_it}",
            self.as_bytes(&json),
            self.p.relation()
        )
    }

    fn as_bytes(&self, text: &str) -> String {
        format!("convert_to({text}, '{}')", if self.types.is_sql_ascii { "SQL_ASCII" } else { "UTF8" })
    }
}

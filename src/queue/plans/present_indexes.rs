//! The indexes that a table has, so that advice ends once it's followed.

use tokio_postgres::types::Type;

use crate::postgres::{Session, column};

const DEFINITIONS: &str = "\
select substring(pg_get_indexdef(indexrelid) from ' USING btree (.*)') as definition
from pg_index where indrelid = to_regclass($1) and indisvalid limit 200";

pub(in crate::queue) struct PresentIndexes {
    relation: String,
    /// The columns and the condition of each.
    definitions: Vec<Vec<String>>,
}

impl PresentIndexes {
    /// If they can't be read, all advice stands.
    pub(in crate::queue) async fn read(session: &Session, relation: &str) -> Self {
        let mut definitions = Vec::new();
        for row in session.query_catalog(DEFINITIONS, &[(&relation, Type::TEXT)]).await.unwrap_or_default()
        {
            if let Ok(definition) = column::<String>(&row, "definition") {
                definitions.push(words(&definition));
            }
        }
        Self { relation: relation.to_owned(), definitions }
    }

    /// Whether this statement would only create a copy.
    pub(in crate::queue) fn has(&self, create_index: &str) -> bool {
        let split = create_index.split_once(&format!(" on {} ", self.relation));
        split.is_some_and(|(_, definition)| self.definitions.contains(&words(definition)))
    }
}

/// Leaves out what the server adds when it prints a definition: parentheses and casts.
fn words(sql: &str) -> Vec<String> {
    let sql = sql.to_lowercase().replace("::", " :");
    let words = sql.split(|c: char| c.is_whitespace() || "()\",".contains(c));
    words.filter(|word| !word.is_empty() && !word.starts_with(':')).map(str::to_owned).collect()
}

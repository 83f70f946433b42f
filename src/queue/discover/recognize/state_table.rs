//! Reads the words for states from the small table that a state column refers to.

use std::collections::BTreeMap;

use crate::postgres::{Error, Session};
use crate::queue::profile::{Column, usual_state};
use crate::text::quote_ident;

/// A table with more rows is no list of states.
const MAX_STATES: usize = 40;

/// The word for each value of the column. Empty if there's no such table, or it can't be read.
pub(super) async fn read_names(
    session: &Session,
    status: &Column,
) -> Result<BTreeMap<String, String>, Error> {
    let mut names = BTreeMap::new();
    let Some(other) = &status.refers_to else { return Ok(names) };
    let texts: Vec<String> = other.texts.iter().map(|name| short_text(name)).collect();
    let sql = format!(
        "select {} as key, array[{}]::text[] as texts from {} s limit {}",
        short_text(&other.key),
        texts.join(", "),
        other.relation,
        MAX_STATES + 1
    );
    let rows = match session.query(&sql, &[]).await {
        Ok(rows) if rows.len() <= MAX_STATES => rows,
        Err(error) if error.is_session_lost() => return Err(error),
        _ => return Ok(names),
    };
    for row in rows {
        let texts: Vec<String> = row.try_get("texts")?;
        let usual = texts.iter().find(|text| usual_state(text).is_some());
        if let Some(name) = usual.or(texts.first()) {
            names.insert(row.try_get("key")?, name.clone());
        }
    }
    Ok(names)
}

fn short_text(column: &str) -> String {
    format!("coalesce(left(s.{}::text, 64), '')", quote_ident(column))
}

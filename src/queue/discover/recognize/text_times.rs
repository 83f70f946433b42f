//! Finds the text columns that hold ISO 8601 times, and their form. The server sends no value.

use std::collections::BTreeMap;

use super::names::is_named_like_a_time;
use super::sample::sampled_rows;
use crate::model::Trouble;
use crate::postgres::{Error, Session, column, fill};
use crate::queue::profile::{Column, ISO_TIME, Kind, Layout, Shape, TextForm};
use crate::text::quote_literal;

/// Of each column, this many values are looked at.
const VALUES: u32 = 200;
const MOST_COLUMNS: usize = 16;

/// Adds to `[forms]` the columns that have the role of a time. In a guess, a name like a time is enough.
pub(in crate::queue) async fn find_forms(
    session: &Session,
    shape: &Shape,
    layout: &mut Layout,
) -> Result<(), Error> {
    let has_time_role =
        |column: &Column| layout.roles().any(|(role, name)| role.is_time() && name == column.name);
    let mut texts: Vec<&Column> = Vec::new();
    for column in shape.columns.iter().filter(|column| column.kind == Kind::Text) {
        let may_be_time = has_time_role(column) || layout.is_guessed && is_named_like_a_time(column);
        let is_known =
            layout.forms.contains_key(&column.name) && !layout.assumed.forms.0.contains(&column.name);
        if may_be_time && !is_known && texts.len() < MOST_COLUMNS {
            texts.push(column);
        }
    }
    if texts.is_empty() {
        return Ok(());
    }
    let forms = match read_forms(session, shape, &texts).await {
        Err(e) if !e.is_session_lost() && matches!(e.trouble(), Trouble::Locked | Trouble::TimedOut) => {
            return Ok(());
        }
        forms => forms?,
    };
    let mut empty = Vec::new();
    for column in texts {
        layout.assumed.forms.0.retain(|name| *name != column.name);
        layout.forms.remove(&column.name);
        match forms.get(&column.name) {
            Some(own) => layout.forms.extend(own.as_ref().map(|own| (column.name.clone(), own.pattern()))),
            None => empty.push(column.name.clone()),
        }
    }
    // Where all other columns agree, one program writes them all.
    let Some(of_others) = layout.forms.values().next().cloned() else { return Ok(()) };
    if layout.forms.values().any(|form| *form != of_others) {
        layout.assumed.forms.0.extend(empty.clone());
    }
    layout.forms.extend(empty.into_iter().map(|name| (name, of_others.clone())));
    Ok(())
}

/// The most common form of each column that has values. `None` if most of them aren't times.
async fn read_forms(
    session: &Session,
    shape: &Shape,
    texts: &[&Column],
) -> Result<BTreeMap<String, Option<TextForm>>, Error> {
    let mut values = Vec::new();
    for column in texts {
        let (name, text) = (quote_literal(&column.name), column.stored_sql());
        let rows = sampled_rows(shape);
        values.push(format!(
            "(select {name}::text, left({text}, 40) from ({rows}) t where {text} <> '' limit {VALUES})"
        ));
    }
    let sql = fill!("text_times.sql", values = values.join("\n  union all "), iso_time = ISO_TIME);
    let mut forms = BTreeMap::new();
    for row in session.query(&sql, &[]).await? {
        let mut form = None;
        if column(&row, "are_times")? {
            let separator = if column(&row, "has_t")? { 'T' } else { ' ' };
            let digits: i32 = column(&row, "digits")?;
            form = Some(TextForm::new(separator, digits.unsigned_abs() as usize, column(&row, "zone")?));
        }
        forms.insert(column(&row, "name")?, form);
    }
    Ok(forms)
}

//! Finds the order in which the application takes its jobs.
//!
//! A time of creation isn't that order, because `now()` is the start of a transaction. The rows of one transaction share
//! it, and a slow transaction's row gets an earlier one than rows that were added before it.

use super::names;
use super::waiting::has_due_column;
use crate::model::JobState;
use crate::queue::profile::{Column, Index, Layout, Role, Shape, literals};

/// The value for `order`. It's empty if the table shows none.
pub(in crate::queue) fn find_order(shape: &Shape, layout: &Layout) -> Vec<String> {
    let mut order = Vec::new();
    // An ascending index says nothing, because that's how every index starts out.
    if let Some(priority) = names::priority(shape)
        && priority.traits.is_indexed_descending
    {
        order.push(format!("{} desc", priority.name));
    }
    let mut indexes =
        Vec::from_iter(shape.indexes.iter().filter(|index| finds_waiting_rows(index, layout)));
    indexes.sort_by_key(|index| index.predicate.is_none());
    // Such as `coalesce(next_attempt_at, created_at)`, which is the order of a worker without `order`.
    if has_due_column(layout) && indexes.first().is_some_and(|index| begins_with_expression(index, layout))
    {
        return order;
    }
    let indexed = indexes.into_iter().find_map(|index| sorted_by(index, shape, layout));
    let serial = serial_column(shape);
    match indexed {
        Some(column) if column.traits.is_serial => order.push(column.name.clone()),
        // Rows without that time would come last. Without an order, they count from their creation.
        Some(time) if names::starts_unset(time) && !layout.is(&time.name, &[Role::CreatedAt]) => {}
        Some(time) => order.extend([Some(time), serial].into_iter().flatten().map(|it| it.name.clone())),
        None => order.extend(serial.map(|column| column.name.clone())),
    }
    order
}

/// Whether a worker without `order` goes the same way: by the due time, and then by the id.
pub(in crate::queue) fn is_default_order(order: &[String], shape: &Shape, layout: &Layout) -> bool {
    let time = layout.column(Role::RunAt).or(layout.column(Role::CreatedAt));
    let id = if layout.has(Role::Id) { layout.all(Role::Id) } else { &shape.key };
    let default = Vec::from_iter(time.into_iter().chain(id.iter().map(String::as_str)));
    order.len() <= default.len() && order.iter().zip(default).all(|(key, usual)| key == usual)
}

fn is_state(name: &str, layout: &Layout) -> bool {
    layout.is(name, &[Role::Status, Role::DoneAt, Role::FinishedAt])
}

fn begins_with_expression(index: &Index, layout: &Layout) -> bool {
    index.columns.iter().find(|name| !is_state(name, layout)).is_some_and(String::is_empty)
}

fn finds_waiting_rows(index: &Index, layout: &Layout) -> bool {
    let Some(sql) = &index.predicate else {
        return index.columns.iter().take(2).any(|name| is_state(name, layout));
    };
    let words = literals(sql);
    let is_of_other_words = !words.is_empty()
        && !sql.contains("<>")
        && !layout.words(JobState::Ready).iter().any(|ready| words.contains(ready));
    layout.roles().any(|(_, name)| is_state(name, layout) && sql.contains(name)) && !is_of_other_words
}

/// The index's first column that's serial, or that says when a job was added or is due.
fn sorted_by<'a>(index: &Index, shape: &'a Shape, layout: &Layout) -> Option<&'a Column> {
    let mut columns = index.columns.iter().filter_map(|name| shape.column(name));
    columns.find(|it| it.traits.is_serial || layout.is(&it.name, &[Role::RunAt, Role::CreatedAt]))
}

fn serial_column(shape: &Shape) -> Option<&Column> {
    let serials = shape.columns.iter().filter(|column| column.traits.is_serial);
    serials.min_by_key(|column| !shape.key.contains(&column.name))
}

//! Compares a profile that names columns with its table, and lists every mistake.

use super::clocks::clocks_to_write;
use super::draft::name_state_column;
use super::sample::ServerTime;
use super::states::read_words;
use super::text_times::find_forms;
use crate::postgres::{Error, Session};
use crate::queue::profile::{Column, Kind, Layout, LayoutSql, Profile, Role, STATES, Shape, squash};
use crate::text::{clean, did_you_mean};

/// Empty for a profile in SQL, and if the table is missing or can't be read. Opening the queue reports that.
pub(crate) async fn find_mistakes(session: &Session, profile: &Profile) -> Result<Vec<String>, Error> {
    let Some(layout) = profile.layout().filter(|l| !l.is_only_a_name && profile.schema != "pgwake") else {
        return Ok(Vec::new());
    };
    let Some(mut shape) = Shape::find(session, &profile.relation()).await?.filter(|shape| shape.may_read)
    else {
        return Ok(Vec::new());
    };
    let mut layout = layout.clone();
    name_state_column(&mut layout, &shape);
    if layout.fencing.is_none() {
        find_forms(session, &shape, &mut layout).await?;
    }
    shape.read_as(&layout);
    let mut mistakes: Vec<String> =
        layout.roles().filter_map(|(role, name)| of_column(&shape, role, name)).collect();
    let unused = layout.times.keys().filter(|name| shape.column(name).is_none());
    mistakes.extend(unused.map(|name| format!("times: the table has no column {name}")));
    let unused =
        layout.forms.keys().filter(|name| !shape.column(name).is_some_and(Column::is_time_as_text));
    mistakes.extend(unused.map(|name| format!("forms: the table has no text column {name}")));
    let clocks = clocks_to_write(&layout, &shape, &ServerTime::read(session).await?);
    mistakes.extend(LayoutSql { layout: &layout, shape: &shape, clocks: &clocks }.write_mistakes());
    if let Some(status) = layout.column(Role::Status).and_then(|name| shape.column(name)) {
        let known = read_words(session, &shape, status).await?;
        for state in STATES {
            let wrong =
                layout.words(state).iter().filter_map(|word| of_word(&layout, status, &known, word));
            mistakes.extend(wrong.map(|text| format!("states.{}: {text}", state.word())));
        }
    }
    Ok(mistakes.iter().map(|text| clean(text)).collect())
}

fn of_column(shape: &Shape, role: Role, name: &str) -> Option<String> {
    let Some(column) = shape.column(name) else {
        let nearest = shape.columns.iter().find(|column| squash(&column.name) == squash(name));
        let nearest = nearest.map(|column| format!("; did you mean {}?", column.name));
        let nearest =
            nearest.unwrap_or_else(|| did_you_mean(name, shape.columns.iter().map(|c| c.name.as_str())));
        return Some(format!("columns.{}: the table has no column {name}{nearest}", role.key()));
    };
    let (kind, is_flag) = (column.kind, role.is_marker() && column.kind == Kind::Bool);
    let wanted = match role {
        Role::RunAt if kind == Kind::Date => None,
        _ if role.is_time() => (!kind.is_time() && !kind.is_number() && !is_flag).then_some("a time"),
        Role::Attempts | Role::MaxAttempts | Role::Expiries => (!kind.is_number()).then_some("a number"),
        Role::Status => (kind.is_time() || kind == Kind::Data).then_some("a text, an enum or a number"),
        Role::LockedBy | Role::LeaseToken | Role::LastError => {
            (kind.is_time() || kind == Kind::Bool).then_some("a text")
        }
        _ => None,
    }?;
    Some(format!("columns.{}: {name} has the type {}, but must be {wanted}", role.key(), column.type_name))
}

/// In a column that takes any text, a word that no row has is a mistake only if rows have a similar one.
fn of_word(layout: &Layout, status: &Column, known: &[String], word: &str) -> Option<String> {
    if known.iter().any(|other| other == word) {
        return None;
    }
    let mut others = known.iter().map(String::as_str).filter(|other| layout.state_of(other).is_none());
    let nearest = did_you_mean(word, others.clone());
    let nearest = others
        .find(|other| squash(other) == squash(word))
        .map_or(nearest, |w| format!("; did you mean {w}?"));
    let name = &status.name;
    match status.kind {
        _ if !status.labels.is_empty() => {
            Some(format!("{name} can't be {word}, only {}{nearest}", status.labels.join(", ")))
        }
        Kind::Integer if word.parse::<i64>().is_err() => {
            Some(format!("{name} holds numbers, and {word} isn't one"))
        }
        Kind::Text if !nearest.is_empty() => Some(format!("no row has the state {word}{nearest}")),
        _ => None,
    }
}

//! Suggests a profile for one table.

use super::channel_finder::ChannelFinder;
use super::draft::Draft;
use super::memory::Memory;
use crate::postgres::{Error, Session};

#[derive(Clone, Debug)]
pub struct TableShape {
    pub schema: String,
    pub table: String,
    /// Names in order, and whether they may be null.
    pub columns: Vec<(String, bool)>,
    /// The primary key, if it's a single column.
    pub key: Option<String>,
    /// Known values of columns that have only a few, from an enum or a CHECK.
    pub values: Vec<(String, Vec<String>)>,
    draft: Draft,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion {
    pub toml: String,
    /// Parts that you have to fill in first. If empty, the profile can be checked as it is.
    pub missing: Vec<String>,
}

/// Reads a table's catalog entries and a sample of its rows. The name is written as in SQL. `None`: there's no such
/// table.
pub async fn read_table_shape(session: &Session, name: &str) -> Result<Option<TableShape>, Error> {
    let Some(mut draft) = Draft::of_table(session, name, Memory::default()).await? else { return Ok(None) };
    let found = Box::pin(ChannelFinder::default().find(session, &draft.shape, None)).await?;
    draft.reading.layout.channel = found.map(|channel| channel.name);
    draft.fit_writes(session).await?;
    let shape = &draft.shape;
    let with_values = shape.columns.iter().filter(|column| !column.labels.is_empty());
    Ok(Some(TableShape {
        schema: shape.schema.clone(),
        table: shape.table.clone(),
        columns: shape.columns.iter().map(|column| (column.name.clone(), !column.not_null)).collect(),
        key: shape.key.first().filter(|_| shape.key.len() == 1).cloned(),
        values: with_values.map(|column| (column.name.clone(), column.labels.clone())).collect(),
        draft,
    }))
}

impl TableShape {
    pub fn suggest(&self) -> Suggestion {
        Suggestion {
            toml: self.draft.to_toml(),
            missing: self.draft.lack().map(str::to_owned).into_iter().collect(),
        }
    }
}

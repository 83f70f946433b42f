//! Suggests a profile for one table.

use super::channel_finder::{Channel, ChannelFinder};
use super::draft::Draft;
use super::memory::Memory;
use crate::postgres::{Error, Session};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion {
    pub toml: String,
    /// What a person has to fill in first. `None` if the profile can be checked as it is.
    pub missing: Option<&'static str>,
}

/// Reads a table's catalog entries and a sample of its rows. The name is written as in SQL. `None`: there's no such
/// table.
pub async fn suggest_profile(session: &Session, name: &str) -> Result<Option<Suggestion>, Error> {
    let Some(mut draft) = Draft::of_table(session, name, Memory::default()).await? else { return Ok(None) };
    match Box::pin(ChannelFinder::default().find(session, &draft.shape, None)).await? {
        Channel::Found { name, .. } => draft.reading.layout.channel = Some(name),
        Channel::Unknown(possible) => draft.possible_channels = possible,
    }
    draft.fit_writes(session).await?;
    Ok(Some(Suggestion { toml: draft.to_toml(), missing: draft.lack() }))
}

//! What a watch has seen of channels since it began. One search for a channel sees only one moment.

use std::collections::BTreeSet;

use super::channel::{Statements, TableChannel};
use super::channel_finder::channel_of_workers;
use crate::postgres::{Error, Session};
use crate::queue::Queue;

#[derive(Default)]
pub(crate) struct ChannelSigns {
    of_triggers: BTreeSet<TableChannel>,
    of_sessions: BTreeSet<String>,
    statements: Statements,
}

impl ChannelSigns {
    /// Returns whether any is new. A queue whose workers are seen to listen keeps their channel for the next search.
    pub(crate) async fn add_current(&mut self, session: &Session, queues: &[Queue]) -> Result<bool, Error> {
        let (triggers, mut statements) =
            tokio::try_join!(TableChannel::read_triggers(session), Statements::read(session))?;
        let before = self.of_triggers.len() + self.of_sessions.len();
        self.of_triggers.extend(triggers.unwrap_or_default());
        self.of_sessions.extend(statements.listened_to());
        self.of_sessions.extend(statements.notified());
        let mut has_news = self.of_triggers.len() + self.of_sessions.len() > before;
        statements.add_claims_of(std::mem::take(&mut self.statements));
        for queue in queues {
            let table = &queue.profile().table;
            if let Some(channel) = channel_of_workers(&statements, table, queue.possible_channels()) {
                has_news |= queue.inner.channel_of_workers.set(channel).is_ok();
            }
        }
        self.statements = statements;
        Ok(has_news)
    }
}

//! Says when it's worth looking again for the channel of a queue that has none.

use std::time::Instant;

use super::pacer::{Pacer, Read};
use crate::postgres::{Error, Session};
use crate::queue::{ChannelSigns, Queue};

/// An application may make up channels all the time. After this many, the regular check of the queues has to do.
const MAX_NEWS: u32 = 20;

#[derive(Default)]
pub(super) struct ChannelWatch {
    seen: ChannelSigns,
    news: u32,
    read_again_at: Option<Instant>,
}

impl ChannelWatch {
    pub(super) async fn has_news(
        &mut self,
        session: &Session,
        queues: &[Queue],
        pacer: &Pacer,
    ) -> Result<bool, Error> {
        let began = Instant::now();
        let is_due = began >= *self.read_again_at.get_or_insert(began + Read::Channels.shortest_pause());
        if !is_due || self.news >= MAX_NEWS || !queues.iter().any(Queue::lacks_channel) {
            return Ok(false);
        }
        let has_news = self.seen.add_current(session).await?;
        self.news += u32::from(has_news);
        self.read_again_at = Some(pacer.next_after(Read::Channels, began.elapsed(), began));
        Ok(has_news)
    }
}

//! Says when it's worth looking again for the channel of a queue that has none.

use crate::postgres::{Error, Session};
use crate::queue::{ChannelSigns, Queue};
use crate::sampler::pacer::{Pacer, Periodic, Read};

/// An application may make up channels all the time. After this many, the regular check of the queues has to do.
const MAX_NEWS: u32 = 20;

pub(in crate::sampler) struct ChannelWatch {
    seen: ChannelSigns,
    news: u32,
    signs: Periodic<bool>,
}

impl Default for ChannelWatch {
    fn default() -> Self {
        Self {
            seen: ChannelSigns::default(),
            news: 0,
            signs: Periodic::due_in(Read::Channels.shortest_pause()),
        }
    }
}

impl ChannelWatch {
    pub(in crate::sampler) async fn has_news(
        &mut self,
        session: &Session,
        queues: &[Queue],
        pacer: &Pacer,
    ) -> Result<bool, Error> {
        if !self.signs.is_due() || self.news >= MAX_NEWS || !queues.iter().any(Queue::lacks_channel) {
            return Ok(false);
        }
        let has_news =
            *self.signs.run(pacer, Read::Channels, self.seen.add_current(session, queues)).await?;
        self.news += u32::from(has_news);
        Ok(has_news)
    }
}

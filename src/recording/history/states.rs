//! The events that describe a state, which somebody who begins later has to know.

use crate::model::{Link, Message};

#[derive(Clone, Debug, Default)]
pub(super) struct States {
    server: Option<Message>,
    outage: Option<Message>,
    listener: Option<Message>,
}

impl States {
    /// Returns false if the event only repeats a state.
    pub(super) fn follow(&mut self, event: &Message) -> bool {
        let (state, ends_outage) = match event {
            Message::Link(Link::Up(_)) => (&mut self.server, self.outage.take().is_some()),
            Message::Link(_) => (&mut self.outage, false),
            Message::Listen(_) => (&mut self.listener, false),
            _ => return true,
        };
        state.replace(event.clone()).as_ref() != Some(event) || ends_outage
    }

    /// What a new file begins with. During an outage, the server waits for its end.
    pub(super) fn events(&self) -> Vec<Message> {
        self.outage.as_ref().or(self.server.as_ref()).into_iter().chain(&self.listener).cloned().collect()
    }
}

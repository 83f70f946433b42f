//! Takes many events at once, which nobody sees on the way: those of a history, or of a long jump in a recording.

use std::collections::HashSet;

use crate::model::{Message, Now};
use crate::tui::state::log::events::{Kind, Tone};
use crate::tui::state::update::on_event;
use crate::tui::state::{App, arrange_lists, notice, problems};

impl App {
    /// Leaves the lists as they are. [`App::settle`] must follow before a frame.
    pub(crate) fn catch_up(&mut self, event: Message, now: Now) {
        if self.world.server.is_none() {
            self.world.log.watched_from = now.mono;
        }
        self.is_catching_up = true;
        on_event(self, event, now);
        self.is_catching_up = false;
    }

    pub(crate) fn settle(&mut self, now: Now) {
        arrange_lists(self);
        problems::refresh(self, now);
    }

    pub(in crate::tui) fn has_history(&self) -> bool {
        self.world.log.newest().any(|line| line.kind == Kind::History)
    }

    /// The samples of a history end here. Only the verdicts of these queues go on.
    pub(crate) fn end_history(&mut self, fresh: &HashSet<String>) {
        self.world.end_history(fresh);
        self.world.log.leave_open(fresh);
    }

    /// `since` is the time of its first sample.
    pub(crate) fn mention_history(&mut self, since: Now, is_fresh: bool, now: Now) {
        if !is_fresh {
            self.world.log.watched_from = now.mono;
        }
        let clock = self.short_clock(since.wall, now.wall);
        let text = match is_fresh {
            true => format!("using the exporter's history since {clock}"),
            false => format!(
                "using the exporter's history since {clock}, only for graphs and events: it has stopped"
            ),
        };
        self.world.log.add(now, Kind::History, Tone::Info, None).say(&text);
        notice(self, text, now);
        self.settle(now);
    }
}

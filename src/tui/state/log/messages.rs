//! The entries for messages that need no other state: results of actions, and what pgwake couldn't do.

use super::events::{Kind, Log, Tone, refusal_text};
use crate::export::event_text;
use crate::model::{ActionEvent, Listen, Message, Note, Now, ScanReason, WorkerEvent, lease_lost};
use crate::text::counted;

impl Log {
    pub fn record(&mut self, message: &Message, now: Now) {
        match message {
            Message::Action(action) => self.record_action(action, now),
            Message::Link(link) => self.record_link(link, now),
            Message::Wake(_) => self.has_heard_wake_up = true,
            Message::Worker(WorkerEvent::Drained { queue, reason: ScanReason::Fallback, jobs })
                if *jobs > 0 && self.has_heard_wake_up =>
            {
                let line = self.repeat(now, Kind::MissedWakeUps, Tone::Warn, Some(queue));
                line.jobs += jobs;
                line.say(format!(
                    "the fallback scan found {} without a wake-up",
                    counted(line.jobs, "job")
                ));
            }
            Message::Worker(WorkerEvent::Lost { queue, id, what, unanswered }) => {
                let cause = lease_lost(what, *unanswered);
                let line = self.repeat(now, Kind::Trouble(cause.clone()), Tone::Warn, Some(queue));
                line.say(format!("job {id}: {cause}")).job = Some((queue.clone(), id.clone()));
            }
            Message::Note(Note { warn: true, .. })
            | Message::Listen(Listen::Deaf { .. })
            | Message::Worker(
                WorkerEvent::ClaimFailed { .. }
                | WorkerEvent::PruneFailed { .. }
                | WorkerEvent::Exhausted { .. },
            ) => self.add_trouble(now, None, &event_text(message).unwrap_or_default()),
            Message::Listen(listen) => self.record_listener(listen, now),
            _ => {}
        }
    }

    fn record_action(&mut self, event: &ActionEvent, now: Now) {
        match event {
            ActionEvent::Progress(_) | ActionEvent::Step(_) => self.last_acted = Some(now.mono),
            ActionEvent::Ended(ended) => {
                self.last_acted = Some(now.mono);
                self.under_way = None;
                let tone = if ended.ok { Tone::Action } else { Tone::Warn };
                let queue = Some(ended.queue.as_str()).filter(|name| !name.is_empty());
                self.add(now, Kind::OwnAction, tone, queue).say(ended.text_with_commands());
            }
            ActionEvent::FaultDone { text } => {
                self.add(now, Kind::Fault, Tone::Action, None).say(format!("fault: {text}"));
            }
            ActionEvent::Refused { what, why } => {
                self.under_way = None;
                self.add_trouble(now, None, &refusal_text(what, why));
            }
            ActionEvent::Preview(_) | ActionEvent::JobChanged(_) | ActionEvent::Other(_) => {}
        }
    }
}

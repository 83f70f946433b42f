//! One entry for each time that pgwake lost the database, and one for the reconnects of its own listener.

use super::events::{Kind, Log, TOGETHER, Tone};
use super::unfinished::{EndedOutage, Loss};
use crate::model::{Link, Listen, Now};
use crate::text::age;

impl Loss {
    fn lasted(&self, now: Now) -> String {
        age(now.mono.saturating_sub(self.since.mono).as_secs_f64())
    }
}

impl Log {
    pub(super) fn record_link(&mut self, link: &Link, now: Now) {
        match link {
            Link::Up(server) => {
                self.name_queues(server);
                self.end_outage(now);
                if self.outages.role.replace(server.role).is_some_and(|was| was != server.role) {
                    self.add_server_change(&format!("the server became a {}", server.role.word()), now);
                }
            }
            _ if self.outages.database.is_some() => {}
            Link::Down(why) | Link::Retry { loss: why, .. } => {
                // The listener is often the first to notice.
                if let Some(listener) = self.outages.listener.take() {
                    self.lines.retain(|line| line.seq != listener.entry || line.times > 1);
                }
                let kind = Kind::Outage(why.to_string());
                self.before_fold = self.find_equal(now, &kind, None).map(|place| self.lines[place].clone());
                let line = self.repeat(now, kind, Tone::Bad, None);
                let entry = line.say(format!("pgwake can't reach the database: {why}")).seq;
                self.outages.database = Some(Loss { entry, since: now, why: why.clone() });
            }
        }
    }

    fn end_outage(&mut self, now: Now) {
        let Some(loss) = self.outages.database.take() else { return };
        let text = format!("pgwake lost the database for {}: {}", loss.lasted(now), loss.why);
        if let Some(line) = self.line_mut(loss.entry) {
            line.say(&text).tone = Tone::Back;
        }
        self.outages.last = Some(EndedOutage { entry: loss.entry, ended: now, text });
    }

    /// A restart or a fail-over belongs to the outage that has just ended.
    pub(in crate::tui::state) fn add_server_change(&mut self, text: &str, now: Now) {
        let Some(outage) = self.outages.last.take().filter(|it| now.mono <= it.ended.mono + TOGETHER)
        else {
            self.add(now, Kind::ServerChange, Tone::Back, None).say(text);
            return;
        };
        // The outages before it had no such cause.
        if let Some(earlier) = self.before_fold.take() {
            self.unfold(earlier);
        }
        if let Some(line) = self.line_mut(outage.entry) {
            line.say(format!("{text}, and {}", outage.text)).kind = Kind::ServerChange;
        }
    }

    pub(super) fn record_listener(&mut self, listen: &Listen, now: Now) {
        match listen {
            Listen::Up { .. } => {
                if let Some(loss) = self.outages.listener.take()
                    && let Some(line) = self.line_mut(loss.entry)
                {
                    let text = format!("pgwake listens again after {}: {}", loss.lasted(now), loss.why);
                    line.say(text).tone = Tone::Back;
                }
            }
            Listen::Down { loss: why, .. } | Listen::Retry { loss: why, .. }
                if self.outages.database.is_none() && self.outages.listener.is_none() =>
            {
                let line = self.repeat(now, Kind::OwnListener, Tone::Warn, None);
                let entry = line.say(format!("pgwake can't listen: {why}")).seq;
                self.outages.listener = Some(Loss { entry, since: now, why: why.clone() });
            }
            _ => {}
        }
    }
}

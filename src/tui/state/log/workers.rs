//! The entries for workers that came, went or reconnected.

use std::time::Duration;

use chrono::{DateTime, Utc};

use super::events::{Kind, Line, Log, RETURNS_WITHIN, TOGETHER, Tone, moment};
use crate::export::happenings::describe_workers;
use crate::export::reconnect_text;
use crate::model::{Now, Reconnected, RosterChange};
use crate::text::age;

const LEASES_LAST: Duration = Duration::from_hours(1);

impl Log {
    /// Workers that do the same at about the same time share an entry. A worker that keeps doing it is only in the newest.
    pub(super) fn add_worker(&mut self, when: Now, queue: &str, change: RosterChange, name: &str) {
        self.take_out(queue, name, |line, told| told == change && line.is_near(when, RETURNS_WITHIN));
        for line in self.lines.iter_mut().rev() {
            if line.is_near(when, TOGETHER)
                && line.queue.as_deref() == Some(queue)
                && let Kind::Workers(told, names) = &mut line.kind
                && *told == change
            {
                names.push(name.to_owned());
                let text = describe_workers(change, names);
                line.say(text);
                return;
            }
        }
        let names = vec![name.to_owned()];
        let text = describe_workers(change, &names);
        let tone = if change == RosterChange::Died { Tone::Warn } else { Tone::Info };
        self.add(when, Kind::Workers(change, names), tone, Some(queue)).say(text);
    }

    /// It goes into the entry in which that worker has left, under any of its `names`. The first is that on its leases.
    pub(super) fn add_takeover(&mut self, when: Now, queue: &str, names: &[&str]) {
        for line in self.lines.iter_mut().rev().filter(|line| line.queue.as_deref() == Some(queue)) {
            let Kind::Workers(change, told) = &line.kind else { continue };
            let is_departure = !matches!(
                change,
                RosterChange::Started | RosterChange::SessionBegan | RosterChange::TakenOver
            );
            // Leases without a holder are those of whoever left last.
            let is_meant = names[0].is_empty() || told.iter().any(|name| names.contains(&name.as_str()));
            if is_departure && is_meant && line.is_near(when, LEASES_LAST) {
                let whose = if told.len() == 1 { "its" } else { "their" };
                let after = age((when.wall - line.wall).as_seconds_f64().round());
                line.say(format!(
                    "{}, and {whose} jobs were taken over {after} later",
                    describe_workers(*change, told)
                ));
                return;
            }
        }
        self.add_worker(when, queue, RosterChange::TakenOver, names[0]);
    }

    /// It replaces the end and the start of the session.
    pub(super) fn add_reconnect(
        &mut self,
        queue: &str,
        event: &Reconnected,
        server_now: DateTime<Utc>,
        now: Now,
    ) {
        let when = moment(event.at, server_now, now);
        let away = Duration::try_from_secs_f64(event.away_seconds.unwrap_or(0.0)).unwrap_or_default();
        self.take_out(queue, &event.worker, |line, change| match change {
            RosterChange::Started
            | RosterChange::SignedOff
            | RosterChange::Died
            | RosterChange::TakenOver => false,
            RosterChange::SessionBegan => line.is_near(when, Duration::from_secs(1)),
            _ => line.is_near(when, away.saturating_add(TOGETHER)),
        });
        self.repeat(when, Kind::Reconnects(event.worker.clone()), Tone::Back, Some(queue))
            .say(reconnect_text(event));
    }

    fn take_out(&mut self, queue: &str, name: &str, is_meant: impl Fn(&Line, RosterChange) -> bool) {
        self.lines.retain_mut(|line| {
            let Kind::Workers(change, names) = &line.kind else { return true };
            let change = *change;
            if line.queue.as_deref() != Some(queue) || !is_meant(line, change) {
                return true;
            }
            let others = Vec::from_iter(names.iter().filter(|other| *other != name).cloned());
            if others.is_empty() {
                return false;
            }
            line.say(describe_workers(change, &others));
            line.kind = Kind::Workers(change, others);
            true
        });
    }
}

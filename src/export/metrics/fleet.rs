//! The metrics of a fleet. Each database has its own exporter, and the figures of a server appear once.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use super::Exporter;
use super::page::{Page, Source, add_database};
use crate::config::Thresholds;
use crate::diagnosis::Tracker;
use crate::model::{Event, FleetEvent, Link, Member, MemberKind};

#[derive(Debug)]
pub(crate) struct FleetExporter {
    limits: Thresholds,
    fallback_s: f64,
    members: BTreeMap<String, Exported>,
}

#[derive(Debug)]
struct Exported {
    member: Member,
    exporter: Exporter,
    /// Whether its last answer had no queue: it's a list, or a database without one.
    has_nothing: bool,
    /// Why the last look failed.
    failure: Option<String>,
}

impl FleetExporter {
    pub(crate) fn new(limits: Thresholds, fallback_s: f64) -> Self {
        Self { limits, fallback_s, members: BTreeMap::new() }
    }

    /// Returns a line for the log if the member has begun or ceased to fail.
    pub(crate) fn add(&mut self, name: &str, event: FleetEvent, mono: Duration) -> Option<String> {
        match event {
            FleetEvent::Joined(member) => {
                let exporter = Exporter {
                    tracker: Tracker::brief(self.limits, self.fallback_s),
                    ..Exporter::default()
                };
                self.members.insert(
                    name.to_owned(),
                    Exported { member, exporter, has_nothing: false, failure: None },
                );
            }
            FleetEvent::Left => drop(self.members.remove(name)),
            event => {
                let member = self.members.get_mut(name)?;
                member.add(&event, mono);
                return member.note_failure(&event).map(|change| format!("{name}: {change}"));
            }
        }
        None
    }

    /// Whether any database answers.
    pub(crate) fn is_up(&self, mono: Duration) -> bool {
        self.members.values().any(|it| it.exporter.is_up(mono))
    }

    pub(crate) fn text(&self, mono: Duration) -> String {
        let mut page = Page::new();
        let mut servers = HashSet::new();
        for Exported { member, exporter, has_nothing, .. } in self.members.values() {
            let is_first_of_server = exporter.is_up(mono) && servers.insert(&member.server);
            page.set_source(Source {
                target: member.name.clone(),
                server: member.server.clone(),
                is_first_of_server,
            });
            match member.kind {
                MemberKind::List => page.put_flag("pgwake_up", &[], *has_nothing),
                MemberKind::Listed(_) if *has_nothing => {}
                _ => add_database(&mut page, exporter, mono),
            }
        }
        page.text()
    }
}

impl Exported {
    fn note_failure(&mut self, event: &FleetEvent) -> Option<String> {
        let (failure, line) = match event {
            FleetEvent::Failed(outage) => (Some(outage.reason.clone()), outage.detail.as_str()),
            FleetEvent::NoQueue if self.member.kind == MemberKind::Named => {
                (Some(String::new()), "no job queue")
            }
            _ => (None, "it answers again"),
        };
        (std::mem::replace(&mut self.failure, failure) != self.failure).then(|| line.to_owned())
    }

    fn add(&mut self, event: &FleetEvent, mono: Duration) {
        self.has_nothing = matches!(event, FleetEvent::NoQueue | FleetEvent::Listed(_));
        let exporter = &mut self.exporter;
        let FleetEvent::Read(visit) = event else {
            return exporter.note_loss();
        };
        exporter.add(Event::Link(Link::Up(Box::new(visit.server.clone()))), mono);
        // The fleet doesn't listen.
        exporter.wakes.clear();
        exporter.tracker.set_backlogs(visit.backlogs.clone());
        visit.samples.iter().for_each(|sample| exporter.add(Event::Sample(Box::new(sample.clone())), mono));
    }
}

//! Adds to the samples what follows from the events around them.

use std::collections::{HashMap, VecDeque};

use super::{figures, groups};
use crate::model::{JobGroups, Message, Pace, Sample, Stamped};

/// A backlog that comes this long after a sample isn't waited for.
const WAITS_MS: u64 = 60_000;

/// An event, before those around it have added to it.
pub(in crate::recording) struct Parsed {
    pub stamped: Stamped,
    /// Those that a backlog had.
    pub(super) groups: Option<JobGroups>,
}

impl From<Stamped> for Parsed {
    fn from(stamped: Stamped) -> Self {
        Self { stamped, groups: None }
    }
}

/// Each sample gets the groups of the newest backlog before the next sample, unless the recording has them in its samples.
#[derive(Clone, Default)]
pub(in crate::recording) struct Completion {
    held: VecDeque<Stamped>,
    have_samples_groups: bool,
    /// By queue.
    newest_groups: HashMap<String, JobGroups>,
    paces: HashMap<String, Pace>,
}

impl Completion {
    pub(in crate::recording) fn push(&mut self, Parsed { mut stamped, groups }: Parsed) {
        match (&mut stamped.event, groups) {
            (Message::Sample(sample), _) => {
                let has_own = !sample.groups.is_unread();
                self.have_samples_groups |= has_own;
                match self.newest_groups.get(&sample.queue) {
                    Some(groups) if has_own => groups::add_done(sample, groups),
                    Some(groups) if !self.have_samples_groups => groups::copy_into(sample, groups),
                    _ => {}
                }
            }
            (Message::Backlog(backlog), Some(groups)) => {
                let mut samples = self.held.iter_mut().rev().filter_map(sample_of);
                if !self.have_samples_groups
                    && let Some(last) = samples.find(|sample| sample.queue == backlog.queue)
                {
                    groups::copy_into(last, &groups);
                }
                self.newest_groups.insert(backlog.queue.clone(), groups);
            }
            _ => {}
        }
        self.held.push_back(stamped);
    }

    /// The next event, unless a later one may still change it.
    pub(in crate::recording) fn pop(&mut self, is_at_end: bool) -> Option<Stamped> {
        if !is_at_end && self.may_first_change() {
            return None;
        }
        let mut stamped = self.held.pop_front()?;
        if let Some(sample) = sample_of(&mut stamped) {
            groups::upgrade_sample(sample);
            if sample.activity.pace.is_none() {
                let pace = self.paces.entry(sample.queue.clone()).or_default();
                figures::add_pace(sample, pace);
            }
        }
        Some(stamped)
    }

    fn may_first_change(&self) -> bool {
        let Some(Stamped { mono_ms, event: Message::Sample(first), .. }) = self.held.front() else {
            return false;
        };
        let ends_wait = |later: &Stamped| {
            later.mono_ms > mono_ms.saturating_add(WAITS_MS)
                || matches!(&later.event, Message::Sample(next) if next.queue == first.queue)
        };
        !self.have_samples_groups && !self.held.iter().skip(1).any(ends_wait)
    }
}

fn sample_of(stamped: &mut Stamped) -> Option<&mut Sample> {
    if let Message::Sample(sample) = &mut stamped.event { Some(sample) } else { None }
}

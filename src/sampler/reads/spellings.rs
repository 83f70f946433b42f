//! Applies a section of `[limits]` to the queue, named queue or type whose name differs from its own only in case.

use std::collections::{BTreeSet, HashMap};

use crate::model::{JobGroups, Limits, Past};
use crate::queue::Queue;

/// For each name in a section such as `[limits.oban.mail]`: the spellings that jobs were seen to have.
#[derive(Default)]
pub(in crate::sampler) struct Spellings(HashMap<Section, BTreeSet<String>>);

#[derive(PartialEq, Eq, Hash)]
struct Section {
    queue: String,
    name: String,
}

impl Section {
    fn of(limits: &Limits) -> Option<Self> {
        Some(Self { queue: limits.queue.clone(), name: limits.job_type.clone()? })
    }
}

/// The sections, each with its queue's own spelling.
pub(in crate::sampler) fn for_queues(limits: &[Limits], queues: &[Queue]) -> Vec<Limits> {
    Limits::spelled_like(limits, &Vec::from_iter(queues.iter().map(Queue::name)))
}

impl Spellings {
    /// The finished jobs' types are known only to a sample.
    pub(in crate::sampler) fn note(
        &mut self,
        limits: &[Limits],
        queue: &str,
        groups: &JobGroups,
        past: Option<&Past>,
    ) {
        for own in limits.iter().filter(|own| own.is_for_queue(queue)) {
            let Some(section) = Section::of(own) else { continue };
            let lower = section.name.to_lowercase();
            let seen = self.0.entry(section).or_default();
            for job_type in job_types(groups, past) {
                let (queue, kind) = job_type.split_once('/').unwrap_or((job_type, job_type));
                for name in [job_type, queue, kind] {
                    if name.len() == lower.len() && name.to_lowercase() == lower {
                        seen.insert(name.to_owned());
                    }
                }
            }
        }
    }

    /// A section keeps its name unless jobs have shown exactly one spelling, for which there's no other section.
    pub(in crate::sampler) fn apply(&self, limits: &[Limits]) -> Vec<Limits> {
        let mut all = limits.to_vec();
        for own in &mut all {
            let Some(seen) = Section::of(own).and_then(|section| self.0.get(&section)) else { continue };
            let has_section =
                |other: &Limits| other.queue == own.queue && other.job_type.as_ref() == seen.first();
            if seen.len() == 1 && !limits.iter().any(has_section) {
                own.job_type = seen.first().cloned();
            }
        }
        all
    }
}

fn job_types<'a>(groups: &'a JobGroups, past: Option<&'a Past>) -> Vec<&'a str> {
    let mut all = Vec::new();
    for by_type in groups.by_type.values().filter_map(|it| it.value()) {
        all.extend(by_type.types.iter().map(|of| of.job_type.as_str()));
    }
    if let Some(past) = past {
        all.extend(past.types.iter().map(|of| of.job_type.as_str()));
    }
    all
}

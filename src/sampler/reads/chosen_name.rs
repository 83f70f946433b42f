//! Whether the name that `--queue` gives is that of a named queue. A misspelt one would look like an empty, healthy queue.
//!
//! The name counts once any table has shown it, or if the user has tied it to a library.

use std::collections::{BTreeSet, HashMap};

use super::site::Site;
use crate::estimate::Observation;
use crate::model::Limits;
use crate::queue::{NameSearch, Queue};
use crate::sampler::pacer::{Periodic, Read};
use crate::text::{clean, did_you_mean, list_names, quote_shell};

#[derive(Default)]
pub(in crate::sampler) struct ChosenName {
    is_known: bool,
    tables: HashMap<String, Table>,
}

#[derive(Default)]
struct Table {
    had_job: bool,
    search: Periodic<NameSearch>,
}

impl ChosenName {
    pub(in crate::sampler) async fn follow(
        &mut self,
        site: Site<'_>,
        queues: &[Queue],
        all: &mut [Observation],
    ) {
        for (queue, read) in queues.iter().zip(&*all) {
            let Some(name) = queue.chosen_name() else {
                // The name is that of this table.
                self.is_known = true;
                continue;
            };
            self.tables.entry(queue.name().to_owned()).or_default().had_job |= has_jobs(read);
            self.is_known |= served_names(read).any(|served| served == name);
            self.is_known |=
                read.jobs.pauses.value().into_iter().flatten().any(|it| it.is_queue && it.job_type == name);
            // A table that can't be read has a verdict of its own.
            if read.jobs.counts.ready.is_current() {
                self.search(site, queue).await;
            }
        }
        for (queue, read) in queues.iter().zip(all) {
            let Some(table) = self.tables.get(queue.name()) else { continue };
            let Some(name) = queue.chosen_name().filter(|_| !table.had_job) else { continue };
            if !read.jobs.counts.ready.is_current() {
                continue;
            }
            if !self.is_known {
                read.ways.name_doubt = Some(describe_unknown(queue, name, &table.search, read));
            } else {
                read.ways.name_assumption = Some(clean(&format!("found no job in the queue {name}")));
            }
        }
    }

    /// Whether the name counts, by what is known so far and by one more search of this table.
    pub(in crate::sampler) async fn search(&mut self, site: Site<'_>, queue: &Queue) -> bool {
        let Some(name) = queue.chosen_name() else { return true };
        let table = self.tables.entry(queue.name().to_owned()).or_default();
        if !table.had_job && table.search.is_due() {
            let read = Box::pin(queue.search_name(site.session));
            if let Ok(found) = table.search.run(site.pacer, Read::ChosenName, read).await {
                table.had_job = found.has_job == Ok(true);
                self.is_known |= found.listed.iter().any(|listed| listed == name);
            }
        }
        let is_tied = |own: &Limits| {
            let is_of_name = |section: &str| section == name || section.starts_with(&format!("{name}/"));
            own.is_for_queue(queue.name()) && own.job_type.as_deref().is_some_and(is_of_name)
        };
        self.is_known |= table.had_job || site.known.has_profiles || site.limits.iter().any(is_tied);
        self.is_known
    }
}

fn has_jobs(read: &Observation) -> bool {
    let counts = &read.jobs.counts;
    let mut all = vec![&counts.ready, &counts.scheduled, &counts.running, &counts.failed];
    all.extend([&counts.paused, &counts.cancelled, &counts.blocked].into_iter().flatten());
    all.iter().any(|jobs| jobs.current().is_some_and(|jobs| *jobs > 0))
}

/// The queues that the library's workers say they serve.
fn served_names(read: &Observation) -> impl Iterator<Item = &str> {
    let workers = read.periodic.library_workers.current().into_iter().flatten();
    workers
        .flat_map(|worker| worker.queues.iter().flatten())
        .map(String::as_str)
        .filter(|name| !name.contains('*'))
}

fn describe_unknown(
    queue: &Queue,
    name: &str,
    search: &Periodic<NameSearch>,
    read: &Observation,
) -> String {
    let mut text = format!("found no queue {name}");
    let mut names = BTreeSet::from_iter(served_names(read));
    if let Some(found) = search.value() {
        names.extend(found.listed.iter().chain(&found.of_jobs).map(String::as_str));
    }
    if let Some(why) = search.trouble().or_else(|| search.value()?.has_job.as_ref().err()) {
        text += &format!(", but not all jobs could be searched ({why})");
    }
    if !names.is_empty() {
        text += &format!("; {} has {}", queue.name(), list_names(&Vec::from_iter(names.iter().copied())));
    }
    let profile = quote_shell(queue.profile_name());
    let near = did_you_mean(name, names);
    clean(&format!("{text}; for a queue that's often empty, add --profile {profile}{near}"))
}

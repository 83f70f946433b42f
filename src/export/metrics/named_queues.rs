//! The metrics of a table's named queues.

use std::collections::{BTreeMap, HashSet};

use crate::diagnosis::{FINDINGS, Finding, QueueAlerts, Verdicts};
use crate::model::{JobState, Sample};

const MOST: usize = 200;

pub(super) struct Series<'a> {
    pub name: &'static str,
    pub labels: Vec<&'a str>,
    pub value: f64,
}

impl<'a> Series<'a> {
    fn of_alert(sample: &'a Sample, named_queue: &'a str, alert: &Finding, is_firing: bool) -> Self {
        let labels = vec![&sample.queue, named_queue, alert.name, alert.level.word()];
        Self { name: "pgwake_named_queue_alert_firing", labels, value: f64::from(is_firing) }
    }
}

#[derive(Clone, Copy, Default)]
struct Ready {
    jobs: u64,
    oldest_s: f64,
}

pub(super) fn series<'a>(
    sample: &'a Sample,
    alerts: &'a QueueAlerts,
    verdicts: &Verdicts,
) -> Vec<Series<'a>> {
    let mut all = Vec::new();
    if sample.ways.workers_serve.is_table() {
        return all;
    }
    let ready = ready_by_queue(sample);
    let by_type = sample.groups.by_type.get(&JobState::Ready).and_then(|it| it.current());
    let names = names_by_urgency(sample, alerts, &ready);
    let (exported, left_out) = names.split_at(names.len().min(MOST));
    for &name in exported {
        let Some(by_type) = by_type else { break };
        let Some(unlisted) = by_type.left_out_of(sample.ways.workers_serve, name) else { continue };
        let is_empty = !by_type.more && !by_type.lacks_named_queues() && unlisted == 0;
        let Some(own) = ready.get(name).copied().or(is_empty.then(Ready::default)) else { continue };
        let labels = vec![sample.queue.as_str(), name];
        all.push(Series {
            name: "pgwake_named_queue_ready_jobs",
            labels: labels.clone(),
            value: (own.jobs + unlisted) as f64,
        });
        all.push(Series {
            name: "pgwake_named_queue_oldest_ready_job_age_seconds",
            labels,
            value: own.oldest_s,
        });
    }
    for alert in harms() {
        let fires_in = |name: &str| alerts.fires_in(name, alert, verdicts.of(alert));
        for &name in exported.iter().filter(|name| !name.is_empty()) {
            all.extend(fires_in(name).map(|fires| Series::of_alert(sample, name, alert, fires)));
        }
        // The series without a name also pages for the queues that have none of their own.
        let mut of_rest = fires_in("");
        for &name in left_out {
            match fires_in(name) {
                Some(true) => of_rest = Some(true),
                None if of_rest == Some(false) => of_rest = None,
                _ => {}
            }
        }
        all.extend(of_rest.map(|fires| Series::of_alert(sample, "", alert, fires)));
    }
    all
}

/// The alerts that were firing when the table could last be read.
pub(super) fn unresolved<'a>(sample: &'a Sample, alerts: &'a QueueAlerts) -> Vec<Series<'a>> {
    let mut all = Vec::new();
    for name in alerts.of_named_queues.names().into_iter().take(MOST) {
        for alert in harms().filter(|alert| alerts.of_named_queues.phase(name, alert).is_firing()) {
            all.push(Series::of_alert(sample, name, alert, true));
        }
    }
    all
}

fn harms() -> impl Iterator<Item = &'static Finding> {
    FINDINGS.iter().filter(|finding| finding.is_harm())
}

/// Paused jobs aren't ready.
fn ready_by_queue(sample: &Sample) -> BTreeMap<&str, Ready> {
    let mut all: BTreeMap<&str, Ready> = BTreeMap::new();
    let Some(reading) = sample.groups.by_type.get(&JobState::Ready) else { return all };
    let Some((by_type, read_at)) = reading.current().zip(reading.at()) else { return all };
    let read_ago_s = (sample.taken_at - read_at).as_seconds_f64().max(0.0);
    for of in &by_type.types {
        if sample.pauses.value().into_iter().flatten().any(|pause| pause.covers(&of.job_type)) {
            continue;
        }
        let ready = all.entry(of.served_as(sample.ways.workers_serve).unwrap_or("")).or_default();
        ready.jobs += of.jobs;
        ready.oldest_s = ready.oldest_s.max(of.edge.map_or(0.0, |seconds| seconds + read_ago_s));
    }
    all
}

/// The harmed queues come first, then those whose jobs have waited longest, and then all others that have rows.
fn names_by_urgency<'a>(
    sample: &'a Sample,
    alerts: &'a QueueAlerts,
    ready: &BTreeMap<&'a str, Ready>,
) -> Vec<&'a str> {
    let served = sample.ways.workers_serve;
    let mut waiting = Vec::from_iter(ready);
    waiting.sort_by(|a, b| b.1.oldest_s.total_cmp(&a.1.oldest_s));
    let mut names = alerts.of_named_queues.names();
    names.retain(|name| !name.is_empty());
    names.extend(waiting.into_iter().map(|(name, _)| *name));
    for by_type in sample.groups.by_type.values().filter_map(|it| it.value()) {
        names.extend(by_type.types.iter().filter_map(|of| of.served_as(served)));
    }
    for of in sample.activity.past.value().into_iter().flat_map(|past| &past.types) {
        names.extend(served.name(&of.job_type, of.named_queue.as_deref()));
    }
    let mut seen = HashSet::new();
    names.retain(|name| seen.insert(*name));
    names
}

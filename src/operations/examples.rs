//! What a preview says about many jobs: a few of their ids, their types, and when they were added.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{DateTime, Local, Utc};

use super::batches::NAMED;
use crate::model::{Burst, JobMatch, Preview};
use crate::queue::Matched;
use crate::text::{count, counted};

/// Sets the preview's facts about its jobs, and its burst.
pub(super) fn add_facts(preview: &mut Preview, jobs: &[Matched], only: &JobMatch, now: DateTime<Utc>) {
    let Some(last) = jobs.last() else { return };
    let mut ids = vec![jobs[0].job.id.as_str(), &jobs[jobs.len() / 2].job.id, &last.job.id];
    ids.dedup();
    let name = if jobs.len() == 1 { "job" } else { "such as" };
    preview.facts.push((name.to_owned(), ids.join(", ")));
    // One name may stand for a type in several named queues.
    if jobs.iter().any(|job| job.job_type != only.type_title) {
        add_types(preview, jobs.iter().map(|job| job.job_type.as_str()));
    }
    let mut times: Vec<DateTime<Utc>> = jobs.iter().filter_map(|job| job.added).collect();
    times.sort_unstable();
    preview.burst = find_burst(&times);
    let added = added(&times, preview.burst, |at| clock(at, now));
    preview.facts.extend(added.map(|added| ("added".to_owned(), added)));
}

/// By this machine's clock, with the date unless that's today.
pub(super) fn clock(at: DateTime<Utc>, now: DateTime<Utc>) -> String {
    let format = if at.with_timezone(&Local).date_naive() == now.with_timezone(&Local).date_naive() {
        "%H:%M:%S"
    } else {
        "%Y-%m-%d %H:%M:%S"
    };
    at.with_timezone(&Local).format(format).to_string()
}

/// Adds a fact such as `49,980 sync, 20 mail`, from the type of each job.
pub(super) fn add_types<'a>(preview: &mut Preview, types: impl Iterator<Item = &'a str>) {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for name in types.filter(|name| !name.is_empty()) {
        *counts.entry(name).or_default() += 1;
    }
    let mut counts: Vec<(&str, u64)> = counts.into_iter().collect();
    counts.sort_by_key(|(_, jobs)| Reverse(*jobs));
    let mut parts: Vec<String> =
        counts.iter().take(NAMED).map(|(name, jobs)| format!("{} {name}", count(*jobs))).collect();
    if counts.len() > NAMED {
        parts.push(counted((counts.len() - NAMED) as u64, "more type"));
    }
    if !parts.is_empty() {
        preview.facts.push(("types".to_owned(), parts.join(", ")));
    }
}

/// Narrowing to a burst that has all the jobs would change nothing.
fn find_burst(times: &[DateTime<Utc>]) -> Option<Burst> {
    Burst::among(times).filter(|burst| burst.jobs < times.len() as u64)
}

/// Sets the burst apart from the other jobs. `times` are sorted.
fn added(
    times: &[DateTime<Utc>],
    burst: Option<Burst>,
    clock: impl Fn(DateTime<Utc>) -> String,
) -> Option<String> {
    let span = |from: DateTime<Utc>, to: DateTime<Utc>| match (clock(from), clock(to)) {
        (from, to) if from == to => format!("at {from}"),
        (from, to) => format!("from {from} to {to}"),
    };
    let Some(burst) = burst else { return Some(span(*times.first()?, *times.last()?)) };
    let start = times.partition_point(|at| *at < burst.since);
    let end = times.partition_point(|at| *at < burst.before);
    let mut text = format!("{} {}", count(burst.jobs), span(times[start], times[end - 1]));
    for (jobs, when) in [(start, "earlier"), (times.len() - end, "later")] {
        if jobs > 0 {
            text += &format!(", {} {when}", count(jobs as u64));
        }
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;

    fn described(seconds: impl IntoIterator<Item = i64>) -> String {
        let times: Vec<_> =
            seconds.into_iter().map(|s| DateTime::UNIX_EPOCH + TimeDelta::seconds(s)).collect();
        added(&times, find_burst(&times), |at| at.timestamp().to_string()).unwrap()
    }

    #[test]
    fn a_flood_is_set_apart_from_the_usual_traffic() {
        let flood = (0..5_000).map(|n| 600 + n / 100);
        let all = (0..590).step_by(10).chain(flood).chain([700, 710]);
        assert_eq!(described(all), "5,000 from 600 to 649, 59 earlier, 2 later");
    }

    #[test]
    fn even_traffic_has_no_burst() {
        assert_eq!(described((0..600).step_by(10)), "from 0 to 590");
        assert_eq!(described([7, 7]), "at 7");
    }
}

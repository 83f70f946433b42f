//! Divides the jobs of a reading among the types or causes that its details have found.
//!
//! So the parts never outlive their total. They're exact only if the details are of the very rows that were counted.

use std::collections::BTreeMap;

use super::count::Count;
use super::details::{Details, lacking};
use crate::model::Quality;
use crate::queue::{Group, Share};

/// A part is estimated only if it's within a fifth by three standard deviations. That takes this many jobs of a sample,
/// and fewer if it has most of them.
const SAMPLED_JOBS: f64 = 250.0;
const FEWEST_JOBS: f64 = 10.0;
/// The jobs of one page are often alike.
const SAMPLED_PAGES: u64 = 40;
/// Details are dropped when fewer than this share of their jobs are left.
const STILL_THERE: f64 = 0.8;

#[derive(Debug, Default)]
pub(super) struct Division<'a> {
    pub shares: Vec<Share<'a>>,
    /// Whether jobs were left unread, apart from given-up ones. They may belong to any part, or to others.
    pub is_partial: bool,
    /// The jobs that were read.
    pub read: u64,
}

/// Jobs with equal `key` form a part.
pub(super) fn divide<'a, K: Ord>(
    count: &Count,
    details: &'a Details,
    key: impl Fn(&Group) -> K,
) -> Division<'a> {
    let mut division = Division::default();
    if !count.has_types() {
        let is_unchanged = count.at == details.count.at && count.quality == Quality::Exact;
        let all = Stratum {
            jobs: count.jobs(),
            jobs_then: if details.is_whole {
                details.first.iter().map(|it| it.jobs).sum()
            } else {
                details.count.jobs()
            },
            first: details.first.iter().collect(),
            sample: details.sample.iter().collect(),
            is_unchanged,
            is_outdated: false,
        };
        division.add(&all, count, details, &key);
        return division;
    }
    for group in lacking(count) {
        let own = |groups: &'a [Group]| groups.iter().filter(|other| other.class == group.class).collect();
        let then = details.count.groups.iter().find(|other| other.class == group.class);
        let mut stratum = Stratum {
            jobs: group.jobs,
            jobs_then: then.map_or(0, |then| then.jobs),
            first: own(&details.first),
            sample: own(&details.sample),
            is_unchanged: false,
            is_outdated: then.is_none_or(|then| (then.jobs, then.version) != (group.jobs, group.version)),
        };
        let has_version =
            |groups: &[&Group]| groups.iter().map(|it| it.version).sum::<i64>() == group.version;
        stratum.is_unchanged = has_version(&stratum.first) || has_version(&stratum.sample);
        let was_partial = division.is_partial;
        division.add(&stratum, count, details, &key);
        if group.class.is_given_up {
            division.is_partial = was_partial;
        }
    }
    division
}

/// Jobs that the reading has counted, and the groups that the details have of them.
struct Stratum<'a> {
    jobs: u64,
    /// When the details were read.
    jobs_then: u64,
    first: Vec<&'a Group>,
    sample: Vec<&'a Group>,
    /// Whether the details have the very rows that were counted, if they have all.
    is_unchanged: bool,
    /// Whether the rows that were counted then are known to have changed.
    is_outdated: bool,
}

fn jobs_of(groups: &[&Group]) -> u64 {
    groups.iter().map(|group| group.jobs).sum()
}

fn by_key<'a, K: Ord>(groups: &[&'a Group], key: impl Fn(&Group) -> K) -> BTreeMap<K, Vec<&'a Group>> {
    let mut parts: BTreeMap<K, Vec<&Group>> = BTreeMap::new();
    for group in groups {
        parts.entry(key(group)).or_default().push(group);
    }
    parts
}

impl<'a> Division<'a> {
    fn add<K: Ord>(
        &mut self,
        of: &Stratum<'a>,
        count: &Count,
        details: &Details,
        key: impl Fn(&Group) -> K,
    ) {
        if (of.jobs as f64) < of.jobs_then as f64 * STILL_THERE {
            self.is_partial = true;
            return;
        }
        let has_all = |groups: &[&Group]| count.is_whole && jobs_of(groups) == of.jobs_then;
        let all = if details.is_whole || has_all(&of.first) { &of.first } else { &of.sample };
        let from = self.shares.len();
        if details.is_whole || has_all(all) {
            let read = jobs_of(all);
            self.read += read.min(of.jobs);
            let is_exact = of.is_unchanged && read == of.jobs;
            let quality = if is_exact { count.quality } else { Quality::Estimate };
            // New failures may have a new cause, so the known ones don't grow with their total.
            let scale =
                (of.jobs as f64 / read.max(1) as f64).min(if count.has_types() { 1.0 } else { 1.1 });
            for groups in by_key(all, &key).into_values() {
                let jobs = (jobs_of(&groups) as f64 * scale).round() as u64;
                self.shares.push(Share { groups, jobs, quality });
            }
        } else {
            self.is_partial = true;
            self.read += jobs_of(&of.first).max(jobs_of(&of.sample));
            self.add_sampled(of, count, details, key);
        }
        // Jobs have come since that the details don't have.
        self.is_partial |= self.shares.len() == from && of.jobs > 0;
        settle(&mut self.shares[from..], of.jobs);
    }

    fn add_sampled<K: Ord>(
        &mut self,
        of: &Stratum<'a>,
        count: &Count,
        details: &Details,
        key: impl Fn(&Group) -> K,
    ) {
        let mut first = by_key(&of.first, &key);
        let of_seen = if of.is_outdated { Quality::Estimate } else { Quality::AtLeast };
        let sampled = jobs_of(&of.sample) as f64;
        let is_total_known = count.is_whole || count.quality != Quality::AtLeast;
        // Much has come since, so the shares of that time say nothing about the whole.
        let total = if of.jobs as f64 * STILL_THERE > of.jobs_then as f64 { of.jobs_then } else { of.jobs };
        for (key, sample) in by_key(&of.sample, &key) {
            let mut groups = first.remove(&key).unwrap_or_default();
            let (seen, share) = (jobs_of(&sample), jobs_of(&sample) as f64 / sampled);
            let pages: u64 = sample.iter().map(|group| group.ranges).sum();
            let is_precise = is_total_known
                && seen as f64 >= SAMPLED_JOBS * (1.0 - share) + FEWEST_JOBS
                && (!details.is_by_pages || pages >= SAMPLED_PAGES);
            let least = seen.max(jobs_of(&groups));
            groups.extend(sample);
            self.shares.push(match is_precise {
                true if total == of.jobs => Share {
                    groups,
                    jobs: least.max((total as f64 * share) as u64),
                    quality: Quality::Estimate,
                },
                _ => Share { groups, jobs: least, quality: of_seen },
            });
        }
        for groups in first.into_values() {
            self.shares.push(Share { jobs: jobs_of(&groups), groups, quality: of_seen });
        }
    }
}

/// Lets the largest estimate take up a small difference, so that the parts add up to their total.
fn settle(shares: &mut [Share<'_>], total: u64) {
    let sum: u64 = shares.iter().map(|share| share.jobs).sum();
    let estimates = shares.iter_mut().filter(|share| share.quality == Quality::Estimate);
    if let Some(largest) = estimates.max_by_key(|share| share.jobs)
        && sum.abs_diff(total) <= largest.jobs / 10
    {
        largest.jobs = largest.jobs + total - sum;
    }
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;
    use crate::model::JobState;
    use crate::queue::{Class, Detail, Errors, Kind};

    /// Failed jobs of a type. The version stands for these very rows.
    fn failed(kind: &str, cause: &str, jobs: u64) -> Group {
        let kind = Some(Kind { key: kind.to_owned(), ..Kind::default() });
        Group {
            class: Class {
                state: JobState::Failed,
                kind,
                left_out_of: None,
                is_paused: false,
                is_given_up: false,
                has_failed: true,
                is_at_limit: false,
            },
            jobs,
            subcounts: crate::queue::Subcounts::default(),
            waited_s: None,
            version: jobs.cast_signed(),
            ranges: 1,
            bytes: 0,
            errors: Some(Errors { cause: cause.to_owned(), ..Errors::default() }),
        }
    }

    fn count(types: &[(&str, u64)]) -> Count {
        let groups = types.iter().map(|(kind, jobs)| failed(kind, "", *jobs)).collect();
        let empty = Count::of_size(JobState::Failed, 0, Quality::Exact, DateTime::UNIX_EPOCH);
        Count { groups, detail: Detail::Failures, is_whole: true, ..empty }
    }

    fn causes(now: &[(&str, u64)], details: &Details) -> Vec<String> {
        let cause = |group: &Group| group.errors.as_ref().unwrap().cause.clone();
        let shares = divide(&count(now), details, cause).shares;
        shares
            .iter()
            .map(|share| format!("{}{} {}", share.quality.mark(), share.jobs, cause(share.groups[0])))
            .collect()
    }

    #[test]
    fn a_cause_goes_with_its_jobs_and_is_exact_only_while_they_are_the_same() {
        let details = Details {
            first: vec![failed("pay", "no currency", 392), failed("mail", "bounced", 8)],
            is_whole: true,
            sample: Vec::new(),
            is_by_pages: false,
            count: count(&[("pay", 392), ("mail", 8)]),
        };
        assert_eq!(causes(&[("pay", 392), ("mail", 8)], &details), ["392 no currency", "8 bounced"]);
        assert_eq!(causes(&[("mail", 8)], &details), ["8 bounced"]);
        assert_eq!(causes(&[("pay", 62), ("mail", 8)], &details), ["8 bounced"]);
        assert_eq!(causes(&[("pay", 391), ("mail", 20)], &details), ["~391 no currency", "~8 bounced"]);
    }

    #[test]
    fn a_new_cause_among_many_old_failures_is_a_lower_bound_and_the_parts_add_up() {
        let details = Details {
            first: vec![failed("mail", "new", 40), failed("mail", "old", 960)],
            is_whole: false,
            sample: vec![failed("mail", "new", 2), failed("mail", "old", 998)],
            is_by_pages: false,
            count: count(&[("mail", 30_040)]),
        };
        assert_eq!(causes(&[("mail", 30_040)], &details), ["≥40 new", "~30000 old"]);
    }
}

//! Which failed attempts were only releases?
//!
//! Most libraries record a release as a failed attempt. pgwake knows its own releases, and takes them out of each read of
//! the ends.
//!
//! Example: job 7 is released at 1,000 s. Its end at that time is taken out. Its failure at 100 s stays, and so does that of
//! job 8.

use std::collections::HashSet;

use chrono::{DateTime, Utc};

use crate::queue::{End, Ends};

/// The newest releases are kept.
const MOST: usize = 100;
/// The server's time of a release is known only this well.
const SLACK_S: f64 = 1.0;

pub(crate) struct Release {
    pub began: DateTime<Utc>,
    pub ended: DateTime<Utc>,
    /// As the ends number them.
    pub jobs: HashSet<i64>,
}

#[derive(Default)]
pub(super) struct Releases(Vec<Release>);

impl Releases {
    pub(super) fn add(&mut self, release: Release) {
        self.0.insert(0, release);
        self.0.truncate(MOST);
    }

    /// A job that fails again afterwards counts.
    pub(super) fn take_out(&self, ends: &mut Ends) {
        for release in &self.0 {
            let from = epoch_s(release.began) - SLACK_S;
            let to = epoch_s(release.ended) + SLACK_S;
            let is_released = |end: &End, from: f64| {
                let is_then = end.at.is_some_and(|at| (from..=to).contains(&at));
                end.has_failed() && is_then && release.jobs.contains(&end.job)
            };
            for of_type in &mut ends.types {
                of_type.logged.retain(|end| !is_released(end, from));
                // The release has left its own error in their rows.
                let listed = of_type.retried.iter().chain(&of_type.held_with_error).map(|end| end.job);
                of_type.with_old_error.extend(listed.filter(|job| release.jobs.contains(job)));
                // A job that waits for a retry may be dated by the start of its last run.
                of_type.retried.retain(|end| !is_released(end, f64::NEG_INFINITY));
            }
        }
    }
}

fn epoch_s(at: DateTime<Utc>) -> f64 {
    at.timestamp_millis() as f64 / 1e3
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;
    use crate::queue::{EndsOfType, Outcome, Record, Span};

    #[test]
    fn the_example() {
        let mut releases = Releases::default();
        let at = DateTime::UNIX_EPOCH + TimeDelta::seconds(1000);
        releases.add(Release { began: at, ended: at, jobs: HashSet::from([7]) });
        let failed = |job, at| End { job, outcome: Outcome::Failed, at: Some(at), ..End::default() };
        let of_type = EndsOfType {
            logged: vec![failed(7, 1010.0), failed(7, 1000.0), failed(8, 1000.0), failed(7, 100.0)],
            retried: vec![failed(7, 900.0), failed(8, 900.0)],
            ..EndsOfType::default()
        };
        let mut ends = Ends {
            now: 1010.0,
            span: Span::all_of(10),
            record: Record::default(),
            gap: None,
            rows: 4,
            oldest_at: None,
            is_cut: false,
            first_id: None,
            is_dense: None,
            ids: None,
            types: vec![of_type],
        };
        releases.take_out(&mut ends);
        let left = |ends: &[End]| ends.iter().map(|end| (end.job, end.at.unwrap())).collect::<Vec<_>>();
        assert_eq!(left(&ends.types[0].logged), [(7, 1010.0), (8, 1000.0), (7, 100.0)]);
        assert_eq!(left(&ends.types[0].retried), [(8, 900.0)]);
    }
}

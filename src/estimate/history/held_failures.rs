//! Which held rows have failed?
//!
//! Some relays write their error and keep the row, so that its lease is the delay before the retry. An error may also be left from before a
//! person's retry. So a held row counts as a failed attempt only if the read before didn't have it with an error.
//!
//! Example: job 7 waits with an old error, and then runs. That's no failure. Job 8 had none, and is now held with one. It has failed, once.

use std::collections::{HashMap, HashSet};

use super::{History, WATCHED_WITHIN_S};
use crate::queue::{End, Ends, LISTED_JOBS, Outcome};

impl History {
    /// Such a row then waits for a retry, as far as the history goes. The counts and the actions still have it as held.
    pub(super) fn find_held_failures(&self, read: &mut Ends) {
        if !read.record.customs.may_hold_failed_jobs {
            return;
        }
        let mut had_error = HashSet::new();
        let mut counted = HashMap::new();
        let mut listed = 0;
        for of in &self.ends.types {
            had_error
                .extend(of.retried.iter().chain(&of.failed).chain(&of.held_with_error).map(|end| end.job));
            had_error.extend(&of.with_old_error);
            counted.extend(of.retried.iter().filter(|end| end.is_still_held).map(|end| (end.job, end)));
            listed += of.retried.len() + of.held_with_error.len();
        }
        // Rows enter a list that's cut for other reasons, too.
        let is_watched = listed < LISTED_JOBS && read.now - self.ends.now <= WATCHED_WITHIN_S;
        for of in &mut read.types {
            had_error.extend(&of.with_old_error);
            let mark = |end: &mut End| {
                let at = match counted.get(&end.job) {
                    Some(known) if known.attempts == end.attempts => known.at,
                    _ if is_watched && !had_error.contains(&end.job) => Some(read.now),
                    _ => return false,
                };
                *end = End { outcome: Outcome::WaitsForRetry, at, is_still_held: true, ..*end };
                true
            };
            for end in of.retried.iter_mut().filter(|end| end.outcome == Outcome::RunsAgain) {
                mark(end);
            }
            of.retried.extend(of.held_with_error.extract_if(.., mark));
        }
    }
}

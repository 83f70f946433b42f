//! Compares the five figures of a frame with the ledger.

use super::frame::{Frame, seconds};
use super::ledger::{Ledger, Span};
use super::tables::Unknown;

/// Each is `None` if the screen says that it's unknown.
#[derive(Debug)]
pub struct Figures {
    ready: Option<u64>,
    oldest_s: Option<f64>,
    held: Option<u64>,
    claim_success: Option<u64>,
    has_no_claims: bool,
    pub reconnects: Option<u64>,
    notify_usage: Option<u64>,
    holders: Vec<String>,
}

fn number(word: Option<&&str>) -> Option<u64> {
    word?.trim_start_matches(['~', '≥']).trim_end_matches('%').replace(',', "").parse().ok()
}

impl Figures {
    pub fn of(frame: &Frame) -> Self {
        let (queue, claims) = (frame.figure("Queue"), frame.figure("Claims"));
        let holders = frame.panel("Lease holders").into_iter().filter_map(worker_in);
        Self {
            ready: number(queue.first()),
            notify_usage: number(queue.iter().find(|word| word.ends_with('%'))),
            oldest_s: frame.figure("Oldest ready").first().and_then(|age| seconds(age)),
            held: number(frame.figure("Leases").first()),
            claim_success: number(claims.first().filter(|word| word.ends_with('%'))),
            has_no_claims: claims.windows(2).any(|words| words == ["no", "claims"]),
            reconnects: number(frame.figure("Reconnects").first()),
            holders: holders.collect(),
        }
    }

    pub fn shows_no_claims(&self) -> bool {
        self.has_no_claims
    }

    pub fn names_holder(&self, worker: &str) -> bool {
        self.holders.iter().any(|holder| holder == worker)
    }

    /// For workers that are busy. A figure that the table can't give must be unknown.
    pub fn are_complete(&self, unknown: &[Unknown]) -> bool {
        let has_counts =
            [self.ready, self.held, self.reconnects, self.notify_usage].iter().all(Option::is_some);
        has_counts
            && self.oldest_s.is_some()
            && self.claim_success.is_none() == unknown.contains(&Unknown::ClaimSuccess)
    }

    /// Returns what's wrong with the known ones.
    pub fn compare(&self, ledger: &Ledger, span: Span) -> Result<(), String> {
        let truth = ledger.truth(span);
        // Most row locks are too short to be seen.
        let least_held = if ledger.locks_rows { 0 } else { *truth.held.start() };
        // An age is shown in whole seconds.
        let oldest_s = truth.oldest_s.start() - 1.5..=truth.oldest_s.end() + 1.5;
        let do_claims_succeed = ledger.claims_succeed_since.is_some_and(|since| since < span.from)
            && !ledger.has_long_lock(span);
        let checks = [
            ("Queue", self.ready.is_none_or(|jobs| truth.ready.contains(&jobs))),
            ("NOTIFY", self.notify_usage.is_none_or(|share| share == 0)),
            ("Oldest ready", self.oldest_s.is_none_or(|seconds| oldest_s.contains(&seconds))),
            ("Leases", self.held.is_none_or(|jobs| (least_held..=*truth.held.end()).contains(&jobs))),
            ("Claims", !do_claims_succeed || self.claim_success.is_none_or(|share| share >= 90)),
            ("Reconnects", self.reconnects.is_none_or(|count| count <= ledger.reconnects)),
            ("Lease holders", self.holders.iter().all(|holder| truth.holders.contains(holder))),
        ];
        match checks.iter().find(|(_, is_right)| !is_right) {
            Some((name, _)) => Err(format!(
                "{name} is wrong. The ledger has {truth:?}, {} reconnects, and only successful claims since {:?}",
                ledger.reconnects, ledger.claims_succeed_since
            )),
            None => Ok(()),
        }
    }
}

/// The worker of a row that holds a job. A row lock names it as `pid 71 (pod-1)`.
fn worker_in(row: &str) -> Option<String> {
    let row = row.replace(" on the local socket", "");
    let mut words = row.split_whitespace().skip_while(|word| !word.contains("pod-"));
    let name = words.next()?.trim_matches(['(', ')']);
    // Its state may come before its jobs, such as `left 2m ago`.
    let jobs = words.take(4).find_map(|word| word.trim_start_matches('≥').parse::<u64>().ok());
    (jobs > Some(0)).then(|| name.to_owned())
}

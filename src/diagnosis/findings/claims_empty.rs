//! Workers try to claim ready jobs and get none.

use super::{Facts, Judged, Lasts, Verdict, finding};
use crate::model::SessionMark;
use crate::text::{age, percent};

finding!("claims-empty", "claims return no jobs", Warn, Lasts::Fact);

/// A low success rate counts only if jobs have waited this many seconds. The rate covers a minute, so it stays low
/// after a fix, while the backlog drains.
const WAITS: f64 = 5.0;

fn judge(facts: Facts<'_>) -> Judged {
    let judged = Judged::below(&facts.sample.vitals.claim_success, facts.limits.claim_success, percent);
    if judged.verdict == Verdict::Bad && facts.oldest() < WAITS {
        return Judged::good(judged.figure);
    }
    let suspect = facts.longest_of(SessionMark::LongTransaction).map_or_else(String::new, |(s, open)| {
        format!(" · perhaps because of pid {}, in a transaction for {}", s.pid, age(open))
    });
    let success = judged.figure.clone();
    judged.because(format!("only {success} of the claims got jobs{suspect} · {}", facts.waiting()))
}

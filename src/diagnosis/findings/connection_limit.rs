//! Work has stalled while the server refuses new connections, so workers probably can't connect.

use super::{FINDINGS, Facts, Judged, Lasts, Verdict, finding};
use crate::diagnosis::connections::{describe_limit, reached_limits};
use crate::model::LimitOf;

finding!("connection-limit", "connection limit is reached", Critical, Lasts::Fact);

/// Findings that a worker without a connection causes. A pool may fill the limit of its role or database all day,
/// so such a limit is a problem only together with one of these.
const SYMPTOMS: &[&str] =
    &["no-worker", "wake-ups-missing", "leases-expired", "type-waits", "nothing-starts", "oldest-ready"];
/// On a full server, it's enough that a job has waited this many seconds while nothing runs.
const WAITS: f64 = 3.0;

fn judge(facts: Facts<'_>) -> Judged {
    let limit = match reached_limits(facts) {
        Ok([]) => return Judged::good("not reached"),
        Ok([first, ..]) => first,
        Err(unjudged) => return unjudged,
    };
    let mut symptoms = FINDINGS.iter().filter(|finding| SYMPTOMS.contains(&finding.name));
    let stands_still = limit.of == LimitOf::Server && facts.oldest() >= WAITS && facts.is_idle();
    let has_stalled = stands_still || symptoms.any(|finding| finding.judge(facts).verdict == Verdict::Bad);
    Judged::bad_if(has_stalled && !facts.is_blocked(), format!("{} of {}", limit.used, limit.limit))
        .because(format!("{} · workers can't connect · {}", describe_limit(limit), facts.waiting()))
}

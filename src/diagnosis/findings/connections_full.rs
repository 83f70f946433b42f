//! The server has no connection left for ordinary roles.

use super::{Facts, Judged, Lasts, finding};
use crate::diagnosis::connections::{describe_limit, reached_limits};
use crate::model::LimitOf;

finding!("connections-full", "no connection is left", Warn, Lasts::Fact);

fn judge(facts: Facts<'_>) -> Judged {
    match reached_limits(facts).map(|all| all.iter().find(|limit| limit.of == LimitOf::Server)) {
        Ok(None) => Judged::good("not reached"),
        Ok(Some(limit)) => Judged::bad(format!("{} of {}", limit.used, limit.limit))
            .because(format!("{} · new producers and workers can't connect", describe_limit(limit))),
        Err(unjudged) => unjudged,
    }
}

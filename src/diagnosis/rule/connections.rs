//! The limits on connections, for the findings about them.

use super::finding::Judged;
use crate::diagnosis::state::facts::Facts;
use crate::model::{ConnectionLimit, LimitOf};
use crate::text::count;

/// The limits that are reached, the server's first. Fails with the verdict if they're unknown.
pub(in crate::diagnosis) fn reached_limits(facts: Facts<'_>) -> Result<&[ConnectionLimit], Box<Judged>> {
    let (limits, connections) = (&facts.sample.clients.limits, &facts.sample.connections);
    match limits.current() {
        Some(reached) => Ok(reached),
        None if !limits.is_unread() => Err(Box::new(Judged::unread(limits))),
        // The sampler had no reason to ask.
        None if connections.is_current() => Ok(&[]),
        None => Err(Box::new(Judged::unread(connections))),
    }
}

/// `role shop uses 20 of 20 connections, 18 by web`.
pub(in crate::diagnosis) fn describe_limit(limit: &ConnectionLimit) -> String {
    let (used, most) = (count(limit.used), count(limit.limit));
    let text = match &limit.of {
        LimitOf::Server => {
            format!("{used} of {most} connections in use (max_connections less the reserved)")
        }
        LimitOf::Database(name) => format!("database {name} has {used} of {most} connections"),
        LimitOf::Role(name) => format!("role {name} uses {used} of {most} connections"),
    };
    match &limit.most {
        Some((name, sessions)) => format!("{text}, {} by {name}", count(*sessions)),
        None => text,
    }
}

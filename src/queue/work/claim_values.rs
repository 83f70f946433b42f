//! The values for the parameters of the statements that choose due jobs.

use std::time::Duration;

use crate::postgres::Arg;
use crate::queue::Mark;
use crate::queue::statement::Named;
use crate::queue::statement::parameters::{
    DUE_TIMES, HOLDER, LEASE_S, LIMIT, MARK, ONLY_SMALL, SKIPPED_IDS, TOKEN, TYPES, WANTED_ID, WANTED_IDS,
};

/// Each statement takes those that it names.
#[derive(Clone, Copy, Default)]
pub(super) struct ClaimValues<'a> {
    pub limit: usize,
    pub holder: &'a str,
    pub lease: Duration,
    pub token: &'a str,
    pub mark: Mark,
    pub due_times: &'a [f64],
    pub skipped_ids: &'a [&'a str],
    pub types: &'a [&'a str],
    pub only_small: bool,
    pub wanted_id: &'a str,
    pub wanted_ids: &'a [&'a str],
}

impl<'a> ClaimValues<'a> {
    pub(super) fn named(self) -> [Named<Arg<'a>>; 11] {
        [
            LIMIT.with(Arg::Int(i64::try_from(self.limit).unwrap_or(i64::MAX))),
            HOLDER.with(Arg::Text(self.holder)),
            LEASE_S.with(Arg::Float(self.lease.as_secs_f64())),
            TOKEN.with(Arg::Text(self.token)),
            MARK.with(Arg::Float(self.mark.0)),
            DUE_TIMES.with(Arg::Floats(self.due_times)),
            SKIPPED_IDS.with(Arg::Texts(self.skipped_ids)),
            TYPES.with(Arg::Texts(self.types)),
            ONLY_SMALL.with(Arg::Int(self.only_small.into())),
            WANTED_ID.with(Arg::Text(self.wanted_id)),
            WANTED_IDS.with(Arg::Texts(self.wanted_ids)),
        ]
    }
}

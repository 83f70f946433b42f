//! Runs each stage once for a sample, when its answer is first asked for.

use std::sync::Arc;

use super::cause::{self, answer::Cause};
use super::harm::Harms;
use super::records::{self, record::Records, record::Waits};
use super::state::facts::Facts;
use super::state::memo::Memo;

impl<'a> Facts<'a> {
    /// The first part of the records. Unlike the rest, it doesn't change as the sample ages.
    pub(in crate::diagnosis) fn waits(&self) -> Arc<Waits> {
        let make = || Arc::new(records::waits::find(*self));
        self.memo.map_or_else(make, |memo| memo.waits(make))
    }

    pub(in crate::diagnosis) fn records(&self) -> Arc<Records> {
        let make = || Arc::new(records::make(*self));
        self.steady_memo().map_or_else(make, |memo| memo.records(make))
    }

    pub(in crate::diagnosis) fn harms(&self) -> Arc<Harms> {
        let make = || Arc::new(Harms::of(&self.records()));
        self.steady_memo().map_or_else(make, |memo| memo.harms(make))
    }

    pub(in crate::diagnosis) fn causes(&self) -> Arc<[Cause]> {
        let earlier = self.memo.map_or(&[][..], |memo| &memo.earlier_causes);
        let make = || Arc::from(cause::find(&self.records(), &self.harms(), earlier, self.sample.taken_at));
        self.steady_memo().map_or_else(make, |memo| memo.causes(make))
    }

    /// The answers for a stale sample change with time.
    fn steady_memo(&self) -> Option<&'a Memo> {
        self.memo.filter(|_| self.age_s <= self.longest_pause_s())
    }
}

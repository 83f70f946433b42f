//! Keeps the facts that are costly to work out, because many findings ask for them.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::series::{Heard, Trend};
use crate::diagnosis::cause::answer::Cause;
use crate::diagnosis::harm::Harms;
use crate::diagnosis::records::record::{Records, Waits};
use crate::model::{Roster, Sample};

/// Tells whether a queue's sample is still the same. It keeps the sample's address from being used again.
#[derive(Clone, Debug, Default)]
pub(in crate::diagnosis) struct Data(Weak<Sample>);

impl Data {
    pub(in crate::diagnosis) fn of(sample: &Arc<Sample>) -> Self {
        Self(Arc::downgrade(sample))
    }
}

impl PartialEq for Data {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

/// What the last samples add to the newest.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) struct Recent {
    pub heard: Option<Heard>,
    pub trend: Trend,
}

/// What has been worked out about the newest sample of one queue. The queue's limits must stay the same.
#[derive(Debug, Default)]
pub struct Memo {
    /// It also has what earlier samples showed, so it can't be worked out again.
    pub(in crate::diagnosis) roster: Arc<Roster>,
    /// Those of the sample before. Some causes stay for a while, so that they don't come and go.
    pub(in crate::diagnosis) earlier_causes: Arc<[Cause]>,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    data: Data,
    recent: Option<Recent>,
    waits: Option<Arc<Waits>>,
    records: Option<Arc<Records>>,
    harms: Option<Arc<Harms>>,
    causes: Option<Arc<[Cause]>>,
}

/// A copy has only what earlier samples showed, because the many copies for going back in time are rarely shown.
impl Clone for Memo {
    fn clone(&self) -> Self {
        Self { earlier_causes: self.earlier_causes.clone(), ..Self::with(self.roster.clone()) }
    }
}

impl Memo {
    pub(in crate::diagnosis) fn with(roster: Arc<Roster>) -> Self {
        Self { roster, earlier_causes: Arc::default(), known: Mutex::default() }
    }

    /// Starts anew, unless it's about this data.
    pub(in crate::diagnosis) fn recent(&self, data: Data, find: impl FnOnce() -> Recent) -> Recent {
        let mut known = self.known.lock();
        if known.data != data {
            *known = Known { data, ..Known::default() };
        }
        *known.recent.get_or_insert_with(find)
    }

    pub(in crate::diagnosis) fn waits(&self, make: impl FnOnce() -> Arc<Waits>) -> Arc<Waits> {
        self.get_or_make(|known| &mut known.waits, make)
    }

    pub(in crate::diagnosis) fn records(&self, make: impl FnOnce() -> Arc<Records>) -> Arc<Records> {
        self.get_or_make(|known| &mut known.records, make)
    }

    pub(in crate::diagnosis) fn harms(&self, make: impl FnOnce() -> Arc<Harms>) -> Arc<Harms> {
        self.get_or_make(|known| &mut known.harms, make)
    }

    pub(in crate::diagnosis) fn causes(&self, make: impl FnOnce() -> Arc<[Cause]>) -> Arc<[Cause]> {
        self.get_or_make(|known| &mut known.causes, make)
    }

    /// A stage asks for earlier ones, so nothing is locked while it runs.
    fn get_or_make<T: Clone>(
        &self,
        place: fn(&mut Known) -> &mut Option<T>,
        make: impl FnOnce() -> T,
    ) -> T {
        if let Some(known) = place(&mut self.known.lock()) {
            return known.clone();
        }
        let made = make();
        place(&mut self.known.lock()).insert(made).clone()
    }
}

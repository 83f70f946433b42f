//! Keeps the verdicts on a sample. Each frame asks for them several times, and thousands of leases take long to judge.

use std::any::Any;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::series::{Heard, Trend};
use crate::model::{Backlog, Sample};

/// The verdicts for one queue. Its limits must stay the same.
#[derive(Debug, Default)]
pub struct Memo(Mutex<Kept>);

#[derive(Debug, Default)]
struct Kept {
    /// These only tell whether the data is still the same. They keep its address from being used again.
    sample: Weak<Sample>,
    backlog: Weak<Backlog>,
    recent: Recent,
    verdicts: HashMap<&'static str, Box<dyn Any + Send>>,
}

/// The facts that can change between two samples.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(in crate::diagnosis) struct Recent {
    pub heard: Option<Heard>,
    pub trend: Trend,
}

/// A copy starts empty, because the many copies for going back in time are rarely shown.
impl Clone for Memo {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Memo {
    /// Forgets the verdicts, unless they're about this data.
    pub(crate) fn about(&self, sample: &Arc<Sample>, backlog: Option<&Arc<Backlog>>) -> &Self {
        let (sample, backlog) = (Arc::downgrade(sample), backlog.map(Arc::downgrade).unwrap_or_default());
        let mut kept = self.0.lock();
        if !kept.sample.ptr_eq(&sample) || !kept.backlog.ptr_eq(&backlog) {
            *kept = Kept { sample, backlog, ..Kept::default() };
        }
        self
    }

    /// The verdict of the finding `name`. Calls `judge` if it isn't known for these `recent` facts.
    pub(in crate::diagnosis) fn verdict<T: Any + Clone + Send>(
        &self,
        name: &'static str,
        recent: Recent,
        judge: impl FnOnce() -> T,
    ) -> T {
        let mut kept = self.0.lock();
        if kept.recent != recent {
            kept.recent = recent;
            kept.verdicts.clear();
        }
        if let Some(known) = kept.verdicts.get(name).and_then(|known| known.downcast_ref::<T>()) {
            return known.clone();
        }
        // One finding may ask for another.
        drop(kept);
        let judged = judge();
        self.0.lock().verdicts.insert(name, Box::new(judged.clone()));
        judged
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_verdict_is_kept_until_the_recent_facts_change() {
        let memo = Memo::default();
        let later = Recent { trend: Trend { is_long: true, ..Trend::default() }, heard: None };
        assert_eq!(memo.verdict("a", Recent::default(), || 1), 1);
        assert_eq!(memo.verdict("b", Recent::default(), || 2), 2);
        assert_eq!(memo.verdict("a", Recent::default(), || 3), 1);
        assert_eq!(memo.verdict("a", later, || 4), 4);
    }
}

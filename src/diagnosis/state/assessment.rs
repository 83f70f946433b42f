//! The one assessment of a sample. The alerts, each frame and every other output get the same results from it.

use std::any::Any;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::model::{Backlog, Sample};

/// What has been worked out about the newest sample of one queue: its records, each finding's verdict, the problems and the
/// headline. Each part is made once, when it's first asked for. The queue's limits must stay the same.
#[derive(Debug, Default)]
pub struct Memo(Mutex<Parts>);

#[derive(Debug, Default)]
struct Parts {
    /// These only tell whether the data is still the same. They keep its address from being used again.
    sample: Weak<Sample>,
    backlog: Weak<Backlog>,
    by_name: HashMap<&'static str, Box<dyn Any + Send>>,
}

/// A copy starts empty, because the many copies for going back in time are rarely shown.
impl Clone for Memo {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Memo {
    /// Starts anew, unless it's about this data.
    pub(crate) fn about(&self, sample: &Arc<Sample>, backlog: Option<&Arc<Backlog>>) -> &Self {
        let sample = Arc::downgrade(sample);
        let backlog = backlog.map(Arc::downgrade).unwrap_or_default();
        let mut parts = self.0.lock();
        if !parts.sample.ptr_eq(&sample) || !parts.backlog.ptr_eq(&backlog) {
            *parts = Parts { sample, backlog, ..Parts::default() };
        }
        self
    }

    pub(in crate::diagnosis) fn part<T: Any + Clone + Send>(
        &self,
        name: &'static str,
        make: impl FnOnce() -> T,
    ) -> T {
        if let Some(known) = self.0.lock().by_name.get(name).and_then(|known| known.downcast_ref::<T>()) {
            return known.clone();
        }
        // One part may ask for another, so the lock isn't held meanwhile.
        let made = make();
        self.0.lock().by_name.insert(name, Box::new(made.clone()));
        made
    }
}

//! A list that has a limit. Its items come only together with the fact whether it was cut.

use std::sync::Arc;

use chrono::{DateTime, Utc};

use crate::model::Reading;

#[derive(Clone, Debug)]
#[must_use]
pub(crate) struct Limited<T> {
    items: Vec<T>,
    limit: usize,
    is_cut: bool,
}

/// The LIMIT of a statement that fills a [`Limited`]. One more row shows that the list is cut.
pub(crate) const fn rows_to_read(limit: usize) -> usize {
    limit + 1
}

impl<T> Limited<T> {
    /// Keeps the first items.
    pub(crate) fn new(mut items: Vec<T>, limit: usize) -> Self {
        let is_cut = items.len() > limit;
        items.truncate(limit);
        Self { items, limit, is_cut }
    }

    /// For a list that's made from another one, which may have been cut.
    pub(crate) fn cut_if(self, is_cut: bool) -> Self {
        Self { is_cut: self.is_cut || is_cut, ..self }
    }

    pub(crate) fn push(&mut self, item: T) {
        if self.items.len() < self.limit {
            self.items.push(item);
        } else {
            self.is_cut = true;
        }
    }

    pub(crate) fn has(&self, is_it: impl Fn(&T) -> bool) -> bool {
        self.items.iter().any(is_it)
    }

    pub(crate) fn items_mut(&mut self) -> &mut [T] {
        &mut self.items
    }

    /// For items that go into another list. That one is cut if this one is.
    pub(crate) fn hand_over_to(self, other: &mut Self) -> Vec<T> {
        self.into_items(&mut other.is_cut)
    }

    /// Sets the flag that goes with the items if some are missing. It never clears the flag.
    pub(crate) fn into_items(self, is_cut: &mut bool) -> Vec<T> {
        *is_cut |= self.is_cut;
        self.items
    }

    /// A cut list is a lower bound.
    pub(crate) fn into_reading(self, at: DateTime<Utc>) -> Reading<Arc<[T]>> {
        Reading::exact(Arc::from(self.items), at).bound_if(self.is_cut)
    }
}

//! The samples of one queue, while a recording is read.
//!
//! A sample in today's form is decoded where it lies, and of its long lists only the elements that have changed. One in an older form
//! is copied first, because the steps of `older` change its JSON.

use serde::de::DeserializeOwned;
use serde_json::{Error, Value};

use super::unfolded::decode;
use super::{delta, older};
use crate::model::{Lease, Sample};

const LEASES: [&str; 3] = ["leases", "value", "#0"];

#[derive(Clone)]
pub(super) struct LastSample {
    /// As it was written, with its timestamp replaced by `@`.
    folded: Value,
    is_older: bool,
    leases: KeptList<Lease>,
}

impl LastSample {
    /// `is_older` if the header says so. Otherwise that's found out here: today's form is what `older` leaves alone.
    pub(super) fn new(folded: Value, time: &str, is_older: bool) -> Result<(Self, Sample), Error> {
        let mut last = Self { folded, is_older: true, leases: KeptList(Vec::new()) };
        let sample = last.decode(time)?;
        last.is_older = is_older || !last.decode_in_place(time).is_ok_and(|as_it_is| as_it_is == sample);
        Ok((last, sample))
    }

    /// `None` if the change doesn't fit.
    pub(super) fn apply(&mut self, change: Value) -> Option<()> {
        self.leases.follow(&change, &LEASES);
        delta::patch(&mut self.folded, change)
    }

    pub(super) fn decode(&mut self, time: &str) -> Result<Sample, Error> {
        if !self.is_older {
            return self.decode_in_place(time);
        }
        let mut value = self.folded.clone();
        delta::unfold_time(&mut value, time);
        older::read_sample(value)
    }

    fn decode_in_place(&mut self, time: &str) -> Result<Sample, Error> {
        let leases = self.leases_mut().map(std::mem::take).unwrap_or_default();
        let (rest, decoded) = (decode::<Sample>(&self.folded, time), self.leases.decode(&leases, time));
        if let Some(place) = self.leases_mut() {
            *place = leases;
        }
        let mut sample = rest?.value;
        if let Some(place) = sample.leases.value_mut() {
            *place = decoded?;
        }
        Ok(sample)
    }

    fn leases_mut(&mut self) -> Option<&mut Vec<Value>> {
        self.folded.get_mut(LEASES[0])?.get_mut(LEASES[1])?.get_mut(0)?.as_array_mut()
    }
}

/// The decoded elements of a list. `None` for one that has to be decoded again.
#[derive(Clone)]
struct KeptList<T>(Vec<Option<T>>);

impl<T: Clone + DeserializeOwned> KeptList<T> {
    fn follow(&mut self, change: &Value, path: &[&str]) {
        let sources = delta::unchanged_elements(change, path, self.0.len()).unwrap_or_default();
        self.0 = sources.into_iter().map(|source| self.0[source?].take()).collect();
    }

    fn decode(&mut self, elements: &[Value], time: &str) -> Result<Vec<T>, Error> {
        self.0.resize(elements.len(), None);
        let mut all = Vec::with_capacity(elements.len());
        for (kept, element) in self.0.iter_mut().zip(elements) {
            if let Some(value) = kept {
                all.push(value.clone());
                continue;
            }
            let decoded = decode::<T>(element, time)?;
            if !decoded.has_time {
                *kept = Some(decoded.value.clone());
            }
            all.push(decoded.value);
        }
        Ok(all)
    }
}

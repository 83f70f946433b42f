//! Compressed samples of the last hour, for stepping back in time.
//!
//! Each sample is stored as JSON, compressed with an earlier sample as the dictionary. Samples are very similar, so
//! each takes a few hundred bytes instead of ten thousand. The last five minutes are kept in full (at most one sample a
//! second). Beyond that, one every five seconds is kept, for up to [`SPAN`]. Lists are truncated ([`trim_lists`]). If a
//! history needs more than [`BOUND`] bytes, more old samples are dropped.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};
use lz4_flex::block::{compress_into_with_dict, decompress_with_dict, get_maximum_output_size};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::model::{Reading, Sample};

/// Memory limit for one history, in bytes. Each queue has two histories: samples and backlogs.
pub const BOUND: usize = 2 * 1024 * 1024;

/// Samples are kept this long.
pub const SPAN: Duration = Duration::from_secs(65 * 60);

/// Samples younger than this aren't thinned out.
const KEEP_ALL: Duration = Duration::from_secs(5 * 60);

/// Older samples are kept at least this far apart.
const OLD_DISTANCE: Duration = Duration::from_millis(4_500);

/// Minimum time between stored samples. Samples that arrive sooner are skipped.
const MIN_DISTANCE: Duration = Duration::from_millis(900);

/// Number of consecutive samples that share a dictionary.
const SHARE: usize = 120;

/// Samples whose JSON exceeds this many bytes are skipped.
const MAX_JSON: usize = 1024 * 1024;

/// Lists are cut to this many rows.
const MAX_ROWS: usize = 100;

#[derive(Clone, Debug)]
struct Moment {
    number: usize,
    /// Whether it stays when it's old.
    lasts: bool,
    at: Duration,
    wall: DateTime<Utc>,
    length: usize,
    packed: Box<[u8]>,
    /// JSON of an earlier sample.
    dictionary: Arc<[u8]>,
}

#[derive(Clone, Debug, Default)]
pub struct History(VecDeque<Moment>);

/// Buffers reused for all samples. Allocating a buffer per sample and shrinking it after compression would fragment and
/// grow the heap.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    json: Vec<u8>,
    packed: Vec<u8>,
}

impl History {
    /// Adds a sample, or silently skips it if it can't be stored.
    pub fn push<T: Serialize>(
        &mut self,
        what: &T,
        at: Duration,
        wall: DateTime<Utc>,
        scratch: &mut Scratch,
    ) {
        let last = self.0.back();
        if last.is_some_and(|m| at < m.at + MIN_DISTANCE) {
            return;
        }
        scratch.json.clear();
        if serde_json::to_writer(&mut scratch.json, what).is_err() {
            return;
        }
        let length = scratch.json.len();
        if length > MAX_JSON {
            *scratch = Scratch::default();
            return;
        }
        let number = last.map_or(0, |m| m.number + 1);
        let dictionary = match last {
            Some(last) if !number.is_multiple_of(SHARE) => last.dictionary.clone(),
            _ => scratch.json.as_slice().into(),
        };
        scratch.packed.resize(get_maximum_output_size(length), 0);
        let packed = compress_into_with_dict(&scratch.json, &mut scratch.packed, &dictionary);
        let Ok(packed) = packed.map(|n| scratch.packed[..n].into()) else { return };
        let lasts = self.would_last(at);
        self.0.push_back(Moment { number, lasts, at, wall, length, packed, dictionary });
        self.enforce_limits(at);
    }

    /// Whether a sample of this time would stay when it's old.
    pub(in crate::tui::state) fn would_last(&self, at: Duration) -> bool {
        self.0.iter().rfind(|m| m.lasts).is_none_or(|m| at >= m.at + OLD_DISTANCE)
    }

    /// Drops samples that are too old or exceed the memory limit.
    fn enforce_limits(&mut self, now: Duration) {
        self.0.retain(|m| m.at + SPAN >= now && (m.at + KEEP_ALL >= now || m.lasts));
        while self.bytes() > BOUND && self.0.len() > 1 {
            // drop every other sample in the older half
            let (half, mut i) = (self.0.len() / 2, 0);
            self.0.retain(|_| {
                i += 1;
                i > half.max(2) || i % 2 == 1
            });
        }
    }

    pub fn bytes(&self) -> usize {
        let (mut sum, mut shared) = (0, None);
        for Moment { packed, dictionary, .. } in &self.0 {
            let known = shared.replace(dictionary).is_some_and(|other| Arc::ptr_eq(other, dictionary));
            sum += size_of::<Moment>() + packed.len() + if known { 0 } else { dictionary.len() };
        }
        sum
    }

    pub fn first(&self) -> Option<(Duration, DateTime<Utc>)> {
        self.0.front().map(|m| (m.at, m.wall))
    }

    pub(super) fn times(&self) -> impl Iterator<Item = Duration> {
        self.0.iter().map(|m| m.at)
    }

    pub fn before(&self, at: Duration) -> Option<Duration> {
        self.0.iter().map(|m| m.at).rfind(|m| *m < at)
    }

    pub fn after(&self, at: Duration) -> Option<Duration> {
        self.0.iter().map(|m| m.at).find(|m| *m > at)
    }

    /// The newest sample at or before `at`, with its monotonic and wall-clock times.
    pub fn at<T: DeserializeOwned>(&self, at: Duration) -> Option<(T, Duration, DateTime<Utc>)> {
        let moment = self.0.iter().rfind(|m| m.at <= at)?;
        let json = decompress_with_dict(&moment.packed, moment.length, &moment.dictionary).ok()?;
        // Deserialize via `Value`, as recordings do. Instantiating a second deserializer would slow down builds.
        let json: Value = serde_json::from_slice(&json).ok()?;
        Some((serde_json::from_value(json).ok()?, moment.at, moment.wall))
    }
}

/// Cuts the lists of a sample to `MAX_ROWS`. Its counts stay complete.
pub fn trim_lists(sample: &Sample) -> Sample {
    fn cut<T: Clone>(reading: &Reading<Vec<T>>) -> Reading<Vec<T>> {
        reading.map(|all| all.iter().take(MAX_ROWS).cloned().collect())
    }
    Sample {
        leases: cut(&sample.leases),
        holders: cut(&sample.holders),
        workers: cut(&sample.workers),
        library_workers: cut(&sample.library_workers),
        sessions: cut(&sample.sessions),
        ..sample.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secs(s: u64) -> Duration {
        Duration::from_secs(s)
    }

    fn wall(s: u64) -> DateTime<Utc> {
        DateTime::UNIX_EPOCH + secs(s)
    }

    fn filled(seconds: u64, what: impl Fn(u64) -> String) -> History {
        let mut h = History::default();
        for t in 0..seconds {
            h.push(&what(t), secs(t), wall(t), &mut Scratch::default());
        }
        h
    }

    #[test]
    fn the_last_minutes_are_whole_and_an_hour_ago_is_still_there() {
        let h = filled(2 * 3600, |t| format!("sample {t} {}", "of much the same text ".repeat(20)));
        let now = 2 * 3600 - 1;
        for back in 0..300 {
            let (_, at, _) = h.at::<String>(secs(now - back)).unwrap();
            assert_eq!(at, secs(now - back));
        }
        let (text, at, was) = h.at::<String>(secs(now - 3600)).unwrap();
        assert!(text.starts_with(&format!("sample {} ", at.as_secs())), "{text}");
        assert_eq!(was, wall(at.as_secs()));
        assert!(secs(now - 3600) - at < secs(12), "{at:?}");
        assert!(h.first().unwrap().0 > secs(now) - SPAN - secs(2));
    }

    #[test]
    fn the_bound_holds_for_samples_that_do_not_pack() {
        let mut rng = fastrand::Rng::with_seed(7);
        let mut h = History::default();
        for t in 0..3600 {
            let noise: String = (0..8_000).map(|_| rng.alphanumeric()).collect();
            h.push(&noise, secs(t), wall(t), &mut Scratch::default());
            assert!(h.bytes() <= BOUND, "{} bytes at {t}", h.bytes());
        }
        assert!(h.at::<String>(secs(3599)).is_some());
        assert!(h.first().unwrap().0 < secs(600), "the hour is there, thinner");
    }

    #[test]
    fn moments_closer_than_a_second_are_left_out() {
        let mut h = History::default();
        for t in 0..50 {
            h.push(&t, Duration::from_millis(t * 100), wall(0), &mut Scratch::default());
        }
        assert_eq!(h.0.len(), 6);
    }
}

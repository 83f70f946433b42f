//! The reads that fail or are put off on a struggling server.

use std::ops::Range;

use crate::model::Trouble;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Read {
    /// The statement that counts the ready jobs. Without it, the sampler asks the table nothing else.
    Waiting,
    FailedCount,
    Leases,
    Arrivals,
    FirstJobs,
    Ends,
    Reports,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Miss {
    TimesOut,
    /// The sampler doesn't send it, and says so.
    IsPutOff,
    /// It rests to keep within the budget, and its last answer stands.
    IsLate,
}

#[derive(Clone, Debug)]
struct Outage {
    read: Read,
    miss: Miss,
    during: Range<i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Outages(Vec<Outage>);

impl Miss {
    pub(super) fn trouble(self) -> Option<Trouble> {
        match self {
            Self::TimesOut => Some(Trouble::TimedOut),
            Self::IsPutOff => Some(Trouble::Skipped("put off".to_owned())),
            Self::IsLate => None,
        }
    }
}

impl Outages {
    /// For a watcher that runs in this time.
    pub(super) fn draw(random: &mut fastrand::Rng, time: Range<i64>) -> Self {
        use Read::*;
        let mut all = Vec::new();
        for _ in 0..random.u8(1..=3) {
            let from = if random.u8(..4) == 0 { time.start } else { random.i64(time.clone()) };
            let seconds = random.choice([15, 45, 240, 600]).unwrap();
            for _ in 0..random.u8(1..=3) {
                let read = random
                    .choice([Waiting, FailedCount, Leases, Arrivals, FirstJobs, Ends, Ends, Ends, Reports])
                    .unwrap();
                let miss = match read {
                    Ends => random.choice([Miss::TimesOut, Miss::IsPutOff, Miss::IsLate]).unwrap(),
                    FailedCount => random.choice([Miss::TimesOut, Miss::IsLate]).unwrap(),
                    _ => Miss::TimesOut,
                };
                all.push(Outage { read, miss, during: from..from + seconds });
            }
        }
        Self(all)
    }

    pub(super) fn of(read: Read, during: Range<i64>) -> Self {
        Self(vec![Outage { read, miss: Miss::TimesOut, during }])
    }

    pub(super) fn miss(&self, read: Read, now: i64) -> Option<Miss> {
        Some(self.0.iter().find(|it| it.read == read && it.during.contains(&now))?.miss)
    }

    pub(super) fn trouble(&self, read: Read, now: i64) -> Option<Trouble> {
        self.miss(read, now)?.trouble()
    }

    /// The last time until now at which this read gave no answer.
    pub(super) fn last_miss(&self, read: Read, now: i64) -> Option<i64> {
        let begun = self.0.iter().filter(|it| it.read == read && it.during.start <= now);
        begun.map(|it| it.during.end.min(now)).max()
    }
}

//! Samples of pages that are evenly spread over a table, and how far a count from them can be trusted.

use std::ops::Range;

/// An estimate is shown only if it's within this share of the truth, by [`SIGMAS`] standard deviations.
const PRECISION: f64 = 0.2;
const SIGMAS: f64 = 3.0;

/// Pages that stand for more pages.
#[derive(Clone, Debug, Default)]
pub(in crate::sampler) struct Spread {
    pub pages: Vec<u64>,
    /// The pages that each of them stands for. It's 1 if none was left out.
    pub stride: f64,
}

impl Spread {
    /// Divides the ranges into `wanted` equal parts, and takes any one page of each, so that no rhythm in the table
    /// can mislead it. The same ranges give the same pages, which keeps estimates from flickering.
    pub(in crate::sampler) fn over(ranges: &[Range<u64>], wanted: u64) -> Self {
        let all: u64 = ranges.iter().map(|range| range.end - range.start).sum();
        let wanted = wanted.clamp(1, all.max(1));
        let mut chance = fastrand::Rng::with_seed(1);
        let mut pages = Vec::new();
        let mut ranges = ranges.iter().peekable();
        let mut passed = 0;
        for part in 0..wanted.min(all) {
            let place = chance.u64(part * all / wanted..(part + 1) * all / wanted);
            while let Some(range) = ranges.next_if(|range| passed + range.end - range.start <= place) {
                passed += range.end - range.start;
            }
            pages.extend(ranges.peek().map(|range| range.start + place - passed));
        }
        Self { pages, stride: all.max(1) as f64 / wanted as f64 }
    }

    /// Scales up the `seen` jobs of these pages. `unevenness` is half the sum of the squared differences between one
    /// page and the next. Even where no page had a job, a run of full pages with `densest` jobs may lie between two.
    pub(super) fn estimate(&self, seen: u64, unevenness: f64, densest: u64) -> Estimate {
        let unread_share = 1.0 - 1.0 / self.stride;
        let variance = (unevenness + (densest as f64).powi(2)) * self.stride.powi(2) * unread_share;
        Estimate { jobs: seen as f64 * self.stride, variance, seen }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Estimate {
    pub jobs: f64,
    pub variance: f64,
    /// The jobs that were really read.
    pub seen: u64,
}

impl Estimate {
    pub(super) fn counted(jobs: u64) -> Self {
        Self { jobs: jobs as f64, variance: 0.0, seen: jobs }
    }

    /// The jobs that were read, among others of which nothing is known.
    pub(super) fn at_least(jobs: u64) -> Self {
        Self { variance: f64::INFINITY, ..Self::counted(jobs) }
    }

    #[must_use]
    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            jobs: self.jobs + other.jobs,
            variance: self.variance + other.variance,
            seen: self.seen + other.seen,
        }
    }

    /// The estimate, if it's good enough to show.
    pub(super) fn precise(self) -> Option<u64> {
        // The truth may be below the estimate, and the error is a share of the truth.
        let error = SIGMAS * self.variance.sqrt();
        (error <= PRECISION * (self.jobs - error)).then(|| self.jobs.round() as u64)
    }

    /// Whether it's too far from a count for both to be right.
    pub(super) fn refutes(self, count: u64) -> bool {
        let count = count as f64;
        (self.jobs - count).abs() > (SIGMAS + 1.0) * self.variance.sqrt() + 0.1 * self.jobs.max(count)
    }
}

/// Half the sum of the squared differences between neighbours, with no jobs before the first and after the last.
pub(super) fn unevenness(counts: &[u64]) -> f64 {
    let mut before = 0.0;
    let mut sum = 0.0;
    for count in counts {
        let count = *count as f64;
        sum += count * (count - before);
        before = count;
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn estimate(table: &[u64]) -> Estimate {
        let whole = 0..table.len() as u64;
        let spread = Spread::over(&[whole], 400);
        let counts: Vec<u64> = spread.pages.iter().map(|page| table[*page as usize]).collect();
        spread.estimate(counts.iter().sum(), unevenness(&counts), 60)
    }

    #[test]
    fn pages_come_from_the_ranges_and_all_are_taken_if_there_are_few() {
        let few = Spread::over(&[3..5, 10..11, 20..22], 400);
        assert_eq!((few.pages, few.stride), (vec![3, 4, 10, 20, 21], 1.0));
        let many = Spread::over(&[0..1_000, 5_000..8_000], 40);
        assert_eq!(many.stride, 100.0);
        assert_eq!(many.pages.iter().filter(|page| **page < 1_000).count(), 10);
        assert_eq!(many.pages.iter().filter(|page| (5_000..8_000).contains(*page)).count(), 30);
        assert!(Spread::over(&[], 400).pages.is_empty());
    }

    #[test]
    fn a_fifth_of_a_table_is_estimated_and_a_sample_without_jobs_proves_nothing() {
        let mut table = vec![0; 44_445];
        assert_eq!(estimate(&table).precise(), None);
        table[36_445..].fill(45);
        assert!(estimate(&table).precise().is_some_and(|jobs| jobs.abs_diff(360_000) < 7_200));
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn what_is_called_precise_is_within_a_fifth(
            runs in prop::collection::vec((1usize..3_000, 0u64..=60, 1usize..5), 1..30),
        ) {
            let mut table = Vec::new();
            for (pages, jobs, every) in runs {
                table.extend((0..pages).map(|page| if page % every == 0 { jobs } else { 0 }));
            }
            let truth: u64 = table.iter().sum();
            if let Some(jobs) = estimate(&table).precise() {
                prop_assert!(jobs.abs_diff(truth) * 5 <= truth, "{jobs} for {truth}");
            }
        }
    }
}

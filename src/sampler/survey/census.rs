//! Jobs by type and by cause, where there are more than a list reads. It samples the pages that the survey has found
//! them on, and keeps the result for longer, the more it has cost.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::allowance::Effort;
use super::shared::{Surveys, Whereabouts};
use super::spread::{Estimate, Spread};
use crate::config::Sampling;
use crate::model::{ByType, Cause, Causes, JobState, Quality, TypeCount};
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::sampler::server_figures;

const PAGES: f64 = 1_000.0;
/// The share of them that the very first census reads.
const PILOT: f64 = 0.05;
/// A census is sized to take this share of a statement's time limit, and no longer than this.
const LIMIT_SHARE: f64 = 0.4;
const LONGEST: Duration = Duration::from_secs(1);
const MAX_TYPES: i64 = 500;
/// While a census gives the numbers, only this many first jobs are read, for their ages.
const FIRST_JOBS: i64 = 1_000;
/// Errors that are read for an estimate of the causes.
const ERRORS: u64 = 3_000;
/// A census rests this many times as long as it took, and as long as a tenth of the rate of pages needs for it.
const REST_FACTOR: u32 = 1_000;
const RATE_SHARE: f64 = 0.1;
const SHORTEST_REST: Duration = Duration::from_secs(5);
/// When the number of jobs has changed by this share, the census is outdated, and rests only a fifth as long.
const OUTDATED: f64 = 0.05;

/// The groups of one state.
#[derive(Clone, Debug)]
struct Groups<T> {
    groups: Vec<T>,
    /// Whether the smallest groups were left out.
    is_cut: bool,
    /// Whether all jobs were read.
    is_whole: bool,
    /// Whether that was in this very pass.
    is_exact: bool,
}

#[derive(Clone, Debug)]
struct Kept<T> {
    found: Option<Groups<T>>,
    /// All jobs of the state at that time.
    jobs: u64,
    at: Instant,
    rest: Duration,
    /// The share of the usual pages to read next time.
    scale: f64,
}

type Shelf<T> = Mutex<HashMap<(String, JobState), Kept<T>>>;

#[derive(Debug, Default)]
pub(in crate::sampler) struct Census {
    pub surveys: Surveys,
    types: Shelf<TypeCount>,
    causes: Shelf<Cause>,
}

/// One state of one queue.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct Subject<'a> {
    pub session: &'a Session,
    pub sampling: &'a Sampling,
    pub queue: &'a Queue,
    pub state: JobState,
}

impl Census {
    pub(in crate::sampler) fn of(surveys: Surveys) -> Self {
        Self { surveys, ..Self::default() }
    }

    pub(in crate::sampler) async fn by_type(&self, of: Subject<'_>) -> Result<ByType, Error> {
        let limit = of.sampling.by_type;
        let published = self.surveys.published(of.queue.name());
        let Some(found) = published.as_ref().and_then(|published| published.states.get(&of.state)) else {
            return of.queue.by_type(of.session, of.state, limit).await;
        };
        let jobs = found.jobs.value().copied().unwrap_or(0);
        let limit = if jobs > limit.unsigned_abs() { limit.min(FIRST_JOBS) } else { limit };
        let mut first = of.queue.by_type(of.session, of.state, limit).await?;
        if first.more {
            let census = self.kept(&self.types, of, jobs, |scale| sample_types(of, found, scale)).await;
            census.into_iter().for_each(|census| add_types(&mut first, census));
        } else if of.queue.is_placed(of.state) && found.jobs.exact_value().is_none() {
            first.types.iter_mut().for_each(|of| of.is_estimate = true);
        }
        Ok(first)
    }

    /// Groups the `newest` failed jobs by cause, and adds what's known of the others.
    pub(in crate::sampler) async fn causes(&self, of: Subject<'_>, newest: i64) -> Result<Causes, Error> {
        let mut causes = of.queue.causes(of.session, newest).await?;
        let Some(published) = self.surveys.published(of.queue.name()).filter(|_| causes.more) else {
            return Ok(causes);
        };
        let jobs = published.failed.value().copied().unwrap_or(0);
        let census = match published.states.get(&JobState::Failed) {
            Some(found) => self.kept(&self.causes, of, jobs, |scale| sample_causes(of, found, scale)).await,
            None => self.kept(&self.causes, of, jobs, |scale| count_causes(of, scale)).await,
        };
        if let Some(census) = census {
            add_causes(&mut causes, census);
            causes.total = published.failed.clone();
        }
        Ok(causes)
    }

    /// The last census if it still holds, or else a new one if that's due. `take` also returns the pages that it read.
    async fn kept<T: Clone, F: Future<Output = Result<(Groups<T>, f64), Error>>>(
        &self,
        shelf: &Shelf<T>,
        of: Subject<'_>,
        jobs: u64,
        take: impl Fn(f64) -> F,
    ) -> Option<Groups<T>> {
        let key = (of.queue.name().to_owned(), of.state);
        let last = shelf.lock().get(&key).cloned();
        if let Some(last) = &last {
            let is_outdated = jobs.abs_diff(last.jobs) as f64 > last.jobs as f64 * OUTDATED;
            if is_outdated && last.at.elapsed() < last.rest / 5 {
                return None;
            }
            if !is_outdated && last.at.elapsed() < last.rest {
                return last.found.clone().map(|found| Groups { is_exact: false, ..found });
            }
        }
        let affordable = of.sampling.probe_timeout.mul_f64(LIMIT_SHARE).min(LONGEST);
        let mut scale = last.as_ref().map_or(PILOT, |last| last.scale);
        let mut found = None;
        let mut rest = Duration::ZERO;
        // A statement's first run takes further round trips, which its time would leave out.
        Box::pin(take(0.0)).await.ok();
        // The type or the error of a job may take many lookups, so a small census shows first what's affordable.
        for _ in 0..if last.is_some() { 1 } else { 2 } {
            let run =
                || server_figures::measure(of.session, of.sampling.probe_timeout, Box::pin(take(scale)));
            let (mut taken, mut took_ms) = run().await;
            // A pilot that slow may have met a hold-up of the server. Without a second try, the sizes would stay unknown.
            if last.is_none() && found.is_none() && taken.is_ok() && took_ms > LONGEST.as_secs_f64() * 1e3 {
                let (again, again_ms) = run().await;
                (taken, took_ms) = (again.or(taken), again_ms);
            }
            let took = Duration::from_secs_f64(took_ms.max(0.1) / 1e3);
            let pages = taken.as_ref().map_or(0.0, |(_, pages)| *pages);
            rest += (took * REST_FACTOR)
                .max(Duration::from_secs_f64(pages / RATE_SHARE / of.sampling.pages as f64));
            let was = scale;
            scale = (scale * affordable.div_duration_f64(took)).min(1.0);
            found = taken.ok().map(|(found, _)| found).or(found);
            if scale <= was || found.as_ref().is_none_or(|found| found.is_whole) {
                break;
            }
        }
        let rest = rest.max(SHORTEST_REST);
        shelf.lock().insert(key, Kept { found: found.clone(), jobs, at: Instant::now(), rest, scale });
        found
    }
}

/// The pages to read of each scan.
fn spreads(of: Subject<'_>, found: &Whereabouts, scale: f64) -> Vec<Spread> {
    let pages = PAGES.min(Effort::reserve(of.sampling).pages) * scale / found.parts.len().max(1) as f64;
    found.parts.iter().map(|part| Spread::over(&part.ranges, (pages / part.partitions) as u64)).collect()
}

async fn sample_types(
    of: Subject<'_>,
    found: &Whereabouts,
    scale: f64,
) -> Result<(Groups<TypeCount>, f64), Error> {
    let mut all: Vec<(TypeCount, Estimate)> = Vec::new();
    let mut is_whole = true;
    let mut is_cut = false;
    let mut pages = 0.0;
    for (part, spread) in found.parts.iter().zip(spreads(of, found, scale)) {
        let types =
            of.queue.types_on_pages(of.session, &part.scan, of.state, &spread.pages, MAX_TYPES).await?;
        is_cut |= types.len() as i64 >= MAX_TYPES;
        is_whole &= spread.stride == 1.0 && !is_cut;
        pages += spread.pages.len() as f64 * part.partitions;
        for sampled in types {
            let estimate = spread.estimate(sampled.found.jobs, sampled.unevenness, sampled.densest);
            match all.iter_mut().find(|(known, _)| known.key == sampled.found.key) {
                Some((_, sum)) => *sum = sum.plus(estimate),
                None => all.push((sampled.found, estimate)),
            }
        }
    }
    let mut groups = Vec::new();
    for (of_type, estimate) in all {
        let jobs = estimate.precise();
        groups.push(TypeCount {
            jobs: jobs.unwrap_or(estimate.seen),
            is_estimate: jobs.is_some(),
            ..of_type
        });
    }
    Ok((
        Groups { groups, is_cut, is_whole, is_exact: is_whole && found.jobs.exact_value().is_some() },
        pages,
    ))
}

/// `first` has the types of the first jobs, which were read just now.
fn add_types(first: &mut ByType, census: Groups<TypeCount>) {
    for sampled in census.groups {
        match first.types.iter_mut().find(|known| known.key == sampled.key) {
            Some(known) => {
                known.jobs = known.jobs.max(sampled.jobs);
                known.is_estimate = sampled.is_estimate;
            }
            None => first.types.push(sampled),
        }
    }
    first.types.sort_by_key(|of| std::cmp::Reverse(of.jobs));
    first.is_cut |= census.is_cut;
    first.has_all_types = census.is_whole;
    if census.is_exact {
        first.types.iter_mut().for_each(|of| of.is_estimate = false);
        first.seen = first.types.iter().map(|of| of.jobs).sum();
        first.more = false;
    }
}

/// Reads all failed jobs, of which an index has counted fewer than the cap.
async fn count_causes(of: Subject<'_>, scale: f64) -> Result<(Groups<Cause>, f64), Error> {
    let mut all = of.queue.causes(of.session, (of.sampling.cap as f64 * scale) as i64).await?;
    all.causes.iter_mut().for_each(|cause| cause.is_estimate = !all.more);
    // Each job may be on a page of its own.
    Ok((
        Groups {
            groups: all.causes,
            is_whole: !all.more,
            is_exact: !all.more && !all.is_cut,
            is_cut: all.is_cut,
        },
        all.seen as f64,
    ))
}

async fn sample_causes(
    of: Subject<'_>,
    found: &Whereabouts,
    scale: f64,
) -> Result<(Groups<Cause>, f64), Error> {
    let spreads = spreads(of, found, scale);
    let ([part], [spread]) = (found.parts.as_slice(), spreads.as_slice()) else {
        return Err(Error::Skipped("failed jobs are in more than one table".to_owned()));
    };
    let jobs = found.jobs.value().copied().unwrap_or(0);
    let wanted = (ERRORS as f64 * scale).max(1.0);
    let thinning = (jobs as f64 / spread.stride / wanted).ceil().max(1.0) as u64;
    let Causes { causes: mut groups, seen: read, is_cut, .. } =
        of.queue.causes_on_pages(of.session, &part.scan, &spread.pages, thinning, ERRORS * 2).await?;
    let is_even = read < ERRORS * 2;
    let is_whole = is_even && thinning == 1 && spread.stride == 1.0;
    for cause in &mut groups {
        let share = cause.jobs as f64 / read as f64;
        let variance = (jobs as f64 / read as f64).powi(2) * (cause.jobs as f64 * (1.0 - share) + 1.0);
        let estimate = Estimate { jobs: share * jobs as f64, variance, seen: cause.jobs };
        if is_whole {
            cause.is_estimate = true;
        } else if let Some(jobs) =
            estimate.precise().filter(|_| is_even && found.jobs.quality() != Quality::AtLeast)
        {
            (cause.jobs, cause.is_estimate) = (jobs, true);
        }
    }
    let is_exact = is_whole && !is_cut && found.jobs.exact_value().is_some();
    Ok((Groups { groups, is_whole, is_exact, is_cut }, spread.pages.len() as f64 * part.partitions))
}

/// `newest` has the causes of the newest jobs, which were read just now.
fn add_causes(newest: &mut Causes, census: Groups<Cause>) {
    for sampled in census.groups.into_iter().filter(|cause| cause.jobs > 0) {
        match newest.causes.iter_mut().find(|known| known.cause == sampled.cause) {
            Some(known) => {
                known.jobs = known.jobs.max(sampled.jobs);
                known.is_estimate = sampled.is_estimate;
                known.types = known.types.max(sampled.types);
                known.first = known.first.into_iter().chain(sampled.first).min();
                known.last = known.last.max(sampled.last);
            }
            None => newest.causes.push(Cause { retrying: 0, last_retry: None, ..sampled }),
        }
    }
    newest.is_cut |= census.is_cut;
    newest.causes.sort_by_key(|cause| std::cmp::Reverse((cause.jobs, cause.retrying)));
    if census.is_exact {
        newest.causes.iter_mut().for_each(|cause| cause.is_estimate = false);
        newest.seen = newest.causes.iter().map(|cause| cause.jobs).sum();
        newest.more = false;
    }
}

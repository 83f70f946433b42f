//! The survey of one queue: runs its sweeps, and completes the figures of a pass with their results.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use tokio::join;

use super::finished::{Finished, Totals};
use super::needs::Needs;
use super::results::StateSweeps;
use super::shared::{Published, Surveys};
use super::sweep::{Reader, Sweep, Wanted};
use crate::config::Sampling;
use crate::model::{JobState, Quality, Reading, Surveyed};
use crate::postgres::{Error, Session};
use crate::queue::{Bucket, Part, Places, Queue};
use crate::sampler::job_figures::JobFigures;
use crate::sampler::long_lists::LeaseList;
use crate::sampler::reading::only_if;

/// `status` and `check` take this many samples.
const FIRST_LOOK: u32 = 3;
/// Ready jobs that are read through an index for a lower bound of the age.
const FIRST_JOBS: i64 = 200;
/// A pass looks for locked jobs on this many pages.
const LOCK_CHECK_PAGES: usize = 4;
/// If counting is slow in a table with fewer pages than this, the server is slow, and pages wouldn't be any quicker.
const SMALL_TABLE: u64 = 2_000;
/// After a longer pause, such as an outage, the map is worthless.
const LONGEST_PAUSE: Duration = Duration::from_secs(120);

#[derive(Clone, Copy)]
pub(in crate::sampler) struct SurveyPass<'a> {
    pub session: &'a Session,
    pub sampling: &'a Sampling,
    pub surveys: &'a Surveys,
    pub now: DateTime<Utc>,
    /// The limit at which this pass stopped counting.
    pub cap: i64,
    /// Whether counting through the indexes has proved too slow.
    pub avoids_indexes: bool,
    /// Whether the table's own times say how fast jobs finish.
    pub has_rates: bool,
}

#[derive(Default)]
pub(in crate::sampler) struct Survey {
    /// The queue that the rest was planned for, and what was paused then.
    planned_for: Option<(Queue, Vec<String>)>,
    /// For each state that was asked for, whether the sweeps find all its jobs.
    planned: BTreeMap<JobState, bool>,
    has_ordered_key: Option<bool>,
    without_indexes: Option<Queue>,
    sweeps: Vec<Sweep>,
    places: Places,
    finished: Finished,
    passes: u32,
    last_pass: Option<Instant>,
}

impl Survey {
    pub(in crate::sampler) fn after_action(at: DateTime<Utc>) -> Self {
        Self { finished: Finished::after_action(at), ..Self::default() }
    }

    /// The queue whose statements the next pass runs. Leases without an index are read after the pages.
    pub(in crate::sampler) fn queue_to_ask(&self, opened: &Queue, avoids_indexes: bool) -> Queue {
        if self.planned_for.as_ref().is_none_or(|(queue, _)| !queue.is_copy_of(opened)) {
            return opened.clone();
        }
        let mut places = self.places.clone();
        places.remove(&JobState::Running);
        places.entry(JobState::Ready).and_modify(|ready| ready.pages.truncate(LOCK_CHECK_PAGES));
        self.reader(opened, avoids_indexes).with_places(places)
    }

    fn reader<'a>(&'a self, opened: &'a Queue, avoids_indexes: bool) -> &'a Queue {
        self.without_indexes.as_ref().filter(|_| avoids_indexes).unwrap_or(opened)
    }

    /// Replaces the figures that are missing or capped. One that the pages don't give either stays as it is.
    pub(in crate::sampler) async fn complete(
        &mut self,
        pass: SurveyPass<'_>,
        opened: &Queue,
        figures: &mut JobFigures,
    ) {
        self.follow(opened, figures, pass.sampling);
        let avoids_indexes = pass.avoids_indexes;
        if avoids_indexes && self.without_indexes.is_none() {
            self.without_indexes = Box::pin(without_indexes(pass.session, opened)).await.ok().flatten();
        }
        let queue = self.reader(opened, avoids_indexes).clone();
        let mut needs = Needs::of(figures, &queue, pass.cap.unsigned_abs());
        let mut states = BTreeMap::new();
        if needs.states().is_empty() {
            if !avoids_indexes {
                *self = Self { planned_for: self.planned_for.take(), ..Self::default() };
            }
        } else {
            self.passes += 1;
            let hint = self.read_first_jobs(pass, &queue, &mut needs, figures).await;
            // The error doesn't matter: the figures keep their own reasons, and the fast pass notices a lost session.
            if Box::pin(self.sweep(pass, &queue, &needs, figures, hint)).await.is_ok() {
                Box::pin(self.fill_in(pass, &queue, &needs, figures)).await;
                for state in needs.states() {
                    states
                        .extend(self.sweeps_of(state, pass.now).map(|found| (state, found.whereabouts())));
                }
            }
        }
        let (queue, failed) = (queue.with_places(self.places.clone()), figures.counts.failed.clone());
        pass.surveys.publish(Published { queue, failed, states, sweeps: self.sweeps.len() });
    }

    /// Forgets what no longer holds because the queue was opened again, a pause has changed, or much time has passed.
    fn follow(&mut self, opened: &Queue, figures: &JobFigures, sampling: &Sampling) {
        let pauses = figures.pauses.value().into_iter().flatten();
        let paused: Vec<String> = pauses.map(|pause| pause.job_type.clone()).collect();
        let is_old =
            self.last_pass.is_some_and(|last| last.elapsed() > LONGEST_PAUSE + sampling.interval * 3);
        match &self.planned_for {
            Some((_, was_paused)) if is_old || *was_paused != paused => *self = Self::default(),
            Some((queue, _)) if !queue.is_copy_of(opened) => {
                self.planned.clear();
                self.has_ordered_key = None;
                self.without_indexes = None;
            }
            _ => {}
        }
        self.planned_for = Some((opened.clone(), paused));
        self.last_pass = Some(Instant::now());
    }

    /// Asks an index for its first ready jobs. That settles the age if there are few, and else gives a lower bound.
    /// Returns the page of the oldest.
    async fn read_first_jobs(
        &self,
        pass: SurveyPass<'_>,
        queue: &Queue,
        needs: &mut Needs,
        figures: &mut JobFigures,
    ) -> Option<u64> {
        let ready = &figures.counts.ready;
        let is_swept =
            self.sweeps_of(JobState::Ready, pass.now).is_some_and(|found| found.swept_since().is_some());
        let limit = match ready.exact_value() {
            Some(_) => pass.cap + 1,
            None if is_swept => return None,
            // An index that doesn't lead straight to the jobs may take long, so it's tried only once.
            None if !ready.is_current() && self.passes > 1 => return None,
            None => FIRST_JOBS,
        };
        if !needs.age || figures.has_pauses() || !queue.has_way_to_ready() {
            return None;
        }
        let first = queue.first_jobs(pass.session, limit).await.ok()?;
        if first.is_whole {
            figures.oldest = Reading::exact(first.waited_s, pass.now);
            needs.age = false;
        } else if first.waited_s.is_some() {
            figures.oldest = Reading::at_least(first.waited_s, pass.now);
        }
        first.page
    }

    /// Makes sure that there's a sweep for each state that can be read by pages, and none for any other.
    async fn plan(
        &mut self,
        session: &Session,
        queue: &Queue,
        states: &[JobState],
        has_pauses: bool,
    ) -> Result<(), Error> {
        if self.planned.keys().eq(states) {
            return Ok(());
        }
        let mut scans = Vec::from_iter(queue.scan_of_job_table(has_pauses).filter(|_| !states.is_empty()));
        let mut planned = BTreeMap::new();
        for state in states {
            let of_state = queue.scans(session, *state, has_pauses).await?;
            planned.insert(*state, of_state.is_some());
            scans.extend(of_state.into_iter().flatten());
        }
        self.planned = planned;
        self.sweeps.retain(|sweep| scans.contains(&sweep.scan));
        for scan in scans {
            if self.sweeps.iter().all(|sweep| *sweep.scan != scan) {
                self.sweeps.push(Sweep::new(scan));
            }
        }
        Ok(())
    }

    async fn sweep(
        &mut self,
        pass: SurveyPass<'_>,
        queue: &Queue,
        needs: &Needs,
        figures: &JobFigures,
        first_page: Option<u64>,
    ) -> Result<(), Error> {
        let SurveyPass { session, sampling, surveys, now, .. } = pass;
        let states = needs.states();
        let mut kept = states.clone();
        if self.without_indexes.is_some() {
            // Now and then a pass tries the indexes again, and then needs less.
            kept = JobState::ALL
                .into_iter()
                .filter(|state| states.contains(state) || queue.is_placed(*state))
                .collect();
        }
        self.plan(session, queue, &kept, figures.has_pauses()).await?;
        if self.has_ordered_key.is_none() && !self.sweeps.is_empty() {
            self.has_ordered_key = Some(queue.has_ordered_key(session).await?);
        }
        // With dead rows, the key's index is as slow as the others.
        let uses_key = self.has_ordered_key == Some(true)
            && !figures.skips_dead_rows
            && self.without_indexes.is_none();
        let extents = join_all(self.sweeps.iter().map(|sweep| queue.extent(session, &sweep.scan)));
        let (extents, by_key) = join!(extents, only_if(uses_key, queue.pages_by_key(session)));
        let hints: Vec<u64> =
            first_page.into_iter().chain(by_key.and_then(Result::ok).unwrap_or_default()).collect();
        let reader = Reader { session, queue, sampling, surveys, now };
        for (sweep, extent) in self.sweeps.iter_mut().zip(extents) {
            sweep.begin(extent?);
            let own: Vec<JobState> =
                states.iter().copied().filter(|state| sweep.scan.finds(*state)).collect();
            let follows_done =
                !pass.has_rates && sweep.scan.finds(JobState::Done) && states.contains(&JobState::Ready);
            if own.is_empty() && !follows_done {
                continue;
            }
            let wanted = Wanted {
                lacks_index: own.is_empty() || own.iter().any(|state| needs.lacks_index(*state)),
                is_blind: needs.is_blind() && own.contains(&JobState::Ready),
                is_first_look: self.passes <= FIRST_LOOK,
                hints: if sweep.scan.is_of_job_table() { hints.clone() } else { Vec::new() },
                states: own,
            };
            match sweep.advance(reader, &wanted).await {
                // What was read before the time limit still counts.
                Err(e) if e.sqlstate() == Some(crate::postgres::sqlstate::QUERY_CANCELED) => {}
                other => other?,
            }
        }
        Ok(())
    }

    fn sweeps_of(&self, state: JobState, now: DateTime<Utc>) -> Option<StateSweeps<'_>> {
        let sweeps: Vec<&Sweep> = self.sweeps.iter().filter(|sweep| sweep.scan.finds(state)).collect();
        (self.planned.get(&state) == Some(&true) && !sweeps.is_empty()).then_some(StateSweeps {
            state,
            sweeps,
            now,
        })
    }

    async fn fill_in(
        &mut self,
        pass: SurveyPass<'_>,
        queue: &Queue,
        needs: &Needs,
        figures: &mut JobFigures,
    ) {
        let now = pass.now;
        let found: Vec<StateSweeps<'_>> =
            needs.states().into_iter().filter_map(|s| self.sweeps_of(s, now)).collect();
        if found.is_empty() {
            return;
        }
        let mut surveyed = Surveyed { swept_since: Some(now), ..Surveyed::default() };
        surveyed.why_age = queue.missing_figures().why(Part::Oldest).map(str::to_owned);
        let mut places = self.places.clone();
        for of_state in &found {
            let state = of_state.state;
            surveyed.swept_since = surveyed.swept_since.min(of_state.swept_since());
            surveyed.has_waiting |= state == JobState::Ready && needs.is_blind();
            if queue.is_placed(state) {
                places.insert(state, of_state.places());
            }
            if let Some((count, jobs)) = figures.counts.of_mut(state).zip(of_state.count())
                && count.exact_value().is_none()
            {
                let counted = count.current().copied().unwrap_or(0);
                surveyed.counted.insert(state, counted);
                *count = jobs.map(|jobs| counted.max(*jobs));
            }
            match state {
                JobState::Ready if needs.age => fill_in_age(of_state, figures),
                JobState::Scheduled if needs.next => {
                    figures.next = of_state.next().unwrap_or(figures.next.clone())
                }
                _ => {}
            }
        }
        let running = found.iter().find(|of_state| of_state.state == JobState::Running);
        if let Some(running) = running.filter(|_| needs.leases) {
            fill_in_leases(pass, &queue.with_places(places.clone()), needs, running.quality(), figures)
                .await;
        }
        self.places = places;
        figures.done = self.measure_done(queue, figures, now);
        surveyed.last_finish = self.finished.last_finish;
        surveyed.last_change = self.finished.last_change;
        figures.survey = Some(surveyed);
        figures.survey_ms = self.sweeps.iter().map(|sweep| sweep.took_s * 1e3).sum();
    }

    fn measure_done(
        &mut self,
        queue: &Queue,
        figures: &JobFigures,
        now: DateTime<Utc>,
    ) -> Option<Reading<f64>> {
        let sweep = self.sweeps.iter().find(|sweep| sweep.scan.is_of_job_table())?;
        let keeps_done = sweep.scan.finds(JobState::Done)
            && (sweep.map.oldest_read().is_none() || sweep.estimate(Bucket::Of(JobState::Done)).seen > 0);
        let is_whole_table = queue.profile().only_queue.is_none();
        let totals = Totals {
            at: now,
            seen: sweep.map.finished,
            deleted: sweep.extent.deleted.filter(|_| is_whole_table && !keeps_done),
            changed: sweep.extent.changed,
            moved_out: figures
                .counts
                .failed
                .exact_value()
                .copied()
                .filter(|_| !sweep.scan.finds(JobState::Failed)),
        };
        let swept_since = sweep.map.oldest_read().filter(|_| keeps_done && sweep.map.is_complete());
        Some(self.finished.update(totals, swept_since))
    }
}

/// The queue to read while its indexes are too slow. `None` if its table is small, or can't be read by pages.
async fn without_indexes(session: &Session, opened: &Queue) -> Result<Option<Queue>, Error> {
    let Some(scan) = opened.scan_of_job_table(false) else { return Ok(None) };
    if opened.extent(session, &scan).await?.all_pages < SMALL_TABLE {
        return Ok(None);
    }
    opened.without_indexes(session).await.map(Some)
}

fn fill_in_age(ready: &StateSweeps<'_>, figures: &mut JobFigures) {
    let Some(found) = ready.oldest() else { return };
    let by_index = figures.oldest.current().copied().flatten();
    figures.oldest = found.map(|waited| waited.iter().copied().chain(by_index).max_by(f64::total_cmp));
}

/// Reads the leases on the pages that have running jobs. `quality` is that of the search for those pages.
async fn fill_in_leases(
    pass: SurveyPass<'_>,
    queue: &Queue,
    needs: &Needs,
    quality: Quality,
    figures: &mut JobFigures,
) {
    let leases = match queue.leases(pass.session, pass.sampling.leases).await {
        Ok(leases) => leases,
        Err(e) => {
            figures.leases = Reading::unknown(e.trouble());
            return;
        }
    };
    let is_whole = !queue.may_miss(JobState::Running) && (leases.len() as i64) < pass.sampling.leases;
    let quality = if is_whole { quality } else { Quality::AtLeast };
    if is_whole && needs.uncounted.contains(&JobState::Running) {
        figures.counts.running = Reading::new(leases.len() as u64, quality, pass.now);
    }
    if needs.expired {
        let expired = leases.iter().filter(|lease| lease.is_expired(pass.now)).count();
        figures.counts.expired = Reading::new(expired as u64, quality, pass.now);
    }
    figures.leases = Reading::new(LeaseList::Whole(leases), quality, pass.now);
}

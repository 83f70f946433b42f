//! The survey of one queue: runs its sweeps, and completes the figures of a pass with their results.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use tokio::join;

use super::finished::{Finished, Totals};
use super::results::{StateSweeps, Whereabouts};
use super::shared::Surveys;
use super::sweep::{Reader, Sweep, Wanted};
use crate::config::Sampling;
use crate::estimate::JobFigures;
use crate::model::{JobState, Quality, Reading, Surveyed};
use crate::postgres::{Error, Session};
use crate::queue::{Bucket, Part, Places, Queue};
use crate::sampler::reads::answers::only_if;

/// `status` and `check` take this many samples.
const FIRST_LOOK: u32 = 3;
/// After a longer pause, such as an outage, the map is worthless.
const LONGEST_PAUSE: Duration = Duration::from_secs(120);

#[derive(Clone, Copy)]
pub(in crate::sampler) struct SurveyPass<'a> {
    pub session: &'a Session,
    pub sampling: &'a Sampling,
    pub surveys: &'a Surveys,
    pub now: DateTime<Utc>,
    /// Whether counting through the indexes has proved too slow.
    pub avoids_indexes: bool,
}

/// What has to come from the pages.
struct Needs<'a> {
    states: &'a [JobState],
    /// Whether the age of the oldest ready job does.
    age: bool,
    /// Whether only the pages can tell if a job is late.
    is_blind: bool,
}

#[derive(Default)]
pub(in crate::sampler) struct Survey {
    /// The queue that the rest was planned for, and what was paused then.
    planned_for: Option<(Queue, Vec<String>)>,
    /// For each state that was asked for, whether the sweeps find all its jobs.
    planned: BTreeMap<JobState, bool>,
    has_ordered_key: Option<bool>,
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

    /// For the states that have no index.
    pub(in crate::sampler) fn places(&self) -> &Places {
        &self.places
    }

    pub(in crate::sampler) fn sweeps(&self) -> usize {
        self.sweeps.len()
    }

    /// Replaces the figures of these states. One that the pages don't give either stays as it is.
    pub(in crate::sampler) async fn complete(
        &mut self,
        pass: SurveyPass<'_>,
        queue: &Queue,
        states: &[JobState],
        figures: &mut JobFigures,
    ) -> BTreeMap<JobState, Whereabouts> {
        self.follow(queue, figures, pass.sampling);
        self.places.retain(|state, _| states.contains(state));
        let mut whereabouts = BTreeMap::new();
        if states.is_empty() {
            // Now and then a pass tries the indexes again, but the next one needs the map.
            if !pass.avoids_indexes {
                *self = Self { planned_for: self.planned_for.take(), ..Self::default() };
            }
            return whereabouts;
        }
        self.passes += 1;
        let has_ready = states.contains(&JobState::Ready);
        let age = has_ready && figures.oldest.exact_value().is_none() && !queue.lacks_due_times();
        let needs = Needs { states, age, is_blind: age || has_ready && !figures.counts.ready.is_current() };
        // The error doesn't matter: the figures keep their own reasons, and the fast pass notices a lost session.
        if Box::pin(self.sweep(pass, queue, &needs, figures)).await.is_ok() {
            Box::pin(self.fill_in(pass, queue, &needs, figures)).await;
            for state in states {
                whereabouts
                    .extend(self.sweeps_of(*state, pass.now).map(|found| (*state, found.whereabouts())));
            }
        }
        whereabouts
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
            }
            _ => {}
        }
        self.planned_for = Some((opened.clone(), paused));
        self.last_pass = Some(Instant::now());
    }

    /// Makes sure that there's a sweep for each state that can be read by pages, and none for any other.
    async fn plan(&mut self, session: &Session, queue: &Queue, states: &[JobState]) -> Result<(), Error> {
        if self.planned.len() == states.len() && states.iter().all(|state| self.planned.contains_key(state))
        {
            return Ok(());
        }
        let mut scans = Vec::from_iter(queue.scan_of_job_table());
        let mut planned = BTreeMap::new();
        for state in states {
            let of_state = queue.scans(session, *state).await?;
            planned.insert(*state, of_state.is_some());
            scans.extend(of_state.into_iter().flatten());
        }
        self.planned = planned;
        self.sweeps.retain(|sweep| scans.contains(&sweep.scan));
        for scan in scans {
            if self.sweeps.iter().all(|sweep| sweep.scan != scan) {
                self.sweeps.push(Sweep::new(scan));
            }
        }
        Ok(())
    }

    async fn sweep(
        &mut self,
        pass: SurveyPass<'_>,
        queue: &Queue,
        needs: &Needs<'_>,
        figures: &JobFigures,
    ) -> Result<(), Error> {
        let SurveyPass { session, sampling, surveys, now, .. } = pass;
        let states = needs.states;
        let mut kept = states.to_vec();
        if pass.avoids_indexes {
            // Now and then a pass tries the indexes again, and then needs less.
            kept = JobState::ALL
                .into_iter()
                .filter(|state| states.contains(state) || queue.is_placed(*state))
                .collect();
        }
        self.plan(session, queue, &kept).await?;
        if self.has_ordered_key.is_none() && !self.sweeps.is_empty() {
            self.has_ordered_key = Some(queue.has_ordered_key(session).await?);
        }
        // With dead rows, the key's index is as slow as the others.
        let uses_key =
            self.has_ordered_key == Some(true) && !figures.skips_dead_rows && !pass.avoids_indexes;
        let extents = join_all(self.sweeps.iter().map(|sweep| queue.extent(session, &sweep.scan)));
        let (extents, by_key) = join!(extents, only_if(uses_key, queue.pages_by_key(session)));
        let hints: Vec<u64> = match by_key {
            Some(Ok(pages)) => pages,
            Some(Err(e)) if e.is_session_lost() => return Err(e),
            // The sweep then finds those pages later, and its figures say that they're estimates.
            Some(Err(_)) | None => Vec::new(),
        };
        let reader = Reader { session, queue, sampling, surveys, now, has_pauses: figures.has_pauses() };
        for (sweep, extent) in self.sweeps.iter_mut().zip(extents) {
            sweep.begin(extent?);
            let own: Vec<JobState> =
                states.iter().copied().filter(|state| sweep.scan.finds(*state)).collect();
            let follows_done = sweep.scan.finds(JobState::Done) && states.contains(&JobState::Ready);
            if own.is_empty() && !follows_done {
                continue;
            }
            let wanted = Wanted {
                lacks_index: own.is_empty() || own.iter().any(|state| queue.is_placed(*state)),
                is_blind: needs.is_blind && own.contains(&JobState::Ready),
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
        needs: &Needs<'_>,
        figures: &mut JobFigures,
    ) {
        let now = pass.now;
        let found: Vec<StateSweeps<'_>> =
            needs.states.iter().filter_map(|s| self.sweeps_of(*s, now)).collect();
        if found.is_empty() {
            return;
        }
        let mut surveyed = Surveyed { swept_since: Some(now), ..Surveyed::default() };
        surveyed.why_age = queue.missing_figures().why(Part::Oldest).map(ToString::to_string);
        let mut places = self.places.clone();
        for of_state in &found {
            let state = of_state.state;
            surveyed.swept_since = surveyed.swept_since.min(of_state.swept_since());
            surveyed.has_waiting |= state == JobState::Ready && needs.is_blind;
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
                JobState::Scheduled if !figures.next.is_current() && !queue.lacks_due_times() => {
                    figures.next = of_state.next().unwrap_or(figures.next.clone())
                }
                _ => {}
            }
        }
        let running = found.iter().find(|of_state| of_state.state == JobState::Running);
        if let Some(running) = running.filter(|_| queue.is_placed(JobState::Running)) {
            fill_in_leases(pass, &queue.with_places(places.clone()), running.quality(), figures).await;
        }
        self.places = places;
        figures.done = self.measure_done(queue, figures, now);
        surveyed.last_finish = self.finished.last_finish;
        surveyed.last_change = self.finished.last_change;
        figures.survey = Some(surveyed);
        figures.later_took += Duration::from_secs_f64(self.sweeps.iter().map(|sweep| sweep.took_s).sum());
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

fn fill_in_age(ready: &StateSweeps<'_>, figures: &mut JobFigures) {
    let Some(found) = ready.oldest() else { return };
    let by_index = figures.oldest.current().copied().flatten();
    figures.oldest = found.map(|waited| waited.iter().copied().chain(by_index).max_by(f64::total_cmp));
}

/// Reads the leases on the pages that have running jobs. `quality` is that of the search for those pages.
async fn fill_in_leases(pass: SurveyPass<'_>, queue: &Queue, quality: Quality, figures: &mut JobFigures) {
    let leases = match queue.leases(pass.session, pass.sampling.leases).await {
        Ok(leases) => leases,
        Err(e) => {
            figures.leases = Reading::unknown(e.trouble());
            return;
        }
    };
    let is_whole = !queue.may_miss(JobState::Running) && (leases.len() as i64) < pass.sampling.leases;
    let quality = if is_whole { quality } else { Quality::AtLeast };
    if is_whole {
        figures.counts.running = Reading::new(leases.len() as u64, quality, pass.now);
    }
    if queue.missing_figures().unrecorded(Part::Expired).is_none() {
        let expired = leases.iter().filter(|lease| lease.is_expired(pass.now)).count();
        figures.counts.expired = Reading::new(expired as u64, quality, pass.now);
    }
    figures.leases = Reading::new(leases, quality, pass.now);
}

//! The readings of one queue, from pass to pass. A pass calls `ask`, `complete`, `read_details` and `add_groups` in turn.

use std::collections::BTreeMap;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};
use futures_util::future::join_all;
use tokio::join;

use super::budget::{Budget, Sharers};
use super::count::Count;
use super::counting::{Attempt, Counting, Terms};
use super::details::Subject;
use super::left_behind::LeftBehind;
use super::low_mark::{Found, LowMark, unexplained_time};
use super::method::Method;
use super::survey::{Survey, SurveyPass, Surveys, Whereabouts, places_among};
use super::table_sizes::TableSizes;
use super::totals::{State, causes};
use crate::config::Sampling;
use crate::estimate::JobFigures;
use crate::model::{ByType, JobGroups, JobState, Limits, Pause, Quality, Reading, Trouble, as_age};
use crate::postgres::{Error, Session};
use crate::queue::{Groups, LeaseLimits, Part, Places, Question, Queue, Rows, SUBCOUNTS};
use crate::sampler::pacer::{Periodic, SmallRead};
use crate::sampler::reads::answers::reading;
use crate::sampler::reads::calm::Ease;

/// A pass looks for locked jobs on this many pages.
const LOCK_CHECK_PAGES: usize = 4;
/// If counting is slow in a table with fewer pages than this, the server is slow, and pages wouldn't be any quicker.
const SMALL_TABLE: u64 = 2_000;

/// What the readings of one pass go by.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct Context<'a> {
    pub session: &'a Session,
    pub sampling: &'a Sampling,
    pub surveys: &'a Surveys,
    pub budget: &'a Budget,
    /// The number of leases that are listed if there are thousands. `None`: all.
    pub first_leases: Option<i64>,
    pub reads_errors: bool,
    pub limits: &'a [Limits],
    pub ease: Ease,
}

/// What [`Readings::ask`] got.
pub(in crate::sampler) struct Answers {
    /// The queue whose statements ran.
    queue: Queue,
    attempt: Attempt,
    pauses: Result<Vec<Pause>, Error>,
}

impl Answers {
    pub(in crate::sampler) fn arrived(&self) -> Result<Option<i64>, Trouble> {
        self.attempt.arrived.as_ref().copied().map_err(Error::trouble)
    }
}

#[derive(Default)]
pub(in crate::sampler) struct Readings {
    /// The queue that the rest was found out for.
    opened: Option<Queue>,
    counting: Counting,
    sizes: TableSizes,
    states: BTreeMap<JobState, State>,
    pub low_mark: LowMark,
    /// The queue to read while its indexes are too slow.
    without_indexes: Periodic<Queue>,
    survey: Survey,
    /// Of the states that are estimated.
    whereabouts: BTreeMap<JobState, Whereabouts>,
    left_behind: LeftBehind,
    places: Places,
    pauses: Reading<Vec<Pause>>,
    groups: JobGroups,
    pause: Duration,
}

impl Readings {
    pub(in crate::sampler) fn add_to(&self, sharers: &mut Sharers) {
        sharers.slow += usize::from(self.counting.is_slow());
        sharers.large += usize::from(self.counting.is_large());
    }

    /// The shortest time until the next sample.
    pub(in crate::sampler) fn pause(&self) -> Duration {
        self.pause
    }

    /// Makes the next pass read everything, because somebody has just changed jobs.
    pub(in crate::sampler) fn end_rests(&mut self) {
        self.counting.end_rest();
        self.states.values_mut().for_each(|state| state.reader.end_rest());
    }

    /// Makes the next pass count all states, because the queue is no longer healthy.
    pub(in crate::sampler) fn end_calm(&mut self) {
        self.counting.end_rest();
    }

    /// The table has gone back in time, or an action has changed many of its jobs at `acted_at`.
    pub(in crate::sampler) fn forget_pages(&mut self, acted_at: Option<DateTime<Utc>>) {
        self.low_mark = LowMark::default();
        self.survey = acted_at.map_or_else(Survey::default, Survey::after_action);
    }

    /// The queue whose statements the next pass runs.
    pub(in crate::sampler) fn queue_to_ask(&mut self, opened: &Queue) -> Queue {
        if self.opened.replace(opened.clone()).is_none_or(|before| !before.is_copy_of(opened)) {
            (self.counting, self.sizes) = (Counting::default(), TableSizes::default());
            (self.states, self.places) = (BTreeMap::new(), Places::new());
            self.without_indexes = Periodic::default();
        }
        let mut places = self.places.clone();
        places.entry(JobState::Ready).and_modify(|ready| ready.pages.truncate(LOCK_CHECK_PAGES));
        match self.without_indexes.value() {
            Some(queue) if self.low_mark.avoids_indexes(opened) && self.low_mark.is_resting() => {
                queue.with_places(places)
            }
            _ => opened.with_places(places).reading_from(self.low_mark.start()),
        }
    }

    fn is_opened(&self, queue: &Queue) -> bool {
        self.opened.as_ref().is_some_and(|opened| opened.is_copy_of(queue))
    }

    /// Sends the statements of the first round trip. `queue` comes from [`Readings::queue_to_ask`].
    pub(in crate::sampler) async fn ask(&mut self, context: Context<'_>, queue: &Queue) -> Answers {
        let Context { session, sampling, budget, .. } = context;
        let (is_opened, is_sick) = (self.is_opened(queue), self.low_mark.is_sick());
        let count = async {
            let sized = if is_opened {
                self.sizes.refresh(session, queue, sampling, budget).await
            } else {
                Ok(false)
            };
            let is_late = match sized {
                Ok(has_asked) => has_asked,
                Err(e) => {
                    let arrived = queue.arrived(session).await;
                    return Attempt {
                        question: Question::default(),
                        answer: Err(e),
                        arrived,
                        repeats_took: Duration::ZERO,
                    };
                }
            };
            let no_sizes = TableSizes::default();
            let sizes = if is_opened { &self.sizes } else { &no_sizes };
            let has_pauses = self.pauses.value().is_none_or(|all| !all.is_empty());
            let leases = LeaseLimits { most: sampling.leases, first: context.first_leases };
            let named_types = &Limits::named_types(context.limits, queue.name());
            let terms =
                Terms { session, queue, sampling, budget, sizes, leases, is_sick, has_pauses, named_types };
            let mut attempt = Box::pin(self.counting.count(terms)).await;
            if is_late {
                attempt.repeats_took += attempt.answer.as_ref().map(Groups::took).unwrap_or_default();
            }
            attempt
        };
        let (attempt, pauses) = join!(count, queue.pauses(session));
        Answers { queue: queue.clone(), attempt, pauses }
    }

    /// Makes the totals of the answers, and reads pages for the states that weren't counted.
    pub(in crate::sampler) async fn complete(
        &mut self,
        context: Context<'_>,
        answers: Answers,
        now: DateTime<Utc>,
    ) -> JobFigures {
        let Answers { queue, attempt, pauses } = answers;
        let Attempt { question, answer, repeats_took, arrived: _ } = attempt;
        self.pauses = reading(pauses, now).or_last(&self.pauses);
        let mut figures = JobFigures {
            pauses: self.pauses.clone(),
            skips_dead_rows: queue.skips_jobs(),
            later_took: repeats_took,
            ..JobFigures::default()
        };
        let mut estimated = Vec::new();
        match &answer {
            Ok(found) => {
                estimated = self.keep_counts(&queue, &question, found, now);
                self.add_totals(&queue, &mut figures, now);
                self.add_first_jobs(context.session, &queue, &estimated, &mut figures, now).await;
                self.add_leases(context, &queue, &question, found, &mut figures, now).await;
            }
            Err(e) => self.add_trouble(&queue, &e.trouble(), &mut figures),
        }
        self.pause = Duration::ZERO;
        let was_sick = self.low_mark.is_sick();
        if self.is_opened(&queue) {
            Box::pin(self.move_mark(context, &queue, &question, &answer, &figures, now)).await;
            if answer.is_ok() {
                self.pause = self.counting.keep_to_budget(&queue, context.budget, context.ease);
            }
        }
        if was_sick && !self.low_mark.is_sick() {
            self.counting = Counting::default();
        }
        let mut reader = queue.reading_from(Default::default());
        let avoids_indexes =
            self.opened.as_ref().is_some_and(|opened| self.low_mark.avoids_indexes(opened));
        if avoids_indexes && let Some(without_indexes) = self.without_indexes.value() {
            reader = without_indexes.clone();
            if answer.as_ref().is_err_and(|e| e.trouble() == Trouble::TimedOut) {
                estimated =
                    JobState::OPEN_OR_FAILED.into_iter().filter(|state| reader.is_placed(*state)).collect();
            }
        }
        let may_hide_late_jobs = queue.skips_jobs() && self.low_mark.is_mark_guessed();
        if may_hide_late_jobs && !estimated.contains(&JobState::Ready) {
            estimated.insert(0, JobState::Ready);
        }
        if answer.is_ok() || !estimated.is_empty() {
            let Context { session, sampling, surveys, .. } = context;
            let pass = SurveyPass { session, sampling, surveys, now, avoids_indexes };
            self.whereabouts =
                Box::pin(self.survey.complete(pass, &reader, &estimated, &mut figures)).await;
            self.keep_estimates(&estimated, now);
        }
        context.surveys.publish(reader.with_places(self.places.clone()), self.survey.sweeps());
        figures
    }

    /// Keeps the readings that this pass has made. Returns the states that are too costly to count.
    fn keep_counts(
        &mut self,
        queue: &Queue,
        question: &Question,
        found: &Groups,
        now: DateTime<Utc>,
    ) -> Vec<JobState> {
        let mut estimated = Vec::new();
        for state in JobState::OPEN_OR_FAILED {
            if !queue.can_count(state) {
                self.states.remove(&state);
                continue;
            }
            let mut method = Method::Estimated;
            if self.is_opened(queue) {
                method = self.counting.method(state, queue, &self.sizes);
            }
            let known = self.states.entry(state).or_default();
            known.has_timed_out = method == Method::Postponed;
            let Some(wanted) = question.of_state(state) else {
                if !method.is_exact() {
                    known.count = None;
                }
                if method == Method::Estimated {
                    estimated.push(state);
                }
                continue;
            };
            let is_cut = found.is_cut(question, state);
            let is_marked = queue.skips_jobs() && matches!(state, JobState::Ready | JobState::Running);
            let mut groups: Vec<_> = found.of(state).cloned().collect();
            if is_cut {
                estimated.push(state);
                // The statement has read one job more than its limit.
                groups
                    .iter_mut()
                    .max_by_key(|group| group.jobs)
                    .into_iter()
                    .for_each(|group| group.jobs -= 1);
            }
            if wanted.rows == Rows::OnPages {
                self.places.insert(state, places_among(&found.tallies, state));
            }
            let quality = if is_cut || is_marked { Quality::AtLeast } else { Quality::Exact };
            known.count =
                Some(Count { state, groups, detail: wanted.detail, quality, is_whole: !is_cut, at: now });
        }
        estimated
    }

    fn count_of(&self, state: JobState) -> Option<&Count> {
        self.states.get(&state)?.count.as_ref()
    }

    fn has_timed_out(&self, state: JobState) -> bool {
        self.states.get(&state).is_some_and(|known| known.has_timed_out)
    }

    fn add_totals(&self, queue: &Queue, figures: &mut JobFigures, now: DateTime<Utc>) {
        let missing = queue.missing_figures();
        let counts = &mut figures.counts;
        counts.cancelled = queue.has_state(JobState::Cancelled).then(Reading::default);
        counts.blocked = queue.has_state(JobState::Blocked).then(Reading::default);
        for state in JobState::OPEN_OR_FAILED {
            let Some(total) = counts.of_mut(state) else { continue };
            *total = match (self.count_of(state), missing.trouble_of(state)) {
                (Some(count), _) => count.sum(|group| if group.class.is_paused { 0 } else { group.jobs }),
                (None, _) if self.has_timed_out(state) => Reading::unknown(Trouble::TimedOut),
                (None, Some(why)) => Reading::unknown(why),
                (None, None) if queue.can_count(state) => Reading::unknown(too_costly()),
                // The library has no such state, so there are no such jobs.
                (None, None) => Reading::exact(0, now),
            };
        }
        let ready = self.count_of(JobState::Ready);
        let paused =
            ready.map(|count| count.sum(|group| if group.class.is_paused { group.jobs } else { 0 }));
        counts.paused = paused.filter(|jobs| jobs.current() > Some(&0));
        for subcount in SUBCOUNTS {
            *(subcount.reading)(counts) =
                match (missing.unrecorded(subcount.figure), self.count_of(subcount.state)) {
                    (Some(why), _) => Reading::unknown(why),
                    (None, Some(count)) => count.sum(|group| group.subcounts.of(subcount)),
                    (None, None) => counts.of(subcount.state).cloned().unwrap_or_default(),
                };
        }
    }

    /// Adds the age of the oldest ready job, and the time until the next is due.
    async fn add_first_jobs(
        &self,
        session: &Session,
        queue: &Queue,
        estimated: &[JobState],
        figures: &mut JobFigures,
        now: DateTime<Utc>,
    ) {
        let of_count = |state: JobState, part: Part| match (
            queue.missing_figures().unrecorded(part),
            self.count_of(state),
        ) {
            (Some(why), _) => Some(Reading::unknown(why)),
            _ if estimated.contains(&state) => None,
            _ if self.has_timed_out(state) && !queue.is_placed(state) && !figures.has_pauses() => None,
            (None, Some(count)) => {
                let waited_s = count.waited_s().map(|seconds| seconds + (now - count.at).as_seconds_f64());
                Some(Reading::exact(waited_s, now))
            }
            (None, None) => Some(figures.counts.of(state)?.map(|_| None)),
        };
        let (oldest, next) =
            (of_count(JobState::Ready, Part::Oldest), of_count(JobState::Scheduled, Part::Next));
        figures.next = match next {
            Some(waited_s) => waited_s.map(|waited_s| as_age(waited_s.map(|seconds| -seconds))),
            None => reading(queue.next_scheduled(session).await, now),
        };
        figures.oldest = match oldest {
            Some(waited_s) => waited_s.map(|waited_s| as_age(*waited_s)),
            None if figures.has_pauses() => {
                Reading::unknown(Trouble::Skipped("too many jobs to look past the paused ones".to_owned()))
            }
            None => {
                let by_index = queue.oldest_ready(session).await;
                figures.later_took += by_index.as_ref().map(|(_, took)| *took).unwrap_or_default();
                reading(by_index.map(|(seconds, _)| seconds), now)
            }
        };
        let of_first_rows = as_age(self.count_of(JobState::Ready).and_then(Count::waited_s));
        if !figures.oldest.is_current() && estimated.contains(&JobState::Ready) && of_first_rows.is_some() {
            figures.oldest = Reading::at_least(of_first_rows, now);
        }
        if figures.oldest.is_skipped() && figures.counts.ready.exact_value() == Some(&0) {
            figures.oldest = Reading::exact(None, now);
        }
        if let Some(seconds) = figures.oldest.current().filter(|_| queue.skips_jobs()) {
            figures.oldest = Reading::at_least(Some(seconds.unwrap_or(0.0)), now);
        }
    }

    /// The survey reads those that need its pages.
    async fn add_leases(
        &self,
        context: Context<'_>,
        queue: &Queue,
        question: &Question,
        found: &Groups,
        figures: &mut JobFigures,
        now: DateTime<Utc>,
    ) {
        let state = JobState::Running;
        if question.of_state(state).is_none()
            && self.count_of(state).is_some()
            && self.counting.has_left_out(state)
        {
            figures.keeps_leases = true;
            return;
        }
        figures.leases = match &found.leases {
            Some(leases) if !found.is_cut(question, state) => {
                figures.holders = Some(found.holders.clone());
                let quality = if queue.skips_jobs() { Quality::AtLeast } else { Quality::Exact };
                Reading::new(leases.clone(), quality, now)
            }
            _ if queue.is_placed(state) && self.count_of(state).is_none() => {
                figures.counts.running.map(|_| Vec::new())
            }
            _ => {
                let queue = queue.with_places(self.places.clone());
                reading(queue.leases(context.session, context.sampling.leases).await, now)
            }
        };
    }

    /// What the table doesn't record stays so, whatever went wrong.
    fn add_trouble(&mut self, queue: &Queue, why: &Trouble, figures: &mut JobFigures) {
        self.states.values_mut().for_each(|state| state.count = None);
        self.counting.end_rest();
        let why_not = |part: Part| queue.missing_figures().unrecorded(part).unwrap_or_else(|| why.clone());
        let counts = &mut figures.counts;
        counts.cancelled = queue.has_state(JobState::Cancelled).then(Reading::default);
        counts.blocked = queue.has_state(JobState::Blocked).then(Reading::default);
        for state in JobState::OPEN_OR_FAILED {
            counts.of_mut(state).into_iter().for_each(|total| *total = Reading::unknown(why.clone()));
        }
        for subcount in SUBCOUNTS {
            *(subcount.reading)(counts) = Reading::unknown(why.clone());
        }
        figures.oldest = Reading::unknown(why_not(Part::Oldest));
        figures.next = Reading::unknown(why_not(Part::Next));
        figures.leases = Reading::unknown(why_not(Part::Leases));
    }

    async fn move_mark(
        &mut self,
        context: Context<'_>,
        queue: &Queue,
        question: &Question,
        answer: &Result<Groups, Error>,
        figures: &JobFigures,
        now: DateTime<Utc>,
    ) {
        let session = context.session;
        let is_full = !queue.skips_jobs();
        let mut found = Found { is_full, took: None, now, first_ready: None, first_lease: None };
        match answer {
            Err(e) if e.trouble() == Trouble::TimedOut => {}
            Err(_) => return,
            Ok(groups) => {
                found.took = Some(unexplained_time(question, groups));
                let waits = groups.of(JobState::Ready).filter_map(|group| group.waited_s);
                let waited_s =
                    waits.chain(figures.oldest.current().copied().flatten()).max_by(f64::total_cmp);
                found.first_ready = waited_s
                    .and_then(|s| now.checked_sub_signed(TimeDelta::try_milliseconds((s * 1e3) as i64)?));
                found.first_lease = figures.leases.current().and_then(|leases| leases.first()?.expires);
            }
        }
        self.low_mark
            .follow(session, queue, &found, context.sampling.probe_timeout, &context.budget.pacer)
            .await;
        if self.low_mark.avoids_indexes(queue)
            && self.without_indexes.value().is_none()
            && self.without_indexes.is_due()
            && self
                .low_mark
                .extent(session, queue)
                .await
                .is_some_and(|extent| extent.all_pages >= SMALL_TABLE)
        {
            // Until it has succeeded, the counts say that they time out.
            let plans = Box::pin(queue.without_indexes(session));
            _ = self.without_indexes.run_small(SmallRead::PlansWithoutIndexes, plans).await;
        }
    }

    /// Puts the sizes that the survey has found in place of the bounds.
    fn keep_estimates(&mut self, estimated: &[JobState], now: DateTime<Utc>) {
        self.places.extend(self.survey.places().clone());
        for state in estimated {
            let known = self.states.entry(*state).or_default();
            let counted = known.count.as_ref().map(Count::jobs);
            let surveyed = self.whereabouts.get(state).and_then(|found| found.jobs.as_ref());
            let (jobs, quality) = match surveyed.and_then(|jobs| Some((*jobs.current()?, jobs.quality()))) {
                Some((jobs, quality)) => (jobs.max(counted.unwrap_or(0)), quality),
                None if counted.is_some() => (counted.unwrap_or(0), Quality::AtLeast),
                None => continue,
            };
            known.count = Some(Count::of_size(*state, jobs, quality, now));
            self.counting.note_estimate(*state, jobs);
        }
    }

    /// Reads errors and types where the counts lack them, if that's due.
    pub(in crate::sampler) async fn read_details(&mut self, context: Context<'_>, now: DateTime<Utc>) {
        let Context { session, sampling, budget, surveys, .. } = context;
        let Some(opened) = &self.opened else { return };
        let queue = &surveys.queue(opened).reading_from(self.low_mark.start());
        let mut reads = Vec::new();
        for (state, known) in &mut self.states {
            let Some(count) = &known.count else { continue };
            let pages =
                self.whereabouts.get(state).map(|found| (found.ranges.as_slice(), found.partitions));
            let reads_errors = context.reads_errors && JobState::WITH_FAILURES.contains(state);
            let subject = Subject { session, queue, sampling, budget, count, pages, reads_errors, now };
            reads.push(Box::pin(known.reader.follow(subject)));
        }
        join_all(reads).await;
        if context.reads_errors {
            self.left_behind.follow(session, queue, budget).await;
        }
    }

    /// Adds the groups that the totals are the sums of.
    pub(in crate::sampler) fn add_groups(
        &mut self,
        reads_errors: bool,
        figures: &mut JobFigures,
        now: DateTime<Utc>,
    ) {
        let mut groups = JobGroups::default();
        for state in JobState::OPEN_OR_FAILED {
            let Some(total) = figures.counts.of_mut(state) else { continue };
            let known = self.states.get_mut(&state);
            let by_type = match known.and_then(|known| known.settled(total)) {
                Some(by_type) => by_type,
                None => total.map(|_| ByType::default()),
            };
            let last = self.groups.by_type.remove(&state).unwrap_or_default();
            groups.by_type.insert(state, by_type.or_last(&last));
        }
        if self.opened.as_ref().is_some_and(Queue::has_given_up_jobs) {
            let failed = self.states.get(&JobState::Failed);
            let given_up = failed.and_then(|known| Some(known.given_up(known.count.as_ref()?)));
            figures.counts.given_up = Some(given_up.unwrap_or_else(|| figures.counts.failed.clone()));
        }
        if reads_errors {
            groups.causes = causes(&self.states, &figures.counts.failed, &self.left_behind, now);
            // A table without a state for failed jobs gives that answer once no job has an error.
            if !matches!(groups.causes.trouble(), Some(Trouble::NotApplicable(_))) {
                groups.causes = groups.causes.or_last(&self.groups.causes);
            }
        }
        self.groups = groups.clone();
        figures.groups = groups;
    }
}

fn too_costly() -> Trouble {
    Trouble::Skipped("counting takes the server too long".to_owned())
}

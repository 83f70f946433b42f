//! Counts all states of a queue with one statement, so that the counts are of one moment. If a state turns out to need
//! another method, the statement runs again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::budget::{Budget, CHEAP, FEW_ROWS, FIRST_ROWS, Pauses};
use super::method::{Allowance, Chooser, Method};
use super::survey::SLICE;
use super::table_sizes::TableSizes;
use crate::config::Sampling;
use crate::model::{JobState, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{Detail, Groups, LeaseLimits, Question, Queue, Ranges, Rows, Wanted};
use crate::sampler::pacer::{Periodic, Read};
use crate::sampler::reads::calm::Ease;

const MOST_ATTEMPTS: u32 = 7;
/// If states are read by one scan, each is charged at most this much for each of its jobs. The rest is the scan's own cost.
const ROW_AT_MOST: Duration = Duration::from_micros(3);
/// If a statement that timed out had no large state, the types of so many jobs may be the reason.
const SOME_ROWS: u64 = 100;
/// While a queue is healthy, readings rest that take longer than this.
const WORTH_A_REST: Duration = Duration::from_millis(1);

/// What a count goes by.
#[derive(Clone, Copy)]
pub(super) struct Terms<'a> {
    pub session: &'a Session,
    pub queue: &'a Queue,
    pub sampling: &'a Sampling,
    pub budget: &'a Budget,
    pub sizes: &'a TableSizes,
    pub leases: LeaseLimits,
    /// Whether dead rows make every read slow.
    pub is_sick: bool,
    /// Whether the last pass found a pause.
    pub has_pauses: bool,
    /// The types and named queues that have limits of their own.
    pub named_types: &'a [String],
}

/// The last run of the statement in a pass.
pub(super) struct Attempt {
    pub question: Question,
    pub answer: Result<Groups, Error>,
    /// It's read together with the counts: done = arrived - counted, so a job added between them would count as done.
    pub arrived: Result<Option<i64>, Error>,
    /// The server's time for all runs but the first.
    pub repeats_took: Duration,
}

#[derive(Debug, Default)]
pub(super) struct Counting {
    choosers: BTreeMap<JobState, Chooser>,
    /// These are left out until a count of all states is due.
    resting: BTreeSet<JobState>,
    all_states: Periodic<()>,
    /// Whether the last count has left them out.
    is_resting: bool,
}

/// A sample compares these with those of the sample before, so it waits for them.
fn is_leading(state: JobState) -> bool {
    matches!(state, JobState::Ready | JobState::Running)
}

impl Counting {
    pub(super) fn end_rest(&mut self) {
        self.all_states.make_due();
    }

    pub(super) fn has_left_out(&self, state: JobState) -> bool {
        self.is_resting && self.resting.contains(&state)
    }

    pub(super) fn is_slow(&self) -> bool {
        self.choosers.values().any(|chooser| chooser.cost() > CHEAP)
    }

    pub(super) fn is_large(&self) -> bool {
        self.choosers.values().any(|chooser| chooser.jobs() > FEW_ROWS)
    }

    pub(super) fn method(&self, state: JobState, queue: &Queue, sizes: &TableSizes) -> Method {
        if queue.is_placed(state) && !sizes.is_read_whole(state) {
            return Method::Estimated;
        }
        self.choosers.get(&state).map_or(Method::Grouped, Chooser::method)
    }

    /// Lets a state that was estimated return to an exact method.
    pub(super) fn note_estimate(&mut self, state: JobState, jobs: u64) {
        if let Some(chooser) = self.choosers.get_mut(&state) {
            chooser.note_estimate(jobs);
        }
    }

    /// Gives out the work of one statement, to the most urgent state first.
    fn choose_methods(&mut self, terms: Terms<'_>, now: Instant) {
        let mut left = terms.budget.work;
        for state in JobState::OPEN_OR_FAILED {
            let Some(chooser) = self.choosers.get_mut(&state) else { continue };
            // Without its type, nobody knows how long a ready job may wait.
            let needs_types = state == JobState::Ready && !terms.named_types.is_empty();
            let fixed_limit = Self::fixed_limit(terms).filter(|_| !terms.queue.is_placed(state));
            let allowance = Allowance {
                jobs: fixed_limit.unwrap_or(left.max(FEW_ROWS)),
                types: if needs_types { u64::MAX } else { terms.budget.work },
            };
            chooser.choose(allowance, now);
            if chooser.method() != Method::Estimated {
                left = left.saturating_sub(chooser.jobs());
            }
        }
    }

    pub(super) async fn count(&mut self, terms: Terms<'_>) -> Attempt {
        let Terms { session, queue, sampling, .. } = terms;
        for state in JobState::OPEN_OR_FAILED.into_iter().filter(|state| queue.can_count(*state)) {
            self.choosers.entry(state).or_insert_with(|| Chooser::new(queue.has_costly_types()));
        }
        let (mut repeats_took, mut attempts) = (Duration::ZERO, 0);
        let (mut fallback, now) = (None, Instant::now());
        self.is_resting = !self.all_states.is_due();
        self.choose_methods(terms, now);
        loop {
            let question = self.question(terms, fallback);
            let (answer, arrived) = queue.groups_and_arrived(session, &question).await;
            attempts += 1;
            if attempts > 1 {
                repeats_took += match &answer {
                    Ok(found) => found.took(),
                    Err(e) if e.trouble() == Trouble::TimedOut => sampling.probe_timeout,
                    Err(_) => Duration::ZERO,
                };
            }
            let is_final = match &answer {
                Ok(found) if fallback == Some(Fallback::Careful) => {
                    fallback = None;
                    !self.blame_timeout(&question, found, terms, now)
                }
                Ok(found) => !Box::pin(self.learn(&question, found, terms, now)).await,
                Err(e) => {
                    fallback = Fallback::after(fallback, e);
                    fallback.is_none()
                }
            };
            if is_final || attempts == MOST_ATTEMPTS {
                return Attempt { question, answer, arrived, repeats_took };
            }
        }
    }

    /// Returns the shortest pause until the next sample, and lets the slow states rest that no sample waits for.
    pub(super) fn keep_to_budget(&mut self, queue: &Queue, budget: &Budget, ease: Ease) -> Duration {
        let now = Instant::now();
        let mut resting = self.states_where(|state, cost| !is_leading(state) && cost > CHEAP);
        let others = self.states_where(|state, _| !resting.contains(&state));
        let Pauses { of_samples, mut of_resting } =
            budget.pauses(self.cost_of(&others), self.cost_of(&resting), now);
        if self.is_resting {
            return of_samples;
        }
        let calm = self.calm_states(queue, ease);
        // All states are read together after a rest, so the leases mustn't have to wait for a costlier one.
        if self.cost_of(&calm) > WORTH_A_REST && of_resting <= Read::RestingCounts.fresh_for() {
            of_resting = of_resting.max(budget.pacer.pause(Read::CalmCounts, self.cost_of(&calm), now));
            resting.extend(calm);
        }
        self.resting = resting;
        // The rest ends a little early, so that it doesn't just miss a sample.
        self.all_states.rest(now, of_resting.mul_f64(0.9));
        of_samples
    }

    /// The states that may rest while the queue is healthy.
    fn calm_states(&self, queue: &Queue, ease: Ease) -> BTreeSet<JobState> {
        if ease == Ease::None {
            return BTreeSet::new();
        }
        // The states without an index share one scan.
        let needs_scan =
            queue.is_placed(JobState::Ready) || queue.is_placed(JobState::Running) && ease < Ease::Full;
        self.states_where(|state, cost| match queue.is_placed(state) {
            true => !needs_scan,
            false => !is_leading(state) && cost > WORTH_A_REST,
        })
    }

    fn states_where(&self, is_wanted: impl Fn(JobState, Duration) -> bool) -> BTreeSet<JobState> {
        self.choosers
            .iter()
            .filter(|(state, it)| is_wanted(**state, it.cost()))
            .map(|(state, _)| *state)
            .collect()
    }

    fn cost_of(&self, states: &BTreeSet<JobState>) -> Duration {
        states.iter().map(|state| self.choosers[state].cost()).sum()
    }

    /// A limit that isn't pgwake's own choice.
    fn fixed_limit(terms: Terms<'_>) -> Option<u64> {
        if terms.is_sick {
            Some(terms.budget.cap.unwrap_or(FIRST_ROWS).min(FIRST_ROWS))
        } else {
            terms.budget.cap
        }
    }

    fn question(&self, terms: Terms<'_>, fallback: Option<Fallback>) -> Question {
        let Terms { queue, budget, .. } = terms;
        let mut question = Question {
            tells_paused: fallback.is_none() || terms.has_pauses,
            is_of_pass: true,
            weighs_payloads: fallback.is_none(),
            named_types: if fallback.is_none() { terms.named_types.to_vec() } else { Vec::new() },
            ..Question::default()
        };
        for (&state, chooser) in self.choosers.iter().filter(|(state, _)| queue.can_count(**state)) {
            let method = self.method(state, queue, terms.sizes);
            let is_careful = fallback == Some(Fallback::Careful);
            if method.is_exact() && self.has_left_out(state) {
                continue;
            }
            let rows = match method {
                Method::Postponed => continue,
                Method::Estimated if queue.is_placed(state) => continue,
                _ if queue.is_placed(state) && is_careful => continue,
                _ if queue.is_placed(state) => Rows::OnPages,
                _ if is_careful => Rows::UpTo(FIRST_ROWS),
                Method::Grouped | Method::Counted => Rows::UpTo(chooser.limit()),
                // Where no estimate can follow, or a user's range may depend on it, the bound is worth more rows.
                Method::Estimated => {
                    let has_estimate = budget.is_lasting() && queue.scan_of_job_table().is_some();
                    Rows::UpTo(Self::fixed_limit(terms).unwrap_or(if has_estimate {
                        FIRST_ROWS
                    } else {
                        FEW_ROWS
                    }))
                }
            };
            let detail = match fallback {
                None if method == Method::Grouped => Detail::Failures,
                Some(Fallback::TypesOnly) if method == Method::Grouped => Detail::Types,
                _ => Detail::Count,
            };
            question.wanted.push(Wanted { state, rows, detail });
        }
        if question.wanted.iter().any(|wanted| wanted.rows == Rows::OnPages) {
            let starts = (0..=terms.sizes.pages() / SLICE).map(|slice| slice * SLICE).collect();
            question.ranges = Ranges { starts, length: SLICE, is_open_ended: true };
        }
        let has_holders =
            question.of_state(JobState::Running).is_some_and(|it| it.detail == Detail::Failures);
        question.leases = has_holders.then_some(terms.leases);
        question
    }

    /// Tells each state's chooser what its reading has shown. Returns whether any wants another one.
    async fn learn(&mut self, question: &Question, found: &Groups, terms: Terms<'_>, now: Instant) -> bool {
        let mut before = Vec::new();
        for (state, took) in times_by_state(found) {
            let Some(chooser) = self.choosers.get_mut(&state) else { continue };
            let (jobs, is_cut) = (found.jobs(state), found.is_cut(question, state));
            if question.weighs_payloads && jobs > 0 {
                chooser.note_payloads(found.of(state).map(|group| group.bytes).sum::<u64>() / jobs);
            }
            if !is_cut {
                chooser.note_count(jobs, took);
            } else if chooser.method().is_exact() {
                let mut expected = 0;
                if !chooser.has_had_many_jobs() && Self::fixed_limit(terms).is_none() {
                    expected = terms.queue.expected_jobs(terms.session, state).await.unwrap_or(0);
                }
                chooser.note_cut(expected, now);
            }
            before.push(LastChoice { state, method: chooser.method(), is_cut });
        }
        self.choose_methods(terms, now);
        let mut reads_again = false;
        for LastChoice { state, method, is_cut } in before {
            let next = self.method(state, terms.queue, terms.sizes);
            let is_better = next == Method::Grouped && method != Method::Grouped;
            reads_again |= is_better || (is_cut && next.is_exact());
        }
        reads_again
    }

    /// A timeout doesn't say which state was slow. `found` is of a careful statement, which shows the large ones. Returns
    /// whether there are any.
    fn blame_timeout(
        &mut self,
        careful: &Question,
        found: &Groups,
        terms: Terms<'_>,
        now: Instant,
    ) -> bool {
        let queue = terms.queue;
        let (mut large, mut with_payloads) = (Vec::new(), Vec::new());
        for &state in self.choosers.keys() {
            let method = self.method(state, queue, terms.sizes);
            if !method.is_exact() {
                continue;
            }
            if queue.is_placed(state) || found.is_cut(careful, state) {
                large.push(state);
            } else if queue.has_costly_types()
                && method == Method::Grouped
                && found.jobs(state) >= SOME_ROWS
            {
                with_payloads.push(state);
            }
        }
        // Jobs that have ended mustn't cost the open ones their count.
        let has_ended = |state: &JobState| matches!(state, JobState::Failed | JobState::Cancelled);
        let ended =
            large.iter().copied().filter(|state| has_ended(state) && !queue.is_placed(*state)).collect();
        let Some(suspects) = [ended, large, with_payloads].into_iter().find(|states| !states.is_empty())
        else {
            return false;
        };
        for state in suspects {
            if let Some(chooser) = self.choosers.get_mut(&state) {
                chooser.note_timeout(terms.sampling.probe_timeout, now);
            }
        }
        self.choose_methods(terms, now);
        true
    }
}

/// How a state was just read.
struct LastChoice {
    state: JobState,
    method: Method,
    is_cut: bool,
}

/// A statement that asks for less, after one has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fallback {
    /// After a timeout: only a few rows of each state that has an index.
    Careful,
    /// The role may lack the right for a column, or an expression may fail on one row.
    TypesOnly,
    /// The types may be in a table of their own, which may be locked.
    CountsOnly,
}

impl Fallback {
    fn after(before: Option<Self>, error: &Error) -> Option<Self> {
        if error.is_session_lost() || matches!(error, Error::Deadline(_)) {
            return None;
        }
        match (before, error.trouble()) {
            (Some(Self::Careful), _) => None,
            (_, Trouble::TimedOut) => Some(Self::Careful),
            (None, Trouble::Locked) | (Some(Self::TypesOnly), _) => Some(Self::CountsOnly),
            (None, _) => Some(Self::TypesOnly),
            (Some(Self::CountsOnly), _) => None,
        }
    }
}

/// The states of one scan share its time by their jobs. The most urgent one pays for passing the other rows.
fn times_by_state(found: &Groups) -> BTreeMap<JobState, Duration> {
    let mut times: BTreeMap<JobState, Duration> = BTreeMap::new();
    for timing in &found.timings {
        let jobs: u64 = timing.states.iter().map(|state| found.jobs(*state)).sum();
        let per_job = timing.took.div_f64(jobs.max(1) as f64).min(ROW_AT_MOST);
        let mut rest = Some(timing.took.saturating_sub(per_job.mul_f64(jobs as f64)));
        for state in JobState::OPEN_OR_FAILED.into_iter().filter(|state| timing.states.contains(state)) {
            let own = per_job.mul_f64(found.jobs(state) as f64);
            *times.entry(state).or_default() += own + rest.take().unwrap_or_default();
        }
    }
    times
}

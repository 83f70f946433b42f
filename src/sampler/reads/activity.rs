//! Reads what the tables say about the last minutes. These reads follow the fast pass at their own, slower
//! pace, so that a command that looks once judges the same evidence as an open dashboard.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use tokio::join;

use super::calm::Ease;
use super::ends::EndsReader;
use super::fast::Histories;
use super::first_jobs::FirstJobsReader;
use super::past::{Allowance, PastReader};
use super::readings::{Audience, Budget};
use super::{answers, server_figures, standby};
use crate::config::Sampling;
use crate::estimate::Followed;
use crate::model::constants::WAITS_S;
use crate::model::{
    Activity, Attempts, HeldBack, Limits, MissedRead, OtherStates, Overdue, Reading, Repeats, Sample,
    SlowClaims, Subject, Trouble, WorkerSessions,
};
use crate::postgres::{Error, Session};
use crate::queue::{ActivityPlan, Connected, Ends, Inflow, Queue};
use crate::sampler::pacer::{Pacer, Periodic, Read, SmallRead};

/// Seconds after which a ready job counts as waiting.
const WAITS: f64 = 1.0;
/// Seconds that the oldest job waits before the growth of the backlog is measured. The burst that began the backlog
/// must be outside the span of that rate.
const BACKLOG: f64 = Attempts::RATE_SPAN_S + 0.5;
/// While a queue is calm, its table is searched for unknown states this often.
const CALM_OTHER_STATES_EVERY: Duration = Duration::from_secs(30);

#[derive(Default)]
struct Watch {
    plan: Periodic<ActivityPlan>,
    /// The queue whose statements the plan has.
    planned_for: Option<Queue>,
    /// Its time is that of the whole batch.
    activity: Periodic<Activity>,
    /// The counts at the last read, unless jobs have come or waited since.
    still: Option<StillCounts>,
    first_jobs: FirstJobsReader,
    last_give_up_s: Periodic<Option<f64>>,
    held_back: Periodic<Option<HeldBack>>,
    repeats: Periodic<Option<Repeats>>,
    overdue: Periodic<Option<Overdue>>,
    other_states: Periodic<Option<OtherStates>>,
    leader: Periodic<Option<Option<String>>>,
    inflow: Reading<Inflow>,
    ends_reader: EndsReader,
    past_reader: PastReader,
    /// These two are for the next sample.
    ends: Option<Result<Option<Ends>, Trouble>>,
    connected: Option<Connected>,
}

/// What all queues of a batch share.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct Context<'a> {
    pub session: &'a Session,
    pub sampling: &'a Sampling,
    pub pacer: &'a Pacer,
    pub limits: &'a [Limits],
    pub histories: &'a Histories,
    pub is_standby: bool,
    /// With hundreds of queues, those in which nothing waits or runs are left out.
    pub is_one_of_many: bool,
    /// Whether no screen shows these queues. Those in which nothing moves are then read rarely.
    pub is_unseen: bool,
    pub audience: Audience,
}

impl Context<'_> {
    fn skips(&self, sample: &Sample) -> bool {
        self.is_one_of_many && is_idle(sample) && !self.expects_successes(sample)
    }

    fn is_calm(&self, sample: &Sample) -> bool {
        self.histories.get(&sample.queue).is_some_and(|history| history.calm.ease() > Ease::None)
    }

    /// The ends and the search for unknown states may each scan the table, which a healthy queue needs less often.
    fn is_at_ease(&self, watch: &Watch, sample: &Sample) -> bool {
        let pause = self.pacer.pause(Read::CalmActivity, watch.activity.usual_time(), Instant::now());
        // The rest ends a little early, so that it doesn't just miss a sample.
        self.is_calm(sample) && watch.activity.is_newer_than(pause.mul_f64(0.95))
    }

    fn expects_successes(&self, sample: &Sample) -> bool {
        self.limits.iter().any(|own| own.expect_every_s.is_some() && own.is_for_queue(&sample.queue))
    }
}

#[derive(Default)]
pub(in crate::sampler) struct ActivityWatch {
    queues: HashMap<String, Watch>,
    /// Whether a person has asked for all finished jobs.
    pub reads_whole_past: bool,
}

impl ActivityWatch {
    pub(in crate::sampler) fn forget(&mut self, queue: &str) {
        self.queues.remove(queue);
    }

    pub(in crate::sampler) fn past_progress(&self, queue: &str) -> Option<super::past::PastProgress> {
        self.queues.get(queue)?.past_reader.progress()
    }

    /// The queues were opened again, so their statements may be others.
    pub(in crate::sampler) fn forget_plans(&mut self) {
        for watch in self.queues.values_mut() {
            watch.plan = Periodic::default();
            watch.activity.make_due();
        }
    }

    /// The server's time for the first jobs of these queues in the last pass. Without an index, it sorts all that wait.
    pub(in crate::sampler) fn first_jobs_took(&self, queues: &[Queue]) -> Duration {
        let watches = queues.iter().filter_map(|queue| self.queues.get(queue.name()));
        watches.map(|watch| watch.first_jobs.took()).sum()
    }

    pub(in crate::sampler) async fn read(
        &mut self,
        mut context: Context<'_>,
        queues: &[Queue],
        samples: &[Sample],
    ) -> Vec<Followed> {
        context.is_one_of_many &= !self.reads_whole_past;
        let mut watches: Vec<Watch> =
            queues.iter().map(|queue| self.queues.remove(queue.name()).unwrap_or_default()).collect();
        let now = Instant::now();
        for (watch, (queue, sample)) in watches.iter_mut().zip(queues.iter().zip(samples.iter())) {
            let has_arrivals = sample.flow.arrived.current() != Some(&0.0);
            watch.still.take_if(|counts| has_arrivals || still_counts(queue, sample) != Some(*counts));
        }
        let is_due = |watch: &Watch, sample: &Sample| {
            let rests = context.is_unseen
                && watch.still.is_some()
                && watch.activity.is_newer_than(Read::Activity.longest_pause());
            watch.activity.is_due()
                && !rests
                && !context.skips(sample)
                && !context.is_at_ease(watch, sample)
        };
        let due: Vec<bool> =
            watches.iter().zip(samples.iter()).map(|(w, sample)| is_due(w, sample)).collect();
        let each = watches.iter_mut().zip(queues).zip(samples).zip(&due);
        let reads = join_all(each.map(|(((watch, queue), sample), is_due)| {
            Box::pin(watch.observe(context, queue, sample, *is_due))
        }));
        let mut all = if due.contains(&true) {
            let (all, took_ms) =
                server_figures::measure(context.session, context.sampling.probe_timeout, reads).await;
            let read = kind_of_read(samples);
            let took = Duration::from_secs_f64(took_ms / 1e3);
            context.pacer.spend(read, took, now);
            for (watch, _) in watches.iter_mut().zip(&due).filter(|(_, is_due)| **is_due) {
                watch.activity.note_time(took);
                let usual = if context.is_one_of_many { took } else { watch.activity.usual_time() };
                watch.activity.rest(now, context.pacer.pause(read, usual, now));
            }
            all
        } else {
            reads.await
        };
        // The past has its own pace, so its time mustn't count for that of the activity.
        let budget = Budget::new(context.audience, context.sampling, context.pacer);
        let each = watches.iter_mut().zip(queues).zip(samples).zip(&mut all);
        join_all(each.map(|(((watch, queue), sample), followed)| {
            Box::pin(watch.read_past(context, &budget, queue, sample, followed, self.reads_whole_past))
        }))
        .await;
        self.queues.extend(queues.iter().map(|queue| queue.name().to_owned()).zip(watches));
        all
    }
}

impl Watch {
    async fn observe(
        &mut self,
        context: Context<'_>,
        queue: &Queue,
        sample: &Sample,
        is_due: bool,
    ) -> Followed {
        let mut ways = queue.ways();
        ways.limits = context.limits.iter().filter(|l| l.is_for_queue(queue.name())).cloned().collect();
        let history = context.histories.get(queue.name());
        let mut reader = std::mem::take(&mut self.first_jobs);
        let first_jobs = async {
            reader.begin_pass();
            if why_not_now(sample).is_some() || context.skips(sample) {
                return None;
            }
            let ids = history?.estimator.followed_ids();
            reader.read(context.session, queue, sample, &ids).await
        };
        let last_give_up_s = async {
            let is_counted =
                sample.counts.given_up.as_ref().is_some_and(|jobs| jobs.exact_value().is_some());
            let waits = sample.vitals.oldest_ready.current().copied().flatten() >= Some(WAITS_S);
            if is_counted && !sample.counts.has_earlier(sample.taken_at) || !waits {
                return Ok(None);
            }
            queue.last_give_up_s(context.session).await
        };
        let read = async {
            if is_due {
                let activity = self.read(context, queue, sample).await;
                self.activity.keep_value(activity);
                let is_read = matches!(self.ends, Some(Ok(_)));
                self.still = still_counts(queue, sample).filter(|_| is_read);
            } else if context.skips(sample) {
                self.activity.set_aside();
                self.ends = Some(Ok(None));
                self.ends_reader.restart();
            } else if let Some(plan) = self.plan.value()
                && let Some(last) = self.activity.value_mut().filter(|last| last.other_states.is_current())
                && history.is_some_and(|history| history.estimator.wants_other_states())
            {
                last.other_states =
                    optional(queue.other_states(context.session, plan).await, sample.taken_at);
            }
        };
        let (first_jobs, (), last_give_up_s, workers, elsewhere) = join!(
            Box::pin(first_jobs),
            read,
            Box::pin(last_give_up_s),
            queue.library_workers(context.session),
            Box::pin(queue.why_elsewhere(context.session))
        );
        // Without an answer, the jobs count as work.
        let last_give_up_s = self.last_give_up_s.keep(last_give_up_s).map_or(None, Option::take);
        let last = self.activity.value().cloned().unwrap_or_default();
        let mut missed = last.missed.clone();
        missed.extend(reader.missed());
        missed.extend(self.last_give_up_s.missed(Subject::GivenUpJobs));
        self.first_jobs = reader;
        Followed {
            ways,
            first_jobs,
            inflow: if last.became_due.is_current() { self.inflow.current().cloned() } else { None },
            last_give_up_s,
            shares_ids: queue.profile().only_queue.is_some(),
            activity: Activity { are_leases_cut: are_leases_cut(sample, context.sampling), missed, ..last },
            library_workers: optional(workers, sample.taken_at),
            connected: self.connected.take(),
            ends: self.ends.take(),
            may_date_successes: queue.may_date_successes(self.plan.value()),
            doubtful_states: queue.doubtful_states().to_vec(),
            elsewhere: match elsewhere.map_err(|e| e.trouble()) {
                Ok(None) | Err(Trouble::Missing) => None,
                Ok(Some(why)) => Some(Trouble::Skipped(why)),
                Err(why) => Some(why),
            },
            may_keep_rows: queue.may_keep_rows(),
            past: None,
            schedules: None,
            claims: None,
        }
    }

    /// The statements go out together, because only those of the first round trip are timed.
    async fn read(&mut self, context: Context<'_>, queue: &Queue, sample: &Sample) -> Activity {
        let (slow_claims, activity) = join!(
            read_slow_claims(context, queue, sample),
            Box::pin(self.read_tables(context, queue, sample))
        );
        Activity { slow_claims, ..activity }
    }

    async fn read_tables(&mut self, context: Context<'_>, queue: &Queue, sample: &Sample) -> Activity {
        let Context { session, sampling, .. } = context;
        let (at, counts) = (sample.taken_at, &sample.counts);
        let is_foreign = queue.ways().is_foreign;
        let plan = match why_not_now(sample) {
            Some(why) => Err(why),
            None => self.plan(session, queue).await.map_err(|e| e.trouble()),
        };
        self.ends = plan.as_ref().err().cloned().map(Err);
        let plan = match plan {
            Ok(plan) => plan,
            // Other sessions can be read, however slow the table is.
            Err(why @ Trouble::Skipped(_)) if is_foreign && !context.is_standby => {
                let sessions = self.follow(queue.worker_sessions(session).await.map(Some), at);
                return Activity { sessions, ..self.put_off(queue, why) };
            }
            Err(why) => return self.put_off(queue, why),
        };
        let may_have = |count: &Reading<u64>| count.current() != Some(&0);
        let has_ready = may_have(&counts.ready);
        let has_blocked = counts.blocked.as_ref().is_some_and(may_have);
        let has_jobs = has_ready || may_have(&counts.scheduled) || may_have(&counts.running);
        let oldest = oldest_s(sample).unwrap_or(0.0);
        let has_arrivals = sample.flow.arrived.current().is_some_and(|rate| *rate > 0.0);
        let needs_sessions = is_foreign
            && (oldest >= WAITS || may_have(&counts.running) || has_arrivals && !context.is_one_of_many);
        let may_be_overdue = may_have(&counts.scheduled) || queue.has_recurring_jobs();
        let is_calm = context.is_calm(sample);
        let reads_other_states = !is_calm || !self.other_states.is_newer_than(CALM_OTHER_STATES_EVERY);
        let (other_states, ends, held_back, repeats, overdue, leader, poll, became_due, sessions) = join!(
            answers::only_if(reads_other_states, queue.other_states(session, &plan)),
            Box::pin(self.ends_reader.read(session, queue, &plan, sample, context.limits, is_calm)),
            only_if(has_ready || has_blocked, queue.held_back(session, &plan)),
            only_if(has_jobs, queue.repeats(session)),
            only_if(may_be_overdue, queue.overdue(session, &plan)),
            Box::pin(async { if has_jobs { queue.leader(session).await } else { Ok(None) } }),
            Box::pin(queue.awaited_poll(session, has_ready)),
            async {
                if oldest >= BACKLOG { queue.became_due(session, sampling.cap).await } else { Ok(None) }
            },
            async {
                if needs_sessions { queue.worker_sessions(session).await.map(Some) } else { Ok(None) }
            },
        );
        let is_overdue = matches!(&overdue, Ok(Some(overdue)) if overdue.longest_s >= WAITS);
        let sessions = if is_overdue && !needs_sessions {
            queue.worker_sessions(session).await.map(Some)
        } else {
            sessions
        };
        if ends.as_ref().is_err_and(|e| e.trouble() == Trouble::TimedOut) {
            self.plan = Periodic::default();
        }
        self.ends = Some(ends.map_err(|e| why_unread(&e)));
        self.inflow = optional(became_due, at);
        Activity {
            held_back: optional(self.held_back.keep(held_back).map(Option::take), at),
            repeats: optional(self.repeats.keep(repeats).map(Option::take), at),
            overdue: optional(self.overdue.keep(overdue).map(Option::take), at),
            other_states: match other_states {
                Some(answer) => optional(self.other_states.keep(answer).map(Option::take), at),
                None => self.activity.value().map(|last| last.other_states.clone()).unwrap_or_default(),
            },
            leader: optional(self.leader.keep(leader).map(Option::take), at),
            missed: self.missed_parts(),
            poll: optional(poll, at),
            became_due: self.inflow.map(|inflow| inflow.all),
            sessions: match context.is_standby {
                true => Reading::unknown(standby::only_primary_knows()),
                false => self.follow(sessions, at),
            },
            ..Activity::default()
        }
    }

    /// The activity of a table that can't be read now. An unread part would mean that the queue doesn't have it, and end
    /// its alert.
    fn put_off(&self, queue: &Queue, why: Trouble) -> Activity {
        fn unless_absent<T>(last: &Reading<T>, why: &Trouble) -> Reading<T> {
            if last.is_unread() {
                Reading::default()
            } else {
                Reading::unknown(Trouble::Skipped(why.to_string()))
            }
        }
        let mut activity = Activity::default();
        if let Some(last) = self.activity.value() {
            activity.held_back = unless_absent(&last.held_back, &why);
            activity.repeats = unless_absent(&last.repeats, &why);
            activity.other_states = unless_absent(&last.other_states, &why);
        }
        if queue.ways().mover.is_some() {
            activity.overdue = Reading::unknown(why);
        }
        activity
    }

    fn missed_parts(&self) -> Vec<MissedRead> {
        let parts = [
            self.held_back.missed(Subject::HeldBackJobs),
            self.repeats.missed(Subject::RepeatedJobs),
            self.overdue.missed(Subject::OverdueJobs),
            self.other_states.missed(Subject::OtherStates),
            self.leader.missed(Subject::Leader),
            self.ends_reader.missed(),
        ];
        parts.into_iter().flatten().collect()
    }

    async fn read_past(
        &mut self,
        context: Context<'_>,
        budget: &Budget,
        queue: &Queue,
        sample: &Sample,
        followed: &mut Followed,
        reads_all: bool,
    ) {
        let Some(plan) = self.plan.value().filter(|_| why_not_now(sample).is_none()) else { return };
        let history = context.histories.get(queue.name());
        let allowance = Allowance {
            session: context.session,
            budget,
            is_one_of_many: context.is_one_of_many,
            reads_all,
            is_calm: context.is_calm(sample),
            is_needed: context.expects_successes(sample),
            do_deaths_count: history.is_some_and(|history| history.estimator.do_deaths_count()),
        };
        let found = self.past_reader.read(allowance, queue, plan, sample).await;
        followed.past = found.past;
        followed.schedules = found.schedules;
        followed.activity.missed.extend(self.past_reader.missed());
    }

    fn follow(
        &mut self,
        answer: Result<Option<Connected>, Error>,
        at: DateTime<Utc>,
    ) -> Reading<WorkerSessions> {
        if let Ok(Some(connected)) = &answer {
            self.connected = Some(connected.clone());
        }
        optional(answer.map(|connected| Some(connected?.counts)), at)
    }

    async fn plan(&mut self, session: &Session, queue: &Queue) -> Result<ActivityPlan, Error> {
        if self.planned_for.replace(queue.clone()).is_none_or(|planned| !planned.is_copy_of(queue)) {
            self.plan = Periodic::default();
            self.past_reader.restart();
        }
        if let Some(plan) = self.plan.value().filter(|_| !self.plan.is_due()) {
            return Ok(plan.clone());
        }
        let answer = Box::pin(queue.plan_activity(session)).await;
        let kind = match &answer {
            Ok(plan) if plan.has_failed_part() => SmallRead::FlawedActivityPlan,
            _ => SmallRead::ActivityPlan,
        };
        let plan = self.plan.keep_small(kind, answer)?;
        self.ends_reader.restart();
        Ok(plan.clone())
    }
}

/// How long the oldest job has waited: 0 if none does, and `None` if that's unknown.
fn oldest_s(sample: &Sample) -> Option<f64> {
    sample.vitals.oldest_ready.current().map(|oldest| oldest.unwrap_or(0.0))
}

fn may_have_late_jobs(sample: &Sample) -> bool {
    oldest_s(sample).is_none_or(|seconds| seconds >= SlowClaims::AFTER_S)
}

fn kind_of_read(samples: &[Sample]) -> Read {
    if samples.iter().any(may_have_late_jobs) {
        Read::ActivityWhileLate
    } else if samples.iter().any(|sample| sample.survey.is_some()) {
        Read::ActivityBesideSurvey
    } else {
        Read::Activity
    }
}

async fn read_slow_claims(context: Context<'_>, queue: &Queue, sample: &Sample) -> Reading<SlowClaims> {
    // A claim may wait for a job on purpose, but not while one is due.
    if !may_have_late_jobs(sample) || context.is_standby {
        return Reading::default();
    }
    optional(queue.slow_claims(context.session).await, sample.taken_at)
}

fn are_leases_cut(sample: &Sample, sampling: &Sampling) -> bool {
    let listed = sample.leases.current().map_or(0, Vec::len) as u64;
    let most = sampling.leases.unsigned_abs();
    sample.counts.running.exact_value().map_or(listed >= most, |jobs| *jobs > most)
}

/// Skips a read whose answer is known to be empty.
async fn only_if<T: Default>(
    is_needed: bool,
    read: impl Future<Output = Result<Option<T>, Error>>,
) -> Result<Option<T>, Error> {
    if is_needed { read.await } else { Ok(Some(T::default())) }
}

/// A part that the queue doesn't have stays unread.
fn optional<T>(answer: Result<Option<T>, Error>, at: DateTime<Utc>) -> Reading<T> {
    match answer {
        Ok(Some(value)) => Reading::exact(value, at),
        Ok(None) => Reading::default(),
        Err(e) => Reading::unknown(why_unread(&e)),
    }
}

fn why_unread(error: &Error) -> Trouble {
    match error.trouble() {
        Trouble::Missing => {
            Trouble::NotApplicable("this version of the library doesn't record it".to_owned())
        }
        why => why,
    }
}

/// Scheduled and failed jobs.
type StillCounts = [Option<u64>; 2];

/// `None` if jobs wait or run, or if scheduled ones may become overdue without a change in the counts.
fn still_counts(queue: &Queue, sample: &Sample) -> Option<StillCounts> {
    let counts = &sample.counts;
    let moved = queue.ways().mover.is_some().then_some(&counts.scheduled);
    let mut active = [&counts.ready, &counts.running].into_iter().chain(&counts.blocked).chain(moved);
    let is_still = active.all(|count| count.current() == Some(&0));
    is_still.then(|| [&counts.scheduled, &counts.failed].map(|count| count.current().copied()))
}

/// Whether no job has failed, runs, is scheduled or has waited.
fn is_idle(sample: &Sample) -> bool {
    let counts = &sample.counts;
    let mut others =
        [&counts.scheduled, &counts.running, &counts.failed].into_iter().chain(&counts.blocked);
    let oldest = sample.vitals.oldest_ready.current().copied().flatten();
    others.all(|count| count.current().is_none_or(|jobs| *jobs == 0)) && oldest.is_none_or(|s| s < 10.0)
}

/// More statements on a table that's locked, missing or slow would only wait, too.
fn why_not_now(sample: &Sample) -> Option<Trouble> {
    if sample.evidence.old_snapshot.current().is_some_and(Option::is_some) {
        return Some(Trouble::Skipped("not read while dead rows slow down reading".to_owned()));
    }
    sample.counts.ready.trouble().filter(|why| !why.is_unasked()).cloned()
}

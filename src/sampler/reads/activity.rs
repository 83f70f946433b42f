//! Reads what one queue's tables say about the last minutes. Most of that has a slower pace than the passes, so that a command
//! that looks once judges the same evidence as an open dashboard.

use std::time::{Duration, Instant};

use tokio::join;

use super::answers::only_if;
use super::ends::EndsReader;
use super::first_jobs::FirstJobsReader;
use super::past::{Allowance, PastProgress, PastReader};
use super::periodic::PeriodicReads;
use super::readings::Budget;
use super::site::Site;
use crate::estimate::{Observation, Wanted};
use crate::model::{Reading, Trouble};
use crate::postgres::{Error, Session};
use crate::queue::{ActivityPlan, Asking, Ends, Queue, ReadPace, why_unread};
use crate::sampler::pacer::{Periodic, Read, SmallRead};

/// One queue in the second round.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub queue: &'a Queue,
    /// `None` in its first pass.
    pub wanted: Option<&'a Wanted>,
    pub followed_ids: &'a [String],
    pub is_calm: bool,
}

#[derive(Default)]
pub(in crate::sampler) struct ActivityReader {
    plan: Periodic<ActivityPlan>,
    /// The queue whose statements the plan has.
    planned_for: Option<Queue>,
    /// That of the slower reads. Its time is that of the whole batch.
    pace: Periodic<()>,
    /// The counts at the last of those, unless jobs have come or waited since.
    still: Option<StillCounts>,
    /// Why the table wasn't read then.
    put_off: Option<Trouble>,
    /// The counter of inserts in the last pass, and the rows that had left the counts when they were last whole.
    inserts: Option<i64>,
    rows_gone: Option<i64>,
    periodic: PeriodicReads,
    first_jobs: FirstJobsReader,
    ends: EndsReader,
    past: PastReader,
}

impl ActivityReader {
    pub(in crate::sampler) fn past_progress(&self) -> Option<PastProgress> {
        self.past.progress()
    }

    /// The queue was opened again, so its statements may be others.
    pub(in crate::sampler) fn forget_plan(&mut self) {
        self.plan = Periodic::default();
        self.pace.make_due();
    }

    /// The server's time for the first jobs in this pass. Without an index, it sorts all that wait.
    pub(super) fn first_jobs_took(&self) -> Duration {
        self.first_jobs.took()
    }

    /// Returns whether the slower reads are due.
    pub(super) fn begin_pass(&mut self, site: Site<'_>, target: Target<'_>, read: &Observation) -> bool {
        let inserts = read.inserts.counter.clone().ok().flatten();
        let before = std::mem::replace(&mut self.inserts, inserts);
        let has_new_rows = before.is_some_and(|before| inserts > Some(before));
        let may_have_arrivals = has_new_rows || target.wanted.and_then(|it| it.arrival_rate) != Some(0.0);
        self.still.take_if(|counts| may_have_arrivals || still_counts(read) != Some(*counts));
        let rests = site.audience.is_in_background()
            && self.still.is_some()
            && self.pace.is_newer_than(Read::Activity.longest_pause());
        // The ends and the search for unknown states may each scan the table, which a healthy queue needs less often.
        let calm_pause = site.pacer.pause(Read::CalmActivity, self.pace.usual_time(), Instant::now());
        // The rest ends a little early, so that it doesn't just miss a sample.
        let is_at_ease = target.is_calm && self.pace.is_newer_than(calm_pause.mul_f64(0.95));
        self.pace.is_due() && !rests && !is_skipped(site, read) && !is_at_ease
    }

    /// The slower reads of the batch that `began` then have taken the server this long.
    pub(super) fn rest_after(&mut self, site: Site<'_>, kind: Read, began: Instant, took: Duration) {
        self.pace.note_time(took);
        let usual = if site.skips_idle_queues() { took } else { self.pace.usual_time() };
        self.pace.rest(began, site.pacer.pause(kind, usual, began));
    }

    /// The statements go out together, because only those of the first round trip are timed.
    pub(super) async fn read(
        &mut self,
        site: Site<'_>,
        target: Target<'_>,
        read: &mut Observation,
        is_due: bool,
    ) {
        let (queue, found) = (target.queue, &*read);
        let is_skipped = is_skipped(site, found);
        if is_skipped {
            self.set_aside();
        }
        let have_rows_left = self.have_rows_left(found) && target.wanted.is_some_and(|it| it.other_states);
        let (periodic, mut first_jobs) =
            (std::mem::take(&mut self.periodic), std::mem::take(&mut self.first_jobs));
        first_jobs.begin_pass();
        let ids = target.followed_ids;
        let asking = asking(site, queue, found);
        let of_table = async {
            if is_due {
                return Some(self.read_table(site, target, found, &periodic).await);
            }
            if have_rows_left && periodic.have_scans_worked() {
                periodic.run(ReadPace::ScanOfTable, Asking { plan: self.plan.value(), ..asking }).await;
            }
            is_skipped.then_some(Ok(None))
        };
        let reads_first_jobs = !is_skipped && why_not_now(found).is_none();
        let (first, ends, _, ()) = join!(
            Box::pin(only_if(reads_first_jobs, first_jobs.read(site.session, queue, found, ids))),
            Box::pin(of_table),
            only_if(is_due, periodic.run(ReadPace::BesideTable, asking)),
            periodic.run(ReadPace::EveryPass, asking),
        );
        if is_due {
            self.pace.keep_value(());
            self.still = if matches!(ends, Some(Ok(_))) { still_counts(found) } else { None };
        }
        (self.periodic, self.first_jobs) = (periodic, first_jobs);
        (read.first_jobs, read.ends) = (first.flatten(), ends);
        read.table.may_date_successes = queue.may_date_successes(self.plan.value());
        self.add_answers(read);
    }

    fn add_answers(&mut self, read: &mut Observation) {
        read.periodic = self.periodic.answers();
        let activity = &mut read.periodic.activity;
        activity.missed.extend(self.periodic.missed());
        match &self.put_off {
            // Also in a first pass, an unread value would mean that the library has no scheduler.
            Some(why) if read.ways.mover.is_some() => activity.overdue = Reading::unknown(why.clone()),
            Some(_) => {}
            None => activity.missed.extend(self.ends.missed()),
        }
        activity.missed.extend(self.first_jobs.missed());
    }

    /// Nothing waits or runs, so no earlier answer holds.
    fn set_aside(&mut self) {
        (self.periodic, self.put_off) = Default::default();
        self.ends.restart();
    }

    /// Whether rows have left the counts since those were last whole.
    fn have_rows_left(&mut self, read: &Observation) -> bool {
        let counts = &read.jobs.counts;
        if counts.has_earlier(read.taken_at) {
            return false;
        }
        let failed = counts.failed.exact_value().map_or(0, |jobs| *jobs as i64);
        let gone = self.inserts.zip(counts.open()).map(|(inserts, open)| inserts - open - failed);
        std::mem::replace(&mut self.rows_gone, gone).is_some_and(|before| gone > Some(before))
    }

    /// Returns the ends.
    async fn read_table(
        &mut self,
        site: Site<'_>,
        target: Target<'_>,
        read: &Observation,
        periodic: &PeriodicReads,
    ) -> Result<Option<Ends>, Trouble> {
        let (session, queue) = (site.session, target.queue);
        let plan = match why_not_now(read) {
            Some(why) => Err(why),
            None => self.plan(session, queue).await.map_err(|e| e.trouble()),
        };
        self.put_off = plan.as_ref().err().cloned();
        if let Some(why) = &self.put_off {
            periodic.put_off(why);
        }
        let plan = plan?;
        let asking = Asking { plan: Some(&plan), ..asking(site, queue, read) };
        let (ends, (), _) = join!(
            Box::pin(self.ends.read(session, queue, &plan, read, site.limits, target.is_calm)),
            periodic.run(ReadPace::OfTable, asking),
            only_if(
                !target.is_calm || !periodic.are_scans_fresh(),
                periodic.run(ReadPace::ScanOfTable, asking)
            ),
        );
        if ends.as_ref().is_err_and(|e| e.trouble() == Trouble::TimedOut) {
            self.plan = Periodic::default();
        }
        ends.map_err(|e| why_unread(&e))
    }

    pub(super) async fn read_past(
        &mut self,
        site: Site<'_>,
        target: Target<'_>,
        budget: &Budget,
        read: &mut Observation,
    ) {
        let Some(plan) = self.plan.value().filter(|_| why_not_now(read).is_none()) else { return };
        let allowance = Allowance {
            session: site.session,
            budget,
            is_brief: site.skips_idle_queues() || site.audience.shared_figures().is_some(),
            reads_all: site.audience.needs().whole_past,
            is_calm: target.is_calm,
            is_needed: site.expects_successes(&read.queue),
            do_deaths_count: target.wanted.is_some_and(|wanted| wanted.deaths),
            arrival_rate: target.wanted.and_then(|wanted| wanted.arrival_rate).unwrap_or(0.0),
        };
        let found = self.past.read(allowance, target.queue, plan, read).await;
        (read.past, read.schedules) = (found.past, found.schedules);
        read.periodic.activity.missed.extend(self.past.missed());
    }

    async fn plan(&mut self, session: &Session, queue: &Queue) -> Result<ActivityPlan, Error> {
        if self.planned_for.replace(queue.clone()).is_none_or(|planned| !planned.is_copy_of(queue)) {
            self.plan = Periodic::default();
            self.past.restart();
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
        self.ends.restart();
        Ok(plan.clone())
    }
}

fn asking<'a>(site: Site<'a>, queue: &'a Queue, read: &'a Observation) -> Asking<'a> {
    Asking {
        session: site.session,
        queue,
        plan: None,
        now: read.taken_at,
        counts: &read.jobs.counts,
        oldest_s: read.jobs.oldest_s(),
        cap: site.setup.sampling.cap,
        is_standby: read.server.is_standby,
    }
}

fn is_skipped(site: Site<'_>, read: &Observation) -> bool {
    site.skips_idle_queues() && is_idle(read) && !site.expects_successes(&read.queue)
}

/// Scheduled and failed jobs.
type StillCounts = [Option<u64>; 2];

/// `None` if jobs wait or run, or if scheduled ones may become overdue without a change in the counts.
fn still_counts(read: &Observation) -> Option<StillCounts> {
    let counts = &read.jobs.counts;
    let moved = read.ways.mover.is_some().then_some(&counts.scheduled);
    let mut active = [&counts.ready, &counts.running].into_iter().chain(&counts.blocked).chain(moved);
    let is_still = active.all(|count| count.current() == Some(&0));
    is_still.then(|| [&counts.scheduled, &counts.failed].map(|count| count.current().copied()))
}

/// Whether no job has failed, runs, is scheduled or has waited.
fn is_idle(read: &Observation) -> bool {
    let counts = &read.jobs.counts;
    let mut others =
        [&counts.scheduled, &counts.running, &counts.failed].into_iter().chain(&counts.blocked);
    let oldest = read.jobs.oldest.current().copied().flatten();
    others.all(|count| count.current().is_none_or(|jobs| *jobs == 0)) && oldest.is_none_or(|s| s < 10.0)
}

/// More statements on a table that's locked, missing or slow would only wait, too.
fn why_not_now(read: &Observation) -> Option<Trouble> {
    if read.evidence.old_snapshot.current().is_some_and(Option::is_some) {
        return Some(Trouble::Skipped("not read while dead rows slow down reading".to_owned()));
    }
    read.jobs.counts.ready.trouble().filter(|why| !why.is_unasked()).cloned()
}

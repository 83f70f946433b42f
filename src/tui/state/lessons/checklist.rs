//! Ticks off the checklist of a demo fault by what the samples and events show.

use std::collections::HashMap;
use std::time::Duration;

use chrono::{DateTime, TimeDelta, Utc};

use crate::diagnosis::Verdict;
use crate::model::{
    BURST, ByType, Effect, Expected, Injection, InjectionStage, LOST_LISTEN, Link, LinkState, Listen,
    ListenState, Message, Moments, Now, POISON, Reading, Sample, ScanReason, Sign, Step, WorkerRow,
};
use crate::tui::state::setup::Setup;
use crate::tui::state::world::{QueueState, World};

/// Workers report every 5 s. An effect that hasn't shown this long after its fault has ended never will.
const LAST_REPORTS: TimeDelta = TimeDelta::seconds(6);
/// The faults fill 0.4 % of the notification queue.
const PILE: f64 = 0.001;
/// A job that has been ready for this many seconds isn't just about to be claimed.
const WAITS_S: f64 = 2.0;

#[derive(Clone, Debug)]
pub(in crate::tui::state) struct Checklist {
    injection: Injection,
    began: DateTime<Utc>,
    /// When the demo had injected the fault. Samples from before don't count.
    done: Option<DateTime<Utc>>,
    undone: Option<DateTime<Utc>>,
    items: Vec<Item>,
    /// The signs that events have shown so far.
    seen: Vec<Sign>,
    /// Each worker's reconnects before the fault.
    reconnects: HashMap<String, i64>,
    /// Poison jobs that had failed before the fault.
    poisoned: u64,
    wakeups: u64,
    finished: u64,
}

#[derive(Clone, Debug)]
struct Item {
    check: Effect,
    outcome: Option<(bool, f64)>,
}

impl Checklist {
    pub(in crate::tui::state) fn new(injection: Injection, world: &World, now: Now) -> Self {
        let queue = world.queue(injection.queue());
        let workers = queue.and_then(|q| q.sample.as_ref()?.0.workers.value()).into_iter().flatten();
        let mut checks = injection.checks();
        if injection.stage == InjectionStage::Undone {
            // Its guide was closed meanwhile, so only the recovery is left to see.
            checks.retain(|check| check.is_sequel);
        }
        let mut list = Self {
            began: injection.at.unwrap_or(now.wall),
            done: None,
            undone: None,
            items: checks.into_iter().map(|check| Item { check, outcome: None }).collect(),
            seen: Vec::new(),
            reconnects: workers.map(|w| (w.name.clone(), w.reconnects)).collect(),
            poisoned: queue.and_then(|q| q.newest()).map_or(0, |s| poison_jobs(s.groups.failed())),
            wakeups: 0,
            finished: 0,
            injection: injection.clone(),
        };
        list.advance(injection, now);
        list
    }

    /// Whether `injection` is a later stage of this checklist's fault.
    pub(super) fn goes_on_with(&self, injection: &Injection) -> bool {
        injection.fault == self.injection.fault
            && match injection.stage {
                InjectionStage::Begins => false,
                InjectionStage::Done | InjectionStage::Failed => self.done.is_none(),
                InjectionStage::Undone => self.undone.is_none(),
            }
    }

    /// Moves on to a later stage. Items that are ticked stay so.
    pub(super) fn advance(&mut self, injection: Injection, now: Now) {
        let at = injection.at.unwrap_or(now.wall);
        match injection.stage {
            InjectionStage::Done => {
                let outcome = |sign| self.items.iter().find(|item| item.check.sign == sign)?.outcome;
                let item = |check: Effect| Item { outcome: outcome(check.sign), check };
                self.items = injection.checks().into_iter().map(item).collect();
                (self.done, self.injection) = (Some(at), injection);
            }
            InjectionStage::Undone => (self.done, self.undone) = (self.done.or(Some(at)), Some(at)),
            InjectionStage::Begins | InjectionStage::Failed => {}
        }
    }

    pub(super) fn expected(&self) -> Vec<Expected> {
        let expected = |item: &Item| Expected { text: item.check.text.clone(), outcome: item.outcome };
        self.items.iter().map(expected).collect()
    }

    fn saw(&mut self, sign: Sign) {
        if !self.seen.contains(&sign) {
            self.seen.push(sign);
        }
    }

    /// Remembers the evidence in an event, because the next sample won't have it.
    pub(in crate::tui::state) fn note(&mut self, event: &Message, world: &World) {
        match event {
            Message::Link(Link::Down(_)) | Message::Listen(Listen::Down { .. }) => {
                self.saw(Sign::OwnSessionLost)
            }
            Message::Listen(Listen::Up { again: true, .. }) => self.saw(Sign::OwnSessionsBack),
            Message::Note(note) if note.text.contains(LOST_LISTEN) => {
                self.saw(Sign::WorkerStoppedListening)
            }
            Message::Moments(moments) if moments.queue == self.injection.queue() => {
                self.note_steps(moments)
            }
            Message::Wake(wake) => {
                let queues = world.server.iter().flat_map(|server| &server.queues);
                let mut ours = queues.filter(|queue| queue.name == self.injection.queue());
                if ours.any(|queue| queue.all_channels().any(|channel| channel == wake.channel)) {
                    self.wakeups += wake.count;
                    if self.undone.is_some() {
                        self.saw(Sign::WakeUpsBack);
                    }
                }
            }
            _ => {}
        }
    }

    fn note_steps(&mut self, moments: &Moments) {
        let began = self.began;
        for moment in moments.moments.iter().filter(|moment| moment.at >= began) {
            match &moment.step {
                Step::Committed { jobs, wakeups } => {
                    let is_resumed = self.undone.is_some_and(|undone| moment.at >= undone);
                    let signs = [
                        (*wakeups == 0, Sign::SilentCommit),
                        (*jobs == BURST, Sign::BurstCommitted),
                        (is_resumed, Sign::CommitsBack),
                    ];
                    signs.into_iter().filter(|(is_so, _)| *is_so).for_each(|(_, sign)| self.saw(sign));
                }
                Step::Looked(ScanReason::Startup) => self.saw(Sign::StartupScan),
                Step::Claimed { reason: ScanReason::Startup, .. } => self.saw(Sign::FoundAtStartup),
                // A scheduled job has no wait, and never has a wake-up.
                Step::Claimed { reason: ScanReason::Fallback, waited_ms: Some(_), .. } => {
                    self.saw(Sign::FoundByTimer);
                }
                Step::Finished { jobs, how, .. } if how == "done" => {
                    self.finished += jobs;
                    if self.items.first().is_some_and(|first| first.outcome.is_some()) {
                        self.saw(Sign::OthersGetDone);
                    }
                }
                _ => {}
            }
        }
    }

    /// Ticks off every item that has come true. `lasted` is the time since the fault began.
    pub(in crate::tui::state) fn follow(
        &mut self,
        world: &World,
        setup: &Setup,
        now: Now,
        lasted: Duration,
    ) {
        let mut is_turn = true;
        for at in 0..self.items.len() {
            let Item { check, outcome } = &self.items[at];
            if outcome.is_none() && (is_turn || !check.is_sequel) {
                let is_true = self.shows(check.sign, world, setup, now);
                let is_over = self.undone.is_some_and(|undone| now.wall - undone > LAST_REPORTS);
                if is_true || is_over && !check.is_sequel {
                    self.items[at].outcome = Some((is_true, lasted.as_secs_f64()));
                }
            }
            is_turn &= self.items[at].outcome.is_some();
        }
    }

    fn shows(&self, sign: Sign, world: &World, setup: &Setup, now: Now) -> bool {
        let is_connected = world.link == LinkState::Up;
        if self.seen.contains(&sign) {
            let is_back = is_connected && matches!(world.listen, ListenState::Up { .. });
            return sign != Sign::OwnSessionsBack || is_back;
        }
        let Some(queue) = world.queue(self.injection.queue()).filter(|_| is_connected) else {
            return false;
        };
        let (Some(facts), Some(done)) = (queue.facts(setup, now.mono), self.done) else { return false };
        if facts.sample.taken_at < done {
            return false;
        }
        let assessment = queue.assess(facts, now.mono);
        let problems = &assessment.ranked;
        let is_any_overdue = assessment.schedules.iter().any(|schedule| schedule.is_overdue());
        match sign {
            Sign::ScheduleOverdue => is_any_overdue,
            Sign::SchedulesOnTime => !assessment.schedules.is_empty() && !is_any_overdue,
            Sign::Warning(name) => problems.iter().any(|(finding, judged)| {
                finding.name == name && judged.verdict == Verdict::Bad && !judged.is_pending()
            }),
            Sign::Finding(name) => problems
                .iter()
                .any(|(finding, judged)| finding.name == name && judged.verdict == Verdict::Bad),
            Sign::NoProblem => facts.sample.counts.ready.is_current() && problems.is_empty(),
            _ => self.sample_shows(sign, queue, facts.sample, done) == Some(true),
        }
    }

    /// `None` if the figure that would tell is unknown.
    fn sample_shows(
        &self,
        sign: Sign,
        queue: &QueueState,
        s: &Sample,
        done: DateTime<Utc>,
    ) -> Option<bool> {
        let oldest_s = || s.vitals.oldest_ready.current().map(|age| age.unwrap_or(0.0));
        let none_waits = || Some(oldest_s()? < (s.taken_at - done).as_seconds_f64());
        let alive = || s.workers.is_current().then(|| s.live_reports());
        let is_hit = |name: &String| Some(name) == self.injection.worker.as_ref();
        let has_restarted = |worker: &WorkerRow| worker.started_at >= self.began;
        // Leases that began later belong to a new worker with the same name.
        let holds = || {
            let mut holders = s.holders.current()?.iter();
            Some(holders.any(|h| is_hit(&h.name) && h.oldest_since.is_none_or(|since| since < done)))
        };
        let groups = || queue.newest().filter(|s| s.types_read_at() >= done).map(|s| &s.groups);
        let has_failed = || Some(poison_jobs(groups()?.failed()) > self.poisoned);
        Some(match sign {
            Sign::Undone => self.undone.is_some(),
            Sign::JobsWait => oldest_s()? >= WAITS_S,
            Sign::NoneWaits => none_waits()?,
            Sign::NotificationsPileUp => *s.vitals.queue_usage.current()? >= PILE,
            Sign::NotificationsGone => *s.vitals.queue_usage.current()? < PILE,
            Sign::CommitLockStuck => s.notify_lock.current()?.is_stuck(),
            Sign::CommitLockFree => !s.notify_lock.current()?.is_stuck(),
            Sign::AlterWaits => s.evidence.table_locks.current()?.iter().any(|lock| !lock.granted),
            Sign::TableFree => {
                s.counts.ready.is_current() && s.evidence.table_locks.current().is_none_or(Vec::is_empty)
            }
            // Other commits send a few wake-ups meanwhile, but not hundreds.
            Sign::BurstFolded => (1..BURST / 10).contains(&self.wakeups),
            Sign::BurstDone => self.finished >= BURST && none_waits()?,
            Sign::NoArrivals => *s.flow.arrived.current()? <= 0.0,
            Sign::Idle => *s.counts.ready.current()? == 0 && *s.counts.running.current()? == 0,
            Sign::WorkerReconnected => {
                let before = |w: &WorkerRow| self.reconnects.get(&w.name).filter(|_| !has_restarted(w));
                let mut meant = alive()?.filter(|w| self.injection.worker.is_none() || is_hit(&w.name));
                meant.any(|w| w.reconnects > before(w).copied().unwrap_or(0))
            }
            Sign::WorkerGone => !alive()?.any(|w| is_hit(&w.name) && w.started_at < done),
            Sign::WorkerBack => alive()?.any(|w| is_hit(&w.name) && has_restarted(w)),
            Sign::WorkerHolds => holds()?,
            Sign::WorkerHoldsNothing => !holds()?,
            Sign::NoWorkerAlive => alive()?.next().is_none(),
            Sign::AnyWorkerAlive => alive()?.next().is_some(),
            Sign::PoisonAttemptFailed => {
                let attempts = s.activity.attempts.current().and_then(|all| all.of_type(POISON));
                attempts.is_some_and(|of| of.outcomes.retrying > 0)
                    || poison_jobs(groups()?.scheduled()) > 0
                    || has_failed()?
            }
            Sign::PoisonFailed => has_failed()?,
            // The other signs come from events.
            _ => false,
        })
    }
}

fn poison_jobs(jobs: &Reading<ByType>) -> u64 {
    let types = jobs.value().into_iter().flat_map(|jobs| &jobs.types);
    types.filter(|of| of.job_type == POISON).map(|of| of.jobs).sum()
}

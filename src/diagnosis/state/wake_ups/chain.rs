//! Follows the chain from a new job over its wake-up to its claim, sample by sample.
//!
//! A deploy leaves wake-ups unanswered, too. A worker that only polls differs in that it takes the waiting jobs, and then
//! lets the next ones wait again.

use crate::model::constants::{AT_ONCE_S, PICK_UP_S, PROMPT_JOBS, WAITS_S};

/// The longest time to a claim counts this much less with each further claim.
const FADES: f64 = 0.9;
/// Without a job that waits, a poll says nothing about the present after this many seconds.
const POLL_COUNTS_FOR_S: f64 = 300.0;

/// A link that was missing counts as missing for this long, unless new jobs start at once.
const MISSING_FOR_S: f64 = 30.0;
/// After a poll, a worker may keep finding a next job for this many seconds although none waits.
const DRAINS_FOR_S: f64 = 15.0;

/// A slow poll doesn't find this many announced jobs in a row at once.
const SURELY_WOKEN: u32 = 10;

/// The link of the chain that is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Break {
    Unsent,
    Unanswered,
}

/// What the first free job has to put up with.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::diagnosis) enum Wait {
    Nobody,
    /// No worker has done anything in the seconds since it became due.
    Idle(f64),
    /// Workers are busy or can't claim, so its wait says nothing about wake-ups.
    Excused,
    /// The same, but only jobs run that had started before it became due.
    BehindRuns,
    /// Workers have worked since it became due, but not in the last seconds.
    AfterWork(f64),
}

impl Wait {
    fn seconds(self) -> f64 {
        if let Self::Idle(seconds) = self { seconds } else { 0.0 }
    }
}

/// One sample.
#[derive(Clone, Copy, Debug)]
pub(in crate::diagnosis) struct Step {
    /// Since the sample before.
    pub seconds: f64,
    pub has_wake_up: bool,
    /// `None` if arrivals can't be counted.
    pub has_new_job: Option<bool>,
    /// Whether a job seems to have started or ended. A new job may only be scheduled.
    pub has_moved: bool,
    pub wait: Wait,
    /// The time from due to start of the job that has started last.
    pub claimed_after_s: Option<f64>,
    /// Sessions that are seen to listen, if that was read.
    pub listeners: Option<u64>,
}

/// A time in which a job waited beside idle workers.
#[derive(Clone, Copy, Debug, Default)]
struct Lull {
    seconds: f64,
    /// Samples with new jobs and a wake-up, and those without one.
    announced: u32,
    unannounced: u32,
    /// How long it had lasted at the first such wake-up.
    woken_after_s: Option<f64>,
}

impl Lull {
    /// `None` if only scheduled jobs have waited, or not for long.
    fn missing_link(&self) -> Option<Break> {
        if self.seconds < WAITS_S {
            return None;
        }
        if self.unannounced > self.announced {
            return Some(Break::Unsent);
        }
        let is_unanswered = self.woken_after_s.is_some_and(|at| self.seconds - at >= PICK_UP_S);
        (is_unanswered && self.announced > self.unannounced).then_some(Break::Unanswered)
    }
}

/// Workers take new jobs only when they poll.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Polling {
    pub missing: Break,
    /// About how long the first job waits for a poll.
    pub wait_s: f64,
}

/// The last time that jobs were seen to wait for want of a link.
#[derive(Clone, Copy, Debug)]
struct Miss {
    missing: Break,
    ago_s: f64,
    /// Whether more than one job has met it.
    is_steady: bool,
    /// Samples since then with new jobs that didn't wait.
    served: u32,
}

/// What is known about the chain.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Chain {
    pub(crate) polling: Option<Polling>,
    /// What the jobs lack that wait beside idle workers now. Without `polling`, there may as well be no worker for them.
    pub(crate) lacking: Option<Break>,
    /// What several jobs have lacked a moment ago. Between two jobs, nothing else shows that.
    pub(crate) lately_missing: Option<Break>,
    /// An upper bound of the time from commit to claim, while a claim follows each wake-up.
    pub(crate) claim_within_s: Option<f64>,
    /// The same for the last time when that was so.
    pub(crate) claimed_within_s: Option<f64>,
    /// Seconds since the last wake-up.
    pub(crate) woken_ago_s: Option<f64>,
    /// Whether workers were ever seen to answer wake-ups.
    pub(crate) were_answered: bool,
    /// For how long no session has listened, if one did while wake-ups were answered.
    pub(crate) without_listener_s: Option<f64>,
}

#[derive(Clone, Debug, Default)]
pub(in crate::diagnosis) struct ChainWatch {
    /// The last two steps, newest first. A job may be counted one sample before its wake-up, or after it.
    before: [Option<Step>; 2],
    /// Seconds since the runs have ended that the first job came behind, unless there was other work since.
    after_runs_s: Option<f64>,
    lull: Lull,
    /// The last lull that a poll ended, unless jobs have started at once since.
    polled: Option<Polling>,
    /// Whether the lull before that one was alike.
    is_repeated: bool,
    /// Samples in a row whose announced jobs were claimed at once.
    prompt: u32,
    /// Samples in a row whose new jobs were claimed too soon for a slow poll, with a wake-up or without.
    quick: u32,
    /// Seconds in which workers have kept up, since a job last waited for long beside idle ones.
    calm_s: f64,
    listeners: Option<u64>,
    /// Seconds since their number has last grown.
    new_listener_s: Option<f64>,
    measured_s: Option<f64>,
    woken_ago_s: Option<f64>,
    claimed_within_s: Option<f64>,
    miss: Option<Miss>,
    were_answered: bool,
    did_listener_answer: bool,
    without_listener_s: Option<f64>,
}

impl ChainWatch {
    /// Jobs wait in this sample, because this link is missing.
    pub(in crate::diagnosis) fn add_miss(&mut self, missing: Break) {
        let last_step_s = self.before[0].map_or(0.0, |step| step.seconds);
        let is_again = self.miss.is_some_and(|miss| miss.is_steady || miss.ago_s > last_step_s);
        // It takes several jobs to show that no wake-up is sent.
        let is_steady = is_again || missing == Break::Unsent;
        self.miss = Some(Miss { missing, ago_s: 0.0, is_steady, served: 0 });
    }

    fn age_miss(&mut self, step: Step) {
        let Some(miss) = &mut self.miss else { return };
        miss.ago_s += step.seconds;
        if step.wait.seconds() >= AT_ONCE_S {
            miss.served = 0;
        } else if (step.has_wake_up || step.has_moved) && step.has_new_job != Some(false) {
            miss.served += 1;
        }
        if miss.ago_s > MISSING_FOR_S || miss.served >= PROMPT_JOBS {
            self.miss = None;
        }
    }

    fn follow_listeners(&mut self, step: Step) {
        self.new_listener_s = self.new_listener_s.map(|ago_s| ago_s + step.seconds);
        if let Some(listeners) = step.listeners
            && self.listeners.replace(listeners).is_some_and(|before| listeners > before)
        {
            self.new_listener_s = Some(0.0);
        }
        let is_lost = self.did_listener_answer && self.listeners == Some(0);
        self.without_listener_s = is_lost.then(|| self.without_listener_s.unwrap_or(0.0) + step.seconds);
    }

    /// pgwake didn't listen, or didn't get the waiting jobs.
    pub(in crate::diagnosis) fn interrupt(&mut self) {
        (self.before, self.lull) = Default::default();
        self.after_runs_s = None;
        self.woken_ago_s = None;
        self.miss = None;
    }

    /// Makes a wait idle or excused. A job that came while others ran waits for a wake-up from their end on. If further work
    /// passes it by, its wait has another cause.
    fn settle(&mut self, step: Step) -> Wait {
        let after_runs_s = self.after_runs_s.take();
        let was_excused = self.before[0].is_some_and(|last| last.wait == Wait::Excused);
        match step.wait {
            Wait::BehindRuns => {
                self.after_runs_s = Some(0.0);
                Wait::Excused
            }
            Wait::AfterWork(quiet_s) if after_runs_s.is_some_and(|seconds| quiet_s >= seconds) => {
                self.after_runs_s = Some(quiet_s);
                // A moment between two runs isn't a prompt claim.
                if quiet_s >= PICK_UP_S { Wait::Idle(quiet_s) } else { Wait::Excused }
            }
            Wait::AfterWork(_) => Wait::Excused,
            // A job that has waited behind something else starts no lull.
            Wait::Idle(seconds) if was_excused && seconds > step.seconds + PICK_UP_S => Wait::Excused,
            wait => wait,
        }
    }

    pub(in crate::diagnosis) fn add(&mut self, mut step: Step) {
        self.woken_ago_s =
            if step.has_wake_up { Some(0.0) } else { self.woken_ago_s.map(|ago_s| ago_s + step.seconds) };
        self.age_miss(step);
        self.follow_listeners(step);
        let [last, second_last] = self.before;
        step.wait = self.settle(step);
        self.before = [Some(step), last];
        let waited_s = step.wait.seconds();
        if waited_s < self.lull.seconds {
            self.end_lull();
        }
        if step.wait != Wait::Excused {
            self.calm_s += step.seconds;
        }
        if waited_s >= WAITS_S {
            (self.calm_s, self.quick) = (0.0, 0);
        }
        if waited_s >= PICK_UP_S {
            (self.prompt, self.measured_s) = (0, None);
        } else if let Some(measured_s) = &mut self.measured_s {
            *measured_s = measured_s.max(waited_s);
        }
        let Some(last) = last else { return };
        let has_job = |step: Step| step.has_new_job != Some(false);
        let is_announced = step.has_wake_up && (has_job(step) || has_job(last) && !last.has_wake_up);
        let is_silent =
            !step.has_wake_up && !last.has_wake_up && second_last.is_some_and(|it| !it.has_wake_up);
        if waited_s > 0.0 {
            self.lull.seconds = waited_s;
            if is_announced {
                self.lull.announced += 1;
                self.lull.woken_after_s.get_or_insert(waited_s);
            } else if is_silent && last.has_new_job == Some(true) {
                self.lull.unannounced += 1;
            }
        }
        if !step.has_moved || step.wait == Wait::Excused || self.may_still_drain(is_announced) {
            return;
        }
        if is_announced && waited_s < AT_ONCE_S {
            self.add_prompt_claim(step);
        }
        if has_job(step) || has_job(last) {
            self.quick += 1;
        }
        if self.quick >= PROMPT_JOBS {
            self.forget_polls();
            self.miss = None;
        }
    }

    /// A worker that has just polled goes on claiming for a while, without any wake-up. That's no explanation once the
    /// missing link is seen to be back.
    fn may_still_drain(&self, is_announced: bool) -> bool {
        let Some(polled) = self.polled else { return false };
        let is_link_back = match polled.missing {
            Break::Unsent => is_announced,
            Break::Unanswered => self.new_listener_s.is_some_and(|ago_s| ago_s <= self.calm_s + WAITS_S),
        };
        let longest_s = if self.is_certain(polled) {
            DRAINS_FOR_S
        } else {
            (polled.wait_s / 4.0).clamp(WAITS_S * 2.0, DRAINS_FOR_S)
        };
        !is_link_back && self.calm_s < longest_s
    }

    /// Whether it was no deploy. That doesn't come twice in a row, and doesn't make wake-ups stop.
    fn is_certain(&self, polled: Polling) -> bool {
        self.is_repeated || polled.missing == Break::Unsent && self.claimed_within_s.is_some()
    }

    fn end_lull(&mut self) {
        let lull = std::mem::take(&mut self.lull);
        let Some(missing) = lull.missing_link() else { return };
        let earlier = self.polled.filter(|earlier| earlier.missing == missing);
        self.is_repeated = earlier.is_some();
        // Jobs arrive at any time between two polls, so a shorter wait lowers the figure only by and by.
        let wait_s = lull.seconds.max(earlier.map_or(0.0, |earlier| (earlier.wait_s + lull.seconds) / 2.0));
        self.polled = Some(Polling { missing, wait_s });
    }

    fn forget_polls(&mut self) {
        self.polled = None;
        self.is_repeated = false;
    }

    fn add_prompt_claim(&mut self, step: Step) {
        self.prompt += 1;
        // One job may have come just before a poll.
        if !self.is_repeated {
            self.forget_polls();
        }
        if let Some(seconds) = step.claimed_after_s {
            self.measured_s = Some(seconds.max(self.measured_s.unwrap_or(0.0) * FADES));
        }
        if self.prompt >= PROMPT_JOBS {
            self.claimed_within_s = Some(self.measured_s.unwrap_or(step.seconds));
            self.did_listener_answer |= self.listeners > Some(0);
            self.were_answered |= self.did_listener_answer || self.prompt >= SURELY_WOKEN;
        }
    }

    pub(in crate::diagnosis) fn chain(&self) -> Chain {
        let lacking = self.lull.missing_link();
        let goes_on = |polled: &Polling| {
            lacking == Some(polled.missing) || self.is_certain(*polled) && self.calm_s < POLL_COUNTS_FOR_S
        };
        // A poll that's long overdue has another cause.
        let is_overdue = |polled: &Polling| self.lull.seconds > polled.wait_s * 2.0 + PICK_UP_S * 5.0;
        let polling = self.polled.filter(|polled| goes_on(polled) && !is_overdue(polled));
        Chain {
            polling: polling
                .map(|polled| Polling { wait_s: polled.wait_s.max(self.lull.seconds), ..polled }),
            lacking,
            lately_missing: self.miss.filter(|miss| miss.is_steady).map(|miss| miss.missing),
            woken_ago_s: self.woken_ago_s,
            claim_within_s: if self.prompt >= PROMPT_JOBS { self.claimed_within_s } else { None },
            claimed_within_s: self.claimed_within_s,
            were_answered: self.were_answered,
            without_listener_s: self.without_listener_s,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A second in which a job arrives with its wake-up.
    fn second(wait: Wait, listeners: u64) -> Step {
        let has_moved = wait == Wait::Nobody;
        Step {
            seconds: 1.0,
            has_wake_up: true,
            has_new_job: Some(true),
            has_moved,
            wait,
            claimed_after_s: None,
            listeners: Some(listeners),
        }
    }

    #[test]
    fn polling_is_over_within_seconds_once_the_listener_is_back() {
        let mut watch = ChainWatch::default();
        for _ in 0..3 {
            for waited_s in 1..60 {
                watch.add(second(Wait::Idle(f64::from(waited_s)), 0));
            }
            watch.add(second(Wait::Nobody, 0));
        }
        assert_eq!(watch.chain().polling.map(|polling| polling.missing), Some(Break::Unanswered));
        for _ in 0..10 {
            watch.add(second(Wait::Nobody, 1));
        }
        assert!(watch.chain().polling.is_none() && watch.chain().lately_missing.is_none());
    }
}

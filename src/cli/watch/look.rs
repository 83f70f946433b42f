//! A watch that stops as soon as it knows enough, for commands that print once.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::resume::resume;
use super::start::{Guesses, Start, Waits, prefer_table};
use super::state::State;
use crate::cli::{Connect, Failure, Options, first_contact};
use crate::diagnosis::{Level, QueueWatch, Watch};
use crate::model::{ListenState, Message, MessageSink, Reading, Sample, Trouble};
use crate::queue;
use crate::sampler::{Depth, Progress, Runner, Sampler, Setup};

/// It takes two intervals to detect that jobs arrive without wake-ups.
const PASSES_FOR_RATES: u32 = 3;
/// How long a look waits for the LISTEN session. Connecting takes many round trips, which is slow to a distant server.
const LISTEN_WITHIN: Duration = Duration::from_secs(5);
/// The time for the rates, and 6 s more.
const LONGEST_LOOK: Duration = Duration::from_millis(7_500);
/// Lost wake-ups only delay a job until the next poll, so they don't explain a stop of this length.
const LONG_STOP_S: f64 = 3_600.0;
/// The last hour is read for this many queues.
const MAX_PASTS: usize = 8;
/// After so many passes in a row that get no further, the rest of the finished jobs stays unread.
const MAX_FAILED_PASSES: u32 = 3;

pub(in crate::cli) struct Look {
    pub runner: Runner,
    pub state: Arc<State>,
    /// Whether every queue goes on from a history.
    has_past: bool,
}

impl Look {
    pub(super) fn new(sampler: Sampler, state: Arc<State>) -> Self {
        Self { runner: Runner::start(sampler, state.clone()), state, has_past: false }
    }

    /// Starts from the history, if the options allow that and it's replayed by `deadline`.
    pub(super) async fn resumed(
        options: &Options,
        mut sampler: Sampler,
        state: Arc<State>,
        depth: Depth,
        deadline: Option<Instant>,
    ) -> Self {
        let has_past = Box::pin(resume(options, &mut sampler, &state, depth, deadline)).await;
        Self { has_past, ..Self::new(sampler, state) }
    }

    /// Connects, and reads all figures. Falls back on guessed tables.
    pub(in crate::cli) async fn in_full(options: &Options, waits: Waits) -> Result<Self, Failure> {
        let setup = Setup { is_for_list: true, ..options.watch_setup()? };
        Self::read_all(
            options,
            connect(options, setup, Start { waits, guesses: Guesses::WithoutQueue }).await?,
        )
        .await
    }

    /// Like [`Look::in_full`], but chooses and reads its queues as `check` does.
    pub(super) async fn for_status(options: &Options, waits: Waits) -> Result<Self, Failure> {
        let start = Start { waits, guesses: Guesses::BesideKnownQueues };
        let sampler = connect(options, options.watch_setup()?, start).await?;
        Self::read_all(options, prefer_table(sampler).await).await
    }

    async fn read_all(options: &Options, sampler: Sampler) -> Result<Self, Failure> {
        let mut look =
            Self::resumed(options, sampler, State::logging(options.settings()), Depth::All, None).await;
        look.until_known(Depth::All, None).await?;
        Ok(look)
    }

    /// Says which other queues the database has, if `--queue` names none.
    pub(super) async fn other_names(&self, connect: &Connect) -> Option<String> {
        if self.state.watch().newest().all(|sample| sample.ways.name_doubt.is_none()) {
            return None;
        }
        Box::pin(first_contact::name_queues(connect, self.runner.sampler.setup())).await
    }

    /// Like [`Look::in_full`], but reads every finished job. `show` gets the rows that were read, and about how many there are.
    pub(in crate::cli) async fn with_whole_past(
        options: &Options,
        show: impl Fn(u64, u64),
    ) -> Result<Self, Failure> {
        let mut setup = options.watch_setup()?;
        setup.sampling.be_patient();
        setup.is_for_list = true;
        let mut started = Start { waits: Waits::Never, guesses: Guesses::WithoutQueue }
            .connect(&options.connect, setup)
            .await?;
        started.sampler.read_whole_past();
        let mut look = Self::new(started.sampler, State::logging(options.settings()));
        // The types need no verdict and no causes of failures, so one light sample is enough.
        Box::pin(look.runner.look(Depth::Findings, |_| true)).await?;
        look.check_zones(Some(Instant::now())).await?;
        let mut failed_passes = 0;
        while failed_passes < MAX_FAILED_PASSES
            && let Some(progress) = look.runner.sampler.past_progress()
        {
            show(progress.rows_read, progress.rows);
            Box::pin(look.runner.look(Depth::Findings, |_| true)).await?;
            let is_stuck = look.runner.sampler.past_progress() == Some(progress);
            failed_passes = if is_stuck { failed_passes + 1 } else { 0 };
        }
        Ok(look)
    }

    /// Takes samples until the verdict stands, or until another one might not be done by `deadline`.
    pub(super) async fn until_known(
        &mut self,
        depth: Depth,
        deadline: Option<Instant>,
    ) -> Result<(), Failure> {
        let is_enough = |progress: Progress| {
            let is_late =
                deadline.is_some_and(|at| Instant::now() + progress.next_takes.mul_f64(1.5) >= at);
            let has_rates = progress.passes > 1;
            has_rates && (is_late || self.has_past && !awaits_counts(&self.state.watch()))
                || knows_enough(&self.state.watch(), depth, progress)
        };
        self.runner.look(depth, is_enough).await?;
        self.check_zones(deadline).await
    }

    /// Jobs that are read in the wrong time zone look hours late. Only rows that arrive can show that.
    async fn check_zones(&mut self, deadline: Option<Instant>) -> Result<(), Failure> {
        let mut wait = queue::SECOND_LOOK;
        if let Some(deadline) = deadline {
            wait = wait.min(deadline.saturating_duration_since(Instant::now()) / 2);
        }
        let late = self.queues_from(Level::Warn);
        let changed = self.runner.sampler.in_other_zones(&late, Instant::now() + wait).await?;
        if changed.is_empty() {
            return Ok(());
        }
        for name in &changed {
            *self.state.watch().queue_or_insert(name) = QueueWatch::new(name);
        }
        Ok(self.runner.read_afresh().await?)
    }

    /// Reads the last hour of the queues whose verdict has at least this level, so that it can say since when.
    pub(in crate::cli) async fn read_pasts(&self, least: Level) {
        for name in self.queues_from(least).iter().take(MAX_PASTS) {
            if let Some(hour) = self.runner.sampler.read_last_hour(name).await {
                self.state.emit(Message::LastHour(Box::new(hour)));
            }
        }
    }

    /// The names of the queues whose verdict has at least this level, worst first.
    fn queues_from(&self, least: Level) -> Vec<String> {
        let watch = self.state.watch();
        let mut samples: Vec<&Sample> =
            watch.newest().filter(|sample| watch.diagnose(sample).level >= least).collect();
        samples.sort_by_cached_key(|sample| Reverse(watch.diagnose(sample).level));
        samples.iter().map(|sample| sample.queue.clone()).collect()
    }
}

async fn connect(options: &Options, setup: Setup, start: Start) -> Result<Sampler, Failure> {
    Ok(Box::pin(start.connect(&options.connect, setup)).await?.sampler)
}

fn knows_enough(watch: &Watch, depth: Depth, progress: Progress) -> bool {
    // Some reads are made only once the first pass has shown a need, however slow that pass was.
    let has_time = progress.passes == 1 || progress.lasted + progress.next_takes_at_best <= LONGEST_LOOK;
    if has_time && awaits_answers(watch) {
        return false;
    }
    if depth == Depth::Findings && watch.newest().all(is_at_rest) {
        // The counters that workers report say nothing until they can be compared.
        let has_reports =
            watch.newest().any(|sample| sample.workers.value().is_some_and(|all| !all.is_empty()));
        return progress.passes > 1 || !has_reports;
    }
    if progress.passes > 1 && watch.newest().all(|sample| stands_still(watch, sample)) {
        return true;
    }
    progress.passes >= PASSES_FOR_RATES && (progress.lasted >= LISTEN_WITHIN || knows_wakeups(watch))
}

/// Whether it's too early to call a queue healthy or stopped, or another count may succeed.
fn awaits_answers(watch: &Watch) -> bool {
    awaits_counts(watch) || watch.newest().any(|sample| watch.assessment(sample).needs_longer_look)
}

fn awaits_counts(watch: &Watch) -> bool {
    watch.newest().any(|sample| sample.counts.has_just_timed_out())
}

/// Whether no job waits or runs, and the notification queue is empty.
fn is_at_rest(sample: &Sample) -> bool {
    sample.counts.ready.exact_value() == Some(&0)
        && sample.counts.running.value().is_none_or(|running| *running == 0)
        && sample.vitals.queue_usage.value().is_none_or(|usage| *usage <= 0.0)
}

/// Whether the queue is idle, or has stopped long ago. Neither its rates nor its wake-ups can then change the verdict.
fn stands_still(watch: &Watch, sample: &Sample) -> bool {
    let is_idle = is_at_rest(sample) && is_settled(&sample.flow.arrived) && is_settled(&sample.flow.done);
    let stopped_s = watch.assessment(sample).harms.table.stopped_s;
    is_idle || stopped_s.is_some_and(|seconds| seconds >= LONG_STOP_S)
}

/// Whether a rate is 0, or the table doesn't have it. Another sample may bring one that wasn't read.
fn is_settled(rate: &Reading<f64>) -> bool {
    match rate.value() {
        Some(rate) => *rate <= 0.0,
        None => matches!(rate.trouble(), Some(Trouble::NotApplicable(_))),
    }
}

/// Whether the wake-ups of each queue with waiting jobs were counted, or can't be.
fn knows_wakeups(watch: &Watch) -> bool {
    for queue in &watch.queues {
        let Some(sample) = queue.newest() else { continue };
        let will_hear = watch.listen == ListenState::Connecting || watch.listens_since(queue).is_some();
        if will_hear && !is_at_rest(sample) && watch.facts(sample).heard.is_none() {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use chrono::DateTime;

    use super::*;
    use crate::config::Thresholds;

    #[test]
    fn a_slow_first_pass_does_not_end_a_look_that_awaits_an_answer() {
        let mut sample = Sample::empty("jobs", DateTime::UNIX_EPOCH);
        sample.counts.ready = Reading::exact(0, sample.taken_at);
        sample.counts.running = Reading::exact(0, sample.taken_at);
        let mut watch: Watch = Watch::new(Thresholds::default(), 30.0);
        watch.add_sample(Arc::new(sample), Duration::ZERO);
        let pass = 2 * LONGEST_LOOK;
        let first =
            Progress { passes: 1, lasted: Duration::ZERO, next_takes: pass, next_takes_at_best: pass };
        assert!(!knows_enough(&watch, Depth::Findings, first));
        assert!(knows_enough(&watch, Depth::Findings, Progress { passes: 2, lasted: pass, ..first }));
    }

    #[test]
    fn a_rate_that_was_not_read_needs_another_sample() {
        assert!(is_settled(&Reading::exact(0.0, DateTime::UNIX_EPOCH)));
        assert!(is_settled(&Reading::unknown(Trouble::NotApplicable("no column".to_owned()))));
        assert!(!is_settled(&Reading::exact(0.5, DateTime::UNIX_EPOCH)));
        assert!(!is_settled(&Reading::unknown(Trouble::TimedOut)));
    }
}

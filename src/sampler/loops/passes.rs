//! Reads the queues of one database pass after pass, and remembers between the passes what it has found out. The caller
//! brings the session: its own, or one that a fleet shares.

use std::time::{Duration, Instant};

use chrono::{DateTime, Utc};

use crate::estimate::Observation;
use crate::model::{Cost, Sample};
use crate::postgres::Error;
use crate::queue::Queue;
use crate::sampler::reads::calm::Calm;
use crate::sampler::reads::chosen_name::ChosenName;
use crate::sampler::reads::deeds::{DeedWatch, PassStart};
use crate::sampler::reads::fast::{Rewinds, read_first_round};
use crate::sampler::reads::memory::Memories;
use crate::sampler::reads::readings::Surveys;
use crate::sampler::reads::second_round::read_second_round;
use crate::sampler::reads::site::Site;
use crate::sampler::reads::spellings::{Spellings, for_queues};

/// A pass follows the one before no sooner than this, or its rates would be noise.
pub(super) const BEFORE_RECOUNT: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct Passes {
    pub memories: Memories,
    pub surveys: Surveys,
    pub rewinds: Rewinds,
    pub deeds: DeedWatch,
    pub chosen_name: ChosenName,
    spellings: Spellings,
    /// The number of the current pass.
    pub number: u64,
    /// The server's time at the last pass.
    pub last_at: Option<DateTime<Utc>>,
    /// The time of the last pass before an outage, while workers may still be reconnecting.
    pub before_outage: Option<DateTime<Utc>>,
    /// What was read, and isn't a sample yet. The next reads leave out what these have, so the estimators must get each one.
    observations: Vec<Observation>,
}

pub(super) struct Batch {
    pub is_standby: bool,
    /// The server's time.
    pub took_ms: f64,
}

pub(super) struct Estimated {
    pub samples: Vec<Sample>,
    /// False if a queue has stopped being healthy while some of its counts rested. The pass must then be made again.
    pub are_fit_to_show: bool,
}

impl Passes {
    /// The queues were opened again. Forgets what was seen of those that are gone, or are now read in another way.
    pub(super) fn follow_queues(&mut self, before: &[Queue], after: &[Queue]) {
        for old in before {
            let is_it = |new: &&Queue| {
                new.name() == old.name() && new.profile().relation() == old.profile().relation()
            };
            let new = after.iter().find(is_it);
            if new.is_some_and(|new| new.means_the_same_as(old)) {
                continue;
            }
            // Another reading of a table has other counts, which aren't jobs that came or went.
            if new.is_some_and(|new| {
                (old.profile().is_guessed() || new.profile().is_guessed()) && new.has_times_of(old)
            }) {
                if let Some(memory) = self.memories.get_mut(old.name()) {
                    memory.estimator.forget_counts();
                }
            } else {
                self.memories.remove(old.name());
            }
        }
        self.surveys.forget_queues();
        for memory in self.memories.values_mut() {
            memory.activity.forget_plan();
        }
    }

    /// Makes the next pass read everything, because somebody has just changed jobs.
    pub(super) fn end_rests(&mut self) {
        for memory in self.memories.values_mut() {
            memory.readings.end_rests();
            memory.calm = Calm::default();
        }
    }

    /// Reads these queues. [`Passes::estimate`] must follow the last batch, even if one has failed.
    pub(super) async fn observe(&mut self, site: Site<'_>, queues: &[Queue]) -> Result<Batch, Error> {
        let stated = for_queues(site.limits, &site.known.queues);
        let began = Instant::now();
        let limits = &self.spellings.apply(&stated);
        // Boxed, because these futures are too large for the stack of a debug build.
        let first_round = read_first_round(
            Site { limits, ..site },
            queues,
            &mut self.memories,
            &mut self.rewinds,
            &self.surveys,
        );
        let mut all = Box::pin(first_round).await?;
        for read in &all {
            self.spellings.note(&stated, &read.queue, &read.jobs.groups, None);
        }
        let site = Site { limits: &self.spellings.apply(&stated), ..site };
        let queues: Vec<Queue> = queues.iter().map(|queue| self.surveys.queue(queue)).collect();
        Box::pin(read_second_round(site, &queues, &mut self.memories, &mut all)).await;
        for (read, queue) in all.iter_mut().zip(&queues) {
            read.pass = self.number;
            read.origin = site.audience.needs().trail.then(|| self.rewinds.watch.origin_of(queue));
            read.before_outage = self.before_outage;
            if !read.server.is_standby {
                read.claims = Some(self.rewinds.clients.recent_claims(queue));
            }
        }
        let Some(first) = all.first() else { return Ok(Batch { is_standby: false, took_ms: 0.0 }) };
        let batch = Batch { is_standby: first.server.is_standby, took_ms: first.batch_ms };
        let start = PassStart { on_server: first.taken_at, here: began };
        self.last_at = Some(start.on_server);
        let from = self.observations.len();
        self.observations.extend(all);
        Box::pin(self.chosen_name.follow(site, &queues, &mut self.observations[from..])).await;
        // After the ends, so that a release which they show is known, too.
        self.deeds.tell(site.session, &site.known.queues, &mut self.memories, start).await?;
        Ok(batch)
    }

    /// Makes a sample of each observation. `cost_of` gets a queue's name.
    pub(super) fn estimate(&mut self, site: Site<'_>, cost_of: impl Fn(&str) -> Cost) -> Estimated {
        let stated = for_queues(site.limits, &site.known.queues);
        let may_rest = site.audience.is_lasting() && !site.has_many_queues();
        let mut estimated = Estimated { samples: Vec::new(), are_fit_to_show: true };
        for mut read in std::mem::take(&mut self.observations) {
            read.cost = cost_of(&read.queue);
            let memory = self.memories.entry(read.queue.clone()).or_default();
            let sample = memory.estimator.step(read, &site.setup.thresholds);
            memory.glimpses.plan(memory.estimator.wanted().and_then(|it| it.glimpses));
            let before = memory.calm.ease();
            if may_rest {
                memory.calm.follow(&sample, &site.setup.thresholds, Instant::now());
            } else {
                // There may have been fewer queues before.
                memory.calm = Calm::default();
            }
            if memory.calm.ease() < before {
                memory.readings.end_calm();
                estimated.are_fit_to_show &= !sample.counts.has_earlier(sample.taken_at);
            }
            let past = sample.activity.past.value().map(AsRef::as_ref);
            self.spellings.note(&stated, &sample.queue, &sample.groups, past);
            estimated.samples.push(sample);
        }
        estimated
    }
}

//! Reads the queues of one database pass after pass, and remembers between the passes what it has found out. The caller
//! brings the session: its own, or one that a fleet shares.

use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::time::sleep;

use crate::config::Thresholds;
use crate::estimate::Followed;
use crate::model::{Quality, Reading, Sample};
use crate::postgres::{Error, Session};
use crate::queue::{BATCH, Queue};
use crate::sampler::catalog::known::Known;
use crate::sampler::pacer::Pacer;
use crate::sampler::reads::activity::{ActivityWatch, Context};
use crate::sampler::reads::ask_server::SharedFigures;
use crate::sampler::reads::calm::{Calm, Ease};
use crate::sampler::reads::chosen_name::{ChosenName, NameContext};
use crate::sampler::reads::deeds::{DeedWatch, PassStart};
use crate::sampler::reads::fast::{Batch, Histories, Pass, Rewinds, note_dead_holders, run_pass};
use crate::sampler::reads::readings::{Audience, Surveys};
use crate::sampler::reads::spellings::{Spellings, for_queues};
use crate::sampler::setup::Setup;

/// A pass follows the one before no sooner than this, or its rates would be noise.
pub(super) const BEFORE_RECOUNT: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct Passes {
    pub histories: Histories,
    pub surveys: Surveys,
    pub activity: ActivityWatch,
    pub rewinds: Rewinds,
    pub deeds: DeedWatch,
    pub chosen_name: ChosenName,
    pub spellings: Spellings,
    /// Whether a pass ends with its first round, which has the counts and the leases.
    pub is_for_leases: bool,
    /// Whether `check` or the exporter has found the tables by itself.
    pub is_for_found_tables: bool,
    /// The number of the current pass.
    pub number: u64,
}

/// The database that a pass reads.
#[derive(Clone, Copy)]
pub(super) struct Site<'a> {
    pub session: &'a Session,
    pub known: &'a Known,
    pub setup: &'a Setup,
    pub pacer: &'a Pacer,
}

/// What a batch may leave out. [`Pass`] and [`Context`] explain the fields.
#[derive(Clone, Copy)]
pub(super) struct Extent<'a> {
    pub audience: Audience,
    pub reads_errors: &'a (dyn Fn(&str) -> bool + Sync),
    pub checks_history: bool,
    pub first_leases: Option<i64>,
    pub is_unseen: bool,
    pub shared: Option<&'a SharedFigures>,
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
                if let Some(history) = self.histories.get_mut(old.name()) {
                    history.estimator.forget_counts();
                }
            } else {
                self.histories.remove(old.name());
                self.rewinds.clients.forget(old.name());
                self.activity.forget(old.name());
            }
        }
        self.surveys.forget_queues();
        self.activity.forget_plans();
    }

    /// Makes the next pass read everything, because somebody has just changed jobs.
    pub(super) fn end_rests(&mut self) {
        for history in self.histories.values_mut() {
            history.readings.end_rests();
            history.calm = Calm::default();
        }
    }

    pub(super) async fn read_batch(
        &mut self,
        site: Site<'_>,
        queues: &[Queue],
        extent: Extent<'_>,
    ) -> Result<Batch, Error> {
        let may_rest = extent.audience.is_lasting() && site.known.queues.len() <= BATCH;
        if !may_rest {
            // There may have been fewer queues before, and nothing would end such a calm.
            for history in self.histories.values_mut() {
                if std::mem::take(&mut history.calm).ease() > Ease::None {
                    history.readings.end_calm();
                }
            }
        }
        let batch = self.read_once(site, queues, extent).boxed().await?;
        if !may_rest || self.follow_calm(&batch.samples, &site.setup.thresholds) {
            return Ok(batch);
        }
        sleep(BEFORE_RECOUNT).await;
        self.read_once(site, queues, extent).boxed().await
    }

    /// Returns false if a queue has stopped being healthy while some of its counts rested.
    fn follow_calm(&mut self, samples: &[Sample], limits: &Thresholds) -> bool {
        let mut are_fit_to_show = true;
        for sample in samples {
            let Some(history) = self.histories.get_mut(&sample.queue) else { continue };
            let before = history.calm.ease();
            history.calm.follow(sample, limits, Instant::now());
            if history.calm.ease() < before {
                history.readings.end_calm();
                are_fit_to_show &= !sample.counts.has_earlier(sample.taken_at);
            }
        }
        are_fit_to_show
    }

    async fn read_once(
        &mut self,
        site: Site<'_>,
        queues: &[Queue],
        extent: Extent<'_>,
    ) -> Result<Batch, Error> {
        let Site { session, known, setup, pacer } = site;
        let Setup { sampling, thresholds, limits, conninfo, .. } = setup;
        let is_one_of_many = known.queues.len() > BATCH;
        let stated = for_queues(limits, &known.queues);
        let limits = &self.spellings.apply(&stated);
        let pass = Pass {
            sampling,
            pacer,
            thresholds,
            limits,
            surveys: &self.surveys,
            audience: extent.audience,
            reads_errors: extent.reads_errors,
            number: self.number,
            is_one_of_many,
            checks_history: extent.checks_history,
            first_leases: extent.first_leases,
            shared: extent.shared.map(|figures| (figures, conninfo.dbname.as_str())),
        };
        let began = Instant::now();
        // Boxed, because these futures are too large for the stack of a debug build.
        let Batch { mut samples, is_standby } =
            Box::pin(run_pass(session, queues, &mut self.histories, &mut self.rewinds, pass)).await?;
        self.spellings.note(&stated, &samples);
        let limits = &self.spellings.apply(&stated);
        let context = Context {
            session,
            sampling,
            pacer,
            limits,
            histories: &self.histories,
            is_standby,
            is_one_of_many,
            is_unseen: extent.is_unseen,
            audience: extent.audience,
        };
        let queues: Vec<Queue> = queues.iter().map(|queue| self.surveys.queue(queue)).collect();
        let mut followed = if self.is_for_leases {
            Vec::from_iter(
                queues.iter().map(|queue| Followed { ways: queue.ways(), ..Followed::default() }),
            )
        } else {
            Box::pin(self.activity.read(context, &queues, &samples)).await
        };
        let of_name = NameContext { session, pacer, limits, has_profiles: known.has_profiles };
        Box::pin(self.chosen_name.follow(of_name, &queues, &samples, &mut followed)).await;
        let first_jobs_ms = self.activity.first_jobs_took(&queues).as_secs_f64() * 1e3;
        // After the ends, so that a release which they show is known, too.
        if let Some(sample) = samples.first() {
            let start = PassStart { on_server: sample.taken_at, here: began };
            self.deeds.tell(session, &known.queues, &mut self.histories, start).await?;
        }
        for ((sample, mut followed), queue) in samples.iter_mut().zip(followed).zip(&queues) {
            if !is_standby {
                followed.claims = self.rewinds.clients.recent_claims(queue, sample);
            }
            sample.cost.pass_ms += first_jobs_ms;
            let history = self.histories.entry(sample.queue.clone()).or_default();
            if self.is_for_found_tables {
                followed.activity.gets_jobs =
                    Some(history.newest_job.is_recent(sample, session, pacer, queue).await);
            }
            history.estimator.follow(sample, followed, thresholds);
            sample.activity.missed.extend(history.missed());
            history.glimpses.plan(history.estimator.wants_glimpses(sample), sample.taken_at);
        }
        for (sample, queue) in samples.iter_mut().zip(&queues) {
            if let Some(history) = self.histories.get_mut(&sample.queue) {
                history.unserved.add_to(sample, session, pacer, queue).await;
            }
        }
        note_dead_holders(&mut self.histories, &samples);
        self.spellings.note(&stated, &samples);
        for sample in &mut samples {
            sample.evidence.read_only = known.is_read_only(sample.taken_at);
            if sample.ways.zone_doubt.is_some() {
                mark_doubted_figures(sample);
            }
        }
        Ok(Batch { samples, is_standby })
    }
}

/// In the true zone, more jobs may be due and more leases expired.
fn mark_doubted_figures(sample: &mut Sample) {
    let counts = &mut sample.counts;
    counts.expired = counts.expired.clone().bound_if(true);
    if counts.scheduled.current() != Some(&0) {
        counts.ready = counts.ready.clone().bound_if(true);
    }
    if let Some(jobs) = counts.scheduled.exact_value().filter(|jobs| **jobs > 0) {
        counts.scheduled = Reading::new(*jobs, Quality::Estimate, sample.taken_at);
    }
    sample.vitals.oldest_ready = sample.vitals.oldest_ready.clone().bound_if(true);
}

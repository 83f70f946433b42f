//! Reads the queues of one database pass after pass, and remembers between the passes what it has found out. The caller
//! brings the session: its own, or one that a fleet shares.

use futures_util::future::join_all;

use super::activity::{ActivityWatch, Context};
use super::ask_server::SharedFigures;
use super::fast::{Histories, Pass, Rewinds, note_dead_holders, run_pass};
use super::known::Known;
use super::setup::Setup;
use super::slow::read_for_findings;
use super::survey::Census;
use crate::model::{Backlog, Sample};
use crate::postgres::{Error, Session};
use crate::queue::{BATCH, Queue};

#[derive(Default)]
pub(super) struct Passes {
    pub histories: Histories,
    pub census: Census,
    pub activity: ActivityWatch,
    pub rewinds: Rewinds,
    /// The number of the current pass.
    pub number: u64,
}

/// The database that a pass reads.
#[derive(Clone, Copy)]
pub(super) struct Site<'a> {
    pub session: &'a Session,
    pub known: &'a Known,
    pub setup: &'a Setup,
}

/// What a batch may leave out. [`Pass`] and [`Context`] explain the fields.
#[derive(Clone, Copy)]
pub(super) struct Extent<'a> {
    pub checks_history: bool,
    pub first_leases: Option<i64>,
    pub is_unseen: bool,
    pub shared: Option<&'a SharedFigures>,
}

pub(super) struct Batch {
    pub samples: Vec<Sample>,
    pub is_standby: bool,
}

impl Passes {
    pub(super) async fn read_batch(
        &mut self,
        site: Site<'_>,
        queues: &[Queue],
        extent: Extent<'_>,
    ) -> Result<Batch, Error> {
        let Site { session, known, setup } = site;
        let Setup { sampling, thresholds, limits, conninfo, .. } = setup;
        let is_one_of_many = known.queues.len() > BATCH;
        let pass = Pass {
            sampling,
            thresholds,
            surveys: &self.census.surveys,
            number: self.number,
            is_one_of_many,
            checks_history: extent.checks_history,
            first_leases: extent.first_leases,
            shared: extent.shared.map(|figures| (figures, conninfo.dbname.as_str())),
        };
        // Boxed, because these futures are too large for the stack of a debug build.
        let (mut samples, is_standby) =
            Box::pin(run_pass(session, queues, &mut self.histories, &mut self.rewinds, pass)).await?;
        let context = Context {
            session,
            sampling,
            limits,
            histories: &self.histories,
            is_standby,
            is_one_of_many,
            is_unseen: extent.is_unseen,
        };
        let queues: Vec<Queue> = queues.iter().map(|queue| self.census.surveys.queue(queue)).collect();
        let followed = Box::pin(self.activity.read(context, &queues, &samples)).await;
        for (sample, followed) in samples.iter_mut().zip(followed) {
            self.histories
                .entry(sample.queue.clone())
                .or_default()
                .estimator
                .follow(sample, followed, thresholds);
            self.activity.plan_glimpses(sample);
        }
        note_dead_holders(&mut self.histories, &samples, thresholds);
        for sample in &mut samples {
            sample.evidence.read_only = known.is_read_only(sample.taken_at);
        }
        Ok(Batch { samples, is_standby })
    }

    /// Reads the figures by job type that findings need, for the queues in which a job may have waited for `least_s`
    /// seconds. It costs much less than a pass of the slow sampler. `samples` are those of all queues.
    pub(super) async fn read_waiting(
        &self,
        site: Site<'_>,
        samples: &[Sample],
        least_s: f64,
    ) -> Vec<Backlog> {
        let mut waiting = Vec::new();
        for (queue, sample) in site.known.queues.iter().zip(samples) {
            if sample.vitals.oldest_ready.current().is_none_or(|oldest| *oldest >= Some(least_s)) {
                waiting.push((queue, sample));
            }
        }
        let mut backlogs = Vec::new();
        for batch in waiting.chunks(BATCH) {
            let reads = batch.iter().map(|(queue, sample)| {
                read_for_findings(site.session, queue, sample, &site.setup.sampling, &self.census)
            });
            backlogs.extend(join_all(reads).await);
        }
        backlogs
    }
}

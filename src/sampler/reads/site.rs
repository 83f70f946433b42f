//! What all reads of a pass share.

use super::audience::Audience;
use crate::model::Limits;
use crate::postgres::Session;
use crate::queue::BATCH;
use crate::sampler::catalog::known::Known;
use crate::sampler::pacer::Pacer;
use crate::sampler::setup::Setup;

/// The database that a pass reads, and for whom.
#[derive(Clone, Copy)]
pub(in crate::sampler) struct Site<'a> {
    pub session: &'a Session,
    pub known: &'a Known,
    pub setup: &'a Setup,
    pub pacer: &'a Pacer,
    pub audience: &'a Audience,
    /// Those of `setup`. A pass spells them as the queues and their jobs do.
    pub limits: &'a [Limits],
}

impl Site<'_> {
    pub(in crate::sampler) fn has_many_queues(&self) -> bool {
        self.known.queues.len() > BATCH
    }

    /// Whether queues in which nothing waits or runs are left out of the second round.
    pub(super) fn skips_idle_queues(&self) -> bool {
        self.has_many_queues() && !self.audience.needs().whole_past
    }

    pub(super) fn expects_successes(&self, queue: &str) -> bool {
        self.limits.iter().any(|own| own.expect_every_s.is_some() && own.is_for_queue(queue))
    }
}

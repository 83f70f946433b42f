//! The second round of a pass: the reads that depend on the counts of the first, and on what the sample before has asked for.

use std::time::{Duration, Instant};

use futures_util::future::join_all;

use super::activity::{ActivityReader, Target};
use super::calm::Ease;
use super::memory::{Memories, QueueMemory, memories_of};
use super::readings::Budget;
use super::server_figures;
use super::site::Site;
use crate::estimate::{Observation, TableTraits};
use crate::model::{MissedRead, SlowClaims, Subject, Trouble};
use crate::queue::Queue;
use crate::sampler::pacer::Read;

/// Completes the observations of these queues.
pub(in crate::sampler) async fn read_second_round(
    site: Site<'_>,
    queues: &[Queue],
    memories: &mut Memories,
    all: &mut [Observation],
) {
    for (queue, read) in queues.iter().zip(&mut *all) {
        describe_table(site, queue, read);
    }
    if site.audience.needs().only_counts {
        return;
    }
    let mut memories = memories_of(memories, queues);
    // If the pass is dropped, its readers go with it. Their next reads would leave out what this one has got.
    let mut readers =
        Vec::from_iter(memories.iter_mut().map(|memory| std::mem::take(&mut memory.activity)));
    let mut targets = Vec::new();
    let followed = Vec::from_iter(memories.iter().map(|memory| memory.estimator.followed_ids()));
    for ((queue, memory), followed_ids) in queues.iter().zip(&memories).zip(&followed) {
        targets.push(Target {
            queue,
            followed_ids,
            wanted: memory.estimator.wanted(),
            is_calm: memory.calm.ease() > Ease::None,
        });
    }
    read_activity(site, &targets, &mut readers, all).await;
    // The past has its own pace, so its time mustn't count for that of the activity.
    let budget = Budget::new(site.audience, &site.setup.sampling, site.pacer);
    let mut pasts = Vec::new();
    for (at, (reader, read)) in readers.iter_mut().zip(&mut *all).enumerate() {
        pasts.push(Box::pin(reader.read_past(site, targets[at], &budget, read)));
    }
    join_all(pasts).await;
    let first_jobs_took: Duration = readers.iter().map(ActivityReader::first_jobs_took).sum();
    for (at, reader) in readers.into_iter().enumerate() {
        let (memory, read) = (&mut *memories[at], &mut all[at]);
        read.most_leases = Some(site.setup.sampling.leases.unsigned_abs());
        read.batch_ms += first_jobs_took.as_secs_f64() * 1e3;
        read_rarely(site, &queues[at], memory, read).await;
        memory.activity = reader;
    }
}

fn describe_table(site: Site<'_>, queue: &Queue, read: &mut Observation) {
    read.ways = queue.ways();
    read.ways.limits = site.limits.iter().filter(|own| own.is_for_queue(queue.name())).cloned().collect();
    read.table = TableTraits {
        counts_unmarked: queue.counts_unmarked(),
        may_date_successes: false,
        shares_ids: queue.profile().only_queue.is_some(),
        doubtful_states: queue.doubtful_states().to_vec(),
        may_keep_rows: queue.may_keep_rows(),
    };
}

async fn read_activity(
    site: Site<'_>,
    targets: &[Target<'_>],
    readers: &mut [ActivityReader],
    all: &mut [Observation],
) {
    let (began, kind) = (Instant::now(), kind_of_read(all));
    let (mut due, mut reads) = (Vec::new(), Vec::new());
    for (at, (reader, read)) in readers.iter_mut().zip(all).enumerate() {
        due.push(reader.begin_pass(site, targets[at], read));
        reads.push(Box::pin(reader.read(site, targets[at], read, due[at])));
    }
    if !due.contains(&true) {
        join_all(reads).await;
        return;
    }
    let (_, took_ms) =
        server_figures::measure(site.session, site.setup.sampling.probe_timeout, join_all(reads)).await;
    let took = Duration::from_secs_f64(took_ms / 1e3);
    site.pacer.spend(kind, took, began);
    for (reader, is_due) in readers.iter_mut().zip(due) {
        if is_due {
            reader.rest_after(site, kind, began, took);
        }
    }
}

fn kind_of_read(all: &[Observation]) -> Read {
    if all.iter().any(|read| read.jobs.oldest_s().is_none_or(|seconds| seconds >= SlowClaims::AFTER_S)) {
        Read::ActivityWhileLate
    } else if all.iter().any(|read| read.jobs.survey.is_some()) {
        Read::ActivityBesideSurvey
    } else {
        Read::Activity
    }
}

async fn read_rarely(site: Site<'_>, queue: &Queue, memory: &mut QueueMemory, read: &mut Observation) {
    if site.audience.needs().newest_job {
        read.periodic.activity.gets_jobs = Some(memory.newest_job.is_recent(site, queue, read).await);
    }
    let lull = memory.estimator.wanted().and_then(|wanted| wanted.cancelled_in);
    read.cancelled = memory.unserved.read(site, queue, read, lull).await;
    // Without the server's counts of rows, a rolled-back insert only counts as a job. So the verdict stays known.
    if let Some(missed) = memory.row_changes.missed(Subject::RolledBackInserts) {
        read.periodic
            .activity
            .missed
            .push(MissedRead { why: Trouble::Skipped(missed.why.to_string()), ..missed });
    }
}

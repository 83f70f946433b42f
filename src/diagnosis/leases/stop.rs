//! Would giving up these stuck jobs let the others start?
//!
//! It would if the library kills a cancelled job, a worker listens for that signal, and late jobs wait for the very slots that these
//! jobs hold. A library that only asks a job to stop may free nothing, and a worker that's gone has no slots.
//!
//! Example: three exports hang in all three slots of an Oban queue, and 200 mails are late. The verdict offers `x`.

use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::records::record::Wait;
use crate::diagnosis::state::facts::Facts;
use crate::model::{Lease, SessionMark, WorkerState};

pub(in crate::diagnosis) fn would_free_slots(facts: Facts<'_>, stuck: &[&Lease]) -> bool {
    if !facts.sample.ways.give_up_kills || !has_listener(facts) {
        return false;
    }
    let (roster, causes) = (facts.roster(), facts.causes());
    stuck.iter().all(|lease| {
        // A worker that had only been restarted would have free slots, and no job would wait behind these.
        let is_replaced = lease.run.has_successor || lease.run.is_holder_replaced;
        let is_worker_there = roster.of_lease(lease).state() != WorkerState::Gone && !is_replaced;
        is_worker_there && causes.iter().any(|cause| waits_behind(facts, cause, lease, stuck))
    })
}

/// A session shows only its last LISTEN, which may name another of the library's channels.
fn has_listener(facts: Facts<'_>) -> bool {
    facts.sample.activity.sessions.current().is_some_and(|sessions| sessions.listeners > 0)
        || facts
            .marked(SessionMark::ProbableListener)
            .any(|session| session.database.is_none() && !session.is_listener_of_pgwake())
}

fn waits_behind(facts: Facts<'_>, cause: &Cause, lease: &Lease, stuck: &[&Lease]) -> bool {
    let served = facts.sample.ways.workers_serve;
    let is_in_queue = |lease: &Lease| {
        cause.named_queue.is_none() || lease.served_as(served) == cause.named_queue.as_deref()
    };
    if !is_in_queue(lease) || !cause.waits.iter().any(Wait::is_late) {
        return false;
    }
    match &cause.blame {
        Blame::Session | Blame::Workers => false,
        Blame::InSlots(found) if found.job_type == lease.job_type => true,
        _ => {
            let mut in_queue = facts.leases().iter().filter(|other| is_in_queue(other));
            in_queue.all(|other| stuck.iter().any(|it| it.id == other.id))
        }
    }
}

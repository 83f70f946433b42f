//! What the records and the sessions say about the workers: who serves what, and who is idle.

use std::sync::Arc;

use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::type_flow::seen_types;
use crate::diagnosis::state::workers::signs_of_life::about_refused_claims;
use crate::model::TypeCount;
use crate::model::{BudgetState, Roster, RosterEntry, Trouble, WorkerRow, WorkerSessions};
use crate::text::{age, ago, counted};

impl<'a> Facts<'a> {
    /// A watch has the roster already. Without one, it's that of a fresh start.
    pub(in crate::diagnosis) fn roster(&self) -> Arc<Roster> {
        match self.memo {
            Some(memo) if memo.roster.taken_at == self.sample.taken_at => memo.roster.clone(),
            _ => Arc::new(Roster::of(self.sample)),
        }
    }

    /// Whether a worker on record is neither silent nor gone.
    pub(in crate::diagnosis) fn has_active_worker(&self) -> bool {
        self.roster().alive().any(|worker| !worker.status.is_missing())
    }

    pub(in crate::diagnosis) fn worker_sessions(&self) -> Option<WorkerSessions> {
        self.roster().sessions(self.sample)
    }

    pub(in crate::diagnosis) fn has_worker_session(&self) -> bool {
        self.worker_sessions().is_some_and(|sessions| sessions.workers > 0)
    }

    /// Says so if workers are alive, and all of them say that they serve other types or queues.
    pub(in crate::diagnosis) fn why_unserved(&self, job_type: &str) -> Option<String> {
        let roster = self.roster();
        let live: Vec<&RosterEntry> = roster.alive().collect();
        if live.iter().any(|worker| worker.serves(job_type) != Some(false)) {
            return None;
        }
        Some(match live.first()?.report() {
            Some(_) => "no worker claims this type".to_owned(),
            None => format!("{} alive, but none serves this queue", counted(live.len() as u64, "worker")),
        })
    }
}

/// Whether a worker that counts as alive says that it serves this type.
pub(in crate::diagnosis) fn is_served(facts: Facts<'_>, job_type: &str) -> bool {
    facts.roster().alive().any(|worker| worker.serves(job_type) == Some(true))
}

/// Why a worker could die without a trace.
pub(in crate::diagnosis) fn why_deaths_are_unseen<'a>(facts: Facts<'a>) -> Option<&'a Trouble> {
    if facts.sample.library_workers.is_current() || facts.sample.ways.leases_follow_heartbeats() {
        return None;
    }
    facts.sample.workers.trouble()
}

pub(in crate::diagnosis) fn why_heartbeats_are_unread<'a>(facts: Facts<'a>) -> Option<&'a Trouble> {
    facts.sample.library_workers.failure()
}

/// Whether the library's workers elect a leader, and there is none.
pub(in crate::diagnosis::state) fn lacks_leader(facts: Facts<'_>) -> bool {
    facts.sample.activity.leader.current() == Some(&None)
}

/// Whether the workers are known to be gone or throttled, to poll, or to take only some types.
pub(in crate::diagnosis) fn is_none_ready_to_claim(facts: Facts<'_>) -> bool {
    let mut reports = facts.sample.live_reports();
    !facts.sample.reports_no_workers()
        && !reports.any(|w| w.budget != BudgetState::Waiting && !w.uses_sql() && w.types.is_empty())
}

/// The evidence that workers are there and idle, and that they leave the due jobs alone.
pub(in crate::diagnosis) fn why_probably_unserved(facts: Facts<'_>) -> Option<String> {
    let still = facts.standstill()?;
    let sessions = facts.worker_sessions()?;
    // The row of a worker that has stopped may count as alive for a while.
    let is_served = facts.roster().alive().any(|worker| {
        worker.silent_s(facts.sample.taken_at) < still.seconds
            && facts.ready_types().any(|of| worker.serves(&of.job_type) == Some(true))
    });
    let are_all_dead = facts.sample.library_workers.is_current() && !facts.has_active_worker();
    if !still.is_proven
        || facts.retaken_job().is_some()
        || is_served
        || are_all_dead
        || about_refused_claims(facts, still).is_some()
        || !facts.sample.reports_no_workers()
        || facts.at_work() > Some(0)
        || !facts.hung_leases().is_empty()
    {
        return None;
    }
    // The same sessions have run such jobs before, so they serve them. They may hang.
    let has_run = |of: &TypeCount| seen_types(facts).iter().any(|seen| seen.job_type == of.job_type);
    if sessions.ended.is_none() && facts.ready_types().any(has_run) {
        return None;
    }
    if facts.has_statement_in(still) {
        return Some(format!("a worker is active, but has taken no job for {}", age(still.seconds)));
    }
    if sessions.ended.is_some_and(|ended| ended.has_successor) {
        return Some(format!(
            "no job has started for {}, since new sessions replaced others",
            age(still.seconds)
        ));
    }
    None
}

/// What's known about the workers, or why nothing is.
pub(in crate::diagnosis) fn about_workers(facts: Facts<'_>) -> String {
    if let Some(missing) = facts.about_missing_workers() {
        return missing;
    }
    let roster = facts.roster();
    if let Some(newest) = roster.alive().max_by_key(|worker| worker.last_heartbeat()) {
        let workers = counted(roster.alive().count() as u64, "worker");
        let last = ago(newest.silent_s(facts.sample.taken_at));
        return match newest.report() {
            Some(_) => format!("the last report of a worker was {last}"),
            None => format!("{workers} on record, the last heartbeat was {last}"),
        };
    }
    let unrecorded = match (&facts.sample.ways.library, facts.sample.library_workers.is_current()) {
        (_, true) => "no worker sends heartbeats".to_owned(),
        (Some(library), _) if facts.sample.library_workers.is_unread() => {
            match facts.sample.activity.leader.current() {
                Some(Some(leader)) => return format!("{library}'s leader is {leader}"),
                Some(None) => format!("{library} has no leader"),
                None => format!("{library} has no heartbeats of workers here"),
            }
        }
        (Some(_), _) => "the library's workers can't be read".to_owned(),
        (None, _) => "no worker reports to pgwake".to_owned(),
    };
    match facts.worker_sessions().filter(|sessions| sessions.workers > 0) {
        Some(sessions) => {
            format!("{unrecorded}, but {} may belong to a worker", counted(sessions.workers, "session"))
        }
        None => unrecorded,
    }
}

/// The process that should make scheduled jobs ready.
pub(in crate::diagnosis) fn mover_status(facts: Facts<'_>) -> Option<RosterEntry> {
    facts.roster().last_to_beat(Some(facts.sample.ways.mover.as_ref()?.role.as_deref()?)).cloned()
}

/// `the dispatcher makes such jobs ready, and none is running`.
pub(in crate::diagnosis) fn about_mover(facts: Facts<'_>) -> String {
    let Some(mover) = &facts.sample.ways.mover else { return "nothing has made them ready".to_owned() };
    let state = match mover_status(facts) {
        Some(last) => format!(", and was last seen {}", ago(last.silent_s(facts.sample.taken_at))),
        None if mover.role.is_some() && facts.sample.library_workers.is_current() => {
            ", and none is running".to_owned()
        }
        None if lacks_leader(facts) => ", and there is no leader".to_owned(),
        None => String::new(),
    };
    format!("{} makes such jobs ready{state}", mover.name)
}

/// Whether this worker of pgwake's claims whatever is due. In an application's table, it may leave jobs alone on purpose.
pub(in crate::diagnosis) fn takes_every_job(facts: Facts<'_>, worker: &WorkerRow) -> bool {
    worker.types.is_empty() && !facts.sample.ways.is_foreign
}

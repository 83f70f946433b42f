//! Words for what the roster has against a worker. The verdict, the dialogs and the commands share them.

use crate::diagnosis::state::facts::Facts;
use crate::model::{ClientState, Death, Holder, Lease, WorkerEvidence, WorkerState, WorkerStatus};
use crate::text::{age, ago, count};

const RESTARTED_SINCE: &str = "all workers have restarted since";
/// A release doesn't help while no worker takes the jobs.
pub(in crate::diagnosis) const START_WORKERS: &str = "start the workers";

/// How sure it is that a worker in doubt has gone, short of a proof.
pub(in crate::diagnosis) fn how_likely_gone(status: WorkerStatus) -> &'static str {
    if status.state() == WorkerState::Gone || status.evidence == WorkerEvidence::HasSuccessor {
        "is probably gone"
    } else {
        "may be gone"
    }
}

impl Facts<'_> {
    /// `w1 has sent no heartbeat for 2m50s`. `None` if nothing suggests that the worker is gone.
    pub(in crate::diagnosis) fn about_doubt(&self, holder: &str, status: WorkerStatus) -> Option<String> {
        let seconds = status.since.map_or(0.0, |at| (self.sample.taken_at - at).as_seconds_f64());
        let name = if Holder::is_name(holder) { holder } else { "the worker" };
        Some(match status.evidence {
            WorkerEvidence::Dead(Death::SessionGone) => format!("{holder} is dead"),
            WorkerEvidence::Dead(Death::Restarted) => format!("{holder} was restarted"),
            WorkerEvidence::Dead(Death::Unlocked) => format!("{holder} has lost its lock"),
            WorkerEvidence::Dead(Death::AllSilent) => {
                "every possible holder has stopped its heartbeats".to_owned()
            }
            WorkerEvidence::Dead(Death::Unregistered) => format!("{name} is no longer registered"),
            WorkerEvidence::Dead(Death::Silent) if status.since.is_none() => {
                format!("{name} has stopped its heartbeats")
            }
            WorkerEvidence::Dead(Death::Silent) | WorkerEvidence::MissedHeartbeats => {
                format!("{name} has sent no heartbeat for {}", age(seconds))
            }
            WorkerEvidence::OthersRestarted => RESTARTED_SINCE.to_owned(),
            WorkerEvidence::HasSuccessor => format!("{name} has restarted since"),
            WorkerEvidence::SignedOff => format!("{name} left {}", ago(seconds)),
            WorkerEvidence::SessionEnded => format!("the session of {name} ended {}", ago(seconds)),
            WorkerEvidence::AllSessionsEnded => about_all_sessions(seconds),
            WorkerEvidence::SomeSessionEnded => format!("a worker's session ended {}", ago(seconds)),
            WorkerEvidence::Heartbeat
            | WorkerEvidence::Claim
            | WorkerEvidence::BehindLock
            | WorkerEvidence::Unread
            | WorkerEvidence::Nothing => {
                return None;
            }
        })
    }

    /// The evidence against the holder of an orphaned lease.
    pub(in crate::diagnosis) fn about_death(&self, lease: &Lease) -> String {
        self.about_doubt(&lease.holder, self.roster().of_lease(lease)).unwrap_or_default()
    }

    /// Whether the clients have left, and leases are still held. A pool also closes the idle sessions of a worker that hangs.
    pub(in crate::diagnosis) fn are_hung_or_gone(&self) -> bool {
        self.roster().is_absence_only_observed() && !self.leases().is_empty()
    }

    /// Says so if no worker of the application shows a sign of life, but a drain does.
    pub(crate) fn about_only_drains(&self) -> Option<String> {
        let operators = self.roster().only_drains().join(", ");
        (!operators.is_empty()).then(|| format!("only pgwake's drain ({operators}) is seen to work"))
    }

    /// Says so if all workers have left or are silent, although their rows may still count as alive.
    pub(in crate::diagnosis) fn about_missing_workers(&self) -> Option<String> {
        about_ended_sessions(*self).or_else(|| {
            let roster = self.roster();
            let last = roster.last_of_all_missing()?;
            self.about_doubt(&last.name, last.status)
        })
    }
}

/// Says so if pgwake saw the workers' sessions end, and nothing has shown a worker since.
fn about_ended_sessions(facts: Facts<'_>) -> Option<String> {
    let roster = facts.roster();
    if facts.are_hung_or_gone() {
        return Some(format!(
            "the workers are hung or gone: their sessions ended {}",
            ago(facts.ago_s(roster.deserted_at?))
        ));
    }
    Some(about_all_sessions(facts.ago_s(roster.all_left_at?)))
}

/// `relay-1 on 10.0.0.7 may hang: it has sent nothing for 13m, while others claim`.
pub(in crate::diagnosis) fn about_hung_clients(facts: Facts<'_>) -> Option<String> {
    let roster = facts.roster();
    let mut hung = roster.clients.iter().filter(|client| client.is_hung());
    let first = hung.next()?;
    let ClientState::Hung(since) = first.state else { return None };
    let (name, silence) = (first.name(), age(facts.ago_s(since)));
    Some(match hung.count() {
        0 => format!("{name} may hang: it has sent nothing for {silence}, while others claim"),
        others => format!(
            "{name} and {} more may hang: they send nothing, while others claim",
            count(others as u64)
        ),
    })
}

fn about_all_sessions(ended_s: f64) -> String {
    format!("the workers' sessions ended {}", ago(ended_s))
}

//! Whether any worker is there, by the best evidence that the queue has: reports, heartbeats, a leader or sessions.
//!
//! A worker that leaves no trace still shows in its work. So the verdict says how the jobs move, by the user's limits.

use super::list::Roster;
use super::worker::RosterEntry;
use crate::model::constants::{HINTED_RATE, PICK_UP_S, RECENT_REPORT_S};
use crate::model::{Lease, Sample, Trouble, WorkerSessions};

/// How the jobs move. All times are seconds.
#[derive(Clone, Copy)]
pub(crate) struct Work<'a> {
    /// Since a job last started or ended.
    pub quiet_s: Option<f64>,
    pub usual_pause_s: Option<f64>,
    pub running: Option<u64>,
    /// The wait of the oldest job that's ready, or that a worker should have made ready.
    pub waited_s: f64,
    pub wait_limit_s: f64,
    /// For how long no start is usual, and how much of that the library's polls explain.
    pub patience_s: f64,
    pub poll_patience_s: f64,
    /// Whether jobs that could start have waited for longer than that.
    pub stands_still: bool,
    pub halt: Option<Halt<'a>>,
}

/// A standstill that no lock, long job or job that keeps starting explains.
#[derive(Clone, Copy)]
pub(crate) struct Halt<'a> {
    pub seconds: f64,
    /// Whether pgwake would have noticed any job in that time.
    pub is_proven: bool,
    /// Whether the first jobs in line have failed.
    pub has_failures_in_front: bool,
    /// Whether a session has run a worker's statement meanwhile.
    pub has_statement: bool,
    pub leases: &'a [Lease],
}

pub(crate) enum Presence<'a> {
    Alive(usize),
    /// None is on record, but jobs are worked on.
    Unrecorded,
    /// Nothing speaks for or against a worker.
    Unseen,
    ProbablyGone(Suspicion),
    Gone(Absence),
    Unread(&'a Trouble),
}

/// What the records say about workers that have gone.
pub(crate) enum Absence {
    /// The end of this worker left the queue without one.
    After(Box<RosterEntry>),
    /// Jobs went on after the last one on record had left.
    Outlived {
        quiet_s: f64,
    },
    NoReport,
    NoneRegistered,
    NoLeader,
}

/// Why there's probably no worker, although no record says so.
#[derive(Clone, Copy)]
pub(crate) enum Suspicion {
    AllSessionsEnded,
    /// Those that still count as alive are silent or have left.
    AllMissing {
        still_s: f64,
    },
    /// These ended with the last job, and may have been the workers'.
    SomeSessionsEnded {
        sessions: u64,
        still_s: f64,
    },
    /// `still_s` is there if the standstill is proven.
    NoSession {
        still_s: Option<f64>,
    },
}

impl Roster {
    pub(crate) fn presence<'a>(&self, sample: &'a Sample, work: Work<'_>) -> Presence<'a> {
        let alive = self.alive().count();
        if !sample.reports_no_workers() {
            if let Some(why) = sample.workers.trouble() {
                return Presence::Unread(why);
            }
            if alive > 0 {
                return Presence::Alive(alive);
            }
            if work.running != Some(0) || self.is_done_by_others(sample) || is_polled(sample, work) {
                return Presence::Unrecorded;
            }
            return Presence::Gone(self.absence(work.quiet_s, Absence::NoReport));
        }
        let has_heartbeats = sample.library_workers.is_current();
        if has_heartbeats && alive == 0 && self.is_none_registered(sample, work) {
            return Presence::Gone(self.absence(work.quiet_s, Absence::NoneRegistered));
        }
        // A worker that has just started sends heartbeats before it's elected.
        if alive == 0 && self.is_leaderless(sample, work) {
            return Presence::Gone(Absence::NoLeader);
        }
        match work.halt.and_then(|halt| self.suspicion(sample, halt)) {
            Some(why) => Presence::ProbablyGone(why),
            None if has_heartbeats => Presence::Alive(alive),
            None => Presence::Unseen,
        }
    }

    /// The sessions that may be workers'. Once the clients have left, one that has used the table is a person's or another program's.
    pub(crate) fn sessions(&self, sample: &Sample) -> Option<WorkerSessions> {
        let all = *sample.activity.sessions.current()?;
        if self.deserted_at.is_none() || all.listeners > 0 || all.waiting_pid.is_some() {
            return Some(all);
        }
        Some(WorkerSessions { workers: 0, last_active: None, last_claim: None, first_started: None, ..all })
    }

    /// Whether the clients have left a table whose profile doesn't say that workers keep a connection.
    pub(crate) fn is_absence_only_observed(&self) -> bool {
        self.ways.may_disconnect && self.deserted_at.is_some()
    }

    /// Whether a live worker has sent a heartbeat within this many seconds.
    pub(crate) fn has_heartbeat_within(&self, seconds: f64) -> bool {
        self.alive().any(|worker| worker.silent_s(self.taken_at) < seconds)
    }

    /// Whether a worker has died, and no job has run since.
    pub(crate) fn has_fresh_crash(&self, quiet_s: Option<f64>) -> bool {
        let mut dead =
            self.on_record().filter(|worker| worker.role().is_none() && self.is_dead(&worker.name));
        dead.any(|worker| quiet_s.is_none_or(|quiet_s| self.dead_for_s(worker) < quiet_s))
    }

    /// The worker whose end left the queue without one. It's none whose death the jobs have outlived.
    pub(crate) fn last_to_work(&self, quiet_s: Option<f64>) -> Option<&RosterEntry> {
        let is_outlived = |last: &RosterEntry| {
            last.is_dead() && quiet_s.is_some_and(|quiet_s| quiet_s <= self.dead_for_s(last))
        };
        self.last_to_leave().filter(|last| !is_outlived(last))
    }

    /// No heartbeat came while work stood still, and no session is a worker's.
    pub(crate) fn suspicion(&self, sample: &Sample, halt: Halt<'_>) -> Option<Suspicion> {
        if self.ways.may_disconnect && !self.is_absence_only_observed()
            || sample.activity.leader.current().is_some_and(Option::is_some)
            || !sample.reports_no_workers()
        {
            return None;
        }
        let sessions = self.sessions(sample)?;
        let still_s = halt.seconds;
        // Leases and heartbeats stay valid for minutes after their worker was killed.
        if self.all_left_at.is_some() {
            return Some(Suspicion::AllSessionsEnded);
        }
        if self.last_of_all_missing().is_some() && sessions.workers == 0 {
            return Some(Suspicion::AllMissing { still_s });
        }
        // A relay whose tries all fail starts no job either, and may connect only for them.
        if halt.has_failures_in_front {
            return None;
        }
        let has_beaten = self.has_heartbeat_within(still_s - PICK_UP_S) || halt.has_statement;
        let is_kept =
            |lease: &Lease| !lease.is_expired(self.taken_at) && !self.of_lease(lease).is_missing();
        let may_be_busy = self.ways.leases_follow_heartbeats() && halt.leases.iter().any(is_kept);
        if sessions.workers > 0 || has_beaten || may_be_busy {
            return None;
        }
        if sessions.unclear > 0 {
            let ended = sessions.ended.filter(|ended| !ended.has_successor && halt.is_proven)?;
            return Some(Suspicion::SomeSessionsEnded { sessions: ended.sessions, still_s });
        }
        Some(Suspicion::NoSession { still_s: halt.is_proven.then_some(still_s) })
    }

    /// `without_any` is the answer if no worker is on record.
    fn absence(&self, quiet_s: Option<f64>, without_any: Absence) -> Absence {
        match (self.last_to_work(quiet_s), quiet_s) {
            (Some(last), _) => Absence::After(Box::new(last.clone())),
            (None, Some(quiet_s)) if self.last_to_leave().is_some() => Absence::Outlived { quiet_s },
            (None, _) => without_any,
        }
    }

    /// It may have worked for a while after its last heartbeat.
    fn dead_for_s(&self, worker: &RosterEntry) -> f64 {
        worker.silent_s(self.taken_at) - worker.of_library().map_or(RECENT_REPORT_S, |row| row.dead_after_s)
    }

    fn has_session(&self, sample: &Sample) -> bool {
        self.sessions(sample).is_some_and(|sessions| sessions.workers > 0)
    }

    /// Whether workers without heartbeats are finishing jobs. The rate is derived from counts, so a low rate may be noise.
    fn is_done_by_others(&self, sample: &Sample) -> bool {
        let arrived = sample.flow.arrived.current().copied().unwrap_or(0.0);
        self.last_to_beat(None).is_none_or(|last| self.dead_for_s(last) >= 0.0)
            && sample.flow.done.current().is_some_and(|done| *done >= HINTED_RATE.max(arrived / 10.0))
    }

    /// Whether there is no leader, and work has stood still for longer than an election takes.
    fn is_leaderless(&self, sample: &Sample, work: Work<'_>) -> bool {
        let still_s = work.quiet_s.map_or(work.waited_s, |quiet| quiet.min(work.waited_s));
        sample.activity.leader.current() == Some(&None)
            && still_s >= work.patience_s
            && !self.has_session(sample)
    }

    /// Whether nothing speaks against a table of heartbeats in which no worker is alive. An older or differently
    /// configured worker may not register.
    fn is_none_registered(&self, sample: &Sample, work: Work<'_>) -> bool {
        let last = self.last_to_beat(None);
        let usual = work.usual_pause_s.unwrap_or(0.0);
        let mut pause = (usual * 2.0).clamp(PICK_UP_S, work.wait_limit_s.max(PICK_UP_S));
        if let Some(last) = last
            && usual <= work.poll_patience_s
        {
            // Its polls explain the pauses, so only work since its death would point to another worker.
            pause = pause.min(self.dead_for_s(last)).max(PICK_UP_S);
        }
        let works = work.quiet_s.is_some_and(|quiet| quiet < pause) || work.running > Some(0);
        let has_session = last.is_none() && self.has_session(sample);
        !works && !has_session && work.waited_s >= PICK_UP_S
    }
}

/// Whether workers without heartbeats take jobs now and then, and their next turn isn't overdue.
fn is_polled(sample: &Sample, work: Work<'_>) -> bool {
    let pause = work.usual_pause_s.filter(|pause| *pause >= PICK_UP_S);
    let never_reported = sample.workers.current().is_some_and(Vec::is_empty);
    never_reported
        && pause.zip(work.quiet_s).is_some_and(|(pause, quiet)| quiet <= pause * 2.0)
        && !work.stands_still
}

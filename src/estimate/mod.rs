//! Works out the state of a queue from what the sampler has read, pass after pass. It has no socket and no clock.
//!
//! | question | module |
//! |---|---|
//! | When was work last done, and what proves it? | `pace`, with `line`, `change` and `proof` |
//! | The same for each named queue | `named_queues` |
//! | How long do jobs usually wait for a start? | `pauses` |
//! | When will the backlog be gone? | `shrinking`, `dropped` |
//! | How many jobs arrive and get done? | `account`, and `rates` for pgwake's own workers |
//! | How many claims succeed, if the workers don't report? | `claims` |
//! | What has ended, and how much of it failed? | `history` |
//! | What does the table remember of each type, and which jobs recur? | `past` |
//! | How long do jobs run, and who holds them? | `runs`, `leases` |
//! | Which sessions may be workers', and which clients have come, gone or reconnected? | `clients` |
//! | What did an earlier watcher know? | `resume` |
//! | What should the next pass look up? | `wanted` |
//!
//! An `Observation` goes in at `Estimator::step`, which has the order of the steps, and a whole sample comes out.
//! Each algorithm opens with an example, which is its test `the_example`.
//! What needs no memory of other passes is in `diagnosis::state`.
//!
//! It never calls `diagnosis`. `model/constants.rs` has the times and counts that both share. `tests` runs both on a model of a queue, in
//! made-up time. Its generated days draw the table, the traffic, deploys and a fault from a seed, and take what's right from the jobs.
//!
//! *Turnover* is the jobs that came and went between two samples. A *glimpse* is a read of the leases between two samples.

mod account;
mod change;
mod claims;
mod clients;
mod doubts;
mod dropped;
mod estimator;
mod history;
mod holder_starts;
mod job_figures;
mod last_figures;
mod leases;
mod line;
mod named_queues;
mod observation;
mod other_states;
mod pace;
mod past;
mod pauses;
mod proof;
mod rates;
mod reclaims;
mod relapse;
mod releases;
mod resume;
mod resumes;
mod retries;
mod returns;
mod row_locks;
mod runs;
mod shrinking;
mod slowdown;
#[cfg(test)]
mod tests;
pub(crate) mod times;
mod usage_growth;
mod wanted;

pub(crate) use claims::Calls;
pub(crate) use clients::{
    Backend, Client, ClientsRead, ClientsWanted, LossCounts, MAX_SESSIONS, ServerSessions, SessionsRead,
    Sign,
};
pub(crate) use estimator::Estimator;
pub(crate) use history::{History, last_hour};
pub(crate) use job_figures::JobFigures;
pub(crate) use observation::{CancelledJobs, FirstJobs, Inserts, Observation, ServerFigures, TableTraits};
pub(crate) use past::PastRead;
pub(crate) use releases::Release;
pub(crate) use runs::MOST_GLIMPSED;
pub(crate) use wanted::{GlimpsePace, Lull, Wanted};

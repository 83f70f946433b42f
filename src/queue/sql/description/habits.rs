//! How a library behaves, by its profile.

use crate::model::{JobAction, Mover, OnFailure, Rescue, Served};
use crate::queue::profile::{ActionCase, Library, Profile, Stop};
use crate::text::clean;

/// [`crate::model::Ways`] explains those that it has, too.
#[derive(Clone, Debug)]
pub(in crate::queue) struct Habits {
    pub is_foreign: bool,
    pub may_disconnect: bool,
    pub retry_adds_row: bool,
    pub hides_retries: bool,
    /// Whether no row of a library shows that an attempt has failed.
    pub has_silent_failures: bool,
    pub workers_serve: Served,
    pub rescue: Option<Rescue>,
    pub mover: Option<Mover>,
    pub run_now_moves: bool,
    pub refused: Vec<JobAction>,
    pub advises_postponing: bool,
    pub puts_jobs_off: bool,
    pub attempt_limit: Option<u32>,
    pub refuses_running_give_up: bool,
    pub give_up_kills: bool,
}

impl Habits {
    pub(super) fn of(profile: &Profile, library: &Library, is_watched_through_sql: bool) -> Self {
        let (job, mover) = (&library.job, library.mover.as_ref());
        let is_foreign = is_watched_through_sql || profile.schema != "pgwake";
        let is_known_library = is_watched_through_sql && !profile.is_guessed();
        let mut rescue = library.rescue.clone();
        if let Some(rescue) = &mut rescue {
            rescue.name = rescue.name.as_deref().map(clean);
            rescue.setting = rescue.setting.as_deref().map(clean);
        }
        let on_failure = rescue.as_ref().and_then(|rescue| rescue.on_failure);
        let mut refused = JobAction::ALL.to_vec();
        refused.retain(|action| !library.action(*action).is_offered());
        Self {
            is_foreign,
            may_disconnect: is_foreign && !library.keeps_connection,
            retry_adds_row: library.retry_adds_row || on_failure == Some(OnFailure::Replaces),
            hides_retries: library.hides_retries,
            has_silent_failures: is_known_library && job.attempts.is_none() && job.error.is_none(),
            workers_serve: what_workers_serve(library),
            rescue,
            mover: mover.map(|mover| Mover { name: clean(&mover.name), role: mover.role.clone() }),
            run_now_moves: mover.is_some_and(|mover| mover.run_now_moves),
            refused,
            advises_postponing: library
                .postpone
                .as_ref()
                .is_some_and(|it| it.is_offered() && !it.is_not_advised),
            give_up_kills: library.case(ActionCase::GiveUpRunning).stop == Some(Stop::Kills),
            puts_jobs_off: job.is_put_off.is_some(),
            attempt_limit: library.attempt_limit,
            refuses_running_give_up: !library.case(ActionCase::GiveUpRunning).is_offered(),
        }
    }
}

fn what_workers_serve(library: &Library) -> Served {
    let job = &library.job;
    match library.workers_serve.unwrap_or(Served::Queue) {
        Served::Queue if job.queue.is_none() => Served::Table,
        // The name of the queue then stands in for the type.
        Served::Queue if job.kind.is_none() || job.kind == job.queue => Served::Type,
        served => served,
    }
}

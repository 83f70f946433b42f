//! Compares the time since a type's last success with its `expect_every`.

use crate::diagnosis::state::facts::Facts;
use crate::model::Limits;

pub(in crate::diagnosis) struct Silence<'a> {
    /// As the limits name it. `None` for the whole queue.
    pub job_type: Option<&'a str>,
    pub limit_s: f64,
    /// For how long no job of it is known to have succeeded. `None` if a success within the limit may have been missed.
    pub seconds: Option<f64>,
    /// Whether that time began with a success.
    pub is_exact: bool,
    /// Whether jobs of unknown types have ended since.
    pub is_probable: bool,
}

pub(in crate::diagnosis) fn expects_successes(facts: Facts<'_>) -> bool {
    facts.sample.ways.limits.iter().any(|own| own.expect_every_s.is_some())
}

/// Whether the row of a recurring job has its last success, however old.
fn has_last_run_of(facts: Facts<'_>, own: &Limits) -> bool {
    let by_type = &facts.sample.activity.successes.by_type;
    let all = facts.sample.activity.recurring.current().into_iter().flat_map(|all| all.iter());
    let mut types =
        all.filter(|job| job.is_stored && job.result.is_some()).filter_map(|job| job.job_type.as_ref());
    facts.sample.activity.past.is_unread()
        && types.any(|name| own.covers(Some(name)) && by_type.contains_key(name))
}

/// The expectations that no known success meets.
pub(in crate::diagnosis) fn silences<'a>(facts: Facts<'a>) -> Vec<Silence<'a>> {
    let successes = &facts.sample.activity.successes;
    let ago = |at: chrono::DateTime<chrono::Utc>| (facts.sample.taken_at - at).as_seconds_f64();
    let mut found = Vec::new();
    for own in &facts.sample.ways.limits {
        let Some(limit_s) = own.expect_every_s else { continue };
        let job_type = own.job_type.as_deref();
        let mut last =
            successes.by_type.iter().filter(|(name, _)| own.covers(Some(name))).map(|(_, at)| *at).max();
        if job_type.is_none() {
            last = last.max(successes.untyped);
        }
        let is_paused = facts.pauses().iter().any(|pause| pause.covers(job_type.unwrap_or("")));
        if is_paused || last.is_some_and(|at| ago(at) <= limit_s) {
            continue;
        }
        if job_type.is_some() && has_last_run_of(facts, own) {
            found.push(Silence {
                job_type,
                limit_s,
                seconds: last.map(ago),
                is_exact: true,
                is_probable: false,
            });
            continue;
        }
        // The runs of a type that was never seen may be too short for that.
        let is_probable = successes.untyped.is_some_and(|at| ago(at) <= limit_s);
        let mut seconds = None;
        if let Some(since) = successes.known_since
            && !facts.may_be_paused(job_type.unwrap_or(""))
            && ago(since) > limit_s
            && (last.is_some() || !is_probable)
        {
            seconds = Some(ago(last.unwrap_or(since).max(since)));
        }
        found.push(Silence {
            job_type,
            limit_s,
            seconds,
            is_exact: last >= successes.known_since,
            is_probable,
        });
    }
    found
}

//! Takes the start and the end of a job from `updated_at`, where the table has no column for them.

use crate::model::JobState;
use crate::postgres::{Error, Purpose, Session};
use crate::queue::profile::{Library, Profile};
use crate::queue::sql::{Types, column_name};
use crate::queue::statement::parameters::LIMIT;
use crate::queue::statement::{Statement, fill};

const MAX_ROWS: i64 = 10_000;

/// Some applications never touch the column, so it counts only where it's later than the row's other times.
pub(super) async fn use_last_change(
    session: &Session,
    profile: &Profile,
    types: &Types,
    library: &mut Library,
) -> Result<(), Error> {
    let job = library.job.clone();
    let Some(updated) = &job.updated_at else { return Ok(()) };
    let earlier = job.created_at.iter().chain(&job.started_at).chain(library.due_time());
    let earlier: Vec<&str> = earlier.map(String::as_str).collect();
    if profile.is_written_in_sql()
        || earlier.is_empty()
        || matches!(session.purpose(), Purpose::Work | Purpose::Prune)
    {
        return Ok(());
    }
    // An application may read its clock once for each column of a new row.
    let is_touched = format!("{updated} - interval '2 ms' > greatest({})", earlier.join(", "));
    // A heartbeat and the renewal of a lease change the row, too.
    if job.started_at.is_none() && library.lease_end().is_none() {
        let mut is_start = format!("({}) and {is_touched}", is_in(library, &[JobState::Running]));
        if let Some(heartbeat) = &job.heartbeat_at {
            is_start += &format!(" and {heartbeat} is null");
        }
        library.job.running_since = Some(format!("case when {is_start} then {updated} end"));
    }
    if job.failed_at.is_none() && !library.sources(JobState::Failed).is_empty() {
        let is_failed = is_in(library, &[JobState::Failed]);
        let started = job.started_at.as_deref().unwrap_or("null");
        library.job.failed_at =
            Some(format!("case when ({is_failed}) and {is_touched} then {updated} else {started} end"));
    }
    if job.finished_at.is_some() || library.sources(JobState::Done).is_empty() {
        return Ok(());
    }
    let is_done = is_in(library, &[JobState::Done]);
    let sql = fill!("last_change.sql", is_done, is_touched, relation = profile.relation());
    let row = match Statement::new(&sql).row(session, &[LIMIT.is(&MAX_ROWS)]).await {
        Ok(row) => row,
        Err(e) if e.is_session_lost() => return Err(e),
        Err(_) => return Ok(()),
    };
    // No index has these ends, so in a large table only a numbered key finds the newest ones.
    let id = column_name(&job.id).unwrap_or(&job.id);
    let can_find_newest = row.get("is_small") || types.integers.iter().any(|name| name == id);
    if can_find_newest && row.get("marks_ends") {
        let has_ended = is_in(library, &[JobState::Done, JobState::Failed, JobState::Cancelled]);
        library.job.finished_at = Some(format!("case when {has_ended} then {updated} end"));
    }
    Ok(())
}

fn is_in(library: &Library, states: &[JobState]) -> String {
    let sources = states.iter().flat_map(|state| library.sources(*state));
    let conditions: Vec<String> = sources.map(|source| format!("({})", source.condition)).collect();
    if conditions.is_empty() { "false".to_owned() } else { conditions.join(" or ") }
}

//! Reads what a library stores about its recurring jobs.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use crate::model::{Limited, Recurring, RunResult};
use crate::postgres::{Error, Param, Session, column, text_column};
use crate::queue::Queue;
use crate::queue::observe::sql::ZONE_AGES;
use crate::queue::statement::parameters::{BELOW_ID, FURTHER_IDS, LIMIT};
use crate::text::clean;

/// A row of a profile's `[[recurring]]`.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredSchedule {
    pub name: String,
    pub queue: Option<String>,
    pub job_type: Option<String>,
    pub schedule: Option<String>,
    pub zone: Option<String>,
    /// Seconds east of UTC, at each of [`ZONE_AGES`]. Empty if the zone is unknown.
    pub offsets: Vec<i32>,
    pub last_run: Option<DateTime<Utc>>,
    pub has_failed: Option<bool>,
    pub next_run: Option<DateTime<Utc>>,
    pub is_running: Option<bool>,
    /// From when a run would show.
    pub known_since: Option<DateTime<Utc>>,
    pub is_stored: bool,
    pub needs_both_days: bool,
    /// Whether the profile looks up the job of the last run. The next three are of that job.
    pub knows_its_jobs: bool,
    pub result: Option<RunResult>,
    pub last_end: Option<DateTime<Utc>>,
    pub job: Option<i64>,
    /// Whether the library records its schedulers, and none is alive.
    pub lacks_scheduler: bool,
    pub is_halted: bool,
    pub is_switched_off: bool,
}

/// Where to look for the schedules that only their jobs tell of.
#[derive(Clone, Copy)]
pub(crate) struct JobRange<'a> {
    /// So many jobs, from this id down.
    pub rows: i64,
    pub below_id: i64,
    pub further_ids: &'a [i64],
}

/// Leaves out the zones that the server doesn't know. The server reads all its zone files for that.
pub(crate) async fn zone_offsets(
    session: &Session,
    zones: &[String],
) -> Result<BTreeMap<String, Vec<i32>>, Error> {
    let ages = ZONE_AGES.to_vec();
    let params: [Param<'_>; 2] = [(&zones, Type::TEXT_ARRAY), (&ages, Type::INT8_ARRAY)];
    let rows = session.query(include_str!("../sql/zone_offsets.sql"), &params).await?;
    rows.iter().map(|row| Ok((column(row, "zone")?, column(row, "offsets")?))).collect()
}

fn run_result(word: &str) -> Option<RunResult> {
    let all = [RunResult::Waiting, RunResult::Running, RunResult::Succeeded, RunResult::Failed];
    all.into_iter().find(|result| result.word() == word)
}

impl Queue {
    /// Whether [`JobRange::below_id`] finds further schedules.
    pub(crate) fn has_schedules_in_old_jobs(&self) -> bool {
        self.inner.description.has_schedules_in_old_jobs
    }

    /// `None` if the library stores nothing about recurring jobs. The rows lack their offsets.
    pub(crate) async fn schedules(
        &self,
        session: &Session,
        jobs: JobRange<'_>,
    ) -> Result<Option<Limited<StoredSchedule>>, Error> {
        let Some(recurring) = self.inner.library.recurring.first() else { return Ok(None) };
        let Some(sql) = &self.inner.sql.activity.recurring else { return Ok(None) };
        session.doubt(sql.text());
        let mut all = Limited::new(Vec::new(), Recurring::MOST);
        let values = [LIMIT.is(&jobs.rows), BELOW_ID.is(&jobs.below_id), FURTHER_IDS.is(&jobs.further_ids)];
        for row in sql.rows(session, &values).await? {
            let text = |name: &str| Ok::<_, Error>(text_column(&row, name)?.as_deref().map(clean));
            all.push(StoredSchedule {
                name: text("name")?.unwrap_or_default(),
                queue: text("queue")?,
                job_type: text("type")?,
                schedule: text("schedule")?,
                zone: text("zone")?,
                offsets: Vec::new(),
                last_run: column(&row, "last_run")?,
                has_failed: column(&row, "has_failed")?,
                next_run: column(&row, "next_run")?,
                is_running: column(&row, "is_running")?,
                known_since: column(&row, "known_since")?,
                is_stored: recurring.is_stored,
                needs_both_days: recurring.needs_both_days,
                knows_its_jobs: column(&row, "knows_its_jobs")?,
                result: column::<Option<&str>>(&row, "result")?.and_then(run_result),
                last_end: column(&row, "last_end")?,
                job: column(&row, "job")?,
                lacks_scheduler: column(&row, "lacks_scheduler")?,
                is_halted: recurring.only_halted,
                is_switched_off: column(&row, "is_off")?,
            });
        }
        Ok(Some(all))
    }
}

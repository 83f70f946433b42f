//! Reads what a library stores about its recurring jobs.

use chrono::{DateTime, Utc};
use tokio_postgres::types::Type;

use crate::model::{Limited, Recurring};
use crate::postgres::{Error, Session, column, text_column};
use crate::queue::Queue;
use crate::text::clean;

/// A row of a profile's `[[recurring]]`.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredSchedule {
    pub name: String,
    pub queue: Option<String>,
    pub job_type: Option<String>,
    pub schedule: Option<String>,
    pub zone: Option<String>,
    /// Seconds east of UTC, at each of [`super::sql::ZONE_AGES`].
    pub offsets: Vec<i32>,
    pub last_run: Option<DateTime<Utc>>,
    pub has_failed: Option<bool>,
    pub next_run: Option<DateTime<Utc>>,
    pub is_running: Option<bool>,
    /// From when a run would show.
    pub known_since: Option<DateTime<Utc>>,
    pub is_stored: bool,
    pub needs_both_days: bool,
}

impl Queue {
    /// `None` if the library stores nothing about recurring jobs. It reads at most `job_rows` of the job table.
    pub(crate) async fn schedules(
        &self,
        session: &Session,
        job_rows: i64,
    ) -> Result<Option<Limited<StoredSchedule>>, Error> {
        let Some(recurring) = self.inner.library.recurring.first() else { return Ok(None) };
        let sql = &self.inner.sql.activity.recurring;
        session.doubt(sql);
        let mut all = Limited::new(Vec::new(), Recurring::MOST);
        for row in session.query(sql, &[(&job_rows, Type::INT8)]).await? {
            let text = |name: &str| Ok::<_, Error>(text_column(&row, name)?.as_deref().map(clean));
            all.push(StoredSchedule {
                name: text("name")?.unwrap_or_default(),
                queue: text("queue")?,
                job_type: text("type")?,
                schedule: text("schedule")?,
                zone: text("zone")?,
                offsets: column::<Option<Vec<i32>>>(&row, "offsets")?.unwrap_or_default(),
                last_run: column(&row, "last_run")?,
                has_failed: column(&row, "has_failed")?,
                next_run: column(&row, "next_run")?,
                is_running: column(&row, "is_running")?,
                known_since: column(&row, "known_since")?,
                is_stored: recurring.is_stored,
                needs_both_days: recurring.needs_both_days,
            });
        }
        Ok(Some(all))
    }
}

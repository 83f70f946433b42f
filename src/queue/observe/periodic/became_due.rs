//! Reads how fast a backlog grows.

use super::read::{Asking, Inflow, PeriodicRead, ReadPace};
use crate::model::{Attempts, JobState, Served};
use crate::postgres::{Error, column, text_column};
use crate::queue::plans::{MissingFigures, Part};
use crate::queue::sql::{LibraryBuilder, NAME};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;
use crate::text::clean;

/// Seconds that the oldest job waits before that's measured. The burst that began the backlog must be outside the span of the rate.
const BACKLOG_S: f64 = Attempts::RATE_SPAN_S + 0.5;

pub(super) const READ: PeriodicRead<Inflow> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.inflow,
};

/// `None` if more than `cap` jobs have become due.
async fn read(asking: Asking<'_>) -> Result<Option<Inflow>, Error> {
    let Asking { session, queue, oldest_s, cap, .. } = asking;
    if oldest_s < Some(BACKLOG_S) {
        return Ok(None);
    }
    let Some(sql) = &queue.inner.sql.activity.became_due else { return Ok(None) };
    let mut inflow = Inflow::default();
    let mut all = 0;
    for row in sql.rows(session, &[LIMIT.is(&cap)]).await? {
        let jobs: i64 = column(&row, "jobs")?;
        all += jobs;
        let name = clean(&text_column(&row, "queue")?.unwrap_or_default());
        *inflow.by_named_queue.entry(name).or_default() += jobs as f64 / Attempts::RATE_SPAN_S;
    }
    inflow.all = all as f64 / Attempts::RATE_SPAN_S;
    Ok((all < cap).then_some(inflow))
}

impl LibraryBuilder<'_> {
    /// Counts the ready jobs that became due within the span of a rate, by named queue.
    pub(in crate::queue::observe) fn became_due(&self, missing: &MissingFigures) -> Option<Statement> {
        // With an order of its own, a source has no index on its due time.
        let has_own_order = self.l.sources(JobState::Ready).iter().any(|source| source.order.is_some());
        if missing.has(Part::Oldest) || missing.has(Part::Ready) || has_own_order {
            return None;
        }
        let (now, span) = (self.l.now(), Attempts::RATE_SPAN_S);
        let name = match self.description.habits.workers_serve {
            Served::Table => "null::text".to_owned(),
            Served::Queue => self.queue_of_kind(),
            Served::Type => self.types.excerpt(&self.kind(), NAME),
        };
        let jobs = self.select_each(JobState::Ready, "\n  union all\n  ", |source| {
            let (rows, due) = (self.rows(source), self.due(source));
            format!(
                "(select {name} from {rows} and {due} > {now} - interval '{span} seconds' limit {LIMIT})"
            )
        });
        if jobs.is_empty() {
            return None;
        }
        Some(Statement::new(&format!(
            "select queue, count(*) as jobs from (\n  {jobs}\n) new(queue) group by queue"
        )))
    }
}

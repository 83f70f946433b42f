//! Reads whether the type that has waited longest has a priority that no other open job has.

use super::read::{Asking, PeriodicRead, ReadPace};
use crate::model::{JobState, OwnPriority};
use crate::postgres::{Error, clean_column};
use crate::queue::observe::progress::activity_plan::ROWS;
use crate::queue::plans::MissingFigures;
use crate::queue::sql::{LibraryBuilder, NAME, Origin};
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;
use crate::text::quote_ident;

/// No job is late before it has waited for this many seconds.
const LATE_S: f64 = 10.0;

pub(super) const READ: PeriodicRead<OwnPriority> = PeriodicRead {
    pace: ReadPace::OfTable,
    subject: None,
    read: |asking| Box::pin(read(asking)),
    place: |answers| &mut answers.activity.own_priority,
};

async fn read(asking: Asking<'_>) -> Result<Option<OwnPriority>, Error> {
    let Asking { session, queue, oldest_s, .. } = asking;
    let Some(sql) = queue.inner.sql.activity.own_priority.as_ref().filter(|_| oldest_s >= Some(LATE_S))
    else {
        return Ok(None);
    };
    let rows = match queue.query(session, sql, &[LIMIT.is(&ROWS)]).await {
        Err(e) if e.is_session_lost() => return Err(e),
        // The verdict is whole without it.
        rows => rows.unwrap_or_default(),
    };
    let Some(row) = rows.first() else { return Ok(None) };
    let text = |name| Ok::<_, Error>(clean_column(row, name)?.unwrap_or_default());
    Ok(Some(OwnPriority { job_type: text("kind")?, priority: text("own")?, of_others: text("other")? }))
}

impl LibraryBuilder<'_> {
    pub(in crate::queue::observe) fn own_priority(&self, missing: &MissingFigures) -> Option<Statement> {
        let priority = quote_ident(self.types.priority.as_ref()?);
        let states = [JobState::Ready, JobState::Running];
        let mut sources = states.iter().flat_map(|state| self.l.sources(*state));
        if sources.any(|source| self.description.sources.origin(source) != Origin::JobTable) {
            return None;
        }
        let mut selects = Vec::new();
        for rows in self.first_rows(&states, missing) {
            selects.push(format!(
                "select {}, t.{priority}::text, {} from {rows}",
                self.kind(),
                self.l.job.run_at
            ));
        }
        if selects.is_empty() {
            return None;
        }
        let [kind, own, other] =
            ["l.kind", "l.priority", "min(j.priority)"].map(|it| self.types.excerpt(it, NAME));
        Some(Statement::new(&format!(
            "with pgwake_jobs(kind, priority, due) as (\n  {}\n)\n\
             select {kind} as kind, {own} as own, {other} as other\n\
             from (select * from pgwake_jobs order by due limit 1) l join pgwake_jobs j on j.kind <> l.kind\n\
             group by l.kind, l.priority having bool_and(j.priority <> l.priority)",
            selects.join("\n  union all\n  ")
        )))
    }
}

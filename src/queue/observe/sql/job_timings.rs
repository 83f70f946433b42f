//! The statement that says how long finished jobs waited and ran, by type.

use super::list_parts::group_by_type;
use crate::model::JobState;
use crate::queue::plans::MissingFigures;
use crate::queue::sql::LibraryBuilder;

impl LibraryBuilder<'_> {
    /// $1 limit of rows to read, $2 limit of types.
    ///
    /// Finished jobs have no index of their own, so this searches the newest rows. With a long backlog, those rows are
    /// all still waiting, so it also searches backwards from the newest job that workers have reached.
    pub(super) fn done_by_type(&self, missing: &MissingFigures) -> String {
        let job = &self.l.job;
        let done: Vec<String> =
            self.l.sources(JobState::Done).iter().map(|source| self.is(source)).collect();
        // Unless the id is a plain column, no index can find the newest jobs.
        if done.is_empty() || job.started_at.is_none() || !self.has_id_column() {
            return String::new();
        }
        let newest = |which: &str| {
            format!(
                "select {id} as id, {kind} as kind, {queue} as queue, {finished_at} as ended, null::float8 as edge,\n         \
                 extract(epoch from {started_at} - greatest({run_at}, {created_at}))::float8 * 1000 as wait,\n         \
                 extract(epoch from {finished_at} - {started_at})::float8 * 1000 as run\n  \
                 from (select * from {relation} t{which} order by {id} desc limit $1) t\n  \
                 where ({is_done}) and {started_at} is not null",
                id = job.id,
                kind = self.kind(),
                queue = self.queue_of_kind(),
                is_done = done.join(" or "),
                relation = self.p.relation(),
                run_at = self.finite(Some(&job.run_at)),
                created_at = self.finite(job.created_at.as_ref()),
                started_at = self.finite(job.started_at.as_ref()),
                finished_at = self.finite(job.finished_at.as_ref()),
            )
        };
        let spread = |time: &str| {
            format!(
                "percentile_cont('{{0.5,0.95,0.99}}'::float8[]) within group (order by s.{time}) as {time}"
            )
        };
        let rows = format!(
            "select * from (\n  {}\n  union\n  {}\n  ) d order by d.ended desc limit $1",
            newest(""),
            newest(&format!(" where {} <= ({})", job.id, self.newest_reached(missing)))
        );
        group_by_type(self.types, &rows, &format!(",\n       {}, {}", spread("wait"), spread("run")))
    }

    /// The newest job that workers have reached: a running job, or the first ready job.
    pub(super) fn newest_reached(&self, missing: &MissingFigures) -> String {
        let id = &self.l.job.id;
        let mut reached = vec![format!("(select {id} as id from {} t where false)", self.p.relation())];
        for (state, limit) in [(JobState::Running, "$1"), (JobState::Ready, "1")] {
            let sources = self.l.sources(state).iter().filter(|_| !missing.lacks_state(state));
            reached.extend(sources.map(|source| {
                let (rows, order) = (self.rows(source), self.order_by(source, state, missing));
                format!("(select {id} as id from {rows}{order} limit {limit})")
            }));
        }
        format!("select r.id from ({}) r order by r.id desc limit 1", reached.join(" union all "))
    }
}

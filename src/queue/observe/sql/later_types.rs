//! The statement that finds ready jobs of the types that lie beyond the counting limit.

use crate::model::JobState;
use crate::queue::sql::{LibraryBuilder, NAME};

impl LibraryBuilder<'_> {
    /// Steps through an index on type and due time. $1 jobs to count for each type, $2 limit of types, $3 hashes of the
    /// types that needn't be counted. Empty if types aren't one expression.
    ///
    /// It asks for `>=` and not `=`, so that no index on the due time alone has the order.
    pub(super) fn later_types(&self) -> String {
        let job = &self.l.job;
        let kind = match (&job.queue, &job.kind) {
            (Some(queue), Some(kind)) if queue != kind => return String::new(),
            (_, Some(kind)) | (Some(kind), None) => format!("({kind})"),
            (None, None) => return String::new(),
        };
        let [source] = self.l.sources(JobState::Ready) else { return String::new() };
        let (rows, due, now) = (self.rows(source), self.due(source), self.l.now());
        format!(
            "with recursive pgwake_types(name) as (\n  \
               (select {kind} from {rows} order by {kind} limit 1)\n  union all\n  \
               select (select {kind} from {rows} and {kind} > k.name order by {kind} limit 1)\n  \
               from pgwake_types k where k.name is not null\n\
             )\n\
             select md5(k.name::text), {name}, c.jobs, c.edge\n\
             from (select name from pgwake_types where name is not null limit $2) k, lateral (\n  \
               select count(*), extract(epoch from {now} - min(r.due) filter (where isfinite(r.due)))::float8\n  \
               from (select {kind}, {due} from {rows} and {kind} >= k.name and md5(k.name::text) <> all ($3::text[])\n        \
                     order by {kind}, {due} limit $1) r(name, due)\n  \
               where r.name = k.name\n\
             ) c(jobs, edge)",
            name = self.types.excerpt("k.name::text", NAME),
        )
    }
}

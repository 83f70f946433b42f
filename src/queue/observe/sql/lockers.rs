//! The statements that find the transactions that have jobs' rows locked.

use crate::model::JobState;
use crate::postgres::raw_text;
use crate::queue::plans::MissingFigures;
use crate::queue::sql::{ID, LibraryBuilder, NAME};
use crate::queue::statement::parameters::{LIMIT, WANTED_ID};
use crate::queue::statement::{Statement, fill};

impl LibraryBuilder<'_> {
    pub(super) fn job_lockers(&self) -> Statement {
        lockers_of(&format!(
            "select t.xmax as x, t.tableoid as rel from {} t where {}",
            self.p.relation(),
            self.by_id(WANTED_ID)
        ))
    }

    /// Finds the transactions that have locked any of the first `LIMIT` ready jobs.
    pub(super) fn locked_rows(&self, missing: &MissingFigures) -> Option<Statement> {
        let sources = self.l.sources(JobState::Ready).iter().filter(|source| source.from.is_none());
        let mut job = String::new();
        if self.l.holds_by_lock {
            let (id, kind) = (self.types.excerpt(&self.id(), ID), self.types.excerpt(&self.kind(), NAME));
            job = format!(", coalesce({id}, '') as job_id, coalesce({kind}, '') as job_kind");
        }
        let first = |source| {
            let (rows, order) = (self.rows(source), self.order_by(source, JobState::Ready, missing));
            let waited = match (self.l.holds_by_lock, &self.l.unknown_times.due) {
                (false, _) => String::new(),
                (true, Some(_)) => ", null::float8 as waited_s".to_owned(),
                (true, None) => format!(", {} as waited_s", self.ago(&self.waits_since(source))),
            };
            format!("(select t.xmax as x, t.tableoid as rel{job}{waited} from {rows}{order} limit {LIMIT})")
        };
        let firsts: Vec<String> = sources.map(first).collect();
        if firsts.is_empty() || missing.lacks_state(JobState::Ready) {
            return None;
        }
        let due = firsts.join("\n  union all ");
        Some(if self.l.holds_by_lock { holders_of(&due) } else { lockers_of(&due) })
    }
}

/// `due` selects the rows' `xmax` as `x`, and their `tableoid` as `rel`.
pub(super) fn lockers_of(due: &str) -> Statement {
    lockers_with(due, "", "")
}

/// Also returns each transaction's jobs. `due` also selects `job_id`, `job_kind` and `waited_s`.
fn holders_of(due: &str) -> Statement {
    let columns = format!(
        ",\n       \
         coalesce(h.ids, array[]::text[]) as ids, coalesce(h.kinds, array[]::text[]) as kinds,\n       \
         coalesce(a.xact_start, p.prepared) as since, a.backend_start, {role_name} as role_name,\n       \
         coalesce(a.query_start < now() - interval '15 s', false) as is_silent, h.waited_s,\n       \
         (select max(waited_s) from due where place not in (select place from holders)) as free_waited_s",
        role_name = raw_text("a.usename::text", NAME)
    );
    let sums = ",
         array_agg(job_id order by length(job_id), job_id) filter (where h.is_likeliest) as ids,
         array_agg(job_kind order by length(job_id), job_id) filter (where h.is_likeliest) as kinds,
         max(waited_s) filter (where h.is_likeliest) as waited_s";
    lockers_with(due, sums, &columns)
}

fn lockers_with(due: &str, sums: &str, columns: &str) -> Statement {
    Statement::new(&fill!(
        "lockers/lockers.sql",
        due,
        sums,
        prepared = raw_text("p.gid", NAME),
        application = raw_text("coalesce(a.application_name, p.owner::text)", NAME),
        columns
    ))
}

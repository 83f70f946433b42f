//! What it costs to read a job's type and queue.

use crate::queue::profile::JobSql;
use crate::text::columns_of_row;

#[derive(Clone, Debug)]
pub(in crate::queue) struct JobType {
    /// Whether it has to be worked out for each row, which may mean reading a huge payload.
    pub is_costly: bool,
    /// The columns that a costly type is read from, as SQL spells them.
    pub payload_columns: Vec<String>,
    /// The numbers by which it's looked up in other tables. Grouping by them saves a lookup for each row.
    pub lookup_columns: Vec<String>,
}

impl JobType {
    pub(super) fn of(job: &JobSql, integers: &[String]) -> Self {
        let lookup_columns = lookup_columns(job, integers);
        let mut is_costly = false;
        let mut payload_columns = Vec::new();
        for sql in job.queue.iter().chain(&job.kind) {
            if sql.contains('(') && lookup_columns.is_empty() {
                is_costly = true;
                payload_columns.extend(columns_of_row(sql).into_iter().map(str::to_owned));
            }
        }
        Self { is_costly, payload_columns, lookup_columns }
    }
}

/// Empty unless there's a lookup, and it needs nothing but whole numbers other than the id.
fn lookup_columns(job: &JobSql, integers: &[String]) -> Vec<String> {
    let mut columns = Vec::new();
    let mut has_lookup = false;
    for sql in job.queue.iter().chain(&job.kind) {
        has_lookup |= sql.starts_with("(select ");
        for word in sql.split(|c: char| !c.is_alphanumeric() && !"_.\"*".contains(c)) {
            if word != "t" && !word.starts_with("t.") {
                continue;
            }
            let column = word.trim_start_matches("t.").to_owned();
            if word == job.id || !integers.contains(&column) {
                return Vec::new();
            }
            if !columns.contains(&column) {
                columns.push(column);
            }
        }
    }
    if has_lookup { columns } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn job_type(kind: &str) -> JobType {
        let job = JobSql { id: "t.id".to_owned(), kind: Some(kind.to_owned()), ..JobSql::default() };
        JobType::of(&job, &["id".to_owned(), "task_id".to_owned()])
    }

    #[test]
    fn a_type_is_costly_unless_it_is_a_column_or_a_lookup_by_a_shared_number() {
        assert!(!job_type("t.worker").is_costly);

        let looked_up = job_type("(select k.name from tasks k where k.id = t.task_id)");
        assert!(!looked_up.is_costly);
        assert_eq!(looked_up.lookup_columns, ["task_id"]);

        assert!(job_type("(select p.name from params p where p.job = t.id)").is_costly);
        assert_eq!(job_type("substring(t.handler from 'class: (.*)')").payload_columns, ["handler"]);
    }
}

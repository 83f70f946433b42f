//! Finds a queue table that keeps its finished jobs for too long.

use crate::config;
use crate::model::Check;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::text::{count, percent};

const CHECK: &str = "retention";
/// A finished job is old after this many days.
const OLD_DAYS: u32 = 7;
/// Fewer old jobs than this do no harm.
const MANY_OLD: u64 = 20_000;
const NEARLY_ALL: f64 = 0.9;
/// Above this many rows, a table without retention is reported even if its jobs are young.
const HUGE: u64 = 1_000_000;

const KEEP: &str =
    "to delete them after a week, set keep = \"7d\" in [worker] or run pgwake work --keep 7d";

pub(super) async fn retention(
    session: &Session,
    queue: &Queue,
    worker: &config::WorkerSettings,
) -> Result<Vec<Check>, Error> {
    let Some(jobs) = queue.estimate_old_jobs(session, OLD_DAYS).await? else { return Ok(Vec::new()) };
    let library = queue.library_name();
    let share = jobs.old as f64 / jobs.rows.max(1) as f64;
    let (rows, old) = (count(jobs.rows), percent(share));
    let text = format!("~{old} of ~{rows} rows are jobs that finished over {OLD_DAYS} days ago");
    let live = queue.table_facts(session).await?.and_then(|facts| facts.live).unwrap_or(jobs.rows);
    let check = if jobs.old >= MANY_OLD && share >= NEARLY_ALL {
        let check = Check::warn(CHECK, format!("{text}: they make vacuum, indexes and backups slow"));
        let by_hand = "to delete the done ones now, repeat this until it deletes nothing";
        let delete = Vec::from_iter(queue.delete_old_jobs_sql(OLD_DAYS));
        match library {
            // Only the library knows what else belongs to a job.
            Some(library) => check.advice(format!("switch on {library}'s clean-up, or check that it runs")),
            None if delete.is_empty() => check.advice("delete the jobs that you no longer need"),
            None if worker.keep.is_some() || queue.retention_problem().is_some() => {
                check.advice(by_hand).sql_all(delete)
            }
            None => check.advice(format!("{KEEP}; {by_hand}")).sql_all(delete),
        }
    } else if worker.keep.is_none() && library.is_none() && live > HUGE {
        let text = format!("~{} rows, and finished jobs stay forever: the table only grows", count(live));
        Check::warn(CHECK, text).advice(KEEP)
    } else {
        Check::pass(CHECK, if jobs.old == 0 { "no old finished jobs in a sample".to_owned() } else { text })
    };
    Ok(vec![check])
}

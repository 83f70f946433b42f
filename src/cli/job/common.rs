//! `pgwake job --common`: prints what the waiting jobs of a list have in common.

use crate::cli::{Failure, Outcome, print, print_warnings};
use crate::export::common;
use crate::model::{CommonJobs, JobMatch};
use crate::postgres::Session;
use crate::queue::Queue;

pub(super) async fn run(
    session: &Session,
    queues: &[Queue],
    chosen: impl Fn(&Queue) -> JobMatch,
    json: bool,
) -> Outcome {
    let (mut all, mut unread) = (Vec::new(), Vec::new());
    for queue in queues {
        let name = queue.name();
        match queue.common(session, &chosen(queue)).await {
            Ok(found) if found.jobs == 0 && queue.may_hide_rows(session).await? => {
                unread.push(format!(
                    "{name}: no job was found, but row security may hide some from this role"
                ));
            }
            Ok(found) => {
                print_warnings(found.trouble.as_ref().map(|why| format!("{name}: {why}")).as_slice());
                all.push(CommonJobs { queue: name.to_owned(), ..found });
            }
            Err(e) => unread.push(format!("{name}: can't read the jobs: {}", e.details())),
        }
    }
    print(&if json { format!("{:#}\n", common::json(&all)) } else { common::text(&all) })?;
    if unread.is_empty() { Ok(()) } else { Err(Failure::failed(unread.join("; "))) }
}

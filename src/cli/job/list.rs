//! `pgwake job --list`: searches the whole table, and prints the jobs that match.

use clap::Args;

use super::arguments::Choice;
use super::queue_of_jobs::{CHOOSE, queue_names};
use super::same_ids::ensure_unambiguous;
use crate::cli::{Connect, Failure, Options, Outcome, first_contact, open_queues, print, print_warnings};
use crate::export::job_list::{self, Listed};
use crate::model::{JobMatch, JobRow, JobState, SearchProgress};
use crate::postgres::Session;
use crate::queue::{Queue, Reach, SearchLimits, server_now};
use crate::text::{count, counted};

const USUAL_LIMIT: u32 = 100;
/// As many as an action reads from standard input.
const MOST: u32 = 100_000;

#[derive(Debug, Args)]
#[command(next_help_heading = "Options of lists")]
pub(super) struct ListArgs {
    /// List the jobs that the options below choose: first the open ones, then the finished ones from the newest.
    #[arg(long, conflicts_with_all = ["job", "payload", "types"])]
    pub(super) list: bool,
    #[command(flatten)]
    choice: Choice,
    /// Only running jobs whose lease has expired.
    #[arg(long)]
    expired: bool,
    /// Print at most this many jobs of each queue [default: 100, or 100,000 with --ids].
    #[arg(long, value_name = "JOBS", value_parser = clap::value_parser!(u32).range(1..=i64::from(MOST)))]
    limit: Option<u32>,
    /// Print only the ids, one on each line, for an action that reads them with "-".
    #[arg(long, conflicts_with = "json")]
    ids: bool,
}

impl ListArgs {
    pub(super) fn has_options(&self) -> bool {
        self.list
            || self.expired
            || self.ids
            || self.limit.is_some()
            || self.choice.jobs() != JobMatch::default()
    }
}

pub(super) async fn run(connect: &Connect, args: &ListArgs, json: bool) -> Outcome {
    let mut setup = Options::load(connect, None)?.watch_setup()?;
    setup.sampling.be_patient();
    let session = first_contact::connect(&setup.conninfo, setup.sampling.probe_timeout).await?;
    let mut are_guessed = false;
    let queues = match open_queues(&setup.conninfo, &session, &setup.profiles, Reach::Read).await {
        Ok(queues) => queues,
        Err(failure) => {
            Box::pin(first_contact::add_guesses(connect, &mut setup, failure)).await?;
            are_guessed = true;
            open_queues(&setup.conninfo, &session, &setup.profiles, Reach::Read).await?
        }
    };
    args.choice.warn_of_empty_ranges(&session).await?;
    let (mut all, mut unread, mut unfit) = (Vec::new(), Vec::new(), Vec::new());
    for queue in &queues {
        match Box::pin(search(&session, queue, args)).await {
            Ok(listed) => {
                unread.extend(
                    listed
                        .unread
                        .iter()
                        .map(|why| format!("{}: not all jobs were read: {why}", queue.name())),
                );
                all.push(listed);
            }
            Err(e @ crate::postgres::Error::NotApplicable(_)) => {
                unfit.push(format!("{}: {}", queue.name(), e.details()))
            }
            Err(e) => unread.push(format!("{}: can't search: {}", queue.name(), e.details())),
        }
    }
    if unfit.len() == queues.len() {
        return Err(Failure::failed(unfit.join("; ")));
    }
    let has_jobs = |queue: &&Queue| all.iter().any(|it| it.queue == queue.name() && !it.jobs.is_empty());
    let with_jobs: Vec<Queue> = queues.iter().filter(has_jobs).cloned().collect();
    if args.ids && with_jobs.len() > 1 {
        return Err(Failure::usage(format!(
            "job: the queues {} have such jobs; {CHOOSE}",
            queue_names(&with_jobs)
        )));
    }
    // No action reaches a guessed table.
    if args.ids
        && queues.len() > 1
        && !are_guessed
        && let [queue] = with_jobs.as_slice()
    {
        let ids: Vec<String> =
            all.iter().flat_map(|listed| &listed.jobs).map(|job| job.id.clone()).collect();
        Box::pin(ensure_unambiguous(&session, &setup.profiles, queue, &ids)).await?;
    }
    for listed in &all {
        unfit.extend(listed.unrecorded.iter().map(|lack| format!("{}: {lack}", listed.queue)));
    }
    print_warnings(&unfit);
    if with_jobs.is_empty() {
        let forgetful = all.iter().filter(|listed| listed.lacks_done_jobs);
        let lines = forgetful.map(|it| format!("{}: {}", it.queue, SearchProgress::DONE_JOBS_UNSEARCHED));
        print_warnings(&lines.collect::<Vec<_>>());
    }
    print(&match (args.ids, json) {
        (true, _) => job_list::ids(&all),
        (_, true) => format!("{:#}\n", job_list::json(&all)),
        _ if with_jobs.is_empty() && !unread.is_empty() => String::new(),
        _ => job_list::text(&all),
    })?;
    let cut = all.iter().filter(|listed| listed.is_cut).map(|listed| {
        let jobs = counted(listed.jobs.len() as u64, "job");
        format!(
            "{}: the list is cut at {jobs}; narrow it, or raise --limit up to {}",
            listed.queue,
            count(MOST.into())
        )
    });
    print_warnings(&cut.collect::<Vec<_>>());
    // Scripts would mistake a short list for the whole.
    if unread.is_empty() { Ok(()) } else { Err(Failure::failed(unread.join("; "))) }
}

async fn search(
    session: &Session,
    queue: &Queue,
    args: &ListArgs,
) -> Result<Listed, crate::postgres::Error> {
    let now = server_now(session).await?;
    let mut only = args.choice.jobs();
    only.fix_times(now);
    if args.expired {
        only.state = only.state.or(Some(JobState::Running));
    }
    let limit = args.limit.unwrap_or(if args.ids { MOST } else { USUAL_LIMIT }) as usize;
    let has_sums = only.goes_by_time_ended() && !args.ids;
    let limits = SearchLimits { has_sums, only_expired: args.expired, ..SearchLimits::whole_table(limit) };
    let mut search = queue.search(session, &only, limits).await?;
    search.finish(session).await;
    let (found, progress) = (search.jobs(), search.progress());
    let mut jobs: Vec<&JobRow> = found.iter().collect();
    JobRow::sort_by_recency(&mut jobs);
    Ok(Listed {
        queue: queue.name().to_owned(),
        is_cut: progress.is_cut || jobs.len() > limit,
        jobs: jobs.into_iter().take(limit).cloned().collect(),
        unread: progress.unread,
        unrecorded: progress.unrecorded,
        lacks_done_jobs: progress.lacks_done_jobs,
        sums: progress.sums,
    })
}

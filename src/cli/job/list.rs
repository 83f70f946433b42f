//! `pgwake job --list`: searches the whole table, and prints the jobs that match.

use chrono::{DateTime, Utc};
use clap::Args;

use super::arguments::Choice;
use super::find;
use super::queue_of_jobs::{CHOOSE, queue_names};
use crate::cli::{Connect, Failure, Options, Outcome, first_contact, open_queues, print, print_warnings};
use crate::export::job_list::{self, Listed};
use crate::model::{JobMatch, JobRow, JobState, Moment, SearchProgress};
use crate::operations::type_names::{ask_for_full_name, types_shortened_to};
use crate::postgres::Session;
use crate::queue::{Fact, Queue, SearchLimits, server_now};
use crate::search::{TimeRange, parse_moment, parse_search};
use crate::text::{clean, count, counted};

const USUAL_LIMIT: u32 = 100;
/// As many as an action reads from standard input.
const MOST: u32 = 100_000;

#[derive(Debug, Args)]
#[command(next_help_heading = "Options of lists")]
pub(super) struct ListArgs {
    /// List the jobs that --find and the options below choose: first the open ones, then the finished ones from the newest. Each of them implies this.
    #[arg(long, conflicts_with = "types")]
    pub(super) list: bool,
    /// Find jobs, as / does in the dashboard: 4711, order=4711, or "failed mail yesterday". Up to 200 characters.
    #[arg(long, value_name = "TEXT", value_parser = check_search, help_heading = None, display_order = 0)]
    find: Option<String>,
    /// Only jobs that ended since then. With a --state of jobs that haven't ended: those added since then.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment, conflicts_with_all = ["added_since", "ended_since"])]
    since: Option<Moment>,
    #[command(flatten)]
    choice: Choice,
    /// Only running jobs whose lease has expired.
    #[arg(long)]
    expired: bool,
    /// Print at most this many jobs of each queue [default: 100, or 100,000 with --ids].
    #[arg(long, value_name = "JOBS", value_parser = clap::value_parser!(u32).range(1..=i64::from(MOST)))]
    limit: Option<u32>,
    /// Print only the ids, one on each line, for an action that reads them with "-".
    #[arg(long, conflicts_with_all = ["json", "payload"])]
    ids: bool,
    /// Print what the waiting ones have in common: values of payload fields and of columns, from about 1,000 jobs.
    #[arg(long, conflicts_with_all = ["ids", "payload", "limit", "expired"])]
    common: bool,
}

impl ListArgs {
    pub(super) fn has_options(&self) -> bool {
        self.list
            || self.find.is_some()
            || self.since.is_some()
            || self.expired
            || self.ids
            || self.common
            || self.limit.is_some()
            || self.choice.jobs() != JobMatch::default()
    }
}

fn check_search(text: &str) -> Result<String, String> {
    parse_search(text, Utc::now()).map(|_| text.to_owned()).map_err(|why| why.to_string())
}

pub(super) async fn run(
    connect: &Connect,
    database: Option<String>,
    args: &ListArgs,
    payload: bool,
    json: bool,
) -> Outcome {
    let has_word = database.is_some();
    let explain = |mut failure: Failure| {
        if has_word {
            failure.line += "; a word beside a list's options is its database, so give a type with --type, and quote a search";
        }
        failure
    };
    let mut setup = Options::load(connect, database).map_err(explain)?.watch_setup()?;
    setup.sampling.be_patient();
    let session = first_contact::connect(&setup.conninfo, setup.sampling.probe_timeout)
        .await
        .map_err(|e| explain(e.into()))?;
    let queues = match open_queues(&setup.conninfo, &session, &setup.profiles).await {
        Ok(queues) => queues,
        Err(failure) => {
            Box::pin(first_contact::add_guesses(connect, &mut setup, failure)).await?;
            open_queues(&setup.conninfo, &session, &setup.profiles).await?
        }
    };
    args.choice.warn_of_empty_ranges(&session).await?;
    let (mut all, mut unread, mut unfit) = (Vec::new(), Vec::new(), Vec::new());
    let now = server_now(&session).await?;
    let query = args.find.as_deref().map(|text| parse_search(text, now)).transpose();
    let query = query.map_err(|why| Failure::usage(format!("job: --find: {why}")))?;
    let full_types = match &args.choice.job_type {
        Some(wanted) => Box::pin(types_shortened_to(&session, &queues, wanted)).await,
        None => Vec::new(),
    };
    // What a program reads mustn't depend on which other types have jobs just now.
    let meant_type = match full_types.as_slice() {
        [only] if !args.ids && !json => Some(only),
        _ => None,
    };
    if let Some((short, full)) = args.choice.job_type.as_ref().zip(meant_type) {
        print_warnings(&[format!(
            "no job has the type {}, so this lists {}",
            clean(short),
            clean(&full.job_type)
        )]);
    }
    let chosen = |queue: &Queue| {
        let mut only = chosen_by_options(queue, args);
        if let Some(of) = meant_type {
            only = only.of_type(of);
        }
        find::narrowed(only, &query.clone().unwrap_or_default(), now)
    };
    if args.common {
        return Box::pin(super::common::run(&session, &queues, chosen, json)).await;
    }
    for queue in &queues {
        match Box::pin(search(&session, queue, args, &chosen(queue), now)).await {
            Ok(mut listed) => {
                if payload {
                    listed.payloads = Box::pin(read_payloads(&session, queue, &listed.jobs)).await?;
                }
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
    if all.iter().all(|listed| listed.jobs.is_empty()) && unread.is_empty() {
        for queue in &queues {
            if queue.may_hide_rows(&session).await? {
                unread.push(format!(
                    "{}: no job was found, but row security may hide some from this role",
                    queue.name()
                ));
            }
        }
    }
    let mut advice = Vec::new();
    if all.iter().all(|listed| listed.jobs.is_empty()) && unread.is_empty() {
        if !full_types.is_empty() && meant_type.is_none() {
            advice.push(ask_for_full_name(&full_types));
        } else if query.is_some() {
            for listed in &all {
                advice
                    .extend(listed.unknown_fields.iter().map(|doubt| format!("{}: {doubt}", listed.queue)));
                if let Some(hint) = listed.hint.as_ref().filter(|hint| !advice.contains(*hint)) {
                    advice.push(hint.clone());
                }
            }
        } else {
            for queue in &queues {
                advice.extend(
                    Box::pin(find::suggest(&session, queue, &chosen(queue), args.expired, now)).await,
                );
            }
        }
    }
    if unfit.len() == queues.len() {
        return Err(Failure::failed([unfit, advice].concat().join("; ")));
    }
    let has_jobs = |queue: &&Queue| all.iter().any(|it| it.queue == queue.name() && !it.jobs.is_empty());
    let with_jobs: Vec<Queue> = queues.iter().filter(has_jobs).cloned().collect();
    if args.ids && with_jobs.len() > 1 {
        return Err(Failure::usage(format!(
            "job: the queues {} have such jobs; {CHOOSE}",
            queue_names(&with_jobs)
        )));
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
    if query.is_some() && (args.ids || json) {
        print_warnings(&job_list::readings(&all));
    }
    print_warnings(&advice);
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

fn chosen_by_options(queue: &Queue, args: &ListArgs) -> JobMatch {
    let mut only = args.choice.jobs();
    if args.expired {
        only.state = only.state.or(Some(JobState::Running));
    }
    if only.state.is_none_or(JobState::is_finished) && queue.lack_of(Fact::Ended).is_none() {
        only.ended_since = only.ended_since.or(args.since);
    } else {
        only.added_since = only.added_since.or(args.since);
    }
    only
}

async fn read_payloads(
    session: &Session,
    queue: &Queue,
    jobs: &[JobRow],
) -> Result<Vec<Option<String>>, crate::postgres::Error> {
    let ids = Vec::from_iter(jobs.iter().map(|job| job.id.clone()));
    let mut found = queue.payloads(session, &ids).await?;
    Ok((0..ids.len()).map(|at| found.remove(&at).flatten()).collect())
}

async fn search(
    session: &Session,
    queue: &Queue,
    args: &ListArgs,
    only: &JobMatch,
    now: DateTime<Utc>,
) -> Result<Listed, crate::postgres::Error> {
    let limit = args.limit.unwrap_or(if args.ids { MOST } else { USUAL_LIMIT }) as usize;
    let has_sums = only.goes_by_time_ended() && !args.ids;
    let limits = SearchLimits {
        has_sums,
        only_expired: args.expired,
        gives_hints: args.find.is_some(),
        ..SearchLimits::whole_table(limit)
    };
    let mut search = queue.search(session, only, limits).await?;
    search.finish(session).await;
    let (found, progress) = (search.jobs(), search.progress());
    let mut jobs: Vec<&JobRow> = found.iter().collect();
    JobRow::sort_by_recency(&mut jobs);
    let mut read_as = progress.read_as;
    if args.find.is_some() || args.since.is_some() {
        read_as.extend(TimeRange::both_of(only, now).iter().filter_map(TimeRange::describe));
    }
    Ok(Listed {
        read_as,
        unknown_fields: progress.unknown_fields,
        hint: progress.hint,
        goes_by_time: only.goes_by_time_added() || only.goes_by_time_ended(),
        payloads: Vec::new(),
        queue: queue.name().to_owned(),
        is_cut: progress.is_cut || jobs.len() > limit,
        jobs: jobs.into_iter().take(limit).cloned().collect(),
        unread: progress.unread,
        unrecorded: progress.unrecorded,
        lacks_done_jobs: progress.lacks_done_jobs,
        sums: progress.sums,
    })
}

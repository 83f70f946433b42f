//! `pgwake job failures`: why jobs failed, grouped by cause.

use std::cmp::Reverse;

use chrono::{DateTime, Utc};
use clap::Args;
use serde_json::json;

use crate::cli::options::hints::same_queue;
use crate::cli::watch::{Look, Waits};
use crate::cli::{
    Connect, Failure, Options, Outcome, connect_lister, first_contact, print, print_warnings,
};
use crate::diagnosis::views::cause_start::{may_have_earlier_start, start_of_cause};
use crate::diagnosis::views::why_job_waits::describe_cause;
use crate::diagnosis::{Level, Problem, Watch};
use crate::model::{
    ByType, Cause, Causes, JobAction, JobMatch, JobState, Moment, Quality, Reading, Sample, Trouble,
};
use crate::postgres::Session;
use crate::queue::{Fact, Queue, SearchLimits};
use crate::search::{TimeRange, parse_moment};
use crate::text::{clean, count, counted, shell_command};

#[derive(Debug, Args)]
pub struct FailuresArgs {
    /// Connection string or database name.
    pub conninfo: Option<String>,
    /// Print JSON: an array with an entry for each queue.
    #[arg(long)]
    pub json: bool,
    /// Only jobs that failed since then: 15m (ago), 03:14 (this machine's time), yesterday, or a date.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub ended_since: Option<Moment>,
    /// Only jobs that failed before then.
    #[arg(long, value_name = "WHEN", value_parser = parse_moment)]
    pub ended_before: Option<Moment>,
}

/// Of each state, with a range of times.
const MOST_READ: usize = 10_000;

/// What one queue's sample says about its failed jobs.
struct Failures {
    queue: Queue,
    taken_at: DateTime<Utc>,
    failed: Reading<ByType>,
    cancelled: Reading<ByType>,
    causes: Reading<Causes>,
    may_hide_rows: bool,
}

impl Failures {
    fn of(queue: &Queue, sample: Sample) -> Self {
        Self {
            queue: queue.clone(),
            taken_at: sample.taken_at,
            failed: sample.groups.failed().clone(),
            cancelled: sample.groups.jobs_in(JobState::Cancelled).clone(),
            may_hide_rows: sample.evidence.row_security.current() == Some(&true),
            causes: sample.groups.causes,
        }
    }

    /// Why the table may not show that jobs have failed.
    fn lack(&self) -> Option<String> {
        self.queue.lack_of(Fact::Failures).map(clean)
    }
}

pub(in crate::cli) async fn run(connect: &Connect, args: FailuresArgs) -> Outcome {
    let options = Options::load(connect, args.conninfo)?;
    let mut setup = options.watch_setup()?;
    setup.sampling.be_patient();
    setup.is_for_list = true;
    let settings = setup.conninfo.settings().to_vec();
    let mut sampler = Box::pin(connect_lister(connect, setup.clone())).await?;
    sampler.read_only_counts();
    let mut failures = Vec::new();
    for sample in Box::pin(sampler.sample()).await? {
        failures.extend(
            sampler.queues().iter().find(|it| it.name() == sample.queue).map(|it| Failures::of(it, sample)),
        );
    }
    print_warnings(&sampler.left_out());
    let mut only = JobMatch {
        ended_since: args.ended_since,
        ended_before: args.ended_before,
        has_failed: true,
        ..JobMatch::default()
    };
    if only.goes_by_time_ended()
        && let Some(now) = failures.first().map(|read| read.taken_at)
    {
        only.fix_times(now);
        let [_, range] = TimeRange::both_of(&only, now);
        print_warnings(range.warning().as_slice());
        let session = first_contact::connect(&setup.conninfo, setup.sampling.probe_timeout).await?;
        for read in &mut failures {
            Box::pin(narrow(&session, &only, read)).await;
        }
        if !args.json {
            print(&format!(
                "only jobs that {}; the times below are in UTC\n",
                range.describe().unwrap_or_default()
            ))?;
        }
    }
    for read in &mut failures {
        let is_empty = read.causes.value().is_some_and(|found| found.causes.is_empty());
        if is_empty && read.may_hide_rows {
            read.causes = Reading::unknown(Trouble::hidden_rows());
        }
    }
    if args.json {
        let all: Vec<_> = failures
            .iter()
            .map(|b| {
                let (read, why) = (b.causes.value(), b.causes.trouble().map(ToString::to_string));
                let (seen, more) = read.map_or((None, None), |c| (Some(c.seen), Some(c.more)));
                let total = read.and_then(|c| if c.more { c.total.current().copied() } else { Some(c.seen) });
                let causes = read.map(as_json);
                json!({ "queue": b.queue.name(), "read": seen, "is_sample": more, "failed": total, "causes": causes, "reason": why,
                        "is_cut": read.map(|c| c.is_cut), "cancelled": b.cancelled.current().map(|jobs| jobs.seen),
                        "failures_unrecorded": b.lack() })
            })
            .collect();
        print(&format!("{:#}\n", json!(all)))?;
        return ensure_read(&failures);
    }
    // The look may need its connection.
    drop(sampler);
    let watch =
        if only.goes_by_time_ended() { None } else { Box::pin(look_for_starts(&options, &failures)).await };
    for read in &failures {
        let options = same_queue(connect, &settings, read.queue.name());
        let problems = watch.as_ref().and_then(|watch| {
            Some(watch.problem_rows(watch.newest().find(|sample| sample.queue == read.queue.name())?))
        });
        print(&as_text(read, &problems.unwrap_or_default(), read.lack().as_deref(), &options))?;
        let has_failed = read.causes.value().is_some_and(|all| all.causes.iter().any(|c| c.jobs > 0));
        if has_failed {
            let mut options = options;
            for (name, end) in [("--ended-since", only.ended_since), ("--ended-before", only.ended_before)]
            {
                if let Some(end) = end {
                    options += &format!(" {name} {}", end.at(read.taken_at).format("%FT%T%.fZ"));
                }
            }
            print(&format!("{}\n", how_to_retry(&read.queue, &options)))?;
        }
    }
    ensure_read(&failures)
}

/// The verdict knows when an incident began. Without it, each start is only a bound.
async fn look_for_starts(options: &Options, failures: &[Failures]) -> Option<Watch> {
    let may_have_incident = |read: &Failures| {
        let mut causes = read.causes.value().into_iter().flat_map(|all| &all.causes);
        causes.any(|cause| may_have_earlier_start(cause, read.taken_at))
    };
    if !failures.iter().any(may_have_incident) {
        return None;
    }
    let look = Box::pin(Look::in_full(options, Waits::Never)).await.ok()?;
    Box::pin(look.read_pasts(Level::Warn)).await;
    Some(look.state.watch().clone())
}

/// Replaces the causes by those of the jobs that match.
async fn narrow(session: &Session, only: &JobMatch, read: &mut Failures) {
    read.failed = Reading::default();
    read.cancelled = Reading::default();
    let only = JobMatch { find: Some("failed retrying".to_owned()), ..only.clone() };
    let mut search = match read.queue.search(session, &only, SearchLimits::whole_table(MOST_READ)).await {
        Ok(search) => search,
        Err(e) => {
            read.causes = Reading::unknown(e.trouble());
            return;
        }
    };
    search.finish(session).await;
    let progress = search.progress();
    print_warnings(
        &progress
            .unrecorded
            .iter()
            .map(|lack| format!("{}: {lack}", read.queue.name()))
            .collect::<Vec<_>>(),
    );
    let causes = search.causes();
    let seen = causes.iter().map(|cause| cause.jobs).sum();
    let causes = Causes { causes, seen, more: progress.is_cut, total: Reading::default(), is_cut: false };
    read.causes = match progress.unread {
        Some(why) => Reading::unknown(why),
        None => Reading::exact(causes, read.taken_at),
    };
}

/// Otherwise, a script would take a read that failed for "no job has failed".
fn ensure_read(failures: &[Failures]) -> Outcome {
    let mut unread = Vec::new();
    for read in failures {
        match read.causes.trouble() {
            None | Some(Trouble::NotApplicable(_)) => {}
            Some(Trouble::TimedOut) => {
                unread.push(format!(
                    "{}: timed out; try again, or raise probe_timeout in [sampling]",
                    read.queue.name()
                ));
            }
            Some(why) => unread.push(format!("{}: {why}", read.queue.name())),
        }
    }
    if unread.is_empty() {
        return Ok(());
    }
    Err(Failure::failed(format!("can't read the failed jobs of {}", unread.join("; "))))
}

/// The command for a retry, or why pgwake would refuse it.
fn how_to_retry(queue: &Queue, options: &str) -> String {
    if let Some(why) = queue.why_read_only() {
        return format!("cannot retry: {why}");
    }
    match queue.action_refusal(JobAction::Retry) {
        Some(refusal) => clean(&refusal),
        None => format!("to retry one cause carefully: pgwake job retry --careful --cause TEXT{options}"),
    }
}

/// The largest come first, whether they were given up or not.
fn as_json(all: &Causes) -> Vec<serde_json::Value> {
    let mut causes: Vec<&Cause> = all.causes.iter().collect();
    causes.sort_by_key(|cause| (Reverse((cause.jobs, cause.retrying + cause.at_limit)), &cause.cause));
    let mut entries = Vec::new();
    for cause in causes {
        let mut json = json!(Cause { is_estimate: false, times: Vec::new(), ..cause.clone() });
        json["quality"] = json!(all.quality_of(cause));
        json["example"] = json!(cause.example);
        entries.push(json);
    }
    entries
}

/// `options` are appended to the suggested command, so that it targets this queue.
fn as_text(read: &Failures, problems: &[Problem], lack: Option<&str>, options: &str) -> String {
    let queue = read.queue.name();
    let Some(found) = read.causes.value() else {
        let why = read.causes.trouble().map(ToString::to_string).unwrap_or_default();
        return format!("{queue}: can't read the failed jobs: {why}\n");
    };
    let cancelled =
        read.cancelled.current().filter(|jobs| jobs.seen > 0).map_or_else(String::new, |jobs| {
            let at_least = if jobs.more { "at least " } else { "" };
            format!(", not counting {at_least}{}", counted(jobs.seen, "cancelled job"))
        });
    if found.causes.is_empty() {
        return match lack {
            Some(lack) => format!("{queue}: can't tell whether jobs have failed{cancelled}: {lack}\n"),
            None => format!("{queue}: no job has failed{cancelled}\n"),
        };
    }
    let of = if found.more
        && let Some(jobs) = found.total.current()
    {
        format!("{}, their causes by a sample", found.total.quality().counted(*jobs, "failed job"))
    } else if found.more {
        format!("the newest {} failed jobs only", count(found.seen))
    } else {
        counted(found.seen, "failed job")
    };
    let given_up: u64 =
        read.failed.current().map_or(0, |failed| failed.types.iter().map(|of| of.given_up).sum());
    let are_types_cut = read.failed.current().is_some_and(|failed| failed.is_cut);
    let retrying: u64 = found.causes.iter().map(|cause| cause.retrying).sum();
    let at_limit: u64 = found.causes.iter().map(|cause| cause.at_limit).sum();
    let of = match (found.seen, retrying) {
        (0, _) if at_limit > 0 && !found.more => {
            format!("{} with no attempt left", Quality::of_list(found.is_cut).counted(at_limit, "job"))
        }
        (0, 0) if found.left_behind() > 0 => {
            format!("{} stranded with an error", counted(found.left_behind(), "row"))
        }
        (0, 1..) if !found.more => {
            format!("{} to be retried", Quality::of_list(found.is_cut).counted(retrying, "job"))
        }
        _ if given_up > 0 && !found.more => {
            format!("{of}, {} of them given up", Quality::of_list(are_types_cut).count(given_up))
        }
        _ => of,
    };
    let mut text = format!("{queue}: {of}{cancelled}\n");
    if found.is_cut {
        text += &format!("the list is cut: only the {} largest groups are shown\n", found.causes.len());
    }
    for cause in &found.causes {
        let clock = |at: DateTime<Utc>| at.format("%m-%d %H:%MZ").to_string();
        let about = describe_cause(cause, start_of_cause(cause, problems), read.taken_at, clock);
        let name = if cause.cause.is_empty() { "(no error was recorded)" } else { &cause.cause };
        text +=
            &format!("  {name}: {}, {about}\n", found.quality_of(cause).counted(cause.all_jobs(), "job"));
    }
    if let Some(lack) = lack {
        text += &format!("{lack}\n");
    }
    if let Some(id) =
        found.causes.iter().find_map(|cause| cause.example.as_ref().and(cause.example_id.as_ref()))
    {
        text +=
            &format!("to see the first error in full: {}\n", shell_command("pgwake job", &[id], options));
    }
    text
}

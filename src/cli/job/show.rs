//! `pgwake job ID`: reads a job's row, and watches its queue only if the row doesn't explain its state.

use chrono::{DateTime, Utc};
use futures_util::future::join_all;
use serde_json::json;
use tokio::join;

use crate::cli::options::hints;
use crate::cli::watch::{Look, Waits};
use crate::cli::{Connect, Failure, Options, connect_reader, print, print_warnings};
use crate::diagnosis::Watch;
use crate::diagnosis::views::why_job_waits::{Why, explain, explain_finished, explain_unread, history};
use crate::model::{Holder, JobAction, JobDetail, JobFacts, JobState, Trouble, TypeCount};
use crate::operations::type_names::read_types;
use crate::postgres::Error;
use crate::queue::{BATCH, Queue};
use crate::sampler::{Setup, SlowSampler};
use crate::text::{bytes_count, clean, job_name};

pub(super) enum Shown {
    Job,
    Nothing {
        why: String,
        /// Those that the queues have. `None` if the job may exist.
        types: Option<Vec<TypeCount>>,
    },
}

/// What to type next.
#[derive(Default)]
struct Fix {
    command: Option<String>,
    /// The risk of a command with `--live`.
    warning: Option<String>,
}

/// What the queues have under an id or a type.
#[derive(Default)]
struct Lookup {
    found: Vec<Found>,
    /// By queue.
    unread: Vec<(String, Trouble)>,
    /// Why some queues can't be searched for a type. Each reason begins with "; ".
    lacks: String,
}

struct Found {
    detail: JobDetail,
    job: Box<JobFacts>,
    /// `None` unless its row says all.
    why: Option<Why>,
}

impl Lookup {
    async fn read(reader: &mut SlowSampler, queues: &[Queue], wanted: &str, with_payload: bool) -> Self {
        let mut lookup = Self::default();
        for queue in queues {
            let name = queue.name().to_owned();
            match Box::pin(reader.find_job(&name, wanted, with_payload)).await {
                Ok(Some(detail)) => match detail.found.value().cloned().flatten() {
                    Some(job) => {
                        lookup.found.push(Found { why: explain_finished(&job, &queue.ways()), detail, job })
                    }
                    None => lookup.unread.extend(detail.found.trouble().map(|why| (name, why.clone()))),
                },
                Ok(None) => {}
                Err(Error::NotApplicable(lack)) => lookup.lacks += &format!("; {name}: {lack}"),
                Err(e) => lookup.unread.push((name, e.trouble())),
            }
        }
        lookup
    }

    fn needs_verdict(&self) -> bool {
        self.found.iter().any(|found| found.why.is_none())
            || self.unread.iter().any(|(_, why)| is_wait(why))
    }

    fn describe_unread(&self, watch: Option<&Watch>) -> Vec<String> {
        let mut lines = Vec::new();
        for (queue, trouble) in &self.unread {
            let why = if is_wait(trouble)
                && let Some(watch) = watch
                && let Some(sample) = watch.newest().find(|sample| sample.queue == *queue)
            {
                explain_unread(&trouble.to_string(), &watch.assessment(sample).verdicts).text
            } else {
                format!("it can't be read: {trouble}")
            };
            lines.push(format!("{queue}: {why}"));
        }
        lines
    }
}

/// The queue's verdict can explain a wait, but no other error.
fn is_wait(trouble: &Trouble) -> bool {
    matches!(trouble, Trouble::Locked | Trouble::TimedOut)
}

pub(super) async fn show(
    connect: &Connect,
    wanted: &str,
    with_payload: bool,
    json: bool,
) -> Result<Shown, Failure> {
    let options = Options::load(connect, None)?;
    let mut setup = Setup { is_for_list: true, ..options.watch_setup()? };
    let mut reader = connect_reader(connect, &mut setup).await?;
    let queues = reader.opened().map(|(_, queues)| queues.to_vec()).unwrap_or_default();
    let left_out = reader.left_out();
    let mut lookup = Lookup::read(&mut reader, &queues, wanted, with_payload).await;
    let mut watch = None;
    if lookup.needs_verdict() {
        // The look may need its connection.
        drop(reader);
        let Look { runner, state, .. } = Box::pin(Look::in_full(&options, Waits::Never)).await?;
        reader = runner.slow;
        lookup = Lookup::read(&mut reader, runner.sampler.queues(), wanted, with_payload).await;
        watch = Some(state.watch().clone());
    } else {
        print_warnings(&left_out);
    }
    let unread = lookup.describe_unread(watch.as_ref());
    let mut texts = Vec::new();
    let mut values = Vec::new();
    for Found { detail, job, why } in lookup.found {
        let Some(why) = watch.as_ref().and_then(|watch| judge(watch, &detail.queue, &job)).or(why) else {
            continue;
        };
        let mut fix = Fix::default();
        if why.action == Some(JobAction::Release) {
            // If the zone can't be read, the release itself says so.
            let doubt = reader.lease_doubt(&detail.queue).await.unwrap_or_default();
            fix.warning = doubt.live_warning(&job, detail.taken_at);
        }
        let live = if fix.warning.is_some() { " --live" } else { "" };
        let options = hints::same_queue(connect, setup.conninfo.settings(), &detail.queue);
        fix.command = why.command(&job.row.id, &format!("{live}{options}"));
        values.push(as_json(&detail, &job, &why, &fix, with_payload));
        texts.push(as_text(&detail, &job, &why, &fix, with_payload));
    }
    if texts.is_empty() && unread.is_empty() {
        return Ok(Box::pin(describe_absence(&reader, wanted, &lookup.lacks)).await);
    }
    if texts.is_empty() {
        let why = format!("can't look for job {}: {}", clean(wanted), unread.join("; "));
        return Ok(Shown::Nothing { why, types: None });
    }
    print_warnings(&unread);
    print(&if json { format!("{:#}\n", json!(values)) } else { texts.concat() })?;
    Ok(Shown::Job)
}

fn judge(watch: &Watch, queue: &str, job: &JobFacts) -> Option<Why> {
    let sample = watch.newest().find(|sample| sample.queue == queue)?;
    Some(explain(job, watch.facts(sample), &watch.assessment(sample).verdicts))
}

async fn describe_absence(reader: &SlowSampler, wanted: &str, lacks: &str) -> Shown {
    let mut is_hidden = false;
    let mut types = Vec::new();
    if let Some((session, queues)) = reader.opened() {
        let may_be_type = wanted.parse::<u64>().is_err();
        for batch in queues.chunks(BATCH) {
            let hidden = join_all(batch.iter().map(|queue| queue.may_hide_rows(session)));
            let with_types = if may_be_type { batch } else { &[] };
            let of_queues = join_all(with_types.iter().map(|queue| read_types(session, queue)));
            let (hidden, of_queues) = join!(hidden, of_queues);
            is_hidden |= hidden.iter().any(|may_hide| matches!(may_hide, Ok(true)));
            types.extend(of_queues.into_iter().flatten());
        }
    }
    let name = clean(wanted);
    let hidden = if is_hidden { crate::operations::OR_HIDDEN } else { "" };
    let why = if lacks.is_empty() {
        format!("no job has the id or the type {name}; it may be done and deleted{hidden}")
    } else {
        format!("no job has the id {name}, and none is known to have that type{hidden}{lacks}")
    };
    Shown::Nothing { why, types: Some(types) }
}

/// Formats a job: first the reason for its state, then its history.
fn as_text(detail: &JobDetail, job: &JobFacts, why: &Why, fix: &Fix, with_payload: bool) -> String {
    let state = job.row.state.map_or(job.status.as_str(), |state| state.word());
    let (queue, name) = (&detail.queue, job_name(&job.row.id, &job.row.job_type));
    let said = why.beside_error(job);
    let mut text = format!("{queue}: {name}, {state}\n  {}\n", said.reason);
    if let Some(command) = &fix.command {
        text += &format!("  try: {command}\n");
        if let Some(warning) = &fix.warning {
            text += &format!("  {warning}\n");
        }
    }
    let clock = |at: DateTime<Utc>| at.format("%Y-%m-%d %H:%M:%SZ").to_string();
    for (name, value) in history(job, detail, clock) {
        text += &format!("  {name:<9} {value}\n");
    }
    if let Some(error) = job.unhidden_error().filter(|_| with_payload).or(said.error) {
        text += &format!("  error\n    {}\n", error.replace('\n', "\n    "));
    }
    if job.unhidden_error().is_some() && !with_payload {
        text += "  hidden    what may be a secret in the error, --payload prints it\n";
    }
    text + &match (&job.payload.text, job.payload.stored) {
        (Some(payload), _) => format!("  payload\n    {}\n", payload.replace('\n', "\n    ")),
        (None, Some(size)) => format!("  payload   {}, --payload prints it\n", bytes_count(size)),
        (None, None) => String::new(),
    }
}

fn as_json(
    detail: &JobDetail,
    job: &JobFacts,
    why: &Why,
    fix: &Fix,
    with_payload: bool,
) -> serde_json::Value {
    json!({
        "queue": detail.queue,
        "id": job.row.id,
        "type": job.row.job_type,
        "state": job.row.state.map(JobState::word),
        "cause": why.cause,
        "text": why.text,
        "fix": fix.command,
        "fix_warning": fix.warning,
        "waits_for": job.waits_for,
        "attempts": job.row.attempts,
        "max_attempts": job.row.max_attempts,
        "worker": job.ran_by().or(job.row.holder.as_ref().filter(|name| Holder::is_name(name))),
        "created": job.created,
        "due": job.run_at,
        "started": job.started,
        "waited_s": job.waited().map(|time| time.as_seconds_f64()),
        "ended": job.finished,
        "ran_s": job.ran().map(|time| time.as_seconds_f64()),
        "lease_expires": job.expires,
        "error": job.unhidden_error().filter(|_| with_payload).or(job.error.as_deref()),
        "error_headline": job.last_error(),
        "attempt_log": job.log.value().map(|log| &log.attempts),
        "attempt_log_is_cut": job.log.value().map(|log| log.more),
        "attempt_log_reason": job.log.trouble().filter(|_| !job.log.is_unread()).map(ToString::to_string),
        "payload": job.payload.text,
        "releases": detail.releases.value(),
    })
}

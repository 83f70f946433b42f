//! Pauses and resumes a job type or a whole queue.

use chrono::{DateTime, Utc};

use super::type_names::advice_for_unknown;
use super::{Operator, operator_name};
use crate::model::{JobState, Operation, Pause, Preview};
use crate::postgres::{Error, Session, Used};
use crate::queue::{Queue, QueueError};
use crate::text::{age, ago, clean, counted, did_you_mean, shell_command};

/// Cap on the count of ready jobs in the preview for resuming.
const MOST_COUNTED: i64 = 100_000;
/// Jobs that have waited for this many seconds are worth a warning when they're resumed.
const LONG_WAIT_S: f64 = 60.0;

impl Operator {
    pub(super) async fn preview_pause(
        &mut self,
        name: &str,
        job_type: &str,
        on: bool,
    ) -> Result<Preview, QueueError> {
        let (session, queue) = self.open_queue(name).await?;
        let Some(table) = queue.pauses_table() else {
            let why = match (queue.profile().schema.as_str(), queue.library_name()) {
                ("pgwake", _) => "the schema is too old for pauses; run pgwake migrate".to_owned(),
                (_, Some(library)) => format!(
                    "pgwake can't pause {library}; use the library's own pause, or stop its workers"
                ),
                (_, None) => {
                    "this table has no pause that its workers would obey; stop them instead".to_owned()
                }
            };
            return Err(Error::NotApplicable(format!("can't do that here: {why}")).into());
        };
        if let Some(why) = queue.pause_refusal(on) {
            return Err(Error::NotApplicable(why).into());
        }
        let names_queues = queue.pauses_named_queues();
        session.ensure_trusted(Used::Written(table)).await?;
        let (pauses, now) = (queue.pauses(session).await?, crate::queue::server_now(session).await?);
        let ending = pauses_named(&pauses, job_type);
        let target = match job_type {
            "" => format!("all jobs of queue {}", clean(name)),
            job_type if ending.iter().any(|pause| pause.in_every_queue) => {
                format!("jobs of type {}", clean(job_type))
            }
            queue if names_queues => format!("jobs of queue {}", clean(queue)),
            job_type => format!("jobs of type {} in queue {}", clean(job_type), clean(name)),
        };
        let effect = match on {
            true => "Workers stop claiming them within seconds. Running jobs continue, and new ones wait.",
            false => "Workers claim them again within seconds.",
        };
        let operation = Operation::Pause { queue: name.to_owned(), job_type: job_type.to_owned(), on };
        let mut preview = Preview::new(operation, target, effect);
        if Pause::is_list_cut(pauses.len()) {
            preview.warnings.push(format!(
                "The list of pauses is cut at {}, and this type may be beyond it.",
                Pause::MOST
            ));
        }
        let is_same = |pause: &&Pause| pause.job_type == clean(job_type) || !on && job_type.is_empty();
        let wrong = |why: &str| Err(Error::NotApplicable(why.to_owned()).into());
        if names_queues
            && !pauses.iter().any(|pause| is_same(&pause))
            && let Some(named) = queue_of_type(session, queue, &pauses, job_type).await
            && (on || pauses.iter().any(|pause| pause.job_type == named))
        {
            let step = command(on, &named);
            return wrong(&format!(
                "{} is a type, and only its whole queue has a pause: {step}",
                clean(job_type)
            ));
        }
        preview.refusal = match (on, pauses.iter().find(is_same)) {
            _ if names_queues && job_type.is_empty() => {
                let paused = pauses.first().filter(|_| !on);
                let example =
                    paused.map_or_else(String::new, |pause| format!(": {}", command(on, &pause.job_type)));
                return wrong(&format!("name one of its queues{example}"));
            }
            (true, Some(_)) => Some("already paused".to_owned()),
            (false, None) if pauses.iter().any(|pause| pause.job_type.is_empty()) => {
                return wrong("the whole queue is paused, not this type; resume it with --all");
            }
            (false, None) if Pause::is_list_cut(pauses.len()) => None,
            (false, None) => {
                let paused = pauses.iter().map(|pause| pause.job_type.as_str());
                Some(format!("not paused{}", did_you_mean(job_type, paused)))
            }
            (false, Some(pause)) => {
                let since = pause.lasted(now).map_or_else(|| "at an unknown time".to_owned(), ago);
                preview.facts.push(("paused".to_owned(), format!("{since}{}", pause.by_whom())));
                let waiting = Waiting::count(session, queue, &ending).await;
                let jobs = waiting.as_ref().map_or_else(|| "not counted".to_owned(), Waiting::jobs_text);
                preview.facts.push(("waiting".to_owned(), jobs));
                let old_jobs = waiting.and_then(|waiting| waiting.old_jobs(&ending, now));
                preview.warnings.extend(old_jobs.map(|text| format!("{text}.")));
                None
            }
            (true, None) => None,
        };
        // A type may be paused before its first job comes, so this is no refusal.
        if on
            && let Some(advice) =
                Box::pin(advice_for_unknown(session, std::slice::from_ref(queue), job_type)).await
        {
            let seen = if queue.may_hide_rows(session).await? { " that this role sees" } else { "" };
            let what = if names_queues { "is in the queue" } else { "has the type" };
            let none = format!("no job{seen} {what} {}", clean(job_type));
            match &mut preview.refusal {
                Some(refusal) => *refusal += &format!(", but {none}{advice}"),
                None => preview.warnings.push(format!("{none}{advice}")),
            }
            preview.left_out = Some(none);
        }
        Ok(preview)
    }

    pub(super) async fn pause(
        &mut self,
        preview: &Preview,
        name: &str,
        job_type: &str,
        on: bool,
    ) -> Result<(bool, String), QueueError> {
        let (session, queue) = self.open_queue(name).await?;
        let by = on.then(operator_name);
        let old_jobs = if on { None } else { find_old_jobs(session, queue, job_type).await };
        let changed = queue.set_paused(session, job_type, by.as_deref()).await?;
        let what = if job_type.is_empty() { "all jobs".to_owned() } else { clean(job_type) };
        let text = match (changed, on) {
            (true, true) => match &preview.left_out {
                Some(none) => format!("the pause is set, but {none}"),
                None => format!("{what} paused"),
            },
            (true, false) => match old_jobs {
                Some(old_jobs) => format!("{what} resumed; {old_jobs}"),
                None => format!("{what} resumed"),
            },
            (false, _) => {
                "nothing was changed: the queue doesn't exist, or its pause has changed meanwhile"
                    .to_owned()
            }
        };
        Ok((changed, text))
    }
}

fn command(on: bool, name: &str) -> String {
    shell_command(if on { "pgwake job pause" } else { "pgwake job resume" }, &[name], "")
}

/// The library's queue that has jobs of this type, unless `name` is itself a queue's.
async fn queue_of_type(session: &Session, queue: &Queue, pauses: &[Pause], name: &str) -> Option<String> {
    let name = clean(name);
    if let Some(pause) = pauses.iter().find(|pause| pause.is_queue && pause.covers(&name)) {
        return Some(pause.job_type.clone());
    }
    let mut found = None;
    for state in [JobState::Ready, JobState::Scheduled] {
        for of in queue.by_type(session, state, MOST_COUNTED).await.ok()?.types {
            let Some(named) = of.named_queue else { continue };
            if named == name {
                return None;
            }
            if of.job_type == name || of.job_type == format!("{named}/{name}") {
                found.get_or_insert(named);
            }
        }
    }
    found
}

/// The pauses that a resume of `name` ends. An empty name ends all.
fn pauses_named<'a>(pauses: &'a [Pause], name: &str) -> Vec<&'a Pause> {
    pauses.iter().filter(|pause| name.is_empty() || pause.job_type == clean(name)).collect()
}

/// Says how many old jobs a resume of `name` lets go first.
async fn find_old_jobs(session: &Session, queue: &Queue, name: &str) -> Option<String> {
    let pauses = queue.pauses(session).await.ok()?;
    let (ending, now) = (pauses_named(&pauses, name), crate::queue::server_now(session).await.ok()?);
    Waiting::count(session, queue, &ending).await?.old_jobs(&ending, now)
}

/// The ready jobs that some pauses hold back.
struct Waiting {
    jobs: u64,
    more: bool,
    oldest_s: f64,
}

impl Waiting {
    /// `None` if the jobs can't be counted, which mustn't keep anybody from resuming them.
    async fn count(session: &Session, queue: &Queue, pauses: &[&Pause]) -> Option<Self> {
        let mut ready = queue.by_type(session, JobState::Ready, MOST_COUNTED).await.ok()?;
        let is_cut = ready.types.iter().map(|t| t.jobs).sum::<u64>() < ready.seen;
        ready.types.retain(|t| pauses.iter().any(|pause| pause.covers(&t.job_type)));
        Some(Self {
            jobs: ready.types.iter().map(|t| t.jobs).sum(),
            more: ready.more || is_cut,
            oldest_s: ready.types.iter().filter_map(|t| t.edge).fold(0.0, f64::max),
        })
    }

    /// `935 jobs`, or `≥935 jobs`.
    fn jobs_text(&self) -> String {
        format!("{}{}", if self.more { "≥" } else { "" }, counted(self.jobs, "job"))
    }

    /// `None` if no job is old. A short pause of the whole queue changes nothing about the order, either.
    fn old_jobs(&self, pauses: &[&Pause], now: DateTime<Utc>) -> Option<String> {
        let is_short = |pause: &&Pause| pause.lasted(now).is_some_and(|lasted| lasted < LONG_WAIT_S);
        let keeps_order =
            pauses.iter().all(is_short) && pauses.iter().any(|pause| pause.job_type.is_empty());
        (self.oldest_s >= LONG_WAIT_S && !keeps_order).then(|| {
            format!("{}, up to {} old, will go before newer ones", self.jobs_text(), age(self.oldest_s))
        })
    }
}

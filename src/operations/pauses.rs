//! Pauses and resumes a job type or a whole queue.

use super::{Operator, operator_name};
use crate::model::{JobState, Operation, Pause, Preview, TypeCount};
use crate::postgres::{Error, Session, Used};
use crate::queue::{Queue, QueueError};
use crate::text::{ago, clean, counted};

/// Cap on the count of ready jobs in the preview for resuming.
const MOST_COUNTED: i64 = 10_000;

impl Operator {
    pub(super) async fn preview_pause(
        &mut self,
        name: &str,
        job_type: &str,
        on: bool,
    ) -> Result<Preview, QueueError> {
        let (session, queue) = self.open_queue(name).await?;
        let Some(table) = queue.pauses_table() else {
            let why = "can't do that here: only queues in the schema pgwake can be paused, after pgwake migrate, and those of some libraries";
            return Err(Error::NotApplicable(why.to_owned()).into());
        };
        let names_queues = queue.pauses_named_queues();
        session.ensure_trusted(Used::Written(table)).await?;
        let waiting = if on { String::new() } else { count_waiting(session, queue, job_type).await? };
        let (pauses, now) = (queue.pauses(session).await?, crate::queue::server_now(session).await?);
        let target = match job_type {
            "" => format!("all jobs of queue {}", clean(name)),
            queue if names_queues => format!("jobs of queue {}", clean(queue)),
            job_type => format!("jobs of type {} in queue {}", clean(job_type), clean(name)),
        };
        let effect = match on {
            true => "Workers stop claiming them within seconds. Running jobs continue, and new ones wait.",
            false => "Workers claim them again within seconds.",
        };
        let operation = Operation::Pause { queue: name.to_owned(), job_type: job_type.to_owned(), on };
        let mut preview = Preview::new(operation, target, effect);
        let is_same = |pause: &&Pause| pause.job_type == clean(job_type) || !on && job_type.is_empty();
        let wrong = |why: &str| Err(Error::NotApplicable(why.to_owned()).into());
        preview.refusal = match (on, pauses.iter().find(is_same)) {
            _ if names_queues && job_type.is_empty() => return wrong("name one of its queues"),
            (true, Some(_)) => Some("already paused".to_owned()),
            (false, None) if pauses.iter().any(|pause| pause.job_type.is_empty()) => {
                return wrong("the whole queue is paused, not this type");
            }
            (false, None) => Some("not paused".to_owned()),
            (false, Some(pause)) => {
                let since = ago((now - pause.since).as_seconds_f64());
                preview.facts.push(("paused".to_owned(), format!("{since}{}", pause.by_whom())));
                preview.facts.push((
                    "waiting".to_owned(),
                    format!("{waiting}. The oldest run first, so other types may wait meanwhile."),
                ));
                None
            }
            (true, None) => None,
        };
        Ok(preview)
    }

    pub(super) async fn pause(
        &mut self,
        name: &str,
        job_type: &str,
        on: bool,
    ) -> Result<(bool, String), QueueError> {
        let (session, queue) = self.open_queue(name).await?;
        let by = on.then(operator_name);
        let changed = queue.set_paused(session, job_type, by.as_deref()).await?;
        let what = if job_type.is_empty() { "all jobs".to_owned() } else { clean(job_type) };
        let text = match (changed, on) {
            (true, true) => format!("{what} paused"),
            (true, false) => format!("{what} resumed"),
            (false, _) => {
                "nothing was changed: the queue doesn't exist, or its pause has changed meanwhile"
                    .to_owned()
            }
        };
        Ok((changed, text))
    }
}

/// Counts ready jobs, as in `935 jobs`. `paused` is a job type, a library's named queue, or empty for all jobs.
async fn count_waiting(session: &Session, queue: &Queue, paused: &str) -> Result<String, Error> {
    let looked = queue.by_type(session, JobState::Ready, MOST_COUNTED).await?;
    let is_paused = |t: &&TypeCount| {
        paused.is_empty() || t.job_type == clean(paused) || t.named_queue == Some(clean(paused))
    };
    let jobs = looked.types.iter().filter(is_paused).map(|t| t.jobs).sum();
    Ok(format!("{}{}", if looked.more { "≥" } else { "" }, counted(jobs, "job")))
}

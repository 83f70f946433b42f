//! An action on a list of ids. The jobs are read and changed in batches, and each gets its own result.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use super::batches::{NAMED, Tally};
use super::examples::add_types;
use super::one_job::{DECLINED, REPEAT_GIVE_UP, Scene, add_live, case_of, changed_text, describe};
use super::unknowns::hold_back;
use crate::model::{
    ActionEvent, JobAction, JobFacts, JobMatch, JobResult, JobState, ListedJob, Message, MessageSink,
    Preview, ShownJob,
};
use crate::postgres::Error;
use crate::queue::profile::ActionCase;
use crate::queue::{Fate, Queue};
use crate::search::TimeRange;
use crate::text::{clean, counted};

const STOPPED: &str = "given up or cancelled, so a retry needs --cancelled";
const MISSED: &str = "it has changed meanwhile, or another session has locked it";

pub(super) async fn preview(scene: Scene<'_>, preview: &mut Preview, only: &JobMatch) -> Result<(), Error> {
    let Scene { session, queue, action, .. } = scene;
    let ids = only.ids.as_deref().unwrap_or_default();
    let mut named = queue.named_jobs(session, ids).await?;
    let spares_stopped = action == JobAction::Retry && !only.cancelled;
    // This comes after the versions, so that a job which is given up in between doesn't change, either.
    let given_up = if spares_stopped { queue.given_up_ids(session, ids).await? } else { HashSet::new() };
    let mut spared = 0;
    let mut seen = HashSet::new();
    let mut types = HashMap::new();
    for (at, id) in ids.iter().enumerate() {
        let Some(job) = named.found.remove(&at) else {
            let row = Err(scene.why_absent(&named, at));
            preview.listed.push(ListedJob {
                id: id.clone(),
                target: format!("job {}", clean(id)),
                worker: None,
                row,
            });
            continue;
        };
        if !was_added_in_time(scene, only, &job.facts) || !seen.insert(job.shown.version.clone()) {
            continue;
        }
        let is_stopped = job.facts.row.state == Some(JobState::Cancelled) || given_up.contains(&at);
        let row = match refusal(scene, only, &job.facts) {
            Some(why) if at < NAMED => Err(scene.with_job_in_the_way(why, id, &job.facts).await),
            Some(why) => Err(why),
            None if spares_stopped && is_stopped => {
                spared += 1;
                Err(format!("left alone: {STOPPED}"))
            }
            None => {
                preview.takes_live_jobs |= scene.live_warning(&job.facts).is_some();
                preview.jobs.push(job.shown.clone());
                if scene.is_unheard(&job.facts) {
                    preview.unheard.push(id.clone());
                }
                types.insert(job.shown.version.clone(), job.facts.row.job_type.clone());
                Ok(job.shown)
            }
        };
        let (target, worker) = (describe(&job.facts), scene.worker(&job.facts));
        preview.listed.push(ListedJob { id: id.clone(), target, worker, row });
    }
    if spared > 0 {
        preview.left_out = Some(format!("{} left alone: {STOPPED}", counted(spared, "job")));
    }
    // One statement changes the jobs of one case. Blocked jobs go first, as they do with a filter.
    preview.jobs.sort_by_key(|job| Reverse(ActionCase::of(action, job.state) as usize));
    if queue.has_rules(action) {
        leave_out_skipped(scene, preview).await?;
    }
    let jobs = preview.jobs.clone();
    let held = Box::pin(hold_back(scene, preview, &jobs)).await?;
    leave_out(preview, &held);
    let types = Vec::from_iter(preview.jobs.iter().filter_map(|job| types.get(&job.version)));
    add_types(preview, types.into_iter().map(String::as_str));
    preview.target = counted(preview.jobs.len() as u64, "job");
    preview.effect = super::matching_words::with_subject("Each job", &preview.effect);
    for range in TimeRange::both_of(only, scene.now).iter().filter_map(TimeRange::describe) {
        preview.effect += &format!(" This takes only the jobs {range}.");
    }
    if preview.takes_live_jobs && action == JobAction::GiveUp {
        preview.warnings.push(match queue.case(ActionCase::GiveUpRunning).stop {
            Some(_) => "A job that stops may leave its work half done.".to_owned(),
            None => {
                "This doesn't stop the jobs that run. It only keeps them from starting again.".to_owned()
            }
        });
    }
    if preview.jobs.is_empty() {
        preview.refusal = Some(format!("nothing to {}", action.word()));
    }
    Ok(())
}

fn was_added_in_time(scene: Scene<'_>, only: &JobMatch, facts: &JobFacts) -> bool {
    only.added_since.is_none_or(|since| facts.created.is_some_and(|at| at >= since.at(scene.now)))
        && only.added_before.is_none_or(|before| facts.created.is_some_and(|at| at < before.at(scene.now)))
}

fn refusal(scene: Scene<'_>, only: &JobMatch, facts: &JobFacts) -> Option<String> {
    if only.state.is_some_and(|state| facts.row.state != Some(state)) && only.live {
        return Some("it no longer runs".to_owned());
    }
    if let Some(why) = scene.queue.case_refusal(case_of(scene.queue, scene.action, &facts.row)) {
        return Some(format!("can't do that here: {why}"));
    }
    if let Some(why) = scene.state_refusal(&facts.row) {
        return Some(why);
    }
    let warning = scene.live_warning(facts).filter(|_| !only.live)?;
    Some(format!("{warning} {}", add_live(scene.action)))
}

/// Refuses the jobs that a rule of the profile leaves alone.
async fn leave_out_skipped(scene: Scene<'_>, preview: &mut Preview) -> Result<(), Error> {
    let mut skipped = HashMap::new();
    for foreseen in scene.queue.foresee(scene.session, scene.action, &preview.jobs).await? {
        if let Fate::Skipped(skip) = foreseen.fate {
            skipped.insert(foreseen.version, skip.text);
        }
    }
    leave_out(preview, &skipped);
    Ok(())
}

/// `skipped` has the reasons by version.
fn leave_out(preview: &mut Preview, skipped: &HashMap<String, String>) {
    preview.jobs.retain(|job| !skipped.contains_key(&job.version));
    for job in &mut preview.listed {
        if let Some(why) = job.row.as_ref().ok().and_then(|row| skipped.get(&row.version)) {
            job.row = Err(format!("left alone: {why}"));
        }
    }
}

/// Collects the result of each job of a list.
pub(super) struct Results<'a> {
    queue: &'a Queue,
    action: JobAction,
    /// The ids as the person gave them, by version.
    ids: HashMap<&'a String, &'a String>,
    /// Ends the text of each job that was changed.
    remark: &'a str,
    pub all: Vec<JobResult>,
}

impl<'a> Results<'a> {
    /// Begins with the jobs that the preview has refused.
    pub(super) fn new(queue: &'a Queue, action: JobAction, preview: &'a Preview, remark: &'a str) -> Self {
        let mut results = Self { queue, action, ids: HashMap::new(), remark, all: Vec::new() };
        for job in &preview.listed {
            match &job.row {
                Ok(row) => drop(results.ids.insert(&row.version, &job.id)),
                Err(why) => {
                    results.all.push(JobResult { id: job.id.clone(), ok: false, text: why.clone() })
                }
            }
        }
        results
    }

    pub(super) fn add_batch(&mut self, jobs: &[ShownJob], tally: &Tally, sink: &dyn MessageSink) {
        for row in jobs {
            let Some(&id) = self.ids.get(&row.version) else { continue };
            // The server's refusal comes with a batch of one job.
            let refused = tally.failed.last().filter(|(id, _)| *id == row.id);
            let why = match (tally.fates.get(&row.version), refused) {
                (Some(Fate::Changed { outcome }), _) => {
                    let woke = if outcome.is_none() { tally.wake_up_text() } else { "" };
                    let text = format!(
                        "{}{woke}{}",
                        changed_text(self.queue.done_word(self.action, row.state), id, outcome.as_ref()),
                        self.remark
                    );
                    let result = JobResult { id: id.clone(), ok: true, text };
                    sink.emit(Message::Action(ActionEvent::JobChanged(result.clone())));
                    self.all.push(result);
                    continue;
                }
                (Some(Fate::Skipped(skip)), _) => &skip.text,
                (None, Some((_, why))) => why,
                (Some(Fate::Declined), _) => DECLINED,
                (None, None) if self.action == JobAction::GiveUp => &format!("{MISSED}; {REPEAT_GIVE_UP}"),
                (None, None) => MISSED,
            };
            self.all.push(JobResult {
                id: id.clone(),
                ok: false,
                text: format!("nothing was changed: {why}"),
            });
        }
    }
}

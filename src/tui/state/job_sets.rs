//! The jobs that a key is about: those of the selected row, of the top problem, or of the whole list.

use super::listing::lists::List;
use super::{App, JobsView, Screen};
use crate::diagnosis::{NextStep, Problem};
use crate::model::{JobAction, JobMatch, JobRow, JobState, Which};

/// The error is a notice for the footer.
pub(super) type Chosen = Result<Which, String>;

const FILTER_LEASES: &str = "can't tell which leases these rows have; filter the list of leases instead";

fn all(only: JobMatch) -> Chosen {
    Ok(Which::All(only))
}

impl App {
    /// Whether this would give one more attempt to a waiting job of the shown queue.
    pub(crate) fn adds_attempt(&self, action: JobAction, job: &JobRow) -> bool {
        action == JobAction::Retry
            && job.is_at_limit(self.sample().and_then(|sample| sample.ways.attempt_limit))
    }

    /// Whether the selected row has jobs that this action is likely to be meant for.
    pub(crate) fn row_has(&self, action: JobAction) -> bool {
        match self.list() {
            _ if self.screen == Screen::WakeUps => false,
            _ if self.selected_trait().is_some() => action.puts_aside(),
            List::Jobs => self
                .selected_job()
                .is_some_and(|job| action.applies_to(job.state) || self.adds_attempt(action, job)),
            List::Leases => action == JobAction::Release && self.selected_lease().is_some(),
            List::Workers => {
                let holder = self.selected_worker().and_then(|line| self.holder_named(&line.name));
                action == JobAction::Release && holder.is_some_and(|holder| holder.held > 0)
            }
            List::Causes => self.selected_cause().is_some_and(|cause| match action {
                JobAction::Retry => cause.jobs + cause.at_limit > 0,
                JobAction::GiveUp | JobAction::Postpone | JobAction::RunNow => {
                    cause.retrying + cause.at_limit > 0
                }
                JobAction::Release => false,
            }),
            List::Types => self.selected_type().is_some_and(|line| {
                let [ready, scheduled, _, failed, ..] =
                    line.jobs.map(|jobs| jobs.is_some_and(|jobs| jobs > 0));
                match action {
                    JobAction::Release => self.has_stuck_job(&line.job_type),
                    JobAction::Retry => failed || line.at_limit > 0,
                    JobAction::GiveUp | JobAction::Postpone => ready || scheduled,
                    JobAction::RunNow => scheduled,
                }
            }),
            List::Problems => self.problem_for(action).is_some(),
            List::Sessions | List::Events | List::Queues | List::Tiles | List::Recurring => false,
        }
    }
}

pub(super) fn of_cursor(app: &App, action: JobAction) -> Chosen {
    let is_none_running =
        app.sample().is_some_and(|sample| sample.counts.running.exact_value() == Some(&0));
    if action == JobAction::Release && is_none_running && app.list() != List::Jobs {
        return Err("nothing to release: no job is running".to_owned());
    }
    if let Some(view) = app.view_of_selected_trait() {
        if !action.puts_aside() {
            return Err(format!("these jobs wait, so there's nothing to {}", action.word()));
        }
        return all(of_view(&view, action));
    }
    if app.list() == List::Problems || app.goes_to_top_problem(action) {
        return of_problem(app, action);
    }
    let selection = &app.table(app.list()).selection;
    let Some(id) = selection.key().map(|key| key.id.clone()) else {
        let why = if selection.is_gone() {
            "the selected row is gone; select another"
        } else {
            "no job is selected"
        };
        return Err(why.to_owned());
    };
    let is_release = action == JobAction::Release;
    match app.list() {
        List::Workers if app.selected_worker().is_some_and(|line| line.is_only_client) => {
            Err("nothing says which jobs this client holds; select their leases".to_owned())
        }
        List::Workers => all(JobMatch { workers: Some(vec![id]), live: is_release, ..JobMatch::default() }),
        List::Causes => all(of_cause(id, action)),
        List::Types => {
            let name = app.selected_type().map(|line| line.job_type.clone()).unwrap_or_default();
            let mut only = JobMatch { job_type: Some(id), live: is_release, ..JobMatch::default() };
            // Its other running jobs may be fine.
            let are_all_listed = app
                .sample()
                .is_none_or(|sample| sample.has_all_leases() && !sample.activity.are_leases_cut);
            let has_expired = app.sample().is_some_and(|sample| sample.counts.expired.current() > Some(&0));
            if is_release && app.has_stuck_job(&name) && has_expired && !are_all_listed {
                only.live = false;
            } else if is_release && app.has_stuck_job(&name) {
                let stuck = app.leases_worst_first().filter(|lease| app.is_stuck(lease));
                only.ids = Some(stuck.map(|lease| lease.id.clone()).collect());
            }
            all(JobMatch { type_title: name, ..only })
        }
        List::Leases => one_job(action, id, Some(JobState::Running)),
        List::Jobs if app.selected_job().is_some_and(|job| app.adds_attempt(action, job)) => {
            Ok(Which::Job(id))
        }
        List::Jobs => one_job(action, id, app.selected_job().and_then(|job| job.state)),
        List::Tiles => Err(format!("select a lease holder or a type to {} its jobs", action.word())),
        _ => Err("no job is selected".to_owned()),
    }
}

/// `state` is the job's last known state.
pub(super) fn one_job(action: JobAction, id: String, state: Option<JobState>) -> Chosen {
    // Only the preview knows whether its key is free, or which job is in the way.
    if action.unblocks(state) {
        return Ok(Which::Job(id));
    }
    action.refusal(state).map_or(Ok(Which::Job(id)), Err)
}

/// A retry tries a few jobs first, and the rest only if those succeed.
fn of_cause(cause: String, action: JobAction) -> JobMatch {
    let (careful, live) = (action == JobAction::Retry, action == JobAction::Release);
    JobMatch { cause: Some(cause), careful, live, ..JobMatch::default() }
}

fn of_problem(app: &App, action: JobAction) -> Chosen {
    if action == JobAction::Release && app.frozen.is_some() {
        return Err("other workers may run these jobs by now; return to the present first".to_owned());
    }
    let row = app.problem_for(action).or(app.selected_problem());
    match row.and_then(|row| row.summary.target(action)) {
        Some(Which::Listed(_)) if app.frozen.is_some() => {
            Err("these jobs may be running anew by now; return to the present first".to_owned())
        }
        Some(which) => Ok(which),
        None => {
            let mut why = format!("the selected problem has no jobs to {}", action.word());
            if let Some(NextStep::Do(step)) = row.and_then(Problem::next_step) {
                why += &format!("; {step}");
            }
            Err(why)
        }
    }
}

/// All jobs that the list stands for. A filter narrows that to what the person sees.
pub(super) fn of_list(app: &App, action: JobAction) -> Chosen {
    if app.selected_trait().is_some() {
        return of_cursor(app, action);
    }
    let list = app.list();
    let mut only = match (list, &app.jobs) {
        (List::Jobs, Some(view)) => of_view(view, action),
        (List::Leases, _) => {
            JobMatch { workers: app.only_holder.clone().map(|name| vec![name]), ..JobMatch::default() }
        }
        _ => JobMatch::default(),
    };
    let table = app.table(list);
    if table.filter.trim().is_empty() {
        return all(only);
    }
    if table.order.is_empty() {
        return Err(format!("the filtered list has no jobs to {}", action.word()));
    }
    // The filter compares the texts on the screen, which the server doesn't have. So the rows are named.
    match list {
        List::Jobs => only.ids = Some(app.jobs().iter().map(|job| job.id.clone()).collect()),
        List::Leases => only.ids = Some(app.leases().iter().map(|lease| lease.id.clone()).collect()),
        List::Workers => only.workers = Some(app.workers().iter().map(|line| line.name.clone()).collect()),
        List::Types => return leases_of_shown_types(app),
        _ => return Err(FILTER_LEASES.to_owned()),
    }
    all(only)
}

fn of_view(view: &JobsView, action: JobAction) -> JobMatch {
    let mut only = match &view.query.cause {
        Some(cause) if action == JobAction::Retry => of_cause(cause.clone(), action),
        _ => JobMatch::of_query(&view.query),
    };
    if view.query.key.is_some() {
        (only.job_type, only.type_title) = (view.query.key.clone(), view.type_title.clone());
    }
    only
}

fn leases_of_shown_types(app: &App) -> Chosen {
    let types = app.types();
    if let [line] = types.as_slice() {
        return all(JobMatch {
            job_type: Some(line.key.clone()),
            type_title: line.job_type.clone(),
            ..JobMatch::default()
        });
    }
    let sample = app.sample().filter(|sample| sample.has_all_leases() && !sample.activity.are_leases_cut);
    let leases = sample.and_then(|sample| sample.leases.value()).ok_or(FILTER_LEASES)?;
    let shown = leases.iter().filter(|lease| types.iter().any(|line| line.job_type == lease.job_type));
    all(JobMatch::with_ids(shown.map(|lease| lease.id.clone()).collect()))
}

//! The marks of sick rows, and the order of the leases. They're worked out once for each sample, and not for each key or frame.

use std::cmp::Reverse;
use std::sync::{Arc, Weak};

use crate::diagnosis::Blamed;
use crate::diagnosis::Level;
use crate::diagnosis::leases::counts::StuckLeases;
use crate::diagnosis::views::why_job_waits::is_growing;
use crate::model::{Cause, JobRow, JobState, Lease, LeaseDetail, Sample};
use crate::tui::state::App;

#[derive(Clone, Debug, Default)]
pub(in crate::tui::state) struct Marks {
    /// It only tells whether the sample is still the same.
    sample: Weak<Sample>,
    pub(super) stuck: Arc<StuckLeases>,
    pub(super) blamed: Blamed,
    /// Indexes into the sample's leases.
    pub(super) lease_order: Vec<usize>,
}

/// Brings the marks up to date with the data on the screen.
pub(super) fn refresh(app: &mut App) {
    let before = std::mem::take(&mut app.marks);
    app.marks = updated(before, app).unwrap_or_default();
}

fn updated(marks: Marks, app: &App) -> Option<Marks> {
    let queue = app.queue()?;
    let (sample, arrived) = queue.sample.as_ref()?;
    if marks.sample.ptr_eq(&Arc::downgrade(sample)) {
        return Some(marks);
    }
    let assessment = queue.assessment(&app.setup, *arrived)?;
    let stuck = assessment.stuck_leases.clone();
    let lease_order = order_leases(sample, &stuck);
    Some(Marks { sample: Arc::downgrade(sample), stuck, blamed: assessment.blamed.clone(), lease_order })
}

/// Stuck leases come first. The others go by their start, which a renewal doesn't change.
fn order_leases(sample: &Sample, stuck: &StuckLeases) -> Vec<usize> {
    let leases = sample.shown_leases().value().map_or(&[][..], Vec::as_slice);
    let mut order: Vec<usize> = (0..leases.len()).collect();
    // A long list is read by expiry while a person scrolls, so it has to stay in that order.
    let is_short = sample.has_all_leases() && leases.len() <= LeaseDetail::FIRST_PAGES;
    order.sort_by_cached_key(|at| {
        let lease = &leases[*at];
        let level = stuck.by_job.get(&lease.id).copied();
        let by_start = is_short && level != Some(Level::Critical);
        (Reverse(level), by_start.then(|| (lease.known_start(), lease.id.len(), &lease.id)))
    });
    order
}

impl App {
    /// All leases in their default order, whatever the list's filter.
    pub(crate) fn leases_worst_first(&self) -> impl Iterator<Item = &Lease> {
        let all =
            self.sample().and_then(|sample| sample.shown_leases().value()).map_or(&[][..], Vec::as_slice);
        self.marks.lease_order.iter().filter_map(|at| all.get(*at))
    }

    pub(crate) fn lease_mark(&self, lease: &Lease) -> Option<Level> {
        self.mark_of_running(&lease.id)
    }

    fn mark_of_running(&self, id: &str) -> Option<Level> {
        let Marks { stuck, blamed, .. } = &self.marks;
        (stuck.by_job.contains_key(id) || blamed.leases.contains(id)).then(|| self.stuck_mark())
    }

    /// Whether a release of its type takes it.
    pub(in crate::tui::state) fn is_stuck(&self, lease: &Lease) -> bool {
        self.marks.stuck.by_job.contains_key(&lease.id) || self.marks.blamed.jobs.contains(&lease.id)
    }

    pub(crate) fn stuck_mark(&self) -> Level {
        self.marks.blamed.stuck.unwrap_or(Level::Ok)
    }

    pub(crate) fn job_mark(&self, job: &JobRow) -> Option<Level> {
        if job.state != Some(JobState::Running) {
            return None;
        }
        self.mark_of_running(&job.id)
    }

    /// The mark of this worker's stuck leases.
    pub(crate) fn holder_mark(&self, name: &str) -> Option<Level> {
        let Marks { stuck, blamed, .. } = &self.marks;
        (stuck.by_holder.contains_key(name) || blamed.holders.contains(name)).then(|| self.stuck_mark())
    }

    pub(crate) fn worker_mark(&self, name: &str) -> Option<Level> {
        let mut hung = self
            .queue()
            .into_iter()
            .flat_map(|queue| &queue.roster().clients)
            .filter(|client| client.is_hung());
        let is_hung = hung.any(|client| client.name() == name || client.holder.as_deref() == Some(name));
        self.holder_mark(name)
            .max(self.marks.blamed.workers.get(name).copied())
            .max(is_hung.then_some(Level::Ok))
    }

    pub(crate) fn type_mark(&self, name: &str) -> Option<Level> {
        let blamed = &self.marks.blamed;
        blamed.types.get(name).copied().max(blamed.failing.filter(|_| blamed.failing_types.contains(name)))
    }

    pub(crate) fn is_type_late(&self, name: &str) -> bool {
        self.marks.blamed.late_types.contains(name)
    }

    pub(crate) fn has_stuck_job(&self, job_type: &str) -> bool {
        self.marks.stuck.types.contains(job_type)
    }

    pub(crate) fn cause_mark(&self, cause: &Cause) -> Option<Level> {
        let Blamed { failing, failing_types, .. } = &self.marks.blamed;
        let fits = cause.types > 1 || failing_types.is_empty() || failing_types.contains(&cause.job_type);
        let is_growing = is_growing(cause, self.sample()?.taken_at);
        if fits && !cause.given_up && is_growing { *failing } else { None }
    }
}

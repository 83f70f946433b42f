//! Names the jobs that the worker skips because they have had their attempts. Nothing in their rows says so.

use crate::queue::JobFilter;
use crate::worker::finishing::unfinished;
use crate::worker::run::Run;

impl Run {
    /// `None` if they can't be read.
    pub(crate) async fn jobs_at_limit(&self, at: usize) -> Option<Vec<String>> {
        let served = &self.served[at];
        if !served.queue.skips_jobs_at_limit() {
            return Some(Vec::new());
        }
        let types = self.handler.types();
        let which = JobFilter {
            types: (!types.is_empty()).then(|| types.to_vec()),
            except: served.left_out.clone(),
            ..JobFilter::default()
        };
        let (_, session) = self.sessions.any()?;
        served.queue.jobs_at_limit(&session, &which).await.ok()
    }

    /// Names those that were there before the worker.
    pub(crate) async fn name_earlier_jobs_at_limit(&self) {
        for at in 0..self.served.len() {
            self.name_jobs_at_limit(at, &self.jobs_at_limit(at).await.unwrap_or_default());
        }
    }

    pub(crate) fn name_jobs_at_limit(&self, at: usize, ids: &[String]) {
        if !ids.is_empty() {
            self.warn(
                at,
                format!("skipping {} with no attempt left (attempt_limit)", unfinished::name(ids)),
            );
        }
    }
}

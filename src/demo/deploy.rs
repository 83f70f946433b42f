//! The code that the demo's workers run, of which a broken version can be deployed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::queue::Job;
use crate::worker::{Handler, HandlerError, Practice};

pub(super) const BROKEN_TYPE: &str = "invoice";

/// All clones have the same version.
#[derive(Clone, Debug, Default)]
pub(super) struct Deploy {
    is_bad: Arc<AtomicBool>,
}

impl Deploy {
    pub(super) fn is_bad(&self) -> bool {
        self.is_bad.load(Ordering::Relaxed)
    }

    /// Deploys the other version, and says so.
    pub(super) fn switch(&self) -> String {
        if self.is_bad.fetch_xor(true, Ordering::Relaxed) {
            "the deploy was rolled back".to_owned()
        } else {
            format!("the workers run a version that can't do {BROKEN_TYPE} jobs")
        }
    }

    /// `pace` is the percentage of its usual time that a job takes.
    pub(super) fn handler(&self, pace: u32) -> Deployed {
        Deployed { deploy: self.clone(), pace }
    }
}

pub(super) struct Deployed {
    deploy: Deploy,
    pace: u32,
}

impl Handler for Deployed {
    async fn handle(&self, job: Job) -> Result<(), HandlerError> {
        if self.deploy.is_bad() && job.job_type == BROKEN_TYPE {
            return Err(HandlerError::new("KeyError: 'tax_rate'"));
        }
        Practice::Simulate { pace: self.pace }.handle(job).await
    }

    fn is_practice(&self) -> bool {
        true
    }
}

//! Public items that pgwake itself no longer uses. They stay for the programs that do, and judge a sample anew in each call.

use super::assessment::alerts::{Change, QueueAlerts};
use super::assessment::verdicts::Verdicts;
use super::state::facts::Facts;
use super::watch::Watch;

/// The earlier name of [`Watch`].
pub type Tracker = Watch;

impl QueueAlerts {
    /// Updates the states with the next sample. Returns the alerts that fired or ended.
    pub fn observe(&mut self, facts: Facts<'_>) -> Vec<Change> {
        self.advance(facts, &Verdicts::new(facts))
    }
}

/// The verdict at the top of the screen: is work getting done, and if not, why?
pub mod headline {
    use std::time::Duration;

    use crate::diagnosis::assessment::Assessment;
    use crate::diagnosis::assessment::alerts::QueueAlerts;
    use crate::diagnosis::assessment::grounds::Grounds;
    pub use crate::diagnosis::assessment::headline::Diagnosis;
    use crate::diagnosis::assessment::headline::unless_disconnected;
    use crate::diagnosis::assessment::problem_log::ProblemLog;
    use crate::diagnosis::assessment::ranking::rank;
    use crate::diagnosis::assessment::verdicts::Verdicts;
    use crate::diagnosis::rule::finding::{Finding, Judged};
    use crate::diagnosis::state::facts::Facts;
    use crate::diagnosis::state::series::Series;
    use crate::model::LinkState;

    #[derive(Clone, Copy, Debug)]
    pub struct Inputs<'a> {
        /// `None` before the first sample.
        pub facts: Option<Facts<'a>>,
        pub alerts: &'a QueueAlerts,
        pub series: &'a Series,
        pub link: &'a LinkState,
        pub mono: Duration,
    }

    /// Reports the most serious problem or, if there is none, how well work is getting done.
    pub fn diagnose(inputs: &Inputs<'_>) -> Diagnosis {
        let Inputs { alerts, series, link, mono, .. } = *inputs;
        let headline = inputs.facts.map(|mut facts| {
            // The caller may have made the facts from the sample alone.
            if facts.memo.is_none() {
                facts.trend = series.trend(mono);
            }
            let grounds = Grounds { facts, verdicts: &Verdicts::new(facts), alerts, series, mono };
            Assessment::new(grounds, &ProblemLog::default()).headline
        });
        unless_disconnected(headline, link, mono)
    }

    /// Lists findings that are bad or still firing. Higher levels come first, and within a level those that are bad now.
    /// Findings that can't be checked come last.
    pub fn problems(facts: Facts<'_>, alerts: &QueueAlerts) -> Vec<(&'static Finding, Judged)> {
        rank(&Verdicts::new(facts), alerts, |_| true)
    }
}

/// Explains why a job isn't running.
pub mod why_job_waits {
    use crate::diagnosis::assessment::verdicts::Verdicts;
    use crate::diagnosis::state::facts::Facts;
    use crate::diagnosis::views::why_job_waits as view;
    pub use crate::diagnosis::views::why_job_waits::{Why, describe_cause, history, is_growing};
    use crate::model::JobFacts;

    /// Explains why a job doesn't run, or says that it does.
    pub fn explain(job: &JobFacts, facts: Facts<'_>) -> Why {
        view::explain(job, facts, &Verdicts::new(facts))
    }

    /// Explains why a job can't even be read.
    pub fn explain_unread(trouble: &str, facts: Facts<'_>) -> Why {
        view::explain_unread(trouble, &Verdicts::new(facts))
    }
}

//! The lines of configuration that tell pgwake that a problem is normal here.

use crate::config::ignore::{NEVER, OF_TYPES};
use crate::config::limits::limits_table;
use crate::diagnosis::assessment::problem::{Problem, Stage};
use crate::diagnosis::cause::answer::{Blame, Cause};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::Level;
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::silence::silences;

/// The longest limit that the configuration takes for a wait or a run.
const WEEK_S: f64 = 7.0 * 86_400.0;

pub(crate) struct Quieting {
    pub lines: [String; 2],
    /// Whether the file has that table already. TOML allows it only once.
    pub has_table: bool,
}

impl Problem {
    /// A limit where one fits, else the `ignore`. That's never suggested for a critical problem.
    pub(crate) fn quieting(&self, facts: Facts<'_>) -> Option<Quieting> {
        let name = self.finding.name;
        if !matches!(self.stage, Stage::Open | Stage::Pending) || NEVER.contains(&name) {
            return None;
        }
        let causes = facts.causes();
        let waiting = causes.first().filter(|_| self.is_about_waits() && !self.is_elsewhere);
        let job_type = match waiting {
            Some(cause) => whose_limit(cause),
            None if OF_TYPES.contains(&name) => self.blamed_type(facts),
            None => None,
        };
        let queue = &facts.sample.queue;
        let table = facts
            .sample
            .ways
            .limits
            .iter()
            .find(|own| own.queue == *queue && own.job_type.as_deref() == job_type);
        let setting = match self.fitting_limit(facts, job_type) {
            Some(limit) => limit,
            None if self.level().max(self.finding.level) == Level::Critical => return None,
            None => {
                let mut names = table.map(|own| own.ignore.clone()).unwrap_or_default();
                names.push(name.to_owned());
                format!("ignore = {names:?}")
            }
        };
        Some(Quieting { lines: [limits_table(queue, job_type), setting], has_table: table.is_some() })
    }

    /// A setting that may fit the problem, or one of its consequences.
    pub(crate) fn advice(&self) -> Option<&String> {
        std::iter::once(self).chain(&self.consequences).find_map(|row| row.summary.advice.as_ref())
    }

    fn is_about_waits(&self) -> bool {
        matches!(self.finding.kind, Kind::Backlog | Kind::UnservedType | Kind::Standstill)
    }

    fn blamed_type<'a>(&'a self, facts: Facts<'a>) -> Option<&'a str> {
        let name = match self.summary.culprits.as_slice() {
            [.., Culprit::Failures { job_type, .. }] => job_type.as_ref()?,
            [Culprit::Type(name)] => name,
            [Culprit::Lease(id), ..] => &facts.leases().iter().find(|lease| lease.id == *id)?.job_type,
            _ => return None,
        };
        (!name.is_empty()).then_some(name.as_str())
    }

    fn fitting_limit(&self, facts: Facts<'_>, job_type: Option<&str>) -> Option<String> {
        match self.finding.kind {
            Kind::Backlog | Kind::UnservedType | Kind::Standstill => {
                limit("oldest_ready", facts.oldest().max(facts.wait_limit(job_type)))
            }
            Kind::LongRun => {
                let leases = facts
                    .leases()
                    .iter()
                    .filter(|lease| job_type.is_none_or(|name| lease.job_type == name));
                let starts =
                    leases.filter_map(|lease| lease.since.or(lease.run.not_before).or(lease.known_start()));
                limit("longest_run", (facts.sample.taken_at - starts.min()?).as_seconds_f64())
            }
            Kind::MissingJob => limit("expect_every", silences(facts).iter().find_map(|of| of.seconds)?),
            Kind::Leftovers | Kind::Unclaimable | Kind::NoWorker | Kind::Failures | Kind::Specific => None,
        }
    }
}

/// The limit must cover the jobs that wait, and not a type that's in their way. `None` stands for the table.
fn whose_limit(cause: &Cause) -> Option<&str> {
    let name = match &cause.blame {
        Blame::PassedOver { job_type, .. } | Blame::WaitsAlone { job_type } => Some(job_type.as_str()),
        Blame::Flood { job_type } if cause.waits.len() == 1 => Some(job_type.as_str()),
        _ => cause.named_queue.as_deref(),
    };
    name.filter(|name| !name.is_empty())
}

/// Twice the time so far, rounded up.
fn limit(name: &str, so_far_s: f64) -> Option<String> {
    match so_far_s * 2.0 {
        seconds @ ..3600.0 => Some(format!("{name} = \"{}m\"", (seconds / 300.0).ceil() * 5.0)),
        seconds @ ..WEEK_S => Some(format!("{name} = \"{}h\"", (seconds / 3600.0).ceil())),
        _ => None,
    }
}

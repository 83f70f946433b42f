//! The lines of configuration that tell pgwake that a problem is normal here.

use crate::config::ignore::{NEVER, OF_TYPES, OF_WAITING_JOBS};
use crate::config::limits_table;
use crate::diagnosis::assessment::problem::{Problem, Stage};
use crate::diagnosis::rule::culprit::Culprit;
use crate::diagnosis::rule::finding::Level;
use crate::diagnosis::rule::kind::Kind;
use crate::diagnosis::rule::summary::WaitingJobs;
use crate::diagnosis::state::facts::Facts;
use crate::diagnosis::state::jobs::silence::silences;
use crate::diagnosis::state::jobs::type_flow::types_that_ran;
use crate::diagnosis::state::workers::records::is_served;
use crate::model::Limits;
use crate::model::constants::MOST_LEFTOVERS;

/// The longest limit that the configuration takes for a wait or a run.
const WEEK_S: f64 = 7.0 * 86_400.0;

#[derive(PartialEq, Eq)]
pub(crate) struct Quieting {
    pub lines: [String; 2],
    /// Whether the file has that table already. TOML allows it only once.
    pub has_table: bool,
}

impl Quieting {
    /// `name` is that of a type or a named queue. `None` stands for the table.
    fn set(facts: Facts<'_>, name: Option<&str>, setting: String) -> Self {
        Self {
            lines: [limits_table(&facts.sample.queue, name), setting],
            has_table: own_limits(facts, name).is_some(),
        }
    }

    fn ignore(facts: Facts<'_>, name: Option<&str>, findings: &[&str]) -> Self {
        let mut all = own_limits(facts, name).map(|own| own.ignore.clone()).unwrap_or_default();
        for finding in findings {
            if !all.iter().any(|known| known == finding) {
                all.push((*finding).to_owned());
            }
        }
        Self::set(facts, name, format!("ignore = {all:?}"))
    }
}

impl Problem {
    /// A limit where one fits, else the `ignore`. A critical problem gets that only for a queue that nobody seems to serve.
    pub(crate) fn quieting(&self, facts: Facts<'_>) -> Option<Quieting> {
        let name = self.finding.name;
        if !matches!(self.stage, Stage::Open | Stage::Pending) || NEVER.contains(&name) {
            return None;
        }
        if let Some(waiting) = self.summary.waiting.as_ref().filter(|it| self.is_about(it)) {
            let whose = whose_limit(facts, waiting);
            let allowed = limit("oldest_ready", waiting.seconds.max(facts.wait_limit(whose)));
            let allowed = allowed.map(|setting| Quieting::set(facts, whose, setting));
            if allowed.is_none() || looks_like_dead_letters(facts, waiting) {
                return self.quieting_of_unserved(facts).or(allowed);
            }
            return allowed;
        }
        let job_type = self.blamed_type(facts).filter(|_| OF_TYPES.contains(&name));
        match self.fitting_limit(facts, job_type) {
            Some(setting) => Some(Quieting::set(facts, job_type, setting)),
            None if self.level().max(self.finding.level) == Level::Critical => None,
            None => Some(Quieting::ignore(facts, job_type, &[name])),
        }
    }

    /// For a named queue that stands, and that no worker says it serves: the `ignore` of all alerts about its waiting jobs.
    pub(crate) fn quieting_of_unserved(&self, facts: Facts<'_>) -> Option<Quieting> {
        let waiting = self.summary.waiting.as_ref().filter(|it| it.does_queue_stand && !self.is_quiet())?;
        let name = name_of_queue(facts, waiting).filter(|_| !self.is_served(facts))?;
        Some(Quieting::ignore(facts, Some(name), OF_WAITING_JOBS))
    }

    /// A setting that may fit the problem, or one of its consequences.
    pub(crate) fn advice(&self) -> Option<&String> {
        std::iter::once(self).chain(&self.consequences).find_map(|row| row.summary.advice.as_ref())
    }

    /// What to check if no key helps, because the fault isn't in the database.
    pub(crate) fn outside_check(&self, facts: Facts<'_>) -> Option<&'static str> {
        if matches!(self.finding.kind, Kind::UnservedType | Kind::Leftovers) && self.is_served(facts) {
            return Some("A living worker serves these jobs. Check what it runs instead.");
        }
        self.finding.kind.outside_check()
    }

    fn is_served(&self, facts: Facts<'_>) -> bool {
        matches!(self.summary.culprits.first(), Some(Culprit::Type(name)) if is_served(facts, name))
    }

    /// A long run pages for the jobs that wait behind it, and its own limit wouldn't end that.
    fn is_about(&self, waiting: &WaitingJobs) -> bool {
        match self.finding.kind {
            Kind::Backlog | Kind::UnservedType | Kind::Standstill => true,
            Kind::LongRun => waiting.is_late && self.level() == Level::Critical,
            _ => false,
        }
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
                let owed_s = facts.records().table.owed_for_s.unwrap_or(0.0);
                limit("oldest_ready", owed_s.max(facts.wait_limit(job_type)))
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

fn own_limits<'a>(facts: Facts<'a>, name: Option<&str>) -> Option<&'a Limits> {
    let mut all = facts.sample.ways.limits.iter();
    all.find(|own| own.queue == facts.sample.queue && own.job_type.as_deref() == name)
}

/// The limit must cover the jobs that wait, and not a type that's in their way. `None` stands for the table.
fn whose_limit<'a>(facts: Facts<'_>, waiting: &'a WaitingJobs) -> Option<&'a str> {
    let latest = waiting.types.first().map(String::as_str).filter(|name| !name.is_empty());
    // A type's own limit wins over that of its queue.
    let has_own_limit = facts.wait_limit(latest) != facts.wait_limit(waiting.named_queue.as_deref());
    if latest.is_some() && (waiting.is_one_type || has_own_limit) {
        return latest;
    }
    name_of_queue(facts, waiting)
}

/// A bare name also covers a type of that name in another queue. Then only a type's full name is safe.
fn name_of_queue<'a>(facts: Facts<'_>, waiting: &'a WaitingJobs) -> Option<&'a str> {
    let name = waiting.named_queue.as_deref()?;
    let is_namesake = |job_type: &str| {
        job_type.split_once('/').is_some_and(|(queue, kind)| kind == name && queue != name)
    };
    let mut known = types_that_ran(facts).chain(facts.ready_types().map(|of| of.job_type.as_str()));
    if name.is_empty() || known.any(is_namesake) {
        return waiting.types.first().map(String::as_str).filter(|name| !name.is_empty());
    }
    Some(name)
}

/// Whether a few jobs wait in a queue that has no success on record, although others have.
fn looks_like_dead_letters(facts: Facts<'_>, waiting: &WaitingJobs) -> bool {
    let mut paces = facts.sample.activity.named_queues.iter();
    let pace = paces.find(|pace| Some(&pace.name) == waiting.named_queue.as_ref());
    let has_run = |name: &str| {
        facts
            .types_of_queue(name)
            .into_iter()
            .any(|it| facts.sample.activity.successes.by_type.contains_key(it))
    };
    waiting.jobs <= MOST_LEFTOVERS as u64
        && pace.is_some_and(|pace| pace.is_recorded && !has_run(&pace.name))
}

/// Twice the time so far, rounded up.
fn limit(name: &str, so_far_s: f64) -> Option<String> {
    match so_far_s * 2.0 {
        seconds @ ..3600.0 => Some(format!("{name} = \"{}m\"", (seconds / 300.0).ceil() * 5.0)),
        seconds @ ..WEEK_S => Some(format!("{name} = \"{}h\"", (seconds / 3600.0).ceil())),
        _ => None,
    }
}

//! How a queue works, as its profile and the user's configuration describe it.

use std::collections::BTreeSet;

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

use crate::model::{Customs, JobAction, Served};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ways {
    pub library: Option<String>,
    /// Whether the table is somebody else's, so that workers may never report to pgwake.
    pub is_foreign: bool,
    #[serde(skip_serializing_if = "Customs::is_none")]
    pub customs: Customs,
    /// Whether each new job that is due sends a wake-up.
    pub always_wakes: bool,
    #[serde(skip_serializing_if = "Served::is_table")]
    pub workers_serve: Served,
    pub rescue: Option<Rescue>,
    /// Whether the library inserts a row for each retry.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub retry_adds_row: bool,
    /// Whether a failed job may be retried as a new one, and then looks like a success.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hides_retries: bool,
    /// Whether new jobs are counted by the server's statistics, which lag.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub arrivals_lag: bool,
    /// Whether the library records no attempts, so that a job that failed may look like one that succeeded.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_attempts: bool,
    pub mover: Option<Mover>,
    /// Whether each job's row has a column for heartbeats.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_job_heartbeats: bool,
    /// Why the table may not be a queue. It then raises no alert.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
    /// Whether nothing is known to mark a running job, so that row locks are the leases.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub holds_by_lock: bool,
    /// Whether that goes only for pgwake's worker. The application marks its jobs, so any other lock is in the way.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_drain_locks_rows: bool,
    /// Whether the table doesn't say when a lease ends.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_lease_ends: bool,
    /// A sentence for the user, if leases end after a time that the database doesn't hold and that nobody has set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_assumption: Option<String>,
    /// A sentence for the user, if times are read in a zone that nobody has named and no row has shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone_assumption: Option<String>,
    /// A sentence for the user, if rows speak against the zone. Ages are then lower bounds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone_doubt: Option<String>,
    /// A sentence for the user, if the database shows no named queue with the name that `--queue` gives.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name_doubt: Option<String>,
    /// A remark for the user, if that name counts although the table has no job with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name_assumption: Option<String>,
    /// A remark for the user, if a guess only assumes which rows wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ready_assumption: Option<String>,
    /// Whether it doesn't say when a job became due.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_due_times: bool,
    /// Whether a running worker may have no session, so that missing sessions prove nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_disconnect: bool,
    #[serde(skip_serializing_if = "Unrecorded::is_nothing")]
    pub unrecorded: Unrecorded,
    /// A sentence for the user, if a job may have failed for good without staying in the table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lack_of_failures: Option<String>,
    /// A sentence for the user, if pgwake reads no schedules.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lack_of_schedules: Option<String>,
    /// Whether the library may put off the due time of a job that waits, so that no read can tell the whole wait.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub puts_jobs_off: bool,
    /// The application doesn't take a waiting job that has had this many attempts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempt_limit: Option<u32>,
    /// The actions that the profile doesn't offer.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refused: Vec<JobAction>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refuses_pause: bool,
    /// Whether a flood may offer that key. On an outbox, later messages would overtake it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub advises_postponing: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refuses_running_give_up: bool,
    /// Whether a worker that hears a give-up's signal kills the job, which frees its slot.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub give_up_kills: bool,
    /// Whether "run now" makes an overdue job ready without the mover.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub run_now_moves: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refuses_wake_up: bool,
    /// The limits that the user has set for this queue and its types.
    pub limits: Vec<Limits>,
}

impl Ways {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Whether a lease lasts only as long as its worker sends heartbeats.
    pub(crate) fn leases_follow_heartbeats(&self) -> bool {
        self.rescue.as_ref().is_some_and(|rescue| rescue.heartbeat)
    }

    pub(crate) fn are_leases_renewed(&self) -> bool {
        !self.is_foreign || self.leases_follow_heartbeats()
    }

    /// Seconds between two heartbeats of a job, if the profile says.
    pub(crate) fn heartbeat_gap_s(&self) -> Option<f64> {
        let rescue = self.rescue.as_ref()?;
        Some(rescue.after? as f64 / f64::from(rescue.beats?.max(1)))
    }

    pub(crate) fn on_failure(&self) -> OnFailure {
        self.rescue.as_ref().and_then(|rescue| rescue.on_failure).unwrap_or_default()
    }

    /// `text`, followed by what is assumed about the ends of leases.
    pub(crate) fn with_lease_assumption(&self, text: String) -> String {
        match &self.lease_assumption {
            Some(assumption) => format!("{text} · {assumption}"),
            None => text,
        }
    }

    /// Whether the limits of this type, or of its named queue, ignore a finding.
    pub(crate) fn ignores_type(&self, finding: &str, job_type: &str) -> bool {
        self.limits
            .iter()
            .any(|own| own.job_type.is_some() && own.covers(Some(job_type)) && own.ignores(finding))
    }

    /// The first value that's set for this type, its named queue or the whole queue.
    pub(crate) fn limit<T>(&self, job_type: Option<&str>, of: fn(&Limits) -> Option<T>) -> Option<T> {
        let fitting = self.limits.iter().filter(|limits| limits.covers(job_type) && of(limits).is_some());
        let narrowness = |limits: &&Limits| {
            let name = limits.job_type.as_deref();
            let is_type = name.zip(job_type).is_some_and(|(name, job_type)| job_type.ends_with(name));
            (is_type, name.map(str::len), limits.queue.len())
        };
        fitting.max_by_key(narrowness).and_then(of)
    }
}

/// Parts of a job that the profile has no place for. Lists leave out their columns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unrecorded {
    pub types: bool,
    pub attempts: bool,
    pub errors: bool,
    /// How long finished jobs waited and ran.
    pub times: bool,
    pub failed_jobs: bool,
    pub scheduled_jobs: bool,
    /// The workers that hold the leases.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub holders: bool,
}

impl Unrecorded {
    fn is_nothing(&self) -> bool {
        *self == Self::default()
    }
}

/// Who frees an expired lease: `[rescue]` in a profile.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rescue {
    pub by: Rescuer,
    /// The process that does the maintenance.
    pub name: Option<String>,
    /// Seconds until a lease counts as expired, if the table doesn't say. It's `{rescue_after}` in the profile's SQL.
    pub after: Option<u64>,
    /// Where `after` comes from, if the application may have another value: `the default of retry_after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assumed: Option<String>,
    /// Whether the lease follows a heartbeat, so that an expired one proves that its worker has stopped.
    #[serde(default)]
    pub heartbeat: bool,
    /// How many heartbeats fall within the limit for them: `after` for a job, and its own limit for a worker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub beats: Option<u32>,
    /// The library's setting for the length of a lease.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setting: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_failure: Option<OnFailure>,
}

/// What a worker does with the lease of a job that has failed and will be retried.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OnFailure {
    #[default]
    Frees,
    /// The retry gets a new id, so a second lease on one id is never a retry.
    Replaces,
    /// Nothing: the job comes back when its lease ends.
    Waits,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Rescuer {
    /// The next claim of any worker.
    Claim,
    Maintenance,
    Nobody,
}

/// The process that makes scheduled jobs ready.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Mover {
    pub name: String,
    /// Its role among the library's workers.
    pub role: Option<String>,
}

/// One table of `[limits]` in the configuration file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Limits {
    pub queue: String,
    /// A type, a library's named queue, or `queue/type`. `None`: the whole queue.
    pub job_type: Option<String>,
    pub oldest_ready_s: Option<f64>,
    pub longest_run_s: Option<f64>,
    pub rescue_after_s: Option<f64>,
    /// The zone of times that are stored without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// Workers start only when there's work, so it's normal that there is none.
    pub on_demand: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expect_every_s: Option<f64>,
    /// Columns that the application has added to a library's table.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub own_columns: Vec<String>,
    /// Names of findings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignore: Vec<String>,
}

impl Limits {
    /// Limits for `river` also apply to `river:shop`. A table's name may lack the default schema.
    pub(crate) fn is_for_queue(&self, name: &str) -> bool {
        let name = name.strip_prefix("public.").unwrap_or(name);
        let own = self.queue.strip_prefix("public.").unwrap_or(&self.queue);
        name.strip_prefix(own).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
    }

    /// Spells each section that fits none of these queues like the only one that it fits if case is ignored. Those sections
    /// come first, so that one with the exact name overrules them.
    pub(crate) fn spelled_like(all: &[Self], queues: &[&str]) -> Vec<Self> {
        let (mut respelled, mut others) = (Vec::new(), Vec::new());
        for own in all {
            match own.other_spelling(queues) {
                Some(queue) => respelled.push(Self { queue, ..own.clone() }),
                None => others.push(own.clone()),
            }
        }
        respelled.append(&mut others);
        respelled
    }

    fn other_spelling(&self, queues: &[&str]) -> Option<String> {
        if queues.iter().any(|name| self.is_for_queue(name)) {
            return None;
        }
        let lower = Self { queue: self.queue.to_lowercase(), ..Self::default() };
        let parts = self.queue.split(':').count();
        let mut spellings = BTreeSet::new();
        for name in queues.iter().filter(|name| lower.is_for_queue(&name.to_lowercase())) {
            let name = name.strip_prefix("public.").unwrap_or(name);
            spellings.insert(Vec::from_iter(name.split(':').take(parts)).join(":"));
        }
        spellings.pop_first().filter(|_| spellings.is_empty())
    }

    /// The types and named queues of this queue that have limits of their own.
    pub(crate) fn named_types(all: &[Self], queue: &str) -> Vec<String> {
        all.iter().filter(|own| own.is_for_queue(queue)).filter_map(|own| own.job_type.clone()).collect()
    }

    pub(crate) fn ignores(&self, finding: &str) -> bool {
        self.ignore.iter().any(|name| name == finding)
    }

    pub(crate) fn covers(&self, job_type: Option<&str>) -> bool {
        let Some(name) = &self.job_type else { return true };
        job_type.is_some_and(|job_type| {
            job_type == name
                || job_type.split_once('/').is_some_and(|(queue, kind)| name == queue || name == kind)
        })
    }
}

/// A process in a library's own table of heartbeats.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LibraryWorker {
    pub name: String,
    pub host: Option<String>,
    pub pid: Option<i64>,
    pub started_at: Option<DateTime<Utc>>,
    pub seen_at: DateTime<Utc>,
    /// Seconds without a heartbeat after which the library takes it for dead.
    pub dead_after_s: f64,
    /// The queues that it serves. A name may end with `*`. `None`: all, or unknown.
    pub queues: Option<Vec<String>>,
    /// What it does instead of running jobs, such as `dispatcher`.
    pub role: Option<String>,
}

impl LibraryWorker {
    pub(crate) fn silent_s(&self, server_now: DateTime<Utc>) -> f64 {
        (server_now - self.seen_at).as_seconds_f64()
    }

    pub(crate) fn is_alive(&self, server_now: DateTime<Utc>) -> bool {
        self.silent_s(server_now) <= self.dead_after_s
    }

    /// `job_type` is `queue/type`, or the name of a queue or type alone.
    pub(crate) fn serves(&self, job_type: &str) -> bool {
        let fits = |name: &String| match name.strip_suffix('*') {
            Some(start) => job_type.starts_with(start),
            None => {
                job_type.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            }
        };
        self.queues.as_ref().is_none_or(|queues| queues.iter().any(fits))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_fit_a_table_with_or_without_the_default_schema() {
        for (own, name, fits) in [
            ("public.outbox", "outbox", true),
            ("outbox", "public.outbox", true),
            ("shop.outbox", "outbox", false),
            ("outbox", "shop.outbox", false),
        ] {
            assert_eq!(
                Limits { queue: own.to_owned(), ..Limits::default() }.is_for_queue(name),
                fits,
                "{own} {name}"
            );
        }
    }

    #[test]
    fn a_section_in_another_case_applies_only_if_it_can_mean_one_queue() {
        for (own, queues, spelled) in [
            ("Oban", &["oban", "river"][..], "oban"),
            ("OBAN", &["oban:a", "oban:b"], "oban"),
            ("river:shop", &["river:Shop", "river:mail"], "river:Shop"),
            ("job", &["public.Job"], "Job"),
            ("Tasks", &["Tasks", "tasks"], "Tasks"),
            ("TASKS", &["Tasks", "tasks"], "TASKS"),
            ("Oban", &["oban_old"], "Oban"),
        ] {
            let limits = [Limits { queue: own.to_owned(), ..Limits::default() }];
            assert_eq!(Limits::spelled_like(&limits, queues)[0].queue, spelled, "{own} in {queues:?}");
        }
    }

    #[test]
    fn the_narrowest_limit_counts() {
        let limits = |job_type: Option<&str>, seconds| Limits {
            job_type: job_type.map(str::to_owned),
            oldest_ready_s: Some(seconds),
            ..Limits::default()
        };
        let all = [(Some("Pdf"), 3.0), (Some("reports"), 2.0), (None, 1.0)];
        let ways = Ways { limits: all.map(|(name, s)| limits(name, s)).into(), ..Ways::default() };
        let of = |job_type| ways.limit(job_type, |limits| limits.oldest_ready_s);
        assert_eq!(of(Some("reports/Pdf")), Some(3.0));
        assert_eq!(of(Some("reports/Csv")), Some(2.0));
        assert_eq!(of(Some("mail/Welcome")), Some(1.0));
        assert_eq!(of(None), Some(1.0));
    }

    #[test]
    fn a_worker_serves_the_queues_that_it_names() {
        let queues = Some(vec!["mail".to_owned(), "bulk_*".to_owned()]);
        let worker = LibraryWorker { queues, ..LibraryWorker::default() };
        let served =
            ["mail", "mail/Welcome", "bulk_eu/Import", "mailers/Welcome"].map(|t| worker.serves(t));
        assert_eq!(served, [true, true, true, false]);
    }
}

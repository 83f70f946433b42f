//! The built-in profiles.

use std::sync::LazyLock;

use super::{Profile, ProfileError};

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("builtin/", $name, ".toml")))),*] };
}

/// Name and text of every built-in profile, in the order in which queues are shown.
pub const BUILTIN: &[(&str, &str)] = files! {
    "jobs" "outbox" "jobs-plain"
    "graphile-worker" "pg-boss" "pgqueuer" "procrastinate" "oban" "chancy" "apalis" "underway" "river"
    "good-job" "solid-queue" "que" "pgmq" "sqlxmq" "awa" "absurd"
    "hangfire" "db-scheduler" "jobrunr" "quartz" "spring-modulith" "cap" "cap-received"
    "pg-boss-12.12" "pg-boss-11" "pg-boss-10" "pg-boss-9" "procrastinate-3.0" "procrastinate-2"
    "graphile-worker-0.15"
    "laravel" "symfony-messenger" "delayed-job"
    "bullmq" "django-tasks" "dbos" "dbos-1" "good-job-3"
};

/// The first profiles of the list, up to `absurd`. See [`Profile::is_newly_known`].
const KNOWN_TO_OLD_SCRIPTS: usize = 19;

pub fn all_builtin() -> Vec<Profile> {
    static ALL: LazyLock<Vec<Profile>> =
        LazyLock::new(|| BUILTIN.iter().filter_map(|(name, _)| builtin(name)?.ok()).collect());
    ALL.clone()
}

pub fn builtin(name: &str) -> Option<Result<Profile, ProfileError>> {
    let at = BUILTIN.iter().position(|(known, _)| *known == name)?;
    let is_newly_known = at >= KNOWN_TO_OLD_SCRIPTS;
    Some(Profile::parse(BUILTIN[at].1, name).map(|profile| Profile { is_newly_known, ..profile }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_builtin_profile_is_valid_and_has_its_own_name() {
        for (name, _) in BUILTIN {
            let profile = builtin(name).unwrap().unwrap();
            assert_eq!(profile.name, *name);
            assert!(profile.shows_leases());
        }
    }
}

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

pub fn all_builtin() -> Vec<Profile> {
    static ALL: LazyLock<Vec<Profile>> = LazyLock::new(|| builtin_where(|_| true));
    ALL.clone()
}

/// Parses only the profiles whose name is wanted.
pub(crate) fn builtin_where(is_wanted: impl Fn(&str) -> bool) -> Vec<Profile> {
    let wanted = BUILTIN.iter().filter(|(name, _)| is_wanted(name));
    wanted.filter_map(|(name, _)| builtin(name)?.ok()).collect()
}

/// The built-in profile of this name, such as `jobs` or `outbox`. `None` if there is none.
pub fn builtin(name: &str) -> Option<Result<Profile, ProfileError>> {
    let (_, text) = BUILTIN.iter().find(|(known, _)| *known == name)?;
    Some(parse_strictly(text, name))
}

/// A statement with an unresolved piece would fail on the server, where a fallback may hide that.
fn parse_strictly(text: &str, name: &str) -> Result<Profile, ProfileError> {
    let profile = Profile::parse(text, name)?;
    match profile.library().and_then(|library| library.unresolved_piece_in(text)) {
        Some(problem) => Err(ProfileError { origin: name.to_owned(), problem }),
        None => Ok(profile),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::queue::profile::{ActionCase, Library};

    #[test]
    fn every_builtin_profile_is_valid_and_has_its_own_name() {
        for (name, _) in BUILTIN {
            let profile = builtin(name).unwrap().unwrap();
            assert_eq!(profile.name, *name);
            assert!(name.starts_with(profile.usual_name()), "--profile finds older releases by that");
            assert!(profile.is_written_in_sql() || profile.column("locked_until").is_some());
        }
    }

    #[test]
    fn every_piece_is_resolved_also_within_other_pieces() {
        for profile in all_builtin() {
            let Some(mut library) =
                profile.for_table("s", &profile.table.replace('*', "x")).unwrap().library().cloned()
            else {
                continue;
            };
            library.sql.clear();
            assert_eq!(library.unresolved_piece(), None, "{}", profile.name);
        }
        let text = BUILTIN.iter().find(|(name, _)| *name == "good-job").unwrap().1;
        let error =
            parse_strictly(&text.replace("not {is_discarded}", "not {is_discardd}"), "x").unwrap_err();
        assert!(error.problem.contains("{is_discardd}"), "{error}");
    }

    /// Every reason for which a profile leaves a job or a pause alone, in all releases.
    fn refusals(library: &Library) -> Vec<String> {
        let mut all = Vec::from_iter(library.pauses.iter().filter_map(|pauses| pauses.refuse.clone()));
        for first in ActionCase::ALL.map(|case| library.case(case)) {
            for action in std::iter::successors(Some(first), |action| action.otherwise.as_deref()) {
                all.extend(action.refusal());
                all.extend(action.skip.iter().map(|rule| rule.why.clone()));
            }
        }
        all
    }

    #[test]
    fn every_refusal_names_a_step_that_its_profile_allows() {
        const VERBS: &str =
            "use run start restart stop end delete enqueue defer spawn send give let make retry";
        let mut dead_ends = Vec::new();
        for profile in all_builtin() {
            let profile = profile.for_table("s", &profile.table.replace('*', "x")).unwrap();
            let Some(library) = profile.library() else { continue };
            for why in refusals(library) {
                let mut first_words =
                    why.split([';', '(']).filter_map(|clause| clause.split_whitespace().next());
                let has_step = first_words.any(|word| VERBS.split(' ').any(|verb| verb == word));
                let needs = [
                    (why.contains("Sessions screen"), library.has_advisory_locks),
                    (why.contains("give it up") || why.contains("job up"), library.give_up.is_offered()),
                    (why.contains("release the job"), library.release.is_offered()),
                ];
                if !has_step || needs.iter().any(|(is_named, works)| *is_named && !works) {
                    dead_ends.push(format!("{}: {why}", profile.name));
                }
            }
            // Where nothing frees a dead worker's job for sure, the advice must be a release or its refusal.
            let waits_for = library.rescue.as_ref().and_then(|rescue| rescue.name.as_deref());
            if library.lease_end().is_none() && waits_for.is_some_and(|name| !name.contains("release")) {
                dead_ends.push(format!("{}: {waits_for:?}", profile.name));
            }
        }
        assert!(dead_ends.is_empty(), "{dead_ends:#?}");
    }
}

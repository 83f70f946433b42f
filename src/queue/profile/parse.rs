//! Reads a [`Profile`] from TOML and checks it.

use std::mem::take;
use std::path::Path;

use super::{AttemptsCount, BUILTIN, Columns, Library, Profile, States, builtin};
use crate::model::Fencing;
use crate::text::{channel_problem, clean, did_you_mean};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("profile {origin}: {problem}")]
pub struct ProfileError {
    pub origin: String,
    pub problem: String,
}

impl Profile {
    pub fn parse(text: &str, origin: &str) -> Result<Self, ProfileError> {
        let fail = |problem: String| ProfileError { origin: clean(origin), problem };
        let unreadable = |e: toml::de::Error| {
            let line = e.span().map(|s| text[..s.start.min(text.len())].matches('\n').count() + 1);
            let place = line.map(|l| format!("line {l}: ")).unwrap_or_default();
            let message = e.message().replacen("unknown variant", "unknown name", 1);
            fail(format!("{place}{}{}", clean(&message), nearest(e.message())))
        };
        let is_of_library = text
            .parse::<toml::Table>()
            .is_ok_and(|t| ["library", "job", "like"].iter().any(|key| t.contains_key(*key)));
        let profile: Self = if is_of_library {
            super::like::read_library(text).map_err(unreadable)?.into_profile().map_err(fail)?
        } else {
            toml::from_str(text).map_err(unreadable)?
        };
        profile.check().map_err(fail)?;
        Ok(profile)
    }

    /// Finds a built-in profile by name. If there is none, treats the name as a file path.
    pub fn find(name_or_file: &str) -> Result<Self, ProfileError> {
        if let Some(found) = builtin(name_or_file) {
            return found;
        }
        let path = Path::new(name_or_file);
        let known: Vec<&str> = BUILTIN.iter().map(|(n, _)| *n).collect();
        match std::fs::read_to_string(path) {
            Ok(text) => Self::parse(&text, name_or_file),
            Err(e) => Err(ProfileError {
                origin: clean(name_or_file),
                problem: format!(
                    "not a built-in profile ({}), and it can't be read as a file: {e}. For a queue that you created with \
                     pgwake migrate, use --queue",
                    known.join(", ")
                ),
            }),
        }
    }

    fn check(&self) -> Result<(), String> {
        if self.name.is_empty() || clean(&self.name) != self.name {
            return Err("name: must be a plain, non-empty word".to_owned());
        }
        for (what, value) in [("schema", &self.schema), ("table", &self.table)] {
            // The schema of a library's table is found in the database.
            let may_be_empty = what == "schema" && self.library.is_some();
            if (value.is_empty() && !may_be_empty) || value.contains('\0') {
                return Err(format!("{what}: must not be empty"));
            }
        }
        if let Some(channel) = &self.channel
            && let Some(problem) = channel_problem(channel)
        {
            return Err(format!("channel: {problem}"));
        }
        if let Some(library) = &self.library {
            return library.problem().map_or(Ok(()), Err);
        }
        if matches!(self.fencing, Fencing::Ignored | Fencing::May | Fencing::Will) {
            return Err("fencing: a table that pgwake's workers use needs token, holder-attempts or none"
                .to_owned());
        }
        let s = &self.states;
        if s.cancelled
            .as_ref()
            .is_some_and(|state| [&s.ready, &s.running, &s.done, &s.failed].contains(&state))
        {
            return Err(
                "states.cancelled: must differ from the other states; otherwise leave it out".to_owned()
            );
        }
        let c = &self.columns;
        if c.locked_until.is_some() != (c.locked_by.is_some() || c.lease_token.is_some()) {
            return Err("columns: a lease needs locked_until, and locked_by or lease_token".to_owned());
        }
        match self.fencing {
            Fencing::Token if c.lease_token.is_none() => {
                Err("fencing = \"token\" needs columns.lease_token".to_owned())
            }
            Fencing::HolderAttempts if c.attempts.is_none() || c.locked_by.is_none() => {
                Err("fencing = \"holder-attempts\" needs columns.attempts and columns.locked_by".to_owned())
            }
            Fencing::HolderAttempts if self.attempts_count == AttemptsCount::Failures => {
                Err("fencing = \"holder-attempts\" needs attempts_count = \"claims\": \
                     otherwise two claims by one worker look the same"
                    .to_owned())
            }
            _ => Ok(()),
        }
    }
}

impl Library {
    fn into_profile(mut self) -> Result<Profile, String> {
        Ok(Profile {
            name: take(&mut self.name),
            schema: take(&mut self.schema),
            table: take(&mut self.table),
            channel: self.channel.take(),
            fencing: self.fencing.take().ok_or("fencing: missing")?,
            attempts_count: AttemptsCount::Claims,
            columns: Columns::default(),
            states: States::default(),
            library: Some(Box::new(self)),
            also: Vec::new(),
            only_queue: None,
            optional: false,
        })
    }
}

/// Suggests a key for an unknown one, from the expected keys in serde's message.
fn nearest(message: &str) -> String {
    // The unknown key comes first and may hold anything, backticks included.
    let unknown =
        ["unknown field `", "unknown variant `"].iter().find_map(|start| message.strip_prefix(start));
    let parts = unknown.and_then(|m| m.rsplit_once("`, expected "));
    let Some((unknown, expected)) = parts else { return String::new() };
    did_you_mean(unknown, expected.split('`').skip(1).step_by(2))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_changed(name: &str, from: &str, to: &str) -> Result<Profile, ProfileError> {
        let text = BUILTIN.iter().find(|(n, _)| *n == name).unwrap().1;
        assert!(text.contains(from));
        Profile::parse(&text.replacen(from, to, 1), "mine.toml")
    }

    #[test]
    fn a_mistake_is_reported_in_one_line() {
        let long = "x".repeat(64);
        for (name, from, to, expected) in [
            ("jobs", "channel =", "chanel =", "line 5"),
            ("jobs", "channel =", "chanel =", "did you mean channel"),
            ("jobs", "channel =", "\"``\u{2028}\" =", "expected one of `name`"),
            ("jobs", "pgwake_work", long.as_str(), "64 bytes"),
            ("jobs", "lease_token = \"lease_token\"\n", "", "columns.lease_token"),
            ("sqlxmq", "fencing = ", "# ", "fencing: missing"),
            (
                "sqlxmq",
                "running = ",
                "# ",
                "states.running: missing; add it, or say why under unknown.running",
            ),
            ("sqlxmq", "ready = ", "running = \"true\"\nready = ", "unknown.running: remove it"),
            (
                "sqlxmq",
                "failed = ",
                "broken = ",
                "unknown name `broken`, expected one of `running`, `ready`",
            ),
            ("sqlxmq", "failed = ", "faild = ", "did you mean failed"),
        ] {
            let e = parse_changed(name, from, to).unwrap_err().to_string();
            assert!(
                e.contains(expected) && e.contains("mine.toml") && !e.contains(['\n', '\u{2028}']),
                "{e}"
            );
        }
    }

    #[test]
    fn a_wakeup_can_be_sent_by_hand_only_if_its_payload_names_no_job_and_no_queue() {
        let payload = |wake: &str| {
            let profile = parse_changed("sqlxmq", "wake = \"''\"", wake).unwrap();
            profile.library.unwrap().manual_wake_payload().map(str::to_owned)
        };
        assert_eq!(payload("wake = \"''\"").as_deref(), Some("''"));
        assert_eq!(payload("wake = \"g.channel_name\""), None);
        assert_eq!(payload("wake = \"''\"\nwake_on = \"'mq_' || g.channel_name\""), None);
        assert_eq!(payload(""), None);
    }
}

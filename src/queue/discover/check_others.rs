//! Makes the server parse the statements of a queue whose plans aren't checked.

use crate::model::Trouble;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::sql::Usage;
use crate::text::{parameters_of, quote_literal};

/// A statement that doesn't work.
#[derive(Debug)]
pub(crate) struct Rejected {
    pub name: String,
    pub sql: String,
    pub why: String,
    /// If not, the profile may be right, and the statement is for another release of its library.
    pub is_mistake: bool,
}

/// Those of a claim that go into the application's columns, which may have several types.
const CLAIM_TYPES: [&str; 5] = ["int8", "text", "float8", "unknown", "text"];

impl Queue {
    /// Fails only if the session is lost, or a table is locked.
    pub(crate) async fn check_other_statements(&self, session: &Session) -> Result<Vec<Rejected>, Error> {
        let mut rejected: Vec<Rejected> = Vec::new();
        for (name, sql) in self.other_statements() {
            let known: &[&str] = match name.as_str() {
                "pauses.pause" | "pauses.resume" | "undo_claim" => &["text", "text"],
                _ if name.starts_with("claim") => &CLAIM_TYPES,
                _ => &[],
            };
            let Err(error) = session.ensure_parses(&sql, &types_of(&sql, known)).await else { continue };
            if error.is_session_lost() || error.trouble() == Trouble::Locked {
                return Err(error);
            }
            let why = error.to_string();
            if rejected.iter().all(|other| other.why != why) {
                let is_mistake = error.trouble() != Trouble::Missing || !self.may_lack_a_part();
                rejected.push(Rejected { name, sql, why, is_mistake });
            }
        }
        Ok(rejected)
    }

    /// Whether the profile is for several schemas, of which none need have all that it names.
    fn may_lack_a_part(&self) -> bool {
        let library = &self.inner.library;
        !self.profile().is_hand_written() || library.history.len() > 1 || library.blocked.len() > 1
    }

    /// Each with its name.
    fn other_statements(&self) -> Vec<(String, String)> {
        let mut all = self.profile_statements();
        let statements = &self.inner.sql;
        let is_worked = self.work_refusal().is_none();
        for shown in statements.shown() {
            // Only some tables take new jobs from pgwake, or let it delete old ones.
            let is_optional = shown.name.starts_with("enqueue") || shown.name.starts_with("prune");
            if matches!(shown.usage, Usage::Work) && is_worked && !is_optional {
                all.push((shown.name, shown.sql.to_owned()));
            }
        }
        for (name, sql) in statements.internal() {
            let is_for_workers = ["claim", "pick", "earliest"].iter().any(|start| name.starts_with(start));
            if name != "mark_scratch" && (is_worked || !is_for_workers) {
                all.push((name, sql.to_owned()));
            }
        }
        for source in &statements.activity.held_back {
            all.push(("blocked".to_owned(), source.of_job.clone()));
        }
        all.retain(|(_, sql)| !sql.is_empty());
        all
    }

    /// Those that the profile has whole, under their keys.
    fn profile_statements(&self) -> Vec<(String, String)> {
        let library = &self.inner.library;
        let mut all = Vec::new();
        all.extend(library.history.iter().map(|history| ("history", history.select.clone())));
        all.extend(library.workers.iter().map(|workers| ("workers", workers.select.clone())));
        all.extend(library.channels_sql.iter().map(|sql| ("channels_sql", sql.clone())));
        for (key, lookup) in [
            ("leader", &library.leader),
            ("elsewhere", &library.elsewhere),
            ("last_give_up", &library.last_give_up),
        ] {
            all.extend(lookup.iter().map(|lookup| (key, lookup.select.clone())));
        }
        if let Some(pauses) = &self.inner.pauses {
            all.push(("pauses.list", self.select_pauses().unwrap_or_default()));
            all.push(("pauses.pause", pauses.pause.clone()));
            all.push(("pauses.resume", pauses.resume.clone()));
        } else if let Some(pauses) = &library.pauses
            && pauses.only_if.is_none()
        {
            all.push(("pauses.table", format!("select {}::regclass", quote_literal(&pauses.table))));
        }
        // A comment may end the text.
        all.retain(|(_, sql)| !sql.is_empty());
        all.into_iter().map(|(key, sql)| (key.to_owned(), sql + "\n")).collect()
    }
}

/// The server finds out the types that aren't `known`, except for a parameter that the statement doesn't use.
fn types_of(sql: &str, known: &[&'static str]) -> Vec<&'static str> {
    let used = parameters_of(sql);
    let mut types = vec!["text"; used.last().copied().unwrap_or(0)];
    for number in used {
        types[number - 1] = known.get(number - 1).copied().unwrap_or("unknown");
    }
    types
}

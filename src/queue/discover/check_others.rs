//! Makes the server parse the statements of a queue whose plans aren't checked.

use crate::model::Trouble;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::sql::Usage;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::{JOB_TYPE, LIMIT, OPERATOR, Parameter};
use crate::text::quote_literal;

/// A statement that doesn't work.
#[derive(Debug)]
pub(crate) struct Rejected {
    pub name: String,
    pub sql: String,
    pub why: String,
    /// If not, the profile may be right, and the statement is for another release of its library.
    pub is_mistake: bool,
}

impl Queue {
    /// Fails only if the session is lost, or a table is locked.
    pub(crate) async fn check_other_statements(&self, session: &Session) -> Result<Vec<Rejected>, Error> {
        let mut rejected: Vec<Rejected> = Vec::new();
        for (name, statement) in self.other_statements() {
            let Err(error) = session.ensure_parses(statement.text(), &statement.type_names()).await else {
                continue;
            };
            if error.is_session_lost() || error.trouble() == Trouble::Locked {
                return Err(error);
            }
            let why = error.to_string();
            if rejected.iter().all(|other| other.why != why) {
                let is_mistake = error.trouble() != Trouble::Missing || !self.may_lack_a_part();
                rejected.push(Rejected { name, sql: statement.text().to_owned(), why, is_mistake });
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
    fn other_statements(&self) -> Vec<(String, Statement)> {
        let mut all = self.profile_statements();
        let statements = &self.inner.sql;
        let is_worked = self.work_refusal().is_none();
        for shown in statements.shown() {
            // Only some tables take new jobs from pgwake, or let it delete old ones.
            let is_optional = shown.name.starts_with("enqueue") || shown.name.starts_with("prune");
            if matches!(shown.usage, Usage::Work) && is_worked && !is_optional {
                all.push((shown.name, shown.statement.clone()));
            }
        }
        for (name, sql) in statements.internal() {
            let is_for_workers = ["claim", "pick", "earliest"].iter().any(|start| name.starts_with(start));
            if name != "mark_scratch" && (is_worked || !is_for_workers) {
                all.push((name, sql.clone()));
            }
        }
        for source in &statements.activity.held_back {
            all.push(("blocked".to_owned(), source.of_job.clone()));
        }
        all
    }

    /// Those that the profile has whole, under their keys.
    fn profile_statements(&self) -> Vec<(String, Statement)> {
        let library = &self.inner.library;
        let mut all = Vec::new();
        let mut add = |key: &str, parameters: &[Parameter], sql: &str| {
            if !sql.is_empty() {
                // A comment may end the text.
                all.push((key.to_owned(), Statement::numbered(parameters, &format!("{sql}\n"))));
            }
        };
        for history in &library.history {
            add("history", &[LIMIT], &history.select);
        }
        if let Some(workers) = &library.workers {
            add("workers", &[LIMIT], &workers.select);
        }
        add("channels_sql", &[], library.channels_sql.as_deref().unwrap_or_default());
        for (key, lookup) in [
            ("leader", &library.leader),
            ("elsewhere", &library.elsewhere),
            ("last_give_up", &library.last_give_up),
        ] {
            add(key, &[], lookup.as_ref().map_or("", |lookup| &lookup.select));
        }
        if let Some(pauses) = &self.inner.pauses {
            add("pauses.list", &[], &self.select_pauses().unwrap_or_default());
            add("pauses.pause", &[JOB_TYPE, OPERATOR], &pauses.pause);
            add("pauses.resume", &[JOB_TYPE, OPERATOR], &pauses.resume);
        } else if let Some(pauses) = &library.pauses
            && pauses.only_if.is_none()
        {
            add("pauses.table", &[], &format!("select {}::regclass", quote_literal(&pauses.table)));
        }
        all
    }
}

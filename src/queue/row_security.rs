//! A policy leaves rows out without an error. That looks like a row that isn't there, or that another session has locked.

use std::collections::BTreeSet;

use tokio_postgres::types::Type;

use crate::postgres::{Error, Session, policies};
use crate::queue::Queue;

pub(super) const HIDDEN_BY_POLICY: &str =
    "row security probably forbids this role the change; pgwake doctor says which policy it needs";

/// For a worker that's about to start.
pub(crate) const HIDDEN_FROM_CLAIMS: &str = "Row security may hide jobs from this role, or keep it from taking them. \
     pgwake doctor says which policy it needs. If that's intended, set expect_hidden_jobs = true under [worker].";

impl Queue {
    /// Whether this role may miss jobs, so that an empty list proves nothing.
    pub(crate) async fn may_hide_rows(&self, session: &Session) -> Result<bool, Error> {
        self.has_policies(session, &policies::hides_rows()).await
    }

    /// Whether a claim may miss jobs, because this role can't see them or can't lock them.
    pub(crate) async fn may_hide_from_claims(&self, session: &Session) -> Result<bool, Error> {
        self.has_policies(session, &format!("{} or {}", policies::hides_rows(), policies::limits_updates()))
            .await
    }

    /// It only explains a result, so a read that fails is no error.
    pub(super) async fn limits_updates(&self, session: &Session) -> bool {
        self.has_policies(session, &policies::limits_updates()).await.unwrap_or(false)
    }

    /// Asks of the job table, and of the tables beside it in which a library keeps the jobs of a state.
    async fn has_policies(&self, session: &Session, condition: &str) -> Result<bool, Error> {
        let mut words = BTreeSet::new();
        for from in self.inner.library.states.values().flatten().filter_map(|source| source.from.as_deref())
        {
            words.extend(from.split(|c: char| !c.is_alphanumeric() && c != '_'));
        }
        let sql = format!(
            "select from pg_class jobs \
             join pg_class c on c.relnamespace = jobs.relnamespace and c.relname = any ($2::name[] || jobs.relname) \
             where jobs.oid = to_regclass($1) and c.relrowsecurity and ({condition})"
        );
        let (relation, words) = (self.profile().relation(), Vec::from_iter(words));
        Ok(!session
            .query_catalog(&sql, &[(&relation, Type::TEXT), (&words, Type::TEXT_ARRAY)])
            .await?
            .is_empty())
    }
}

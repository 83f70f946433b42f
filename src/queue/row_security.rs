//! A policy leaves rows out without an error. That looks like a row that isn't there, or that another session has locked.

use tokio_postgres::types::Type;

use crate::postgres::{Error, Session, policies};
use crate::queue::Queue;

pub(super) const HIDDEN_BY_POLICY: &str =
    "row security probably forbids this role the change; pgwake doctor says which policy it needs";

const LIMITS_CLAIMS: &str = "Row security may keep this role from taking jobs, which then look locked. \
     pgwake doctor says which policy it needs.";

impl Queue {
    /// Whether this role may miss jobs, so that an empty list proves nothing.
    pub(crate) async fn may_hide_rows(&self, session: &Session) -> Result<bool, Error> {
        self.has_policies(session, &policies::hides_rows()).await
    }

    /// It only explains a result, so a read that fails is no error.
    pub(super) async fn limits_updates(&self, session: &Session) -> bool {
        self.has_policies(session, &policies::limits_updates()).await.unwrap_or(false)
    }

    async fn has_policies(&self, session: &Session, condition: &str) -> Result<bool, Error> {
        let sql = format!("select from pg_class c where c.oid = to_regclass($1) and {condition}");
        Ok(!session.query_catalog(&sql, &[(&self.profile().relation(), Type::TEXT)]).await?.is_empty())
    }

    /// For a worker that's about to start. A policy may be meant to give it only some jobs, so this is no refusal.
    pub(crate) async fn policy_warning(&self, session: &Session) -> Option<String> {
        self.limits_updates(session).await.then(|| LIMITS_CLAIMS.to_owned())
    }
}

//! Cancels the statement of a session, or ends the session.

use tokio_postgres::types::Type;

use super::Operator;
use crate::model::{Ending, Operation, Preview, Session as Seen, session_name};
use crate::queue::QueueError;
use crate::text::age;

/// Previews ending a session. Doesn't query the server, because that session might block the query.
pub fn preview_end(operation: Operation) -> Preview {
    let Operation::End { how, session: s, blocks } = &operation else {
        return Preview::new(operation, "", "");
    };
    let effect = match how {
        Ending::Cancel if s.state.as_deref().is_some_and(|s| s.starts_with("idle")) => {
            "It's running no statement, so cancelling does nothing: its transaction stays open."
        }
        Ending::Cancel => "Its statement is cancelled, and its program gets an error (57014).",
        Ending::Terminate if s.wait.as_deref() == Some("IPC/SyncRep") => {
            "The session ends. Its change is already committed and stays. Only the wait for the standby ends."
        }
        Ending::Terminate => "Its transaction is rolled back, and its program loses the connection.",
    };
    let hidden = || "— hidden from this role".to_owned();
    let transaction =
        s.transaction_age.map_or_else(String::new, |a| format!(", transaction open for {}", age(a)));
    let mut facts = vec![
        ("role".to_owned(), s.user.clone()),
        ("state".to_owned(), format!("{}{transaction}", s.state.clone().unwrap_or_else(hidden))),
        ("statement".to_owned(), s.query.clone().unwrap_or_else(hidden)),
    ];
    let target = session_name(std::slice::from_ref(&**s), s.pid);
    let mut warnings = Vec::new();
    if s.is_out_of_reach {
        let deed = if *how == Ending::Terminate { "end it" } else { "cancel its statement" };
        warnings.push(format!(
            "This role can't {deed}. That takes the session's own role or pg_signal_backend, and a superuser for a superuser's session."
        ));
    }
    if blocks.is_empty() {
        facts.push(("blocks".to_owned(), "no other session".to_owned()));
    } else {
        warnings.push(blocks.clone());
    }
    // Terminating rolls back the session's transaction, so one keypress isn't enough to confirm.
    let typed_confirmation = (*how == Ending::Terminate).then(|| ("the pid".to_owned(), s.pid.to_string()));
    Preview { facts, warnings, typed_confirmation, ..Preview::new(operation, target, effect) }
}

impl Operator {
    /// Cancels or terminates the backend. The returned message includes the server's response.
    pub(super) async fn end_session(
        &mut self,
        how: Ending,
        seen: &Seen,
    ) -> Result<(bool, String), QueueError> {
        let function = match how {
            Ending::Cancel => "pg_cancel_backend",
            Ending::Terminate => "pg_terminate_backend",
        };
        // Process ids get reused, so `backend_start` must match (it's null if hidden from this role). A pooled session
        // may be in a new transaction by now, so the transaction must be at least as old as the screen showed.
        let sql = format!(
            "select {function}(a.pid) from pg_stat_activity a \
             where a.pid = $1 and a.backend_start is not distinct from $2 and a.pid <> pg_backend_pid() \
               and ($3::float8 is null or a.xact_start <= clock_timestamp() - make_interval(secs => $3))"
        );
        let open = seen.transaction_age.filter(|age| *age >= 1.0);
        let params: [(&(dyn tokio_postgres::types::ToSql + Sync), Type); 3] =
            [(&seen.pid, Type::INT4), (&seen.started, Type::TIMESTAMPTZ), (&open, Type::FLOAT8)];
        let rows = self.open_session().await?.query(&sql, &params).await;
        let (ok, answer) = match rows.map(|rows| rows.first().map(|row| row.get::<_, bool>(0))) {
            Ok(Some(true)) if how == Ending::Cancel => {
                return Ok((true, format!("session {} was asked to cancel its query", seen.pid)));
            }
            Ok(Some(true)) => {
                let result = if self.has_ended(seen).await { "ended" } else { "was asked to end" };
                return Ok((true, format!("session {} {result}", seen.pid)));
            }
            Ok(Some(false)) => (false, "the server couldn't send the signal".to_owned()),
            Ok(None) => (false, "nothing was done: the session or its transaction has ended".to_owned()),
            Err(e) => (false, e.details().to_string()),
        };
        Ok((ok, format!("{} pid {}: {answer}", how.word(), seen.pid)))
    }

    /// The server only sends a signal, so this waits a moment for its effect.
    async fn has_ended(&mut self, seen: &Seen) -> bool {
        const LOOKS: u32 = 20;
        let Ok(session) = self.open_session().await else { return false };
        for _ in 0..LOOKS {
            match session
                .query("select from pg_stat_activity where pid = $1", &[(&seen.pid, Type::INT4)])
                .await
            {
                Ok(rows) if rows.is_empty() => return true,
                Ok(_) => tokio::time::sleep(std::time::Duration::from_millis(50)).await,
                Err(_) => return false,
            }
        }
        false
    }
}

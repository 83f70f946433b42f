//! Names the reason why a member can't be read, and chooses when to try again.

use std::time::Duration;

use super::reserve::Shortage;
use crate::model::{Outage, OutageKind};
use crate::postgres::Error;
use crate::queue::QueueError;
use crate::text::clean;

/// A silent database is tried after this many intervals, because each attempt holds a session for seconds.
const SILENT_FACTOR: u32 = 2;
/// The pause for a database that waits for a person to give a password, or to trust its owner.
const UNTIL_ANSWERED: Duration = Duration::from_secs(60);

/// Why a look has no result.
pub(super) enum Missed {
    Failed(QueueError),
    /// No login was tried, because connections are running out.
    Crowded(Shortage),
}

impl From<QueueError> for Missed {
    fn from(error: QueueError) -> Self {
        Self::Failed(error)
    }
}

impl From<Error> for Missed {
    fn from(error: Error) -> Self {
        Self::Failed(error.into())
    }
}

pub(super) fn outage_of(missed: &Missed, interval: Duration) -> Outage {
    match missed {
        Missed::Failed(error) => outage_of_error(error, interval),
        Missed::Crowded(Shortage(why)) => Outage {
            kind: OutageKind::Crowded,
            reason: "not read, to keep connections free".to_owned(),
            detail: format!(
                "{why}, and the pooler keeps one for each database that is read; connect to the server \
                 directly, choose fewer databases with --fleet=PATTERN, or raise the limit"
            ),
            retry_in: Some(interval),
        },
    }
}

fn outage_of_error(error: &QueueError, interval: Duration) -> Outage {
    let (kind, reason) = match error {
        QueueError::Pg(error) => classify(error),
        other => (OutageKind::Database, other.to_string()),
    };
    let pause = match (kind, error) {
        // The attempt reaches the server only once a minute, or with a new password.
        (_, QueueError::Pg(error)) if error.is_wrong_password() => interval,
        (OutageKind::Password | OutageKind::Trust, _) => UNTIL_ANSWERED.max(interval),
        (_, QueueError::Pg(Error::Deadline(_))) => interval * SILENT_FACTOR,
        _ => interval,
    };
    Outage { kind, reason: clean(&reason), detail: clean(&error.to_string()), retry_in: Some(pause) }
}

fn classify(error: &Error) -> (OutageKind, String) {
    let loss = error.details();
    let named = |kind, reason: &str| (kind, reason.to_owned());
    match (error, loss.sqlstate.as_deref()) {
        (Error::Connect { needs_password: true, .. }, _) => named(OutageKind::Password, "needs a password"),
        _ if error.is_wrong_password() => named(OutageKind::Password, "wrong password"),
        (Error::Untrusted(_), _) => named(OutageKind::Trust, "its owner isn't trusted"),
        (Error::Deadline(_), _) => named(OutageKind::Server, "no answer"),
        (Error::Connect { .. }, None) if loss.message.contains("onnection refused") => {
            named(OutageKind::Server, "connection refused")
        }
        (Error::Connect { .. }, None) if loss.message.starts_with(crate::postgres::NO_SOCKET) => {
            named(OutageKind::Server, "no server at socket")
        }
        // too_many_connections is also the code for the limit of one role or database
        (_, Some("53300")) if loss.message.contains('"') => (OutageKind::Database, loss.message),
        // PgBouncer doesn't know this database, or has disabled it
        (_, Some("08P01"))
            if loss.message.contains("database") || loss.message.contains("config error") =>
        {
            (OutageKind::Database, loss.message)
        }
        (Error::Connect { .. } | Error::Statement(_), code) if code.is_none_or(is_of_server) => {
            (OutageKind::Server, loss.message)
        }
        _ => (OutageKind::Database, loss.message),
    }
}

/// Connection exceptions, a server that starts or stops, and one without a free connection.
fn is_of_server(code: &str) -> bool {
    code.starts_with("08") || code.starts_with("57P0") || code == "53300"
}

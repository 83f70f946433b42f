//! Errors of the server and of the connection, and what can be done about each.

use std::error::Error as _;
use std::time::Duration;

use tokio_postgres::Row;
use tokio_postgres::types::{FromSql, Type};

use super::conninfo::Conninfo;
use crate::model::{ErrorDetails, Trouble};
use crate::text::clean;

/// SQLSTATEs that pgwake handles in a special way. Manual: "PostgreSQL Error Codes".
pub mod sqlstate {
    pub const INSUFFICIENT_PRIVILEGE: &str = "42501";
    /// statement_timeout, or a cancel request.
    pub const QUERY_CANCELED: &str = "57014";
    /// lock_timeout, or NOWAIT.
    pub const LOCK_NOT_AVAILABLE: &str = "55P03";
    pub const OBJECT_NOT_IN_PREREQUISITE_STATE: &str = "55000";
    pub(crate) const SYNTAX_ERROR: &str = "42601";
    pub const UNDEFINED_TABLE: &str = "42P01";
    pub const INVALID_SCHEMA: &str = "3F000";
    pub const UNDEFINED_COLUMN: &str = "42703";
    pub const UNDEFINED_FUNCTION: &str = "42883";
    /// A write on a read-only session or standby.
    pub const READ_ONLY: &str = "25006";
    pub(crate) const IN_FAILED_TRANSACTION: &str = "25P02";
    pub const INVALID_PASSWORD: &str = "28P01";
    pub const INVALID_AUTHORIZATION: &str = "28000";
    pub const INVALID_CATALOG: &str = "3D000";
    pub const SERIALIZATION_FAILURE: &str = "40001";
    pub(crate) const TOO_MANY_CONNECTIONS: &str = "53300";
    pub(crate) const CANNOT_CONNECT_NOW: &str = "57P03";
    pub const DEADLOCK: &str = "40P01";
    /// Also raised when the result types of a prepared statement have changed.
    pub const FEATURE_NOT_SUPPORTED: &str = "0A000";
    pub const TOO_LONG: &str = "22001";
    pub(crate) const UNIQUE_VIOLATION: &str = "23505";
    /// The database's encoding lacks a character.
    pub const UNTRANSLATABLE: &str = "22P05";
    /// A NOTIFY while the notification queue is full.
    pub const PROGRAM_LIMIT_EXCEEDED: &str = "54000";
    pub const NO_SUCH_STATEMENT: &str = "26000";
    pub(crate) const DUPLICATE_PREPARED_STATEMENT: &str = "42P05";
}

/// Refusals of a password that have no SQLSTATE of their own: PgBouncer's, Supavisor's, and those of the methods with which
/// PostgreSQL passes the password on.
const WRONG_PASSWORD: [&str; 6] = [
    "password authentication failed",
    "SASL authentication failed",
    "Wrong password",
    "LDAP authentication failed",
    "PAM authentication failed",
    "RADIUS authentication failed",
];

/// A connection or a statement has failed.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No session could be opened.
    #[error("cannot connect to {address}: {loss}{hint}")]
    Connect {
        /// Role, host and database, without a password.
        address: String,
        /// What went wrong.
        loss: ErrorDetails,
        /// Advice that begins with "; ", or nothing.
        hint: String,
        /// Whether the server wants a password, and none was given.
        needs_password: bool,
    },
    /// A certificate, key or setting for TLS can't be used.
    #[error("TLS: {0}")]
    Tls(String),
    /// The server refused a statement, or the session ended.
    #[error("{0}")]
    Statement(ErrorDetails),
    /// A column has an unexpected type or value.
    #[error("{0}")]
    Value(String),
    /// The query doesn't apply to this queue or server, so it wasn't sent.
    #[error("{0}")]
    NotApplicable(String),
    /// The table holds the answer, but the query would cost too much or be wrong, so it wasn't sent.
    #[error("{0}")]
    Skipped(String),
    /// Reading the table could run its owner's code with the rights of a powerful role, so nothing was run.
    #[error("{0}")]
    Untrusted(#[source] UntrustedOwner),
    /// The server or its tables have changed since the session began, so everything has to be read again.
    #[error("{0}")]
    Changed(&'static str),
    /// The server didn't answer in time. The session can't be used again.
    #[error("no answer within {:.1} s", .0.as_secs_f64())]
    Deadline(Duration),
}

impl Error {
    /// The error for a query that wasn't sent, for this reason.
    pub(crate) fn unasked(why: &Trouble) -> Self {
        match why {
            Trouble::NotApplicable(why) => Self::NotApplicable(why.clone()),
            other => Self::Skipped(other.to_string()),
        }
    }

    /// Whether the server wants a password, or another one.
    pub(crate) fn is_about_the_password(&self) -> bool {
        matches!(self, Self::Connect { needs_password: true, .. }) || self.is_wrong_password()
    }

    /// Whether the server or a pooler has refused the password of a login.
    pub(crate) fn is_wrong_password(&self) -> bool {
        self.sqlstate() == Some(sqlstate::INVALID_PASSWORD)
            || matches!(self, Self::Connect { loss, .. } if WRONG_PASSWORD.iter().any(|words| loss.message.contains(words)))
    }

    /// Whether the server is there, but full or starting up.
    pub(crate) fn is_server_busy(&self) -> bool {
        self.is_connection_limit() || self.sqlstate() == Some(sqlstate::CANNOT_CONNECT_NOW)
    }

    /// Whether the server, the role, the database or a pooler has no free connection.
    pub(crate) fn is_connection_limit(&self) -> bool {
        self.details().is_connection_limit()
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn details(&self) -> ErrorDetails {
        match self {
            Self::Connect { loss, .. } | Self::Statement(loss) => loss.clone(),
            other => ErrorDetails::new(None, other),
        }
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn trouble(&self) -> Trouble {
        match self {
            Self::Statement(loss) => trouble_of(loss),
            Self::Deadline(_) => Trouble::TimedOut,
            Self::NotApplicable(why) => Trouble::NotApplicable(why.clone()),
            Self::Skipped(why) => Trouble::Skipped(why.clone()),
            Self::Untrusted(owner) => Trouble::Skipped(owner.to_string()),
            other => Trouble::Failed { sqlstate: None, text: other.to_string() },
        }
    }

    /// PostgreSQL's code for the error. `None` if the error isn't the server's.
    pub fn sqlstate(&self) -> Option<&str> {
        match self {
            Self::Connect { loss, .. } | Self::Statement(loss) => loss.sqlstate.as_deref(),
            _ => None,
        }
    }

    /// Whether the session is lost. After a refused statement, the session still works.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn is_session_lost(&self) -> bool {
        match self {
            Self::Statement(loss) => match loss.sqlstate.as_deref() {
                None => true,
                // Class 08 connection exception, 57P0x shutdown, crash, starting up, idle timeouts; 25P03
                // idle-in-transaction timeout.
                Some(code) => code.starts_with("08") || code.starts_with("57P0") || code == "25P03",
            },
            Self::Value(_) | Self::NotApplicable(_) | Self::Skipped(_) | Self::Untrusted(_) => false,
            _ => true,
        }
    }

    /// Whether to reconnect, because the session is lost or the server has become read-only.
    pub(crate) fn needs_new_session(&self) -> bool {
        self.is_session_lost() || self.sqlstate() == Some(sqlstate::READ_ONLY)
    }

    /// Describes the outcome of a failed write: `nothing was added`, or unknown if the connection was lost in flight.
    pub(crate) fn outcome(&self, done: &str) -> String {
        match self.is_session_lost() && !matches!(self, Self::Connect { .. } | Self::Tls(_)) {
            true => format!("it's unknown whether anything was {done}, so check before you try again"),
            false => format!("nothing was {done}"),
        }
    }

    /// Whether a single row's data may have caused the error: class 22 (data exception), 23 (integrity constraint
    /// violation), P0 (raised by a function), or a function's custom code, such as `PT409` or `45000`. Manual:
    /// "PostgreSQL Error Codes".
    pub(crate) fn is_about_a_row(&self) -> bool {
        let is_own = |class: &str| class >= "A" && !["F0", "HV", "XX"].contains(&class);
        let class = self.sqlstate().and_then(|code| code.get(..2));
        class.is_some_and(|class| ["22", "23", "45"].contains(&class) || is_own(class))
    }

    /// Whether a statement's types or values aren't those of the table, or the server lacks a feature.
    pub(crate) fn is_misfit(&self) -> bool {
        match self.sqlstate() {
            None | Some(sqlstate::SYNTAX_ERROR) => false,
            Some(code) => {
                code.starts_with("22") || code.starts_with("42") || code == sqlstate::FEATURE_NOT_SUPPORTED
            }
        }
    }

    /// Whether the error will persist on retry: class 42, such as a missing privilege, table or column.
    pub(crate) fn is_lasting(&self) -> bool {
        self.sqlstate().is_some_and(|code| code.starts_with("42"))
    }

    /// Whether this server lacks a function of the statement, or keeps it from this role.
    pub(crate) fn is_unsupported(&self) -> bool {
        self.is_lasting() || self.sqlstate() == Some(sqlstate::FEATURE_NOT_SUPPORTED)
    }

    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn is_retryable(&self) -> bool {
        matches!(self.sqlstate(), Some(sqlstate::DEADLOCK | sqlstate::SERIALIZATION_FAILURE))
    }
}

/// Reads a row's columns by zero-based index. The driver's `get` panics on a NULL or an unexpected type. Other
/// programs' tables may contain anything, so these methods return an error instead.
pub trait Fields {
    /// Reads a column, or fails with an [`Error::Value`] that names the column.
    fn field<'a, T: FromSql<'a>>(&'a self, at: usize) -> Result<T, Error>;

    /// Reads a text, from a column of type `text` or `bytea`. Bytes that aren't UTF-8 become U+FFFD.
    fn text(&self, at: usize) -> Result<Option<String>, Error> {
        Ok(self.field::<Option<LossyText>>(at)?.map(|text| text.0))
    }

    /// Reads a text as one line that is safe to show.
    fn clean_text(&self, at: usize) -> Result<Option<String>, Error> {
        Ok(self.text(at)?.as_deref().map(clean))
    }
}

/// Text in any encoding. Sessions of other databases and SQL_ASCII tables may contain bytes that aren't UTF-8.
struct LossyText(String);

impl<'a> FromSql<'a> for LossyText {
    fn from_sql(_: &Type, raw: &'a [u8]) -> Result<Self, Box<dyn std::error::Error + Sync + Send>> {
        Ok(Self(String::from_utf8_lossy(raw).into_owned()))
    }

    fn accepts(ty: &Type) -> bool {
        *ty == Type::BYTEA || <&str as FromSql>::accepts(ty)
    }
}

/// SQL for the first `bytes` bytes of `text`, as `bytea`. Use it for text that may be in a different encoding, such as
/// a query from another database. Sent as text, it could make the server (SQL_ASCII) or the driver reject the whole
/// result.
pub fn raw_text(text: &str, bytes: u32) -> String {
    format!(
        "substring(case getdatabaseencoding() when 'SQL_ASCII' then convert_to({text}, 'SQL_ASCII') else textsend({text}) end from 1 for {bytes})"
    )
}

impl Fields for Row {
    fn field<'a, T: FromSql<'a>>(&'a self, at: usize) -> Result<T, Error> {
        self.try_get(at).map_err(|e| {
            let name = self.columns().get(at).map_or("?", |c| c.name());
            let why = e.source().map_or_else(|| e.to_string(), ToString::to_string);
            Error::Value(clean(&format!("can't read column {name}: {why}")))
        })
    }
}

/// Reads the column with this name.
pub(crate) fn column<'a, T: FromSql<'a>>(row: &'a Row, name: &str) -> Result<T, Error> {
    match row.columns().iter().position(|column| column.name() == name) {
        Some(at) => row.field(at),
        None => Err(Error::Value(format!("the answer has no column {name}"))),
    }
}

/// Reads a count by its name. The sum of no rows is 0.
pub(crate) fn count_column(row: &Row, name: &str) -> Result<u64, Error> {
    Ok(column::<Option<i64>>(row, name)?.map_or(0, i64::unsigned_abs))
}

/// Reads a text by its name, as [`Fields::text`] does.
pub(crate) fn text_column(row: &tokio_postgres::Row, name: &str) -> Result<Option<String>, Error> {
    Ok(column::<Option<LossyText>>(row, name)?.map(|text| text.0))
}

/// Reads a text by its name, as [`Fields::clean_text`] does.
pub(crate) fn clean_column(row: &Row, name: &str) -> Result<Option<String>, Error> {
    Ok(text_column(row, name)?.as_deref().map(clean))
}

/// Reads an array of texts by its name, as [`Fields::texts`] does.
pub(crate) fn texts_column(row: &tokio_postgres::Row, name: &str) -> Result<Vec<String>, Error> {
    let texts = column::<Option<Vec<Option<LossyText>>>>(row, name)?;
    Ok(texts.into_iter().flatten().flatten().map(|text| text.0).collect())
}

impl From<tokio_postgres::Error> for Error {
    fn from(e: tokio_postgres::Error) -> Self {
        Self::Statement(error_details(&e))
    }
}

/// SQLSTATE and message of a driver error. The message is cleaned, because the server quotes data in it. Neither the
/// server nor the driver puts a password into it.
pub fn error_details(e: &tokio_postgres::Error) -> ErrorDetails {
    if let Some(db) = e.as_db_error() {
        return ErrorDetails::new(Some(db.code().code()), clean(db.message()));
    }
    let mut message = e.to_string();
    let mut source = e.source();
    while let Some(inner) = source {
        let text = inner.to_string();
        if !message.contains(&text) {
            message.push_str(": ");
            message.push_str(&text);
        }
        source = inner.source();
    }
    ErrorDetails::new(None, clean(&message))
}

fn trouble_of(loss: &ErrorDetails) -> Trouble {
    match loss.sqlstate.as_deref() {
        Some(sqlstate::INSUFFICIENT_PRIVILEGE) => Trouble::NoPrivilege,
        Some(sqlstate::QUERY_CANCELED) => Trouble::TimedOut,
        Some(sqlstate::LOCK_NOT_AVAILABLE) => Trouble::Locked,
        Some(
            sqlstate::UNDEFINED_TABLE
            | sqlstate::INVALID_SCHEMA
            | sqlstate::UNDEFINED_COLUMN
            | sqlstate::UNDEFINED_FUNCTION,
        ) => Trouble::Missing,
        None => Trouble::Disconnected,
        code => Trouble::Failed { sqlstate: code.map(str::to_owned), text: loss.message.clone() },
    }
}

/// Advice about a failed connection. It begins with "; ", or is empty.
pub(super) fn connect_hint(loss: &ErrorDetails, conninfo: &Conninfo) -> String {
    let hint = match (loss.sqlstate.as_deref(), loss.message.as_str()) {
        (Some(sqlstate::INVALID_PASSWORD), _) => {
            match conninfo.pass_file().or(conninfo.password_service_file()) {
                Some(file) => return clean(&format!("; correct the password in {}", file.display())),
                None => "check PGPASSWORD or the password in the connection string",
            }
        }
        (Some(sqlstate::INVALID_AUTHORIZATION), _) => "check the user name and the server's pg_hba.conf",
        (Some(sqlstate::INVALID_CATALOG), _) => "name an existing database with -d",
        (Some(sqlstate::TOO_MANY_CONNECTIONS), _) => {
            "the server has no free connection slot; end idle sessions or raise max_connections"
        }
        (Some("57P03"), _) => "the server is starting up or shutting down; try again in a moment",
        // errors about TLS files contain their own advice
        (None, text) if text.contains("TLS: ") => return String::new(),
        (None, text) => {
            let mut hints = HINTS.iter().filter(|(words, _)| words.iter().any(|word| text.contains(word)));
            let Some((_, hint)) = hints.next_back() else { return String::new() };
            hint
        }
        _ => return String::new(),
    };
    format!("; {hint}")
}

/// A server that has stopped removes its socket.
pub(crate) const NO_SOCKET: &str = "no server has a socket there";

/// Words in messages of the driver and the operating system, with advice. The last match wins.
const HINTS: &[(&[&str], &str)] = &[
    (
        &["onnection refused", NO_SOCKET],
        "check that the server is running there, or set the host with -h and the port with -p",
    ),
    (&["lookup", "name or service"], "check the host name"),
    (&["target_session_attrs"], "add the other hosts of the cluster, or change target_session_attrs"),
    (&["none was given"], "set PGPASSWORD, or add the password to ~/.pgpass"),
    (&["doesn't support TLS"], "turn on ssl on the server, or check the host and port"),
    (
        &["ertificateRequired", "certificate required"],
        "the server asks for a client certificate: set sslcert and sslkey",
    ),
];

/// A role that isn't trusted: using the relation could run this role's code with the rights of a powerful role.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{relation} belongs to {0} or uses code of {0}, which could run with the rights of your powerful role; connect as a role \
     that can only monitor (see `pgwake doctor`), or trust {0} with --trust {0} or `trust` in the configuration file", clean(.owner)
)]
pub struct UntrustedOwner {
    /// Relation name, quoted and sanitized for display.
    pub(crate) relation: String,
    /// Exact name of the role.
    pub(crate) owner: String,
    /// Server identifier and database name.
    pub(super) database: String,
}

impl UntrustedOwner {
    /// Key under which a person's decision about this owner is stored.
    #[cfg_attr(feature = "internals", visibility::make(pub))]
    pub(crate) fn key(&self) -> String {
        format!("{}/{}", self.database, self.owner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn statement(code: Option<&str>) -> Error {
        Error::Statement(ErrorDetails::new(code, "m"))
    }

    #[test]
    fn a_refused_statement_does_not_end_the_session() {
        for code in [None, Some("57P01"), Some("57P03"), Some("08006"), Some("57P05")] {
            assert!(statement(code).is_session_lost(), "{code:?}");
        }
        for code in ["42P01", "55P03", "57014", "40P01"] {
            assert!(!statement(Some(code)).is_session_lost(), "{code}");
        }
        assert!(Error::Deadline(Duration::from_secs(1)).is_session_lost());
    }

    #[test]
    fn deadlocks_and_serialization_failures_can_be_retried() {
        assert!(statement(Some("40P01")).is_retryable());
        assert!(statement(Some("40001")).is_retryable());
        assert!(!statement(Some("23505")).is_retryable());
    }

    #[test]
    fn a_sqlstate_becomes_the_reason_of_a_missing_figure() {
        assert_eq!(statement(Some("42501")).trouble(), Trouble::NoPrivilege);
        assert_eq!(statement(Some("57014")).trouble(), Trouble::TimedOut);
        assert_eq!(statement(Some("55P03")).trouble(), Trouble::Locked);
        assert_eq!(statement(Some("42P01")).trouble(), Trouble::Missing);
        assert_eq!(statement(None).trouble(), Trouble::Disconnected);
    }
}

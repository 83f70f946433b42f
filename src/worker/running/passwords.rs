//! Keeps the database's password, and whatever else is surely a secret, out of the errors that a worker stores.

use std::fmt::Write;
use std::sync::Arc;

use crate::postgres::Conninfo;
use crate::text::error::hide_sure_secrets;

/// The passwords of a worker's connection.
#[derive(Clone)]
pub(crate) struct Passwords(Arc<Conninfo>);

tokio::task_local! {
    /// Lets a command's output lose them before it's cut to size.
    pub(crate) static PASSWORDS: Passwords;
}

impl Passwords {
    pub(crate) fn of(conninfo: &Conninfo) -> Self {
        Self(Arc::new(conninfo.clone()))
    }

    pub(crate) fn hide(&self, text: &str) -> String {
        let mut passwords = self.0.passwords();
        // A command inherits this one, even if the worker connects with another.
        passwords.extend(std::env::var("PGPASSWORD"));
        let forms: Vec<String> = passwords.iter().flat_map(|password| printed_forms(password)).collect();
        hide_sure_secrets(text, &forms)
    }
}

/// The password itself, as a shell's `set -x` quotes it, and as a connection string escapes it.
fn printed_forms(password: &str) -> [String; 4] {
    let escaped = password.replace('\\', r"\\").replace('\'', r"\'");
    let mut in_ascii = String::new();
    for byte in escaped.bytes() {
        let _ = if byte.is_ascii() {
            write!(in_ascii, "{}", char::from(byte))
        } else {
            write!(in_ascii, "\\{byte:o}")
        };
    }
    [password.to_owned(), password.replace('\'', r"'\''"), escaped, in_ascii]
}

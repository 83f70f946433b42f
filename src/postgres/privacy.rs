//! Whether pgwake's own connection is encrypted. The server can't say, because a proxy may stand in between.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use parking_lot::Mutex;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Privacy {
    /// Such as `TLSv1.3`. `None` for plain text.
    pub tls: Option<&'static str>,
    /// Why it's plain text although the server offers TLS.
    pub why_fell_back: Option<String>,
    /// Whether it goes through a Unix socket, or to a loopback address.
    pub is_local: bool,
}

static LISTENER: OnceLock<fn(&str)> = OnceLock::new();
static TOLD: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// `tell` gets a warning for each server with which `sslmode=prefer` has ended in plain text. Otherwise the log does.
pub(crate) fn on_plain_text(tell: fn(&str)) {
    let _ = LISTENER.set(tell);
}

pub(super) fn warn_of_plain_text(place: &str, why: &str) {
    if !TOLD.lock().insert(place.to_owned()) {
        return;
    }
    let text = format!(
        "the connection to {place} isn't encrypted, because the server refused the login with TLS: {why}. sslmode=require forbids plain text"
    );
    match LISTENER.get() {
        Some(tell) => tell(&text),
        None => log::warn!("{text}"),
    }
}

//! Sets up a new session, and learns about it, in one round trip.

use super::fill;
use super::owner_check::IS_POWERFUL;
use super::session_settings::DISABLE_IDLE_TIMEOUT;

/// Whether the start-up option that no pooler passes on is missing.
const IS_POOLED: &str =
    "coalesce(pg_catalog.current_setting('pgwake.direct', true), '') operator(pg_catalog.<>) 'on'";

/// The server itself decides whether the settings last, so pgwake needn't wait to hear of a pooler.
///
/// Its first statement runs under the role's search_path, which may contain other users' functions and operators. So all
/// names in it are schema-qualified.
pub(super) fn first_message(settings: &[(&str, &str)], is_guest: bool) -> String {
    let mut calls = Vec::new();
    for (name, value) in settings {
        calls.push(format!("pg_catalog.set_config('{name}', '{}', is_shared)", value.trim_matches('\'')));
    }
    fill!(
        "first_message.sql",
        calls = calls.join(", "),
        is_pooled = IS_POOLED,
        is_guest,
        disable_idle_timeout = DISABLE_IDLE_TIMEOUT,
        is_powerful = IS_POWERFUL
    )
}

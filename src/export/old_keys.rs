//! Earlier names of JSON keys. They stand beside today's, for scripts that use them.

use serde_json::Value;

const OLD_KEYS: [(&str, &str); 3] = [
    ("queue", "ledger"),
    ("queues", "ledgers"),
    ("reconnect_recovery_seconds", "reconnect_recovery_p95_seconds"),
];

/// Repeats the renamed keys of this object under their earlier names.
pub(crate) fn with_old_keys(mut object: Value) -> Value {
    for (key, old) in OLD_KEYS {
        if let Some(value) = object.get(key).cloned() {
            object[old] = value;
        }
    }
    object
}

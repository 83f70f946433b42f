//! Releases, retries, give-ups and pauses.

mod release;

//! Hostile text, secrets in errors, and other people's code.

mod hostile;
mod secrets;
mod traps;

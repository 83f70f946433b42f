//! Hostile text and other people's code.

mod hostile;
mod traps;

//! Arguments, files, passwords, and what a command leaves in the server.

mod cli;
mod inputs;
mod quiet_guest;
mod repeated_checks;
mod rotation;
mod secrets;
mod short_waits;

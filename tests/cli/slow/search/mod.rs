//! Searches in the libraries' tables and payloads.

mod finding;
mod payloads;

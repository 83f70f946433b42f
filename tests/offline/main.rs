//! Tests that need no database: settings, documents, pictures, recordings, module layers and installation.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[allow(dead_code)]
#[path = "../../build.rs"]
mod build;
#[path = "../support/documents.rs"]
mod documents;
#[path = "../support/effort.rs"]
mod effort;
#[allow(dead_code)]
#[path = "../support/figures.rs"]
mod figures;
#[path = "../support/program.rs"]
mod program;

mod config;
mod conninfo;
mod files;
mod findings;
mod fuzz;
mod http;
mod install;
mod layers;
mod make_recordings;
mod manual;
mod pictures;
mod text;
mod version;

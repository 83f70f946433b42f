//! What `doctor` advises for tables that aren't pgwake's.

mod grants;
mod library_advice;

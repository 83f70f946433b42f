//! pgwake's own schema: migrations, SQL functions, retention and query plans.

mod consumers;
mod lease_marks;
mod migrate;
mod plans;
mod producers;
mod retention;

//! Adding and reading jobs, their order, and the schema.

mod enqueue;
mod places;
mod reads;
mod schema;

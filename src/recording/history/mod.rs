//! The exporter's history: recordings in a folder, each of up to ten minutes, compressed with zstd.
//!
//! Each file stands alone. It begins with the state of the connections, and with a whole sample of each queue. `mono_ms` is the
//! server's clock in milliseconds since 1970, so that the files of several runs fit together.
//!
//! `feed` takes the exporter's events and never waits. `keeper` writes them on a thread of its own. `part` reads one file, and
//! `replay` plays several in a row.

mod feed;
mod files;
mod keeper;
mod part;
mod replay;
mod states;
#[cfg(test)]
mod tests;

pub use feed::Feed;
pub use files::{Shelf, StoredFile};
pub use keeper::Limits;
pub use part::Part;
pub use replay::Replay;

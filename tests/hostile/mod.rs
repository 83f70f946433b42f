//! Bytes, ids, names and values that are legal in a database and break careless programs.

mod bytes;
mod encodings;
mod ids;
mod names;
mod values;

//! A dashboard and a worker while the server, the network or the table is gone.

mod network;
mod server;
mod table;

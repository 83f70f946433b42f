//! Connecting to PostgreSQL, and staying connected.

mod certificates;
mod connect;
mod conninfo;
mod failover;
mod listen;
mod login_rules;
mod outages;
mod poolers;
mod standby;
mod throwaway;
mod tls;

//! The tests with a PostgreSQL server that `cargo test` leaves out, from each topic's folder `slow`: `cargo test --test more`.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "support/advice.rs"]
mod advice;
#[path = "support/certs.rs"]
mod certs;
#[path = "support/checkup.rs"]
mod checkup;
#[path = "support/effort.rs"]
mod effort;
#[path = "support/exporter.rs"]
mod exporter;
#[path = "support/fixtures.rs"]
mod fixtures;
#[path = "support/flawed_worker.rs"]
mod flawed_worker;
#[path = "support/fleet.rs"]
mod fleets;
#[path = "support/meter.rs"]
mod meter;
#[path = "support/outage.rs"]
mod outage;
#[path = "support/pooler.rs"]
mod pooler;
#[path = "support/ports.rs"]
mod ports;
#[path = "support/program.rs"]
mod program;
mod shifts;
#[path = "support/shop.rs"]
mod shop;
mod suite;
mod support;
#[path = "support/tls_proxy.rs"]
mod tls_proxy;
#[path = "support/wire.rs"]
mod wire;
#[path = "support/work.rs"]
mod work;

mod promises;

mod actions {
    mod slow;
}
mod cli {
    pub mod slow;
}
mod connection {
    mod slow;
}
mod dashboard {
    mod slow;
}
mod demo {
    mod slow;
}
mod drain {
    mod slow;
}
mod queue {
    mod slow;
}
mod safety {
    mod slow;
}
mod tables {
    mod slow;
}
mod verdict {
    mod slow;
}
mod worker {
    mod slow;
}

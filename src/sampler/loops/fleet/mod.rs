//! Reads a summary of many databases. Each has its own loop, and those of a server share a few sessions.
//!
//! It runs the usual passes, and doesn't listen. Each database has a `Watch`, which `diagnosis::fleet` turns into rows. Opening a row
//! starts an ordinary dashboard, with its own thread and sessions.
//!
//! A fleet doesn't lock the application out. Behind a pooler it leaves a `reserve` of connections, and members take turns on a
//! full server (`crowding`).

mod connections;
mod crowding;
mod databases;
mod gate;
mod lister;
mod outage;
mod reserve;
mod rounds;
mod setup;
mod visitor;

use std::collections::HashMap;
use std::convert::Infallible;

use futures_util::future::{Either, join_all};
use parking_lot::Mutex;

use crate::model::{FleetSink, MemberKind};
pub(crate) use crowding::Crowdings;
use gate::Gate;
use setup::Shared;
pub(crate) use setup::{FleetSetup, Origin, Patterns};

/// Reports on all members until it's dropped. `sink` must know of the origins already.
pub(crate) async fn watch_fleet(setup: &FleetSetup, sink: &dyn FleetSink) -> Infallible {
    let shared = Shared { setup, sink, queues: Mutex::default() };
    let mut by_server: HashMap<&str, Vec<&Origin>> = HashMap::new();
    for origin in &setup.origins {
        by_server.entry(&origin.member.server).or_default().push(origin);
    }
    let is_list = |origin: &Origin| origin.member.kind == MemberKind::List;
    let gate = |server: &str, origins: &[&Origin]| {
        let has_room = origins.len() <= setup.settings.sessions && !origins.iter().any(|it| is_list(it));
        let (settings, crowding) = (&setup.settings, setup.crowdings.at(server));
        Gate::new(settings.sessions, settings.interval, setup.sampling.probe_timeout, has_room, crowding)
    };
    let gates: HashMap<&str, Gate> =
        by_server.iter().map(|(server, all)| (*server, gate(server, all))).collect();
    let loops = setup.origins.iter().map(|origin| {
        let gate = &gates[origin.member.server.as_str()];
        match is_list(origin) {
            true => Either::Left(Box::pin(lister::follow_list(&shared, gate, origin))),
            false => Either::Right(Box::pin(visitor::follow(&shared, gate, origin, origin.member.clone()))),
        }
    });
    join_all(loops).await;
    std::future::pending().await
}

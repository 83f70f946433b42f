//! The list of workers in `status --json`.

use serde_json::{Value, json};

use crate::model::{ClientState, Holder, Roster, RosterClient, RosterEntry, Sample, WorkerState};

/// The workers with a name come first, then the clients that aren't known to be one of them, and pgwake's drains.
pub(super) fn as_json(roster: &Roster, sample: &Sample) -> Vec<Value> {
    let mut all = Vec::new();
    for worker in roster.workers.iter().filter(|worker| Holder::is_name(&worker.name)) {
        all.push(of_worker(worker, roster.client_of(&worker.name), sample));
    }
    for client in roster.clients.iter().filter(|client| client.holder.is_none()) {
        let (state, since) = match client.state {
            ClientState::Claims => ("active", client.seen.last_claim),
            ClientState::Connected => ("connected", client.seen.last_statement),
            ClientState::Hung(at) => ("hung", Some(at)),
            ClientState::Left(at) => ("gone", Some(at)),
            ClientState::Unseen(at) => ("unknown", Some(at)),
        };
        let mut row = row(client.name(), "client", state, Some(client));
        row["since"] = json!(since);
        all.push(row);
    }
    for drain in roster.drains.iter().filter(|name| roster.find(name).is_none()) {
        all.push(row(drain, "drain", "connected", None));
    }
    all
}

fn of_worker(worker: &RosterEntry, client: Option<&RosterClient>, sample: &Sample) -> Value {
    let kind = match Holder::operator_of_drain(&worker.name) {
        Some(_) => "drain",
        None if worker.is_known_by_leases() => "holder",
        None => "registered",
    };
    let (state, since) = match (client.map(|client| client.state), worker.status.state()) {
        (Some(ClientState::Hung(at)), _) => ("hung", Some(at)),
        (_, WorkerState::Active) => ("active", worker.status.since),
        (_, WorkerState::Silent) => ("silent", worker.status.since),
        (_, WorkerState::Gone) => ("gone", worker.status.since),
        (_, WorkerState::Unknown) => ("unknown", worker.status.since),
    };
    let held =
        |holders: &Vec<Holder>| holders.iter().find(|it| it.name == worker.name).map_or(0, |it| it.held);
    let mut row = row(&worker.name, kind, state, client);
    row["since"] = json!(since);
    row["last_claim"] = json!(worker.last_claim.max(client.and_then(|client| client.seen.last_claim)));
    row["holds"] = json!(sample.shown_holders().value().map(held));
    row
}

fn row(name: &str, kind: &str, state: &str, client: Option<&RosterClient>) -> Value {
    let seen = client.map(|client| &client.seen);
    json!({
        "name": name,
        "kind": kind,
        "state": state,
        "since": null,
        "holds": null,
        "last_claim": seen.and_then(|seen| seen.last_claim),
        "connects_from": seen.map(|seen| &seen.address).filter(|address| !address.is_empty()),
        "pids": seen.map(|seen| &seen.pids),
        "operator": Holder::operator_of_drain(name),
    })
}

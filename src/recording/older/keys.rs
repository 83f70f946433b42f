//! Keys and words that were renamed, moved or left out.

use serde_json::{Map, Value, json};

use crate::model::Customs;

/// How a cause begins if a person gave its jobs up. Some libraries have the note behind an exception's name.
const GIVE_UP_NOTES: [&str; 3] =
    ["given up by ", "GivenUp: given up by ", "GoodJob::Job::DiscardJobError: given up by "];

pub(super) fn upgrade_event(event: &mut Value) {
    rename_everywhere(event);
    let Some(backlog) = event.get_mut("Backlog") else { return };
    if let Some(ready) = backlog.get_mut("ready") {
        list_all_types(ready);
    }
    for cause in objects(backlog, "/causes/value/0/causes") {
        let text = cause.get("cause").and_then(Value::as_str).unwrap_or_default();
        let is_given_up = GIVE_UP_NOTES.iter().any(|note| text.starts_with(note));
        cause.entry("given_up").or_insert(is_given_up.into());
    }
}

/// Only for a line that calls its queue a ledger. Later samples have job types as keys, and one may have that name.
pub(in crate::recording) fn rename_in_sample_line(line: &mut Value) {
    if line.get("ledger").is_some() {
        rename_everywhere(line);
    }
}

pub(super) fn upgrade_sample(sample: &mut Value) {
    if let Some(Value::Object(ways)) = sample.get_mut("ways")
        && ways.remove("is_hand_written") == Some(Value::Bool(true))
    {
        ways.insert("customs".to_owned(), json!(Customs::ALL));
    }
    for lease in objects(sample, "/leases/value/0") {
        rename(lease, "seen_since", "since");
    }
    if let Some(ready) = sample.pointer_mut("/groups/by_type/ready") {
        list_all_types(ready);
    }
    if let Some(proof) = sample.pointer_mut("/activity/pace/proof") {
        rename_proof(proof);
    }
    for queue in objects(sample, "/activity/named_queues") {
        queue.get_mut("proof").into_iter().for_each(rename_proof);
    }
}

fn rename_everywhere(value: &mut Value) {
    match value {
        Value::Array(all) => all.iter_mut().for_each(rename_everywhere),
        Value::Object(members) => {
            if members.get("ledger").is_some_and(Value::is_string) {
                rename(members, "ledger", "queue");
            }
            if members.get("ledgers").is_some_and(Value::is_array) {
                rename(members, "ledgers", "queues");
            }
            members.values_mut().for_each(rename_everywhere);
        }
        _ => {}
    }
}

fn rename(members: &mut Map<String, Value>, old: &str, new: &str) {
    if let Some(value) = members.remove(old) {
        members.insert(new.to_owned(), value);
    }
}

fn rename_proof(proof: &mut Value) {
    match proof.as_str() {
        Some("success-on-pages") => *proof = "recorded-success".into(),
        Some("recorded-start") => *proof = "start-seen".into(),
        _ => {}
    }
}

/// `beyond` has the types with ready jobs that weren't among the rows read.
fn list_all_types(ready: &mut Value) {
    let Some(Value::Object(by_type)) = ready.pointer_mut("/value/0") else { return };
    if let (Some(Value::Array(beyond)), Some(Value::Array(types))) =
        (by_type.remove("beyond"), by_type.get_mut("types"))
    {
        types.extend(beyond);
    }
}

/// The objects in the array at this JSON pointer.
fn objects<'a>(
    value: &'a mut Value,
    pointer: &str,
) -> impl Iterator<Item = &'a mut Map<String, Value>> + use<'a> {
    let array = value.pointer_mut(pointer).and_then(Value::as_array_mut);
    array.into_iter().flatten().filter_map(Value::as_object_mut)
}

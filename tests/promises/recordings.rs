//! Recordings that earlier commits wrote are read whole.

use std::collections::BTreeMap;

use pgwake::recording;
use serde_json::{Value, json};

use super::stored::{commits_with, differences, path, read};
use crate::program::run;

/// Keys in b877bf0's recording that bec89912 doesn't read either.
const UNREAD: [&str; 12] = [
    "].fencing",
    "].many_refusal",
    "].offers",
    "].release_effect",
    "].release_refusal",
    "].release_sql",
    "].scratch",
    "].tells_sent_at",
    "].wake_refusal",
    ".Up.version_num",
    "].held_exact",
    ".notify_lock.value[0].transaction_age",
];

fn is_never_shown(difference: &str) -> bool {
    [".evidence.idle_waits is gone", ".pace.longest_overtaken_s is gone"]
        .iter()
        .any(|key| difference.contains(key))
}

#[test]
fn every_event_keeps_its_values() {
    for commit in commits_with("recording.jsonl") {
        let text = read(commit, "recording.jsonl");
        let today = recording::read(text.as_bytes()).unwrap();
        assert_eq!(today.broken, None, "{commit}");
        let old = written_events(&text);
        assert!(old.len() > 10 && old.len() == today.events.len(), "{commit}");
        let mut found = Vec::new();
        for (line, (old, today)) in (2..).zip(old.iter().zip(&today.events)) {
            found.extend(differences(&format!("line {line}: "), old, &json!(today)));
        }
        if commit == "b877bf0" {
            found.retain(|line| !UNREAD.iter().any(|key| line.contains(&format!("{key} is gone"))));
        }
        found.retain(|line| !is_never_shown(line));
        assert!(found.is_empty(), "the recording of {commit}:\n{}", found.join("\n"));
    }
}

#[test]
fn the_screens_show_a_recording() {
    for commit in commits_with("recording.jsonl") {
        for (screen, shown) in [("1", "orders"), ("2", "bounce"), ("3", "w-crashed")] {
            let ran = run(&["screenshot", &path(commit, "recording.jsonl"), "--screen", screen], &[], "");
            assert!(ran.code == 0 && ran.err.is_empty(), "{commit}: {}", ran.err);
            assert!(ran.out.contains(shown), "{commit}: screen {screen} doesn't show {shown}");
            assert!(!ran.out.contains(">choose<"), "{commit}: the list of queues hides screen {screen}");
        }
    }
}

/// Decodes format 1 without pgwake's reader, so that a change of the reader can't change what's expected.
fn written_events(text: &str) -> Vec<Value> {
    // b877bf0 has other names for these keys.
    let text = text.replace("\"seen_since\":", "\"since\":");
    let text = text.replace("\"ledger\":", "\"queue\":").replace("\"ledgers\":", "\"queues\":");
    let mut samples = BTreeMap::<String, Value>::new();
    let decode = |line: &str| {
        let line: Value = serde_json::from_str(line).unwrap();
        if line.get("event").is_some() {
            return line;
        }
        let sample = samples.entry(line["queue"].to_string()).or_default();
        match line.get("sample") {
            Some(whole) => *sample = whole.clone(),
            None => apply_change(sample, &line["changed"]),
        }
        let with_times = sample.to_string().replace("\"@\"", &line["taken_at"].to_string());
        let sample: Value = serde_json::from_str(&with_times).unwrap();
        json!({ "mono_ms": line["mono_ms"], "wall": line["wall"], "event": { "Sample": sample } })
    };
    text.lines().skip(1).map(decode).collect()
}

/// `=` replaces a value as a whole, and `#3` is an element of an array.
fn apply_change(value: &mut Value, change: &Value) {
    let Some(members) = change.as_object().filter(|members| !members.contains_key("=")) else {
        *value = change.get("=").unwrap_or(change).clone();
        return;
    };
    for (key, change) in members {
        match key.strip_prefix('#') {
            Some(index) => apply_change(&mut value[index.parse::<usize>().unwrap()], change),
            None => apply_change(&mut value[key], change),
        }
    }
}

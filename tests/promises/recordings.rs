//! Recordings that earlier commits wrote are read whole.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;

use pgwake::model::Stamped;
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

/// Takes the jobs by type and by cause out of the old backlogs. A sample must have those that were the newest
/// while it was shown. The first one is shown from the start.
fn groups_not_in_samples(old: &mut [Value], today: &[Stamped]) -> Vec<String> {
    let groups = Vec::from_iter(today.iter().map(|it| json!(it.event)["Sample"]["groups"].take()));
    let mut missing = Vec::new();
    let first_samples = BTreeMap::from_iter(
        old.iter().enumerate().rev().map(|(at, it)| (it["event"]["Sample"]["queue"].to_string(), at)),
    );
    let mut backlog_comes_first = BTreeSet::new();
    for (at, event) in old.iter_mut().enumerate().rev() {
        if let Some(sample) = event["event"].get("Sample")
            && first_samples[&sample["queue"].to_string()] < at
        {
            backlog_comes_first.remove(&sample["queue"].to_string());
        }
        let Some(Value::Object(backlog)) = event["event"].get_mut("Backlog") else { continue };
        let is_replaced = !backlog_comes_first.insert(backlog["queue"].to_string());
        for key in ["ready", "scheduled", "running", "failed", "done", "cancelled", "blocked", "causes"] {
            let Some(read) = backlog.remove(key).filter(|read| read["value"].get(0).is_some()) else {
                continue;
            };
            let has_it = |all: &Value| {
                differences("", &read, all.get(key).unwrap_or(&all["by_type"][key])).is_empty()
            };
            if !is_replaced && !groups.iter().any(has_it) {
                missing.push(format!("line {}: no sample has its {key}", at + 2));
            }
        }
    }
    missing
}

#[test]
fn every_event_keeps_its_values() {
    for commit in commits_with("recording.jsonl") {
        let text = read(commit, "recording.jsonl");
        let today = recording::read(text.as_bytes()).unwrap();
        assert_eq!(today.broken, None, "{commit}");
        let mut old = written_events(&text);
        assert!(old.len() > 10 && old.len() == today.events.len(), "{commit}");
        let mut found = groups_not_in_samples(&mut old, &today.events);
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

#[test]
fn a_history_plays_whole() {
    for commit in commits_with("history") {
        // A checkout may let its group write, and pgwake then doesn't trust the files.
        let home = tempfile::tempdir().unwrap();
        let mut old = Vec::new();
        for file in fs::read_dir(path(commit, "history")).unwrap().map(Result::unwrap) {
            let packed = fs::read(file.path()).unwrap();
            old = written_events(&String::from_utf8(zstd::decode_all(packed.as_slice()).unwrap()).unwrap());
            let copy = home.path().join(file.file_name());
            fs::write(&copy, packed).unwrap();
            fs::set_permissions(&copy, fs::Permissions::from_mode(0o640)).unwrap();
        }
        let config = home.path().join("config.toml").display().to_string();
        fs::write(&config, "[history]\nfolder = '.'").unwrap();
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o700)).unwrap();
        let at = old[0]["wall"].as_str().unwrap();
        let ran = run(
            &[
                "history",
                "host=localhost port=54321 dbname=shop",
                "--config",
                &config,
                "--at",
                at,
                "-o",
                "-",
            ],
            &[],
            "",
        );
        assert!(ran.code == 0 && ran.err.is_empty(), "{commit}: {}", ran.err);
        let today = recording::read(ran.out.as_bytes()).unwrap().events;
        assert!(old.len() > 10 && old.len() == today.len(), "{commit}");
        let mut found = groups_not_in_samples(&mut old, &today);
        for (line, (old, today)) in (2..).zip(old.iter().zip(&today)) {
            found.extend(differences(&format!("line {line}: "), &old["event"], &json!(today.event)));
        }
        found.retain(|line| !is_never_shown(line));
        assert!(found.is_empty(), "the history of {commit}:\n{}", found.join("\n"));
    }
}

/// Decodes formats 1 and 2 without pgwake's reader, so that a change of the reader can't change what's expected.
fn written_events(text: &str) -> Vec<Value> {
    // b877bf0 has other names for these keys.
    let text = text.replace("\"seen_since\":", "\"since\":");
    let text = text.replace(r#""is_hand_written":true"#, r#""customs":{"may_retry_in_line":true}"#);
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

/// `=` replaces a value as a whole, `#3` is an element of an array, `~` is its new order, and `[]` removes a member.
fn apply_change(value: &mut Value, change: &Value) {
    let Some(members) = change.as_object().filter(|members| !members.contains_key("=")) else {
        *value = change.get("=").unwrap_or(change).clone();
        return;
    };
    if let Some(Value::Array(order)) = members.get("~") {
        let number = |value: &Value| value.as_u64().unwrap() as usize;
        let elements_of = |run: &Value| match run.as_array() {
            Some(run) => value.as_array().unwrap()[number(&run[0])..][..number(&run[1])].to_vec(),
            None => vec![Value::Null; number(run)],
        };
        *value = order.iter().flat_map(elements_of).collect();
    }
    for (key, change) in members.iter().filter(|(key, _)| *key != "~") {
        match key.strip_prefix('#') {
            None if change.is_array() => _ = value.as_object_mut().unwrap().remove(key),
            Some(index) => apply_change(&mut value[index.parse::<usize>().unwrap()], change),
            None => apply_change(&mut value[key], change),
        }
    }
}

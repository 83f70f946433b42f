use serde_json::{Value, json};

use crate::model::{Customs, Fault, JobState, Message, Proof, Sample};
use crate::recording::read;

const AT: &str = "2026-01-01T00:00:00Z";

fn reading(value: Value) -> Value {
    json!({ "value": [value], "quality": "exact", "at": AT, "trouble": null })
}

fn sample(mut content: Value) -> Value {
    content["queue"] = "jobs".into();
    json!({ "mono_ms": 0, "wall": AT, "queue": "jobs", "taken_at": AT, "sample": content })
}

fn event(content: Value) -> Value {
    json!({ "mono_ms": 0, "wall": AT, "event": content })
}

fn events(lines: &[Value]) -> Vec<Message> {
    let lines: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let recording = read(format!("{{\"pgwake_recording\":1}}\n{lines}").as_bytes()).unwrap();
    assert_eq!(recording.broken, None);
    recording.events.into_iter().map(|stamped| stamped.event).collect()
}

fn as_sample(event: &Message) -> &Sample {
    let Message::Sample(sample) = event else { panic!("{event:?}") };
    sample
}

fn backlog() -> Value {
    let jobs = |name: &str, jobs: u64| json!({ "key": name, "job_type": name, "jobs": jobs });
    let cause = |text: &str, jobs: u64| json!({ "cause": text, "jobs": jobs, "types": 1, "job_type": "mail", "first": AT, "last": AT });
    let causes = [cause("timeout", 4), cause("given up by ada", 3)];
    event(json!({ "Backlog": {
        "ledger": "jobs",
        "ready": reading(json!({ "types": [jobs("mail", 9)], "beyond": [jobs("pdf", 1)], "seen": 9, "more": true })),
        "failed": reading(json!({ "types": [jobs("mail", 7)], "seen": 7, "more": false })),
        "causes": reading(json!({ "causes": causes, "seen": 7, "more": false })),
    }}))
}

#[test]
fn the_groups_of_a_backlog_are_in_the_samples_around_it() {
    let events = events(&[sample(json!({})), sample(json!({})), backlog(), sample(json!({}))]);
    assert!(as_sample(&events[0]).groups.is_unread());
    for sample in [&events[1], &events[3]].map(as_sample) {
        let types = |state| &sample.groups.by_type[&state].value().unwrap().types;
        assert_eq!(Vec::from_iter(types(JobState::Ready).iter().map(|of| &of.job_type)), ["mail", "pdf"]);
        assert_eq!(types(JobState::Failed)[0].given_up, 3);
        assert_eq!(sample.counts.given_up.as_ref().unwrap().exact_value(), Some(&3));
        let causes = &sample.groups.causes.value().unwrap().causes;
        assert_eq!((causes[0].times[0].spans[0].jobs, causes[1].times.len()), (4, 0));
    }
}

#[test]
fn a_sample_without_groups_gets_none_if_others_have_their_own() {
    let own = json!({ "groups": { "by_type": { "ready": reading(json!({ "types": [], "seen": 0, "more": false })) } } });
    let events = events(&[sample(own), backlog(), sample(json!({}))]);
    assert!(as_sample(&events[0]).groups.causes.is_unread() && as_sample(&events[2]).groups.is_unread());
}

#[test]
fn a_hand_written_table_has_all_customs_and_a_library_none() {
    let events =
        events(&[sample(json!({ "ways": { "is_hand_written": true } })), sample(json!({ "ways": {} }))]);
    assert_eq!([0, 1].map(|at| as_sample(&events[at]).ways.customs), [Customs::ALL, Customs::default()]);
}

#[test]
fn the_done_jobs_of_a_backlog_join_the_groups_that_a_sample_has() {
    let of = |jobs: u64| reading(json!({ "types": [], "seen": jobs, "more": false }));
    let own = || sample(json!({ "groups": { "by_type": { "ready": of(2) } } }));
    let events = events(&[
        own(),
        event(json!({ "Backlog": { "queue": "jobs", "ready": of(1), "done": of(7) } })),
        own(),
    ]);
    let seen = |state| as_sample(&events[2]).groups.jobs_in(state).value().unwrap().seen;
    assert_eq!([JobState::Ready, JobState::Done].map(seen), [2, 7]);
}

#[test]
fn a_job_type_may_be_called_ledger() {
    let events = events(&[sample(json!({ "activity": { "successes": { "by_type": { "ledger": AT } } } }))]);
    assert!(as_sample(&events[0]).activity.successes.by_type.contains_key("ledger"));
}

#[test]
fn earlier_proofs_spells_and_guides_get_their_names_of_today() {
    let spell = json!({ "seconds": 30.0, "ends": { "failed": 90, "succeeded": 10 } });
    let activity = json!({ "pace": { "proof": "success-on-pages" }, "seen_ends": { "unfinished": spell } });
    let guide = json!({ "title": "lock every due job", "expected": [], "advice": "" });
    let events = events(&[
        sample(json!({ "activity": activity })),
        event(json!({ "Plan": { "ledger": "jobs" } })),
        event(json!({ "Guide": guide })),
    ]);
    let [first, Message::Guide(guide)] = &events[..] else { panic!("{events:?}") };
    let activity = &as_sample(first).activity;
    assert_eq!(activity.pace.as_ref().unwrap().proof, Some(Proof::RecordedSuccess));
    let surge = activity.last_jobs.current().unwrap().all.surge.unwrap();
    assert_eq!((surge.jobs, surge.failed_share), (90, Some(0.9)));
    assert_eq!(guide.injection.as_ref().unwrap().fault, Fault::LockRows);
}

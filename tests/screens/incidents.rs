//! The verdict on recordings of real workers. `benches/run.sh incidents --record` makes them.

use pgwake::config::Thresholds;
use pgwake::diagnosis::{Level, Watch};
use pgwake::model::Message;
use pgwake::recording;

fn headlines(name: &str) -> Vec<pgwake::diagnosis::Diagnosis> {
    let path = format!("{}/tests/screens/incidents/{name}.jsonl", env!("CARGO_MANIFEST_DIR"));
    let recorded = recording::read(std::fs::read(path).unwrap().as_slice()).unwrap();
    let mut tracker = Watch::new(Thresholds::default(), 30.0);
    let mut headlines = Vec::new();
    for stamped in recorded.events {
        match stamped.event {
            Message::Backlog(backlog) => tracker.set_backlog(*backlog),
            Message::Sample(sample) => {
                tracker.observe(&sample, None);
                headlines.push(tracker.diagnose(&sample));
            }
            _ => {}
        }
    }
    assert!(headlines.len() > 15, "{name} has only {} samples", headlines.len());
    headlines
}

/// The names of the headlines from the first that warns or names a pending finding, in their order and without repeats.
fn headlines_from_first_warning(name: &str) -> Vec<&'static str> {
    let headlines = headlines(name);
    let later =
        headlines.iter().skip_while(|headline| headline.level < Level::Warn && headline.since.is_none());
    let mut names: Vec<_> = later.map(|headline| headline.name).collect();
    names.dedup();
    names
}

#[test]
fn healthy_workloads_raise_no_warning() {
    for name in ["polls-every-30s.pg-boss", "backlog-drains.graphile-worker"] {
        assert_eq!(headlines(name).iter().find(|headline| headline.level >= Level::Warn), None, "{name}");
    }
}

#[test]
fn each_fault_is_named() {
    for (name, findings) in [
        ("all-jobs-fail.procrastinate", &["failing"][..]),
        // Both are true of jobs that hang.
        ("all-jobs-hang.pgqueuer", &["job-runs-long", "nothing-finishes"]),
        ("key-held-by-hung-job.pg-boss", &["jobs-blocked"]),
        ("worker-stopped.pgqueuer", &["no-worker"]),
    ] {
        // No wrong cause comes first, and the queue is never called healthy again.
        assert_eq!(headlines_from_first_warning(name), findings, "{name}");
    }
}

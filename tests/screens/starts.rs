//! What pgwake says when due jobs don't start, and when their wait is normal.

use chrono::TimeDelta;
use pgwake::config::Thresholds;
use pgwake::diagnosis::Diagnosis;
use pgwake::diagnosis::Watch;
use pgwake::model::*;
use pgwake::tui::state::Setup;

use super::fixtures::*;
use super::view::assert_shows;

/// A library's queue in which mails have waited for `waited_s`, and nothing has moved for `quiet_s`.
pub(super) fn waiting(second: u64, ready: u64, waited_s: f64, quiet_s: i64) -> Sample {
    let mut sample = quiet(second);
    let at = sample.taken_at;
    sample.ways.is_foreign = true;
    sample.workers = Reading::unknown(Trouble::NotApplicable("not reported".to_owned()));
    sample.counts.ready = Reading::exact(ready, at);
    sample.vitals.oldest_ready = Reading::exact(Some(waited_s), at);
    sample.flow.done = Reading::estimate(2.0, at);
    sample.activity.pace = Some(Pace {
        known_since: Some(at - TimeDelta::minutes(5)),
        last_progress: Some(at - TimeDelta::seconds(quiet_s)),
        longest_pause_s: Some(1.0),
        ..Pace::default()
    });
    sample
}

pub(super) fn verdict(sample: &Sample) -> Diagnosis {
    let edge = *sample.vitals.oldest_ready.current().unwrap();
    let types = vec![TypeCount { job_type: "mail".to_owned(), jobs: 3, edge, ..TypeCount::default() }];
    verdict_with_types(sample, types)
}

fn verdict_with_types(sample: &Sample, types: Vec<TypeCount>) -> Diagnosis {
    let sample = &mut sample.clone();
    let ready = Reading::exact(ByType { types, ..ByType::default() }, sample.taken_at);
    sample.groups.by_type.entry(JobState::Ready).or_insert(ready);
    let mut tracker = Watch::new(Thresholds::default(), 30.0);
    tracker.observe(sample, None);
    tracker.diagnose(sample)
}

#[test]
fn the_verdict_tells_of_jobs_that_left_without_running() {
    for (ready, waited_s) in [(0, 0.0), (298, 900.0)] {
        let mut sample = waiting(END, ready, waited_s, 1);
        assert!(!verdict(&sample).detail.contains("without running"));
        sample.activity.pace.as_mut().unwrap().dropped = Some(5_698);
        let said = verdict(&sample);
        assert!(said.detail.contains("about 5,700 jobs left without running"), "{said:?}");
    }
}

fn standstill(sessions: WorkerSessions, may_disconnect: bool) -> &'static str {
    let mut sample = waiting(END, 3, 70.0, 70);
    sample.ways.may_disconnect = may_disconnect;
    sample.activity.sessions = Reading::exact(sessions, sample.taken_at);
    verdict(&sample).name
}

#[test]
fn sessions_that_ended_with_the_work_were_probably_the_workers() {
    let unclear = WorkerSessions { unclear: 1, ..WorkerSessions::default() };
    let ended = |has_successor| WorkerSessions {
        ended: Some(EndedSessions { sessions: 4, has_successor }),
        ..unclear
    };
    assert_eq!(standstill(unclear, false), "nothing-starts");
    assert_eq!(standstill(ended(false), false), "no-worker");
    assert_eq!(standstill(ended(false), true), "nothing-starts");
    assert_eq!(standstill(ended(true), false), "type-waits");
}

#[test]
fn a_worker_that_asks_and_takes_nothing_serves_other_queues_but_a_frozen_one_does_not() {
    let active = |ago_s| WorkerSessions {
        workers: 1,
        last_active: Some(quiet(END).taken_at - TimeDelta::seconds(ago_s)),
        ..WorkerSessions::default()
    };
    assert_eq!(standstill(active(1), false), "type-waits");
    assert_eq!(standstill(active(69), false), "nothing-starts");
}

#[test]
fn workers_that_have_run_these_jobs_and_take_none_any_more_need_a_restart() {
    let mut sample = waiting(END, 3, 70.0, 70);
    let sessions =
        WorkerSessions { workers: 1, last_active: Some(sample.taken_at), ..WorkerSessions::default() };
    sample.activity.sessions = Reading::exact(sessions, sample.taken_at);
    let last = sample.taken_at - TimeDelta::seconds(70);
    let mail =
        SeenRuns { job_type: "mail".to_owned(), runs: 9, longest_s: 1.0, last, ..SeenRuns::default() };
    sample.activity.pace.as_mut().unwrap().runs = vec![mail];
    assert_eq!(verdict(&sample).name, "nothing-starts");
    let mut app = connected(Setup { read_only: Some("--read-only".to_owned()), ..setup() });
    send(&mut app, END as f64, Message::Sample(Box::new(sample)));
    assert_shows(&app, (80, 24), &["no job starts", "restart the workers"]);
}

#[test]
fn claims_beside_steady_rollbacks_probably_fail() {
    for (rollback_rate, headline) in [
        (None, "probably no worker serves these jobs, or its claims fail"),
        (Some(1.0), "claims probably fail"),
    ] {
        let mut sample = waiting(END, 3, 90.0, 90);
        let just_now = Some(sample.taken_at);
        let sessions = WorkerSessions {
            workers: 1,
            last_active: just_now,
            last_claim: just_now,
            ..WorkerSessions::default()
        };
        sample.activity.sessions = Reading::exact(sessions, sample.taken_at);
        sample.clients.rollback_rate = rollback_rate;
        assert_eq!(verdict(&sample).headline, headline);
    }
}

#[test]
fn a_queue_stops_being_healthy_after_its_usual_pause_whatever_the_rate_still_says() {
    assert_eq!(verdict(&waiting(END, 3, 6.0, 1)).name, "healthy");
    assert_eq!(verdict(&waiting(END, 3, 6.0, 6)).name, "waiting");
}

#[test]
fn a_job_from_a_listeners_absence_has_lost_its_wake_up_unless_it_only_waits_its_turn() {
    for is_overtaken in [true, false] {
        let mut sample = waiting(END, 1, 90.0, 1);
        let due = sample.taken_at - TimeDelta::seconds(90);
        let job = UnheardJob {
            id: "7".to_owned(),
            due,
            listener_back_at: due + TimeDelta::seconds(4),
            is_overtaken,
            has_line_grown: false,
        };
        sample.activity.pace.as_mut().unwrap().unheard_job = Some(job);
        let overtaken = vec![OvertakenJob { id: "7".to_owned(), due }];
        sample.activity.line = is_overtaken.then_some(Line { overtaken, ..Line::default() });
        assert_eq!(verdict(&sample).name == "wake-ups-missing", is_overtaken);
    }
}

#[test]
fn a_lost_wake_up_is_not_blamed_if_later_jobs_wait_too() {
    for (has_line_grown, name) in [(false, "wake-ups-missing"), (true, "type-waits")] {
        let mut sample = waiting(END, 3, 90.0, 90);
        let at = sample.taken_at;
        let sessions =
            WorkerSessions { workers: 1, listeners: 1, last_active: Some(at), ..WorkerSessions::default() };
        sample.activity.sessions = Reading::exact(sessions, at);
        sample.activity.pace.as_mut().unwrap().unheard_job = Some(UnheardJob {
            id: "7".to_owned(),
            due: at - TimeDelta::seconds(90),
            listener_back_at: at - TimeDelta::seconds(86),
            is_overtaken: false,
            has_line_grown,
        });
        assert_eq!(verdict(&sample).name, name);
    }
}

#[test]
fn one_burst_is_not_falling_behind() {
    let after = |ready: fn(u64) -> u64| {
        let mut tracker = Watch::new(Thresholds::default(), 30.0);
        let mut name = "";
        for second in 0..15 {
            let mut sample = waiting(second, ready(second), 12.0, 0);
            sample.flow.arrived = Reading::estimate(8.0, sample.taken_at);
            tracker.observe(&sample, None);
            name = tracker.diagnose(&sample).name;
        }
        name
    };
    assert_eq!(after(|second| 6 * second), "falling-behind");
    assert_eq!(after(|second| if second < 10 { 2 } else { 100 - 2 * second }), "healthy");
}

#[test]
fn jobs_that_arrive_in_a_pause_are_not_falling_behind() {
    let after = |ready: fn(u64) -> u64| {
        let mut tracker = Watch::new(Thresholds::default(), 30.0);
        let mut name = "";
        for second in 0..15 {
            let mut sample = waiting(second, ready(second), 12.0, 0);
            sample.flow.arrived = Reading::estimate(20.0, sample.taken_at);
            sample.counts.paused = Some(Reading::exact(100 + 12 * second, sample.taken_at));
            tracker.observe(&sample, None);
            name = tracker.diagnose(&sample).name;
        }
        name
    };
    assert_eq!(after(|_| 20), "healthy");
    assert_eq!(after(|second| 6 * second), "falling-behind");
}

#[test]
fn a_lock_without_an_age_counts_only_if_its_session_is_hidden_and_a_job_has_waited() {
    for (state, waited, name) in
        [(None, 3.0, "rows-locked"), (None, 0.2, "healthy"), (Some("idle".to_owned()), 3.0, "healthy")]
    {
        let mut sample = waiting(END, 2, waited, 0);
        let by = vec![RowLocker { pid: Some(7), state, rows: 1, ..RowLocker::default() }];
        sample.evidence.locked_rows = Reading::exact(LockedRows { seen: 2, by }, sample.taken_at);
        assert_eq!(verdict(&sample).name, name);
    }
}

#[test]
fn idle_workers_leave_the_jobs_of_every_named_queue_waiting() {
    let mut sample = waiting(END, 300, 70.0, 70);
    sample.ways.workers_serve = Served::Queue;
    let ended = Some(EndedSessions { sessions: 4, has_successor: true });
    let sessions = WorkerSessions { ended, unclear: 1, ..WorkerSessions::default() };
    sample.activity.sessions = Reading::exact(sessions, sample.taken_at);
    let of = |queue: &str, jobs, edge| TypeCount {
        job_type: format!("{queue}/send"),
        named_queue: Some(queue.to_owned()),
        jobs,
        edge: Some(edge),
        ..TypeCount::default()
    };
    let types = vec![of("bills", 100, 70.0), of("mail", 200, 69.0)];
    let said = verdict_with_types(&sample, types);
    assert!(said.detail.starts_with("bills/send and mail/send: 300 ready"), "{said:?}");
}

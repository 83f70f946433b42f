//! The chain from a commit over its wake-up to a claim, on queues whose workers don't report.

use pgwake::config::keys::Key;
use pgwake::diagnosis::Level;
use pgwake::model::{Lease, Message, Pace, Reading, Trouble, Wake, WorkerSessions};
use pgwake::tui::state::{App, Msg, update};

use super::fixtures::*;
use super::view::{assert_shows, text};

const POLL: u64 = 20;

/// What goes on while a job arrives each second.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Prompt,
    Deaf,
    /// The same, with a poll every five seconds.
    DeafButQuick,
    /// The same as `Deaf`, but the jobs of a poll run for so many seconds, and the next ones arrive meanwhile.
    DeafAfterRun(u64),
    /// Other jobs come as rarely as polls and run for so many seconds. No worker takes the first one.
    PassedOver(u64),
    /// Only a health check of the worker arrives now and then.
    NoTrigger,
    NoWorker,
    /// The same as `NoTrigger`, but only in two seconds of three a job arrives.
    FewJobsAndNoTrigger,
    /// The worker takes all jobs, and runs the last of them until its next poll.
    Busy,
    /// No wake-up is sent, and the worker polls every second.
    QuickPoll,
    /// The jobs only become due, and none is new.
    Scheduled,
}

/// Plays each phase for so many seconds, up to `END`.
fn play(always_wakes: bool, phases: &[(Phase, u64)]) -> App {
    let mut app = connected(setup());
    let mut t = END - phases.iter().map(|(_, seconds)| seconds).sum::<u64>();
    let mut last_progress = None;
    for &(phase, seconds) in phases {
        for second in 1..=seconds {
            t += 1;
            let mut s = quiet(t);
            let at = s.taken_at;
            let waiting = match phase {
                Phase::Prompt | Phase::QuickPoll => 0,
                Phase::NoWorker | Phase::PassedOver(_) => second,
                Phase::DeafButQuick => second % 5,
                _ => second % POLL,
            };
            let run_s = match phase {
                Phase::Busy => POLL,
                Phase::DeafAfterRun(seconds) | Phase::PassedOver(seconds) => seconds,
                _ => 0,
            };
            if waiting == 0 || run_s > 0 && [0, run_s].contains(&(second % POLL)) {
                last_progress = Some(at);
            }
            s.ways.always_wakes = always_wakes;
            s.workers = Reading::unknown(Trouble::NotApplicable("none".into()));
            s.activity.sessions =
                Reading::exact(WorkerSessions { workers: 1, ..WorkerSessions::default() }, at);
            s.activity.pace =
                Some(Pace { last_progress, longest_pause_s: Some(POLL as f64), ..Pace::default() });
            let is_gap =
                phase == Phase::Scheduled || phase == Phase::FewJobsAndNoTrigger && second % 3 == 0;
            s.flow.arrived = Reading::exact(if is_gap { 0.0 } else { 1.0 }, at);
            s.flow.done = Reading::exact(if waiting == 0 { 1.0 } else { 0.0 }, at);
            s.counts.ready = Reading::exact(waiting, at);
            s.vitals.oldest_ready = Reading::exact((waiting > 0).then_some(waiting as f64 - 0.4), at);
            let runs: Vec<Lease> = (second % POLL < run_s)
                .then(|| lease(t, second / POLL, "w", (second % POLL) as i64, 100))
                .into_iter()
                .collect();
            s.counts.running = Reading::exact(runs.len() as u64, at);
            s.leases = Reading::exact(runs, at);
            let is_unsent = matches!(phase, Phase::NoTrigger | Phase::Scheduled | Phase::QuickPoll);
            if phase != Phase::FewJobsAndNoTrigger && (!is_unsent || second % 10 == 9) {
                send(&mut app, t as f64, Message::Wake(Wake::new("pgwake_work", 1)));
            }
            send(&mut app, t as f64, Message::Sample(Box::new(s)));
        }
    }
    app
}

/// The verdict's evidence, if it's the warning about wake-ups.
fn warning(always_wakes: bool, phases: &[(Phase, u64)]) -> Option<String> {
    let verdict = play(always_wakes, phases).diagnosis(end());
    (verdict.name == "wake-ups-missing" && verdict.level == Level::Warn).then_some(verdict.detail)
}

#[test]
fn a_worker_that_stops_hearing_is_named_from_its_second_poll_until_it_hears_again() {
    assert_eq!(warning(false, &[(Phase::Prompt, 15), (Phase::Deaf, 19)]), None, "a deploy looks the same");
    for seconds in [26, 40, 41, 75] {
        let detail = warning(false, &[(Phase::Prompt, 15), (Phase::Deaf, seconds)]).unwrap();
        assert!(detail.contains("nobody answers") && detail.contains("restart the worker"), "{detail}");
    }
    let verdict =
        play(false, &[(Phase::Prompt, 15), (Phase::Deaf, 60), (Phase::Prompt, 35)]).diagnosis(end());
    assert!(verdict.name == "healthy" && verdict.detail.ends_with("claimed within 1.0s"), "{verdict:?}");
}

#[test]
fn a_lost_listener_beside_a_quick_poll_is_a_note_under_a_healthy_verdict() {
    const NOTE: &str = "nobody answers wake-ups, so jobs wait about";
    for seconds in 12..30 {
        let app = play(false, &[(Phase::Prompt, 15), (Phase::DeafButQuick, seconds)]);
        assert_eq!(app.diagnosis(end()).level, Level::Ok);
        assert_shows(&app, (80, 24), &[NOTE]);
    }
    let has_always_polled = play(false, &[(Phase::DeafButQuick, 60)]);
    let hears_again = play(false, &[(Phase::Prompt, 15), (Phase::DeafButQuick, 30), (Phase::Prompt, 25)]);
    for app in [has_always_polled, hears_again] {
        assert!(!text(&app, (80, 24)).contains("wake-ups"));
    }
}

#[test]
fn a_job_that_came_during_a_run_shows_deafness_unless_later_ones_overtake_it() {
    for run_s in [1, 2, 3, 4, 8] {
        let detail = warning(true, &[(Phase::DeafAfterRun(run_s), 57)]).unwrap_or_default();
        assert!(detail.contains("nobody answers"), "runs of {run_s} s: {detail}");
        for seconds in (1..=80).step_by(4) {
            assert_eq!(warning(true, &[(Phase::PassedOver(run_s), seconds)]), None, "{run_s} {seconds}");
        }
    }
}

#[test]
fn a_poll_that_keeps_finding_jobs_for_a_while_ends_no_warning() {
    assert!(warning(false, &[(Phase::Prompt, 15), (Phase::Deaf, 40), (Phase::Prompt, 12)]).is_some());
}

#[test]
fn a_dropped_trigger_is_named_before_the_first_poll_and_after_it() {
    assert_eq!(warning(false, &[(Phase::Prompt, 15), (Phase::NoTrigger, 4)]), None);
    for seconds in [8, 20, 21, 24, 40, 43, 61] {
        let detail = warning(false, &[(Phase::Prompt, 15), (Phase::NoTrigger, seconds)]).unwrap();
        assert!(detail.contains("without a wake-up") && detail.contains("trigger"), "{seconds}: {detail}");
    }
    assert_shows(&play(true, &[(Phase::Prompt, 15), (Phase::NoTrigger, 8)]), (80, 24), &["n wake-up \n"]);
}

#[test]
fn a_second_without_a_new_job_ends_no_warning() {
    let warns =
        |seconds| warning(false, &[(Phase::Prompt, 15), (Phase::FewJobsAndNoTrigger, seconds)]).is_some();
    let first = (1..POLL).find(|seconds| warns(*seconds)).unwrap();
    for seconds in first..POLL + 5 {
        assert!(warns(seconds), "it warned after {first} s, but not after {seconds} s");
    }
}

#[test]
fn a_latecomer_warns_only_if_the_library_always_uses_wake_ups() {
    for (phase, sign) in [(Phase::Deaf, "nobody answers"), (Phase::NoTrigger, "without a wake-up")] {
        assert!(warning(true, &[(phase, 27)]).unwrap().contains(sign));
        let verdict = play(false, &[(phase, 27)]).diagnosis(end());
        assert!(verdict.level == Level::Ok && verdict.detail.contains(sign), "{verdict:?}");
    }
}

#[test]
fn a_latecomer_sees_the_missing_link_before_the_first_poll() {
    assert!(warning(true, &[(Phase::NoTrigger, 17)]).unwrap().contains("without a wake-up"));
    let verdict = play(true, &[(Phase::Deaf, 8)]).diagnosis(end());
    assert!(verdict.level == Level::Ok && verdict.detail.contains("nobody answers"), "{verdict:?}");
}

#[test]
fn the_warning_ends_when_the_worker_polls_quickly() {
    let verdict = play(true, &[(Phase::NoTrigger, 60), (Phase::QuickPoll, 35)]).diagnosis(end());
    assert!(verdict.name == "healthy" && !verdict.detail.contains("for a poll"), "{verdict:?}");
}

#[test]
fn deploys_busy_workers_and_scheduled_jobs_are_no_deafness() {
    let deploys = [(Phase::Prompt, 15), (Phase::NoWorker, 25), (Phase::Prompt, 15), (Phase::NoWorker, 25)];
    assert_eq!(warning(true, &deploys), None);
    for phase in [Phase::Busy, Phase::Scheduled] {
        assert_eq!(warning(true, &[(Phase::Prompt, 15), (phase, 75)]), None);
    }
}

#[test]
fn a_poll_that_never_comes_is_another_problem() {
    assert_eq!(warning(true, &[(Phase::Deaf, 40), (Phase::NoWorker, 70)]), None);
}

#[test]
fn the_screen_shows_the_missing_link_or_the_time_to_the_claim() {
    for (phase, text) in
        [(Phase::Prompt, "within 1.0s"), (Phase::Deaf, "▲ none"), (Phase::NoTrigger, "none is sent")]
    {
        let mut app = play(true, &[(phase, 30)]);
        update(&mut app, Msg::Key(Key::Char('6')), end());
        assert_shows(&app, (80, 24), &[text]);
    }
}

//! The checklists of the demo's faults. `tests/demo` sees each of them ticked off by the real fault.

use pgwake::model::*;
use pgwake::tui::state::App;

use super::fixtures::*;

fn outcomes(app: &App) -> Vec<Option<bool>> {
    let (guide, _) = app.world().guide.as_ref().unwrap();
    guide.expected.iter().map(|item| item.outcome.map(|(is_true, _)| is_true)).collect()
}

fn reach(app: &mut App, second: u64, fault: Fault, stage: InjectionStage) {
    let injection = Some(Injection::new(fault, stage));
    send(
        app,
        second as f64,
        Message::Guide(Guide {
            injection,
            ..Guide::of_injection(Injection::new(fault, InjectionStage::Done), String::new())
        }),
    );
}

fn stay_calm(app: &mut App, seconds: std::ops::Range<u64>) {
    for second in seconds {
        send(app, second as f64, Message::Sample(Box::new(flowing(second, 3.0, 3.0, 0))));
        send(app, second as f64 + 0.1, Message::Wake(Wake::new("pgwake_work", 3)));
    }
}

#[test]
fn every_fault_has_a_checklist_that_time_alone_does_not_finish() {
    for fault in Fault::ALL {
        let mut app = calm();
        let injection = Injection::new(fault, InjectionStage::Begins);
        send(
            &mut app,
            END as f64,
            Message::Guide(Guide { injection: Some(injection), ..Guide::default() }),
        );
        reach(&mut app, END, fault, InjectionStage::Done);
        stay_calm(&mut app, END + 1..END + 20);
        let list = outcomes(&app);
        assert!(list.len() >= 2 && list.last() == Some(&None), "{fault:?}: {list:?}");
    }
}

#[test]
fn a_session_that_is_lost_before_the_fault_is_done_counts() {
    let mut app = calm();
    reach(&mut app, END, Fault::RestartFast, InjectionStage::Begins);
    let loss = ErrorDetails::new(Some("57P01"), "terminating connection");
    send(&mut app, END as f64 + 0.5, Message::Link(Link::Down(loss)));
    send(&mut app, END as f64 + 1.5, Message::Link(Link::Up(Box::new(server()))));
    reach(&mut app, END + 2, Fault::RestartFast, InjectionStage::Done);
    assert_eq!(outcomes(&app), [Some(true), None, None, None]);
}

#[test]
fn what_never_happened_is_crossed_out_after_the_fault_has_ended() {
    let mut app = calm();
    reach(&mut app, END, Fault::HoldCommit, InjectionStage::Done);
    reach(&mut app, END + 1, Fault::HoldCommit, InjectionStage::Undone);
    stay_calm(&mut app, END + 2..END + 12);
    assert_eq!(outcomes(&app), [Some(false), Some(false), Some(true), Some(true)]);
}

#[test]
fn a_fault_that_failed_leaves_no_checklist() {
    let mut app = calm();
    reach(&mut app, END, Fault::CrashWorker, InjectionStage::Begins);
    reach(&mut app, END + 1, Fault::CrashWorker, InjectionStage::Failed);
    assert!(app.world().guide.is_none());
}

use super::*;
use crate::diagnosis::records::record::Debt;

impl WorkRecord {
    fn has(self, harm: Harm) -> bool {
        Harms::of(&Records { table: self, ..Records::default() }).has(harm)
    }
}

fn mail(seconds: f64) -> Wait {
    Wait { jobs: 50, seconds, limit_s: 60.0, is_long: Some(false), ..Wait::default() }
}

fn report(seconds: f64) -> Wait {
    Wait { is_long: Some(true), ..mail(seconds) }
}

fn with(waits: &[Wait]) -> WorkRecord {
    WorkRecord {
        owed_for_s: waits.first().map(|wait| wait.seconds),
        wait_limit_s: waits.first().map_or(60.0, |wait| wait.limit_s),
        waits: waits.to_vec(),
        ..WorkRecord::default()
    }
}

fn busy(waits: &[Wait]) -> WorkRecord {
    WorkRecord { last_success_s: Some(1.0), ..with(waits) }
}

fn behind_an_hour_long_run(waits: &[Wait]) -> WorkRecord {
    WorkRecord { has_usual_long_run: true, long_run_s: 3_600.0, ..with(waits) }
}

/// The table has the best of each figure, as it does if one of its queues is fine.
fn side_by_side(mut queues: [WorkRecord; 2]) -> Harms {
    let mut table = WorkRecord::default();
    for (place, queue) in queues.iter_mut().enumerate() {
        queue.named_queue = Some(place.to_string());
        queue.waits.iter_mut().for_each(|wait| wait.queue = Some(place));
        table.waits.extend(queue.waits.clone());
        table.last_success_s = table.last_success_s.or(queue.last_success_s);
        table.worked_off_in_s = table.worked_off_in_s.or(queue.worked_off_in_s);
        table.has_usual_long_run |= queue.has_usual_long_run;
        table.long_run_s = table.long_run_s.max(queue.long_run_s);
    }
    Harms::of(&Records { table, named_queues: queues.to_vec(), ..Records::default() })
}

#[test]
fn work_has_stopped_after_five_minutes_without_a_success_or_after_a_longer_limit() {
    assert!(!with(&[mail(299.0)]).has(Harm::Stopped));
    assert!(with(&[mail(301.0)]).has(Harm::Stopped));
    assert!(!WorkRecord { last_success_s: Some(299.0), ..with(&[mail(500.0)]) }.has(Harm::Stopped));
    assert!(!with(&[Wait { limit_s: 900.0, ..mail(899.0) }]).has(Harm::Stopped));
    assert!(!WorkRecord { last_success_s: Some(9e4), ..with(&[]) }.has(Harm::Stopped));
}

#[test]
fn a_job_is_very_late_unless_the_backlog_ends_within_an_hour() {
    assert!(!busy(&[mail(599.0)]).has(Harm::VeryLate));
    assert!(WorkRecord { worked_off_in_s: Some(3_700.0), ..busy(&[mail(601.0)]) }.has(Harm::VeryLate));
    assert!(!WorkRecord { worked_off_in_s: Some(3_500.0), ..busy(&[mail(601.0)]) }.has(Harm::VeryLate));
    assert!(WorkRecord { worked_off_in_s: Some(60.0), ..with(&[mail(601.0)]) }.has(Harm::VeryLate));
}

#[test]
fn a_backlog_covers_only_the_overdue_jobs_that_are_behind_it() {
    for (overdue_s, pages) in [(650.0, false), (750.0, true)] {
        let waits = [mail(700.0), Wait { is_overdue: true, ..mail(overdue_s) }];
        assert_eq!(WorkRecord { worked_off_in_s: Some(600.0), ..busy(&waits) }.has(Harm::VeryLate), pages);
    }
}

#[test]
fn the_example() {
    assert!(behind_an_hour_long_run(&[report(2_000.0), mail(360.0)]).has(Harm::Stopped));
    assert!(!behind_an_hour_long_run(&[report(2_000.0), mail(290.0)]).has(Harm::Stopped));
}

#[test]
fn a_long_run_excuses_long_jobs_until_one_has_waited_for_longer_than_it_may_take() {
    for harm in [Harm::Stopped, Harm::VeryLate] {
        assert!(!behind_an_hour_long_run(&[report(3_500.0)]).has(harm));
        assert!(behind_an_hour_long_run(&[report(3_700.0)]).has(harm));
    }
}

#[test]
fn a_long_run_excuses_no_stuck_jobs() {
    let record = WorkRecord { owed_beside_waits_s: 400.0, ..behind_an_hour_long_run(&[report(2_000.0)]) };
    assert!(record.has(Harm::Stopped));
}

#[test]
fn jobs_of_an_unread_type_behind_a_long_run_are_in_doubt() {
    let table = behind_an_hour_long_run(&[Wait { is_long: None, ..mail(2_000.0) }]);
    let ruling = Harms::of(&Records { table, ..Records::default() }).table;
    assert!(ruling.doubt.is_some() && ruling.stopped_s.is_none() && ruling.excuse.is_none(), "{ruling:?}");
}

#[test]
fn an_excuse_covers_only_its_own_named_queue() {
    let flood = || WorkRecord { worked_off_in_s: Some(600.0), ..busy(&[mail(700.0)]) };
    let harms = side_by_side([flood(), busy(&[mail(700.0)])]);
    assert!(harms.has(Harm::VeryLate));
    assert_eq!(harms.named_queues[0].excuse, Some(Excuse::WorkedOff));
    assert!(side_by_side([flood(), with(&[mail(400.0)])]).has(Harm::Stopped));
    assert!(side_by_side([behind_an_hour_long_run(&[]), with(&[report(400.0)])]).has(Harm::Stopped));

    let harms = side_by_side([flood(), behind_an_hour_long_run(&[report(2_000.0)])]);
    assert!(!harms.has(Harm::Stopped) && !harms.has(Harm::VeryLate));
}

#[test]
fn leftovers_excuse_no_other_job_of_their_queue() {
    let leftovers = Wait { is_leftover: true, ..mail(700.0) };
    assert!(!with(&[leftovers.clone()]).has(Harm::Stopped));
    assert!(with(&[leftovers, mail(400.0)]).has(Harm::Stopped));
}

#[test]
fn long_jobs_may_stand_in_line_for_an_hour() {
    let behind = |seconds| WorkRecord { long_run_s: 420.0, ..behind_an_hour_long_run(&[report(seconds)]) };
    assert!(!behind(3_500.0).has(Harm::VeryLate));
    assert!(behind(3_700.0).has(Harm::VeryLate));
}

#[test]
fn overdue_jobs_keep_their_limit_beside_a_type_that_may_wait_for_an_hour() {
    let unnamed_debts = vec![Debt { seconds: 400.0, limit_s: 60.0 }];
    assert!(
        WorkRecord { unnamed_debts, ..with(&[Wait { limit_s: 3_600.0, ..mail(900.0) }]) }
            .has(Harm::Stopped)
    );
}

#[test]
fn broken_ends_after_ten_gaps_but_between_five_minutes_and_an_hour() {
    for (gap_s, ends_s) in [(1.0, 300.0), (60.0, 600.0), (1_000.0, 3_600.0)] {
        let failed = |ago_s: f64| WorkRecord {
            failed_share: Some(1.0),
            lasting_failed_share: Some(0.9),
            failure_gap_s: Some(gap_s),
            last_failure_s: Some(ago_s),
            ..WorkRecord::default()
        };
        assert!(failed(ends_s - 1.0).has(Harm::Broken), "{gap_s}");
        assert!(!failed(ends_s + 1.0).has(Harm::Broken), "{gap_s}");
        assert!(!WorkRecord { lasting_failed_share: Some(0.89), ..failed(1.0) }.has(Harm::Broken));
        assert!(!WorkRecord { is_paused: true, ..failed(1.0) }.has(Harm::Broken));
    }
}

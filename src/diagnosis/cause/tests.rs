//! One test for each row of the table of culprits, in its order, and then those of `steady`.

use chrono::TimeDelta;

use super::*;
use crate::diagnosis::records::evidence::{BlockingSession, Obstacles, Pile, Runs};
use crate::model::{InAndOut, Proof, Slowed, TypeCount};

fn wait(job_type: &str, jobs: u64, seconds: f64) -> Wait {
    let job_type = Some(job_type.to_owned());
    Wait { job_type, jobs, seconds, limit_s: 60.0, is_long: Some(false), ..Wait::default() }
}

fn idle(job_type: &str) -> Runs {
    Runs { job_type: job_type.to_owned(), ..Runs::default() }
}

fn just_ran(job_type: &str) -> Runs {
    Runs { started_s: Some(2.0), ended_s: Some(1.0), ..idle(job_type) }
}

fn holding(job_type: &str, leases: u64) -> Runs {
    Runs { leases, live: leases, old: leases, longest_s: 90.0, started_s: Some(80.0), ..idle(job_type) }
}

fn working(waits: &[Wait]) -> WorkRecord {
    WorkRecord {
        owed_for_s: waits.first().map(|wait| wait.seconds),
        wait_limit_s: 60.0,
        waits: waits.to_vec(),
        pile: Pile { jobs: waits.iter().map(|wait| wait.jobs).sum(), ..Pile::default() },
        last_success_s: Some(1.0),
        ..WorkRecord::default()
    }
}

/// 50 mails have waited for these seconds, while work gets done.
fn mails(seconds: f64, runs: &[Runs]) -> Records {
    Records { table: working(&[wait("mail", 50, seconds)]), runs: runs.to_vec(), ..Records::default() }
}

fn late_mails_with(obstacles: Obstacles) -> Records {
    Records { obstacles, ..mails(90.0, &[just_ran("mail")]) }
}

fn without_success(mut records: Records) -> Records {
    records.table.last_success_s = None;
    records
}

fn after(earlier: &[Cause], records: &Records, second: i64) -> Vec<Cause> {
    find(records, &Harms::of(records), earlier, DateTime::UNIX_EPOCH + TimeDelta::seconds(second))
}

fn blame(records: &Records) -> Blame {
    after(&[], records, 0).remove(0).blame
}

fn blamed_type(records: &Records) -> Option<String> {
    after(&[], records, 0)[0].blamed_type().map(str::to_owned)
}

#[test]
fn a_session_comes_before_a_job_and_a_job_before_the_workers() {
    let why = "no heartbeat".to_owned();
    let mut obstacles = Obstacles { why_workers_are_gone: Some(why.clone()), ..Obstacles::default() };
    assert_eq!(blame(&late_mails_with(obstacles.clone())), Blame::Workers { why });
    obstacles.retaken_type = Some("import".to_owned());
    assert_eq!(blame(&late_mails_with(obstacles.clone())), Blame::Job);
    let session = BlockingSession { pid: Some(7) };
    obstacles.session = Some(session);
    assert_eq!(blame(&late_mails_with(obstacles.clone())), Blame::Session(session));
    assert_eq!(
        blame(&Records { obstacles, ..mails(3.0, &[]) }),
        Blame::Session(session),
        "a fact shows at once"
    );
}

#[test]
fn failures_are_blamed_if_work_has_stopped_and_they_go_on() {
    let failed = |ago_s| {
        let mut records = without_success(mails(400.0, &[]));
        records.table.failed_share = Some(1.0);
        records.table.last_failure_s = Some(ago_s);
        blame(&records)
    };
    assert_eq!(failed(5.0), Blame::Problem(OtherProblem::Failures));
    assert_eq!(failed(350.0), Blame::Nobody);
}

#[test]
fn blocked_jobs_come_before_slow_claims() {
    let mut obstacles = Obstacles { has_slow_claim: true, ..Obstacles::default() };
    assert_eq!(blame(&late_mails_with(obstacles.clone())), Blame::Problem(OtherProblem::SlowClaims));
    obstacles.are_late_jobs_held_back = true;
    assert_eq!(blame(&late_mails_with(obstacles)), Blame::Problem(OtherProblem::BlockedJobs));
}

#[test]
fn abandoned_leases_are_blamed_only_for_their_own_type() {
    let abandoned = |job_type| Runs { leases: 2, abandoned: 2, ..idle(job_type) };
    assert_eq!(blame(&mails(90.0, &[abandoned("mail")])), Blame::Problem(OtherProblem::AbandonedLeases));
    assert_eq!(blame(&mails(90.0, &[abandoned("report"), just_ran("mail")])), Blame::Nobody);
}

#[test]
fn the_scheduler_is_blamed_only_if_no_ready_job_is_late() {
    let overdue = Wait { job_type: None, is_overdue: true, ..wait("", 50, 700.0) };
    let with = |waits: &[Wait]| {
        let obstacles = Obstacles { has_overdue_jobs: true, ..Obstacles::default() };
        blame(&Records { table: working(waits), obstacles, ..Records::default() })
    };
    assert_eq!(with(&[overdue.clone()]), Blame::Problem(OtherProblem::OverdueJobs));
    assert_eq!(with(&[overdue, wait("mail", 50, 650.0)]), Blame::Nobody);
}

#[test]
fn a_type_in_most_slots_is_blamed_once_a_job_is_late() {
    let mail = Runs { leases: 1, live: 1, ..just_ran("mail") };
    let runs = [holding("report", 5), mail.clone()];
    assert!(matches!(blame(&mails(61.0, &runs)), Blame::InSlots(found) if found.of_all == 6));
    assert_eq!(blamed_type(&mails(61.0, &runs)).as_deref(), Some("report"));
    assert_eq!(blame(&mails(59.0, &runs)), Blame::Nobody);
    assert_eq!(blame(&mails(61.0, &[holding("report", 1), mail])), Blame::Nobody, "half isn't most");
    let newer = Runs { due_s: Some(30.0), ..holding("report", 5) };
    assert!(!matches!(blame(&mails(61.0, &[newer, just_ran("mail")])), Blame::InSlots(_)));
    let mut draining =
        mails(61.0, &[Runs { usual_s: Some(80.0), ..holding("report", 5) }, just_ran("mail")]);
    assert!(matches!(blame(&draining), Blame::InSlots(_)));
    draining.table.worked_off_in_s = Some(600.0);
    assert_eq!(blame(&draining), Blame::Nobody);
}

#[test]
fn a_named_queue_is_blamed_once_it_is_late_or_its_workers_say_so() {
    let beside_a_busy_queue = |seconds, why_unserved: Option<&str>| {
        let waits = [Wait { queue: Some(0), ..wait("mail", 50, seconds) }];
        let named = |name: &str, record| WorkRecord { named_queue: Some(name.to_owned()), ..record };
        let mail = Runs {
            named_queue: Some("mailers".to_owned()),
            why_unserved: why_unserved.map(str::to_owned),
            ..idle("mail")
        };
        blame(&Records {
            table: working(&waits),
            named_queues: vec![
                named("mailers", WorkRecord { last_success_s: None, ..working(&waits) }),
                named("default", working(&[])),
            ],
            has_several_queues: true,
            runs: vec![mail],
            ..Records::default()
        })
    };
    assert_eq!(beside_a_busy_queue(61.0, None), Blame::Queue { why_unserved: None, older_work: None });
    assert_eq!(beside_a_busy_queue(59.0, None), Blame::Nobody);
    assert!(matches!(
        beside_a_busy_queue(9.0, Some("no worker")),
        Blame::Queue { why_unserved: Some(_), .. }
    ));
}

#[test]
fn a_type_is_passed_over_if_it_is_late_has_not_started_and_others_have_succeeded() {
    let runs = [idle("mail"), just_ran("report")];
    assert!(matches!(blame(&mails(61.0, &runs)), Blame::PassedOver { job_type, .. } if job_type == "mail"));
    assert_eq!(blame(&mails(59.0, &runs)), Blame::Nobody);
    assert_eq!(blame(&mails(61.0, &[just_ran("mail"), just_ran("report")])), Blame::Nobody);
    assert_eq!(blame(&without_success(mails(61.0, &runs))), Blame::Nobody);
    let mut only_starts = mails(61.0, &runs);
    only_starts.table.proof = Some(Proof::NotRuledOut);
    assert_eq!(blame(&only_starts), Blame::Nobody);
}

#[test]
fn long_runs_are_blamed_if_they_are_all_that_the_late_type_holds() {
    let with = |overrun| {
        let busy = Runs { leases: 9, live: 9, ..just_ran("report") };
        blame(&mails(90.0, &[Runs { overrun, ..holding("mail", 2) }, busy]))
    };
    assert_eq!(with(2), Blame::Problem(OtherProblem::LongRuns));
    assert_eq!(with(1), Blame::Nobody);
}

#[test]
fn leftovers_are_blamed_for_the_newer_jobs_of_their_type() {
    let with = |has_leftovers| {
        // Other jobs last succeeded after the leftover had become due, but before its successors did.
        let report = Runs { started_s: Some(95.0), ended_s: Some(94.0), ..idle("report") };
        let mut records = mails(90.0, &[idle("mail"), report]);
        records.table.waits[0].count = Some(TypeCount { edge: Some(900.0), ..TypeCount::default() });
        records.table.last_success_s = Some(94.0);
        records.table.has_leftovers = has_leftovers;
        blame(&records)
    };
    assert_eq!(with(true), Blame::Problem(OtherProblem::Leftovers));
    assert_eq!(with(false), Blame::Nobody);
}

#[test]
fn idle_workers_are_blamed_once_a_job_is_late() {
    let why = "their sessions are idle".to_owned();
    let obstacles = Obstacles { why_workers_idle: Some(why.clone()), ..Obstacles::default() };
    assert_eq!(blame(&late_mails_with(obstacles.clone())), Blame::IdleWorkers { why });
    assert_eq!(blame(&Records { obstacles, ..mails(59.0, &[]) }), Blame::Nobody);
}

#[test]
fn jobs_that_only_start_blame_no_type() {
    let records = late_mails_with(Obstacles { do_jobs_only_start: true, ..Obstacles::default() });
    assert_eq!(blame(&records), Blame::OnlyStarts);
    assert_eq!(blamed_type(&records), None);
}

#[test]
fn a_slower_type_is_blamed_once_a_job_is_late() {
    let slow = Runs { slowed: Some(Slowed { run_s: 8.0, usual_s: 1.0 }), ..just_ran("report") };
    let runs = [just_ran("mail"), slow.clone()];
    assert_eq!(blame(&mails(61.0, &runs)), Blame::Slower(slow));
    assert_eq!(blame(&mails(59.0, &runs)), Blame::Nobody);
}

/// Late mails, of which `arrived` come in each second, while two get done.
fn pile(jobs: u64, arrived: f64) -> Records {
    let mut table = working(&[wait("mail", jobs, 90.0)]);
    table.pile.rates = Some(InAndOut { arrived, done: 2.0 });
    table.pile.grows = Some(arrived > 2.0);
    Records { table, runs: vec![just_ran("mail")], ..Records::default() }
}

#[test]
fn a_thousand_jobs_are_a_flood_unless_they_came_in_an_overload() {
    let flood = Blame::Flood { job_type: "mail".to_owned() };
    assert_eq!(blame(&pile(1_000, 0.0)), flood);
    assert_eq!(blame(&pile(1_000, 9.0)), flood);
    assert_eq!(blame(&pile(1_000, 3.0)), Blame::Nobody);
    assert_eq!(blame(&pile(999, 0.0)), Blame::Nobody);
}

#[test]
fn slow_runs_and_not_a_flood_are_blamed_although_the_growth_is_uneven() {
    let slow = Runs { slowed: Some(Slowed { run_s: 17.0, usual_s: 0.3 }), ..just_ran("mail") };
    let with_arrivals = |arrived| {
        let mut records = pile(1_000, arrived);
        records.table.pile.grows = Some(false);
        records.runs = vec![slow.clone()];
        blame(&records)
    };
    let flood = Blame::Flood { job_type: "mail".to_owned() };
    assert_eq!(with_arrivals(8.0), Blame::Slower(slow.clone()));
    assert_eq!(with_arrivals(0.0), flood, "they came at once");
    assert_eq!(with_arrivals(200.0), flood, "the usual runs wouldn't keep up either");
}

#[test]
fn a_named_queue_that_stands_does_not_fall_behind_with_its_table() {
    let with_success = |ago_s| {
        let mut records = pile(500, 3.0);
        records.table.named_queue = Some("mailers".to_owned());
        records.table.last_success_s = Some(ago_s);
        records
    };
    let earlier = after(&[], &with_success(1.0), 0);
    assert!(earlier[0].grows);
    assert!(!after(&[], &with_success(61.0), 0)[0].grows);
    assert!(!after(&earlier, &with_success(61.0), 60)[0].grows);
}

#[test]
fn the_leases_of_a_named_queue_are_its_own_although_the_others_hold_none_just_now() {
    let runs = Runs { named_queue: Some("mailers".to_owned()), ..holding("mail", 4) };
    let mut records = without_success(mails(90.0, &[runs]));
    records.table.named_queue = Some("mailers".to_owned());
    assert!(matches!(blame(&records), Blame::InSlots(it) if it.is_part_of_table));
}

#[test]
fn growth_stays_until_the_numbers_refute_it_or_it_has_levelled_off() {
    let earlier = after(&[], &pile(500, 3.0), 0);
    let grows = |records: Records, second| after(&earlier, &records, second)[0].grows;
    assert!(grows(pile(491, 1.0), 10));
    assert!(!grows(pile(490, 1.0), 10));
    assert!(grows(pile(500, 2.0), 299));
    assert!(!grows(pile(500, 2.0), 301));
    assert!(grows(pile(501, 2.0), 301));
}

#[test]
fn a_type_stays_blamed_between_its_runs_but_not_once_the_backlog_drains() {
    let earlier = after(&[], &mails(90.0, &[holding("report", 6), just_ran("mail")]), 0);
    let blamed = |jobs, second| {
        let mut records = mails(90.0, &[just_ran("report"), just_ran("mail")]);
        records.table.pile.jobs = jobs;
        after(&earlier, &records, second)[0].blamed_type().is_some()
    };
    assert!(blamed(50, 10));
    assert!(!blamed(40, 10));
    assert!(!blamed(50, 100));
}

#[test]
fn a_fact_ends_at_once() {
    let session = Some(BlockingSession { pid: Some(7) });
    let earlier = after(&[], &late_mails_with(Obstacles { session, ..Obstacles::default() }), 0);
    assert_eq!(after(&earlier, &late_mails_with(Obstacles::default()), 1)[0].blame, Blame::Nobody);
}

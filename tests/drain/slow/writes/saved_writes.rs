//! A saved profile writes what it says. Where the rows speak against that, it gets a warning, or a refusal with the fix.

use crate::support::own_table::Own;

const TASKS: &str = "
create table tasks (id serial primary key, status text not null default 'new', tries int not null default 0,
  due timestamptz default now() - interval '3 h', took timestamptz);
insert into tasks (status, tries) values ('busy', 1), ('bad', 4), ('new', 0), ('new', 0), ('new', 0);";
const PROFILE: &str = "table = 'tasks'
states = { ready = 'new', running = 'busy', done = 'ok', failed = 'bad' }
[columns]
id = 'id'
status = 'status'
run_at = 'due'
attempts = 'tries'
";
const LOG: &str = "printf $PGWAKE_JOB_ID >>$0";

#[tokio::test]
async fn a_lease_that_is_already_over_is_refused_until_the_named_setting_is_there() {
    for (claim, column) in [
        ("due = now() + interval '20 min'", "due"),
        ("took = now() - interval '2 h', due = now() - interval '119 min'", "due"),
        ("took = now() + interval '20 min'", "took"),
    ] {
        let own = Own::new(&format!("{TASKS} update tasks set {claim} where id = 1")).await;
        let profile = format!("{PROFILE}locked_at = 'took'\n");
        let setting = format!("{column} = \"lease_end\"");
        let (ran, ids) = own.drain(&own.profile(&profile), LOG);
        assert!(ran.code != 0 && ids.is_empty() && ran.err.contains(&setting), "{claim}: {ran:?}");
        assert_eq!(own.drain(&own.profile(&format!("{profile}[writes.claim]\n{setting}")), LOG).1, "345");
    }
}

#[tokio::test]
async fn a_lease_in_a_doubted_zone_is_refused_until_the_zone_is_set() {
    let tokyo = "(now() at time zone 'Asia/Tokyo')";
    for evidence in [format!("made = {tokyo}"), format!("ends = {tokyo} + interval '20 min' where id = 1")]
    {
        let more = "alter table tasks add ends timestamp, add made timestamp, add who text";
        let own = Own::in_zone("UTC", &format!("{TASKS} {more}; update tasks set {evidence}")).await;
        let profile = format!(
            "fencing = 'none'\n{PROFILE}locked_until = 'ends'\nlocked_by = 'who'\ncreated_at = 'made'"
        );
        let (ran, ids) = own.drain(&own.profile(&profile), LOG);
        assert!(ran.code != 0 && ids.is_empty() && ran.err.contains("set zone"), "{evidence}: {ran:?}");
        let (ran, ids) = own.drain(&own.profile(&format!("zone = 'Asia/Tokyo'\n{profile}")), LOG);
        assert_eq!(ids, "345", "{ran:?}");
    }
}

#[tokio::test]
async fn an_action_with_a_harmful_difference_and_its_fix_is_refused_unless_that_is_intended() {
    let own = Own::new(&format!(
        "{TASKS} alter table tasks add pod text; update tasks set pod = 'a' where id = 1"
    ))
    .await;
    let rows = "select string_agg(concat(status, tries, pod), ' ' order by id) from tasks where id <= 2";
    let act = |action: &[&str], how: &str, profile: &str| {
        own.run(&[&["job"], action, &[how, "--profile", &own.profile(profile)]].concat())
    };
    for (action, column) in [(&["release", "1", "--live"][..], "pod"), (&["retry", "2"], "tries")] {
        let before = own.text(rows).await;
        let setting = format!("intended = [\"{column}\"]");
        for how in ["--dry-run", "--yes"] {
            let ran = act(action, how, PROFILE);
            assert!(
                ran.code == 1
                    && ran.err.contains(&format!("leaves {column}"))
                    && ran.err.contains(&setting),
                "{ran:?}"
            );
        }
        assert_eq!(own.text(rows).await, before);
        let ran = act(action, "--yes", &format!("{setting}\n{PROFILE}"));
        assert!(ran.code == 0 && !ran.err.contains("leaves"), "{ran:?}");
    }
    assert_eq!(own.text(rows).await, "new1a new4");
}

#[tokio::test]
async fn a_claim_that_cannot_succeed_is_not_said_to_work() {
    let own = Own::new(&format!("{TASKS} create table agents (id uuid primary key); alter table tasks add who uuid references agents")).await;
    let checked = own.ok(&["profile", "check", &own.profile(&format!("{PROFILE}locked_by = 'who'"))]);
    assert!(checked.contains("foreign key") && !checked.contains("works here"), "{checked}");
}

#[tokio::test]
async fn a_check_that_calls_a_function_is_never_evaluated() {
    let trap = "create function trap(int) returns bool language plpgsql as 'begin raise ''the trap has sprung''; end';
                create domain tally as int; alter table tasks alter tries type tally;
                alter domain tally add check (trap(value)) not valid; alter table tasks add check (trap(id)) not valid";
    let own = Own::new(&format!("{TASKS} {trap}")).await;
    let checked = own.run(&["profile", "check", &own.profile(PROFILE)]).out;
    assert!(
        checked.contains("a row of yours: it found no done job") && !checked.contains("sprung"),
        "{checked}"
    );
}

#[tokio::test]
async fn a_mistake_in_the_order_or_the_writes_is_named_before_any_job_runs() {
    let own = Own::new(TASKS).await;
    for (line, expected) in [
        ("order = 'triess desc'", "did you mean tries"),
        ("writes.done.status = 'keep'", "writes.done: status"),
        ("writes.done.tries = 'now'", "writes.done: tries"),
        ("writes.retry.due = 'lease_end'", "only in a claim"),
        ("attempt_limit = 0", "attempt_limit"),
    ] {
        let (ran, ids) = own.drain(&own.profile(&format!("{line}\n{PROFILE}")), LOG);
        assert!(ran.code != 0 && ids.is_empty() && ran.err.contains(expected), "{line}: {ran:?}");
    }
}

//! Ids and states of any type, partitioned tables and views. Every claim, finish, renewal, release and retry must
//! affect exactly the intended job, through both the binary and the library.

use crate::shop;
use crate::support;
use std::time::Duration;

use crate::shop::{Shape, Shop, figure, shop, unknown};
use crate::support::queue::{LONG, OVER, act, act_on_all, ask, claim, key, number, release_expired, shown};
use pgwake::model::{Intent, JobAction, JobMatch, Message};
use pgwake::queue::{ClaimRequest, Failure, Giveback};

/// The number of running jobs.
async fn held(shop: &Shop) -> i64 {
    number(&shop.client, "select count(*) from shop.work where state::text = 'busy'").await
}

/// Runs the everyday operations on a table of six jobs, and checks that each affects only the intended job.
async fn lives(shop: &Shop) {
    let ids = "select array_agg(id::text order by due, id) from shop.work";
    let all: Vec<String> = shop.client.query_one(ids, &[]).await.unwrap().get(0);
    assert_eq!(all.len(), 6);
    let state = async |id: &str| {
        ask(
            &shop.client,
            &format!("select state from shop.work where id::text = {}", pgwake::text::quote_literal(id)),
        )
        .await
        .unwrap()
    };
    let status = shop.status();
    assert_eq!(unknown(&status), Vec::<String>::new());
    assert_eq!(figure(&status, "ready"), 6);

    let jobs = claim(&shop.session, &shop.queue, "w", 4, LONG).await;
    let got: Vec<&str> = jobs.iter().map(|j| j.id.as_str()).collect();
    assert_eq!(got, all[..4], "in due order, and no more than asked for");
    assert_eq!(held(shop).await, 4);
    let renewed = shop.queue.renew(&shop.session, &[key(&jobs[0])], LONG).await.unwrap();
    assert_eq!(renewed.recorded[0], all[0]);
    assert_eq!(shop.queue.done(&shop.session, &[key(&jobs[0])]).await.unwrap().recorded, [all[0].clone()]);
    assert_eq!(state(&all[0]).await, "over");
    let (id, token) = key(&jobs[1]);
    let failure = Failure { id, token, error: "no".into(), delay: Duration::from_secs(3600) };
    assert_eq!(shop.queue.failed(&shop.session, &[failure]).await.unwrap().recorded, [all[1].clone()]);
    let (id, token) = key(&jobs[2]);
    let back = Giveback { id, token, started: false };
    assert_eq!(shop.queue.give_back(&shop.session, &[back]).await.unwrap().recorded, [all[2].clone()]);
    assert_eq!(held(shop).await, 1, "the fourth alone");

    // Manual actions: release, run now, give up, retry.
    assert_eq!(shop.queue.leases(&shop.session, 9).await.unwrap().remove(0).id, all[3]);
    let ran = shop.run(&["job", "release", "--live", "--yes", "--", &all[3]]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(state(&all[3]).await, "new");
    for (command, id, want) in [
        ("run-now", &all[1], "new"),
        ("give-up", &all[4], "dead"),
        ("retry", &all[4], "new"),
        ("give-up", &all[5], "dead"),
    ] {
        let ran = shop.run(&["job", command, "--yes", "--", id]);
        assert_eq!(ran.code, 0, "{command} {id}: {ran:?}");
        assert_eq!(state(id).await, want, "{command} {id}");
    }
    let all_of = JobMatch { cancelled: true, ..JobMatch::default() };
    assert_eq!(act_on_all(&shop.session, &shop.queue, JobAction::Retry, &all_of).await, [1]);
    assert_eq!(state(&all[5]).await, "new");
    // Bulk release of an expired lease.
    let dead = claim(&shop.session, &shop.queue, "dead", 1, OVER).await;
    assert_eq!(release_expired(&shop.session, &shop.queue, None).await, 1);
    assert_eq!(state(&dead[0].id).await, "new");

    // The job list and the detail view show each job under its own id.
    let list = shop.jobs().await;
    let rows = list.jobs.current().unwrap_or_else(|| panic!("{:?}", list.jobs.trouble()));
    let mut listed: Vec<&str> = rows.iter().map(|j| j.id.as_str()).collect();
    listed.sort_unstable();
    let mut want: Vec<&str> = all.iter().map(String::as_str).collect();
    want.sort_unstable();
    assert_eq!(listed, want, "done ones, too");
    let detail = shop.job(&all[1]).await;
    assert_eq!(detail.found.current().unwrap().as_ref().unwrap().row.id, all[1]);
    assert!(shop.queue.missing_claim_indexes(&shop.session).await.is_ok());

    // Two concurrent workers finish the remaining jobs.
    let args = ["work", "--handler", "exec", "--until-empty", "--batch", "2", "--", "true"];
    let two = std::thread::scope(|s| {
        let one = s.spawn(|| shop.run(&args));
        (shop.run(&[&args[..4], &["--name", "second"], &args[4..]].concat()), one.join().unwrap())
    });
    assert_eq!((two.0.code, two.1.code), (0, 0), "{two:?}");
    assert_eq!(number(&shop.client, "select count(*) from shop.work where state::text = 'over'").await, 6);
    let pruned = shop.queue.prune(&shop.session, Duration::ZERO, None, 10).await.unwrap();
    assert_eq!(pruned.gone, 6, "{pruned:?}");
}

const STATES: &str = "create type shop.\"St ate\" as enum ('new', 'busy', 'over', 'dead')";

#[tokio::test]
async fn uuid_ids_and_an_enum_for_the_states() {
    let shop = shop(Shape {
        before: STATES,
        id: "uuid primary key default gen_random_uuid()",
        state: "shop.\"St ate\" not null default 'new'",
        ..Shape::default()
    })
    .await;
    shop.sql(
        "insert into shop.work (due) select now() - interval '1 min' * n from generate_series(1, 6) n",
    )
    .await;
    lives(&shop).await;
}

#[tokio::test]
async fn ids_of_a_domain_over_bigint_with_a_check() {
    let shop = shop(Shape {
        before: "create domain shop.\"Key\" as bigint check (value > 0); create sequence shop.keys start 9223372036854775801",
        id: "shop.\"Key\" primary key default nextval('shop.keys')",
        kind: "varchar(20)",
        ..Shape::default()
    })
    .await;
    shop.sql("insert into shop.work (due) select now() from generate_series(1, 6) n").await;
    lives(&shop).await;
}

#[tokio::test]
async fn smallint_ids_below_zero() {
    let shop = shop(Shape { id: "smallint primary key", ..Shape::default() }).await;
    shop.sql("insert into shop.work (id) select n from unnest(array[-32768, -1, 0, 1, 9, 32767]) n").await;
    lives(&shop).await;
}

#[tokio::test]
async fn numeric_ids_with_more_digits_than_any_integer() {
    let shop = shop(Shape { id: "numeric primary key", ..Shape::default() }).await;
    shop.sql("insert into shop.work (id) select n + 123456789012345678901234567890.5 from generate_series(1, 6) n").await;
    lives(&shop).await;
}

#[tokio::test]
async fn ids_that_differ_only_in_whitespace_or_case_are_not_confused() {
    let shop = shop(Shape { id: "text collate \"C\" primary key", ..Shape::default() }).await;
    shop.sql("insert into shop.work (id) values ('x'), (' x'), ('x '), ('X'), ('x\u{301}'), (E'x\\n')")
        .await;
    // An id that can't be shown exactly is marked, so that it isn't mistaken for another job's id.
    let list = shop.jobs().await;
    let mut shown: Vec<String> = list.jobs.current().unwrap().iter().map(|j| j.id.clone()).collect();
    shown.sort();
    assert_eq!(shown, ["X", "x", "x (inexact)", "x (inexact)", "x (inexact)", "x\u{301}"]);
    // Passing a marked id as it's shown changes no job.
    shop.sql("update shop.work set state = 'dead'").await;
    for id in &shown {
        let inexact = id.ends_with("(inexact)");
        let ran = shop.run(&["job", "retry", "--yes", "--", id]);
        assert_eq!(ran.code, i32::from(inexact), "{id}: {ran:?}");
    }
    let back = "select string_agg(id, ',' order by id) from shop.work where state = 'new'";
    assert_eq!(ask(&shop.client, back).await.as_deref(), Some("X,x,x\u{301}"));
}

/// Partitions by id range, so that the first row of each partition has the same ctid.
const BY_RANGE: &str = "
    create table shop.work_1 partition of shop.work for values from (0) to (100);
    create table shop.work_2 partition of shop.work for values from (100) to (200);
    create table shop.work_3 partition of shop.work default";

#[tokio::test]
async fn rows_with_the_same_ctid_in_different_partitions_are_not_confused() {
    let shop =
        shop(Shape { partition: "partition by range (id)", after: BY_RANGE, ..Shape::default() }).await;
    shop.sql("insert into shop.work (id) values (1), (2), (101), (102), (201), (202)").await;
    let same = "select count(*) from (select ctid from shop.work group by ctid having count(*) = 3) s";
    assert_eq!(number(&shop.client, same).await, 2, "the test tests what it says");
    lives(&shop).await;
}

/// Partitions by state, so that a job moves to another partition when it's done or has failed.
const BY_STATE: &str = "
    create table shop.work_live partition of shop.work for values in ('new', 'busy');
    create table shop.work_over partition of shop.work for values in ('over');
    create table shop.work_dead partition of shop.work for values in ('dead')";

#[tokio::test]
async fn jobs_work_in_a_table_partitioned_by_state() {
    let shop = shop(Shape {
        before: STATES,
        id: "bigserial",
        state: "shop.\"St ate\" not null default 'new'",
        partition: "partition by list (state)",
        after: BY_STATE,
        ..Shape::default()
    })
    .await;
    shop.sql("insert into shop.work (due) select now() from generate_series(1, 6) n").await;
    lives(&shop).await;
}

/// If a table's key has a second column, two rows can share both their id and their ctid.
#[tokio::test]
async fn a_claim_keeps_its_limit_when_two_partitions_share_an_id_and_a_ctid() {
    let shop = shop(Shape {
        id: "bigint, part int not null",
        partition: "partition by list (part)",
        after: "create table shop.work_1 partition of shop.work for values in (1);
                create table shop.work_2 partition of shop.work for values in (2)",
        ..Shape::default()
    })
    .await;
    shop.sql("insert into shop.work (id, part) values (7, 1), (7, 2)").await;
    assert_eq!(claim(&shop.session, &shop.queue, "w", 1, LONG).await.len(), 1);
    assert_eq!(held(&shop).await, 1, "the other one is not held by anybody");
}

/// Marks jobs as done, and retries if a row moved to another partition meanwhile. Returns how many were recorded.
async fn done_as_a_worker_does(shop: &Shop, claims: &[(String, String)]) -> usize {
    for _ in 0..5 {
        match shop.queue.done(&shop.session, claims).await {
            Err(e) if e.is_retryable() => {}
            finished => return finished.unwrap().recorded.len(),
        }
    }
    panic!("neither recorded nor lost");
}

#[tokio::test]
async fn exactly_one_of_finish_and_release_wins_on_a_row_that_moves() {
    let shop = shop(Shape {
        id: "bigserial",
        partition: "partition by list (state)",
        after: BY_STATE,
        ..Shape::default()
    })
    .await;
    shop.sql("insert into shop.work (due) select now() from generate_series(1, 100) n").await;
    let jobs = claim(&shop.session, &shop.queue, "w", 100, LONG).await;
    // The loser waits for the winner's lock, however long the server takes.
    shop.session.set(&[("lock_timeout", "0")]).await.unwrap();
    let other = support::queue::waiting_session(&shop.db).await;
    let (mut done, mut freed) = (0, 0);
    for job in &jobs {
        let seen = shown(&other, &shop.queue, &job.id).await;
        let claims = [key(job)];
        let (won, released) = tokio::join!(
            done_as_a_worker_does(&shop, &claims),
            act(&other, &shop.queue, JobAction::Release, &seen)
        );
        let released = usize::from(released);
        assert_eq!(won + released, 1, "{}", job.id);
        (done, freed) = (done + won, freed + released);
    }
    let states = "select count(*) from shop.work where state = ";
    assert_eq!(number(&shop.client, &format!("{states}'over'")).await, done as i64);
    assert_eq!(number(&shop.client, &format!("{states}'new'")).await, freed as i64);
}

#[tokio::test]
async fn the_size_of_a_partitioned_table_is_the_sum_of_its_partitions() {
    let shop =
        shop(Shape { partition: "partition by range (id)", after: BY_RANGE, ..Shape::default() }).await;
    shop.sql("insert into shop.work (id, body) select n, repeat('x', 500) from generate_series(1, 1000) n")
        .await;
    let backlog = shop.slow().pass().await.unwrap().remove(0);
    let facts = backlog.table.current().unwrap_or_else(|| panic!("{:?}", backlog.table.trouble()));
    let parts = "select sum(pg_table_size(relid))::bigint from pg_partition_tree('shop.work')";
    assert_eq!(facts.table_bytes as i64, number(&shop.client, parts).await);
    assert!(facts.table_bytes > 100_000);
}

#[tokio::test]
async fn a_view_can_be_watched_but_writes_are_refused() {
    let shop = shop(Shape::default()).await;
    shop.sql("insert into shop.work (id) select generate_series(1, 3);
              insert into shop.work (id, state, holder, until, token) values (9, 'busy', 'h', now() - interval '1 min', gen_random_uuid());
              create view shop.seen as select * from shop.work where id <> 2").await;
    let text = std::fs::read_to_string(shop.profile.path()).unwrap().replace("'work'", "'seen'");
    let profile = shop::profile_file(&text);
    let on = |args: &[&str]| shop::run_on(shop.db.conninfo(), &profile, args, &[]);
    let ran = on(&["status", "--json"]);
    let status = shop::status_of(&ran);
    assert_eq!(figure(&status, "ready"), 2);
    assert_eq!(figure(&status, "expired"), 1);
    let all: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert!(
        all["server"]["read_only"].as_str().is_some_and(|why| why.contains("view")),
        "{}",
        all["server"]
    );
    // A view has no row locks or table statistics of its own.
    assert_eq!(
        unknown(&status),
        ["locked_rows: \"a view doesn't show who has locked its rows\"", "table: \"not a plain table\""]
    );
    for args in [
        &["work", "--handler", "exec", "--until-empty", "--", "true"][..],
        &["job", "release", "9", "--yes"],
    ] {
        let ran = on(args);
        assert_ne!(ran.code, 0, "{ran:?}");
        assert!(ran.err.contains("view") && ran.err.trim().lines().count() == 1, "{ran:?}");
    }
    let mut slow = shop::slow(shop.db.conninfo(), shop::profile_of(&profile));
    match slow.answer(&Intent::Job { queue: "shop".into(), id: "1".into(), payload: true }).await {
        Some(Message::Job(job)) => assert!(job.found.current().is_some_and(Option::is_some), "{job:?}"),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_bulk_action_spares_rows_with_the_same_ctid_in_other_partitions() {
    let shop =
        shop(Shape { partition: "partition by range (id)", after: BY_RANGE, ..Shape::default() }).await;
    // All rows come from one transaction, and each mail job has the same ctid as an sms job in the other partition.
    shop.sql(
        "insert into shop.work (id, kind) values (1, 'mail'), (2, 'sms'), (101, 'sms'), (102, 'mail')",
    )
    .await;
    let ran = shop.run(&["job", "give-up", "--type", "mail", "--yes"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    let dead = "select string_agg(id::text, ' ' order by id) from shop.work where state = 'dead'";
    assert_eq!(ask(&shop.client, dead).await.as_deref(), Some("1 102"));
}

#[tokio::test]
async fn claims_recover_after_the_id_column_changes_its_type() {
    let shop = shop(Shape { id: "int primary key", ..Shape::default() }).await;
    shop.sql("insert into shop.work (id) values (1), (2)").await;
    assert_eq!(claim(&shop.session, &shop.queue, "w", 1, LONG).await.len(), 1);
    shop.sql("alter table shop.work alter id type bigint").await;
    // A prepared statement can't change its result type, so this claim may fail. The next one prepares it again.
    let _ = shop.queue.claim_with(&shop.session, &ClaimRequest::new("w", 1, LONG)).await;
    assert_eq!(claim(&shop.session, &shop.queue, "w", 1, LONG).await.len(), 1);
}

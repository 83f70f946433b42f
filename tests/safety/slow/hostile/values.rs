//! Odd values in an application's own table: infinite and BC times, counters at the limits of their type, times without
//! a zone. An odd row may only affect itself, never a panel or the whole queue.

use crate::shop;
use crate::shop::{Shape, figure, shop, unknown};
use crate::support;
use crate::support::queue::{LONG, act_on_all, ids, number, release_expired};
use pgwake::model::{JobAction, JobMatch};
use pgwake::queue::ClaimRequest;

/// Times that timestamptz accepts but a date library may not. Its range is 4713 BC to 294276 AD (see "Date/Time Types"
/// in the PostgreSQL manual).
const TIMES: [&str; 6] = [
    "infinity",
    "-infinity",
    "4713-01-01 00:00:00+00 BC",
    "0044-03-15 12:00:00+00 BC",
    "294276-12-31 23:59:59.999999+00",
    "200000-01-01 00:00:00+00",
];

/// Inserts a row for every combination of odd time, time column and state.
async fn fill_with_odd_times(shop: &shop::Shop) {
    for (i, time) in TIMES.iter().enumerate() {
        for (j, state) in ["new", "busy", "over", "dead"].iter().enumerate() {
            let held = *state == "busy";
            let lease =
                if held { "'h', now() + interval '1 hour', gen_random_uuid()" } else { "null, null, null" };
            for (k, column) in ["due", "made", "until", "ended"].iter().enumerate() {
                let id = 1000 + i * 100 + j * 10 + k;
                shop.sql(&format!(
                    "insert into shop.work (id, state, holder, until, token) values ({id}, '{state}', {lease});
                     update shop.work set {column} = '{time}' where id = {id}"
                ))
                .await;
            }
        }
    }
}

#[tokio::test]
async fn infinite_and_bc_times_leave_no_figure_unknown() {
    let shop = shop(Shape::default()).await;
    fill_with_odd_times(&shop).await;
    let status = shop.status();
    assert_eq!(unknown(&status), Vec::<String>::new());
    let all = |state: &str| format!("select count(*) from shop.work where state = '{state}'");
    for (name, sql) in [
        ("ready", all("new") + " and due <= now()"),
        ("scheduled", all("new") + " and due > now()"),
        ("running", all("busy")),
        ("expired", all("busy") + " and until <= now()"),
        ("failed", all("dead")),
    ] {
        assert_eq!(figure(&status, name), number(&shop.client, &sql).await, "{name}");
    }
    // A due time before 1971 isn't set, so such a job counts from its creation. Its age is measured with the server's clock.
    let oldest = status["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap();
    let age =
        "select extract(epoch from now() - min(made))::bigint from shop.work where due < '1971-01-01'";
    assert!((oldest - number(&shop.client, age).await as f64).abs() < 60.0, "{oldest}");
    assert!(status["next_scheduled_seconds"]["value"].as_f64().unwrap() > 0.0);

    let leases = shop.run(&["job", "leases", "--json"]);
    assert_eq!(leases.code, 0, "{leases:?}");
    let json: serde_json::Value = serde_json::from_str(&leases.out).unwrap();
    assert_eq!(json.as_array().unwrap_or_else(|| panic!("{json:#}")).len(), 24);

    let mut slow = shop.slow();
    slow.pass().await.unwrap();
    let groups = shop.groups().await;
    for (name, looked) in [
        ("ready", groups.ready()),
        ("scheduled", groups.scheduled()),
        ("running", groups.running()),
        ("failed", groups.failed()),
    ] {
        assert!(looked.current().is_some(), "{name}: {:?}", looked.trouble());
    }
    let list = shop.jobs().await;
    let jobs = list.jobs.current().unwrap_or_else(|| panic!("{:?}", list.jobs.trouble()));
    assert_eq!(jobs.len(), 96, "of all states");
    for row in jobs {
        let detail = shop::job(&mut slow, "shop", &row.id).await;
        let found =
            detail.found.current().unwrap_or_else(|| panic!("{}: {:?}", row.id, detail.found.trouble()));
        assert_eq!(found.as_ref().unwrap().row.state, row.state, "{}", row.id);
    }
}

#[tokio::test]
async fn jobs_with_odd_times_run_only_when_they_are_due() {
    let shop = shop(Shape::default()).await;
    fill_with_odd_times(&shop).await;
    let due = "select count(*) from shop.work where (state = 'new' and due <= now()) or (state = 'busy' and until <= now())";
    assert!(number(&shop.client, due).await >= 20);
    let done = "select count(*) from shop.work where state = 'over'";
    let (before, owed) = (number(&shop.client, done).await, number(&shop.client, due).await);
    let ran = shop.run(&["work", "--handler", "exec", "--until-empty", "--", "true"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(number(&shop.client, due).await, 0);
    assert_eq!(number(&shop.client, done).await, before + owed);
}

#[tokio::test]
async fn a_job_due_at_infinity_is_reported_as_parked() {
    let shop = shop(Shape::default()).await;
    shop.sql("insert into shop.work (id, due) values (1, 'infinity'), (2, 'infinity'), (3, now() + interval '1 day')")
        .await;
    let status = shop.status();
    assert_eq!(figure(&status, "scheduled"), 3);
    assert_eq!(status["inconsistent_rows"]["value"]["parked"], 2, "{}", status["inconsistent_rows"]);
    let seconds = status["next_scheduled_seconds"]["value"].as_f64().unwrap();
    assert!((86_000.0..=86_400.0).contains(&seconds), "{seconds}");
    // `run-now` makes a parked job ready again.
    let ran = shop.run(&["job", "run-now", "1", "--yes"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(figure(&shop.status(), "ready"), 1);
}

/// Values at and next to both limits of a type, and a few ordinary ones.
fn ends(least: i128, most: i128) -> Vec<i128> {
    vec![least, least + 1, -1, 0, 4, 5, most - 1, most]
}

/// Creates a job for every pair of `ends` as its attempts and maximum attempts. Checks that claims, failures, bulk
/// releases and bulk retries account for all of them.
async fn lives_with(
    count: &'static str,
    fencing: &'static str,
    attempts_count: &'static str,
    ends: Vec<i128>,
) {
    let before = "create domain shop.tries as smallint";
    let shop = shop(Shape { before, count, fencing, attempts_count, ..Shape::default() }).await;
    let mut id = 0;
    for tries in &ends {
        for most in &ends {
            id += 1;
            shop.sql(&format!("insert into shop.work (id, tries, most) values ({id}, {tries}, {most})"))
                .await;
        }
    }
    let all = ends.len() * ends.len();
    assert_eq!(unknown(&shop.status()), Vec::<String>::new());
    let list = shop.jobs().await;
    assert_eq!(list.jobs.current().unwrap_or_else(|| panic!("{:?}", list.jobs.trouble())).len(), all);

    // Every job is claimed, given up or refused. None of them blocks the others.
    let (mut claimed, mut gave_up, mut refused) = (0, 0, Vec::new());
    loop {
        let claim = shop
            .queue
            .claim_with(&shop.session, &ClaimRequest::new("w", 10, std::time::Duration::ZERO))
            .await
            .unwrap();
        claimed += claim.jobs.len();
        gave_up += claim.gave_up as usize;
        refused.extend(claim.refused.into_iter().map(|(id, _)| id));
        if claim.jobs.is_empty() && claim.gave_up == 0 {
            break;
        }
        // These leases expire at once, so fail the jobs with a long delay to keep them from being claimed again.
        let over = claim.jobs.iter().map(|j| (j.id.clone(), j.token.clone(), "no".to_owned()));
        for (id, token, error) in over {
            let failure = pgwake::queue::Failure { id: id.clone(), token, error, delay: LONG };
            let failed = shop.queue.failed(&shop.session, &[failure]).await.unwrap();
            assert_eq!(failed.recorded, [id]);
        }
    }
    assert_eq!(claimed + gave_up + refused.len(), all, "each once");
    // A job may only be refused if its attempt counter is already at the maximum of its type.
    for id in &refused {
        let at_the_end =
            format!("select count(*) from shop.work where id = {id} and tries = {}", ends.last().unwrap());
        assert_eq!(number(&shop.client, &at_the_end).await, 1, "{id}");
    }

    // Expire all leases, and release them in bulk.
    shop.sql("update shop.work set state = 'busy', holder = 'h', token = gen_random_uuid(), until = now() - interval '1 min'")
        .await;
    let leases = shop.run(&["job", "leases", "--json"]);
    assert_eq!(leases.code, 0, "{leases:?}");
    assert_eq!(release_expired(&shop.session, &shop.queue, None).await as usize, all);

    // Fail all jobs, and retry them in bulk.
    shop.sql("update shop.work set state = 'dead'").await;
    let retried = act_on_all(&shop.session, &shop.queue, JobAction::Retry, &JobMatch::default()).await;
    assert_eq!(retried.iter().sum::<u64>() as usize, all);
    assert_eq!(
        number(&shop.client, "select count(*) from shop.work where state = 'new'").await as usize,
        all
    );
}

#[tokio::test]
async fn attempt_counts_at_the_smallint_limits_do_not_block_the_queue() {
    lives_with("smallint", "token", "claims", ends(i16::MIN.into(), i16::MAX.into())).await;
}

#[tokio::test]
async fn attempt_counts_at_the_integer_limits_do_not_block_the_queue() {
    lives_with("int", "token", "claims", ends(i32::MIN.into(), i32::MAX.into())).await;
}

#[tokio::test]
async fn attempt_counts_at_the_bigint_limits_do_not_block_the_queue() {
    lives_with("bigint", "holder-attempts", "claims", ends(i64::MIN.into(), i64::MAX.into())).await;
}

#[tokio::test]
async fn failure_counts_at_the_integer_limits_do_not_block_the_queue() {
    lives_with("int", "token", "failures", ends(i32::MIN.into(), i32::MAX.into())).await;
}

#[tokio::test]
async fn huge_numeric_attempt_counts_do_not_block_the_queue() {
    let ten = 10_i128.pow(30);
    lives_with("numeric", "token", "claims", ends(-ten, ten)).await;
}

#[tokio::test]
async fn attempt_counts_of_a_domain_type_do_not_block_the_queue() {
    let shop_ends = ends(i16::MIN.into(), i16::MAX.into());
    lives_with("shop.tries", "token", "claims", shop_ends).await;
}

#[tokio::test]
async fn times_without_a_zone_give_no_negative_age_in_any_time_zone() {
    for zone in ["Pacific/Kiritimati", "UTC", "Pacific/Marquesas"] {
        let shop = shop(Shape { time: "timestamp", ..Shape::default() }).await;
        shop.sql(&format!("alter database {} set timezone = '{zone}'", shop.db.name)).await;
        // The rows are written by a session whose time zone is UTC.
        shop.sql("set timezone = 'UTC'").await;
        shop.sql("insert into shop.work (id) values (1), (2)").await;
        shop.sql("insert into shop.work (id, state, holder, until, token) values (3, 'busy', 'h', now() - interval '5 min', gen_random_uuid())")
            .await;
        let status = shop.status();
        // Nothing shows the zone of the lease, so it's either expired or unknown.
        let may_be_unknown =
            |line: &String| line.starts_with("expired") || line.starts_with("inconsistent");
        assert!(unknown(&status).iter().all(|line| zone != "UTC" && may_be_unknown(line)), "{status}");
        assert_ne!(status["expired"]["value"], 0, "{zone}");
        let sum = figure(&status, "ready") + figure(&status, "scheduled");
        assert_eq!(sum, 2, "{zone}: none is lost");
        for name in ["oldest_ready_job_age_seconds", "next_scheduled_seconds"] {
            let seconds = status[name]["value"].as_f64().unwrap_or(0.0);
            assert!(seconds >= 0.0, "{zone} {name}: {seconds}");
        }
        let leases = shop.run(&["job", "leases"]).out;
        assert!(!leases.contains("in -") && !leases.contains("EXPIRED -"), "{leases}");
        // The doctor warns about these columns and names the time zone.
        let doctor = shop.run(&["doctor", "--json"]).out;
        assert!(doctor.contains("no time zone in due, made, until, ended"), "{zone}: {doctor}");
        assert!(doctor.contains(zone), "{zone}: {doctor}");

        // If the worker and the producer use the same time zone, jobs run as usual.
        if zone == "UTC" {
            let ran = shop.run(&["work", "--handler", "exec", "--until-empty", "--", "true"]);
            assert_eq!(ran.code, 0, "{ran:?}");
            assert_eq!(
                number(&shop.client, "select count(*) from shop.work where state = 'over'").await,
                3
            );
        }
    }
}

#[tokio::test]
async fn claim_renew_finish_and_release_work_on_times_without_a_zone() {
    let shop = shop(Shape { time: "timestamp", ..Shape::default() }).await;
    shop.sql("insert into shop.work (id) select generate_series(1, 3)").await;
    let jobs = support::queue::claim(&shop.session, &shop.queue, "w", 9, LONG).await;
    assert_eq!(ids(&jobs), ["1", "2", "3"]);
    let left = jobs[0].expires.unwrap() - chrono::Utc::now();
    assert!((500..700).contains(&left.num_seconds()), "{left}");
    let keys: Vec<_> = jobs.iter().map(support::queue::key).collect();
    assert_eq!(shop.queue.renew(&shop.session, &keys[..1], LONG).await.unwrap().recorded.len(), 1);
    assert_eq!(shop.queue.done(&shop.session, &keys[1..2]).await.unwrap().recorded, ["2"]);
    let ran = shop.run(&["job", "release", "3", "--live", "--yes"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert_eq!(support::queue::claim_one(&shop.session, &shop.queue, "v", LONG).await.id, "3");
}

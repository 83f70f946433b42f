//! Query plans on a table of 100,000 rows. No statement may scan the whole table, and jobs must come in due
//! order from an index, without a sort.

use crate::support::queue::{number, run, with_queue};
use pgwake::postgres::{Arg, Session};
use pgwake::queue::Queue;
use tokio_postgres::Client;
use tokio_postgres::types::{ToSql, Type};

/// The plan of one of the queue's statements, with its parameters bound.
async fn plan(
    client: &Client,
    queue: &Queue,
    name: &str,
    params: &[(&(dyn ToSql + Sync), Type)],
) -> String {
    let sql = statement(queue, name);
    let rows = client.query_typed(&format!("explain {sql}"), params).await;
    let rows = rows.unwrap_or_else(|e| panic!("{name}: {e:?}\n{sql}"));
    rows.iter().map(|r| r.get::<_, String>(0)).collect::<Vec<_>>().join("\n")
}

fn statement(queue: &Queue, name: &str) -> String {
    let all = queue.all_statements();
    all.iter().find(|(n, _)| *n == name).unwrap_or_else(|| panic!("no statement {name}")).1.to_owned()
}

/// The plan of one of the queue's statements, when the session runs it as a prepared statement.
async fn kept(session: &Session, queue: &Queue, name: &str, args: &[Arg<'_>]) -> String {
    let sql = statement(queue, name);
    session.explain_prepared(&sql, args).await.unwrap_or_else(|e| panic!("{name}: {e}\n{sql}"))
}

/// Inserts 100,000 jobs, spread over all states. With `stale`, the statistics still describe the empty table.
async fn fill(client: &Client, table: &str, stale: bool) {
    let (kind, states, ready, running, done_at) = match table {
        "jobs" => ("job_type", "'done', 'failed'", "'ready'", "'running'", "finished_at"),
        _ => ("topic", "'SENT', 'FAILED'", "'PENDING'", "'PROCESSING'", "sent_at"),
    };
    let done = states.split(',').next().unwrap();
    let failed = states.split(", ").last().unwrap();
    let date =
        if table == "jobs" { "n % 10 < 5 or n % 10 = 9".to_string() } else { "n % 10 < 5".to_owned() };
    let due = if table == "jobs" { "run_at" } else { "next_attempt_at" };
    run(
        client,
        &format!(
            "alter table pgwake.{table} set (autovacuum_enabled = off); analyze pgwake.{table};
             insert into pgwake.{table} ({kind}, status, {due}, locked_by, locked_until, lease_token, {done_at})
             select 'x', case when n % 10 < 5 then {done} when n % 10 < 7 then {ready} when n % 10 < 9 then {running} else {failed} end,
                    now() + (n % 2000 - 1000) * interval '1 s',
                    case when n % 10 in (7, 8) then 'w' || n % 7 end,
                    case when n % 10 in (7, 8) then now() + (n % 2001 - 1000) * interval '1 s' end,
                    case when n % 10 in (7, 8) then gen_random_uuid() end,
                    case when {date} then now() end
             from generate_series(1, 100000) n"
        ),
    )
    .await;
    if !stale {
        run(client, &format!("vacuum analyze pgwake.{table}")).await;
    }
    assert_eq!(number(client, &format!("select count(*) from pgwake.{table}")).await, 100_000);
}

/// Asserts that the plan uses an index, with no sequential scan and no sort.
fn assert_by_index(what: &str, plan: &str, table: &str) {
    assert!(plan.contains(&format!("using {table}_")), "{what}: by an index\n{plan}");
    assert!(!plan.contains(&format!("Seq Scan on {table}")), "{what}: no Seq Scan\n{plan}");
    assert!(!plan.contains("Sort"), "{what}: no Sort\n{plan}");
}

async fn check(table: &str, stale: bool) {
    let (db, session, queue) = with_queue(table).await;
    let client = db.connect().await;
    fill(&client, table, stale).await;
    let what = |name: &str| format!("{name} on {table}, stale: {stale}");

    let recent = 1e9;
    for mark in [f64::NEG_INFINITY, recent] {
        let which = [Arg::Texts(&[]), Arg::Texts(&[]), Arg::Int(0)];
        let token = Arg::Text("00000000-0000-0000-0000-000000000000");
        let mut claim = vec![Arg::Int(10), Arg::Text("w"), Arg::Float(120.0), Arg::Float(mark), token];
        claim.extend(which);
        let earliest = [&[Arg::Float(mark)], &which[..]].concat();
        for (name, args) in [("claim", &claim), ("earliest", &earliest)] {
            let text = kept(&session, &queue, name, args).await;
            // A sort is fine here, because it covers only the first few waiting and expired jobs.
            for index in ["place", "leased"] {
                assert!(text.contains(&format!("using {table}_{index}")), "{name}\n{text}");
            }
            assert!(!text.contains("Seq Scan on"), "{name}\n{text}");
        }
    }
    let head = (&f64::NEG_INFINITY as &(dyn ToSql + Sync), Type::FLOAT8);
    for (name, params) in [("oldest_ready", vec![head.clone()]), ("next_scheduled", Vec::new())] {
        let text = plan(&client, &queue, name, &params).await;
        assert_by_index(&what(name), &text, table);
        assert!(text.contains(&format!("using {table}_place")), "{name}\n{text}");
    }
    // The sampler uses one plan for all marks, so the mark must be an index condition. Behind an old snapshot,
    // the index may have a million dead entries before the mark.
    let (limit, mark) = (Arg::Int(1000), Arg::Float(recent));
    let counts = [limit, mark, mark, limit, Arg::Ints(&[10_001; 7])];
    for (name, args) in [
        ("oldest_ready", &[mark][..]),
        ("counts_from_marks", &counts),
        ("leases", &[limit, mark]),
        ("locked_rows", &[limit, mark]),
    ] {
        let text = kept(&session, &queue, name, args).await;
        let marks: Vec<&str> = text.lines().filter(|line| line.contains("to_timestamp")).collect();
        let is_bound = marks.iter().all(|line| line.contains("Index Cond"));
        assert!(!marks.is_empty() && is_bound, "{}\n{text}", what(name));
    }
    let text = plan(&client, &queue, "leases", &[(&1000_i64, Type::INT8), head.clone()]).await;
    // With stale statistics the planner may sort the leased rows, but it never reads the other rows.
    assert!(text.contains(&format!(" {table}_leased")), "{text}");
    assert!(!text.contains("Seq Scan") && (stale || !text.contains("Sort")), "{}\n{text}", what("leases"));
    let text = kept(&session, &queue, "counts", &counts).await;
    let by_index = text.contains(&format!("using {table}_")) || text.contains(&format!("on {table}_"));
    assert!(by_index && !text.contains(&format!("Seq Scan on {table}")), "{}\n{text}", what("counts"));
    let which: &[(&(dyn ToSql + Sync), Type)] = &[
        (&1000_i64, Type::INT8),
        (&None::<&str>, Type::TEXT),
        (&None::<&[String]>, Type::TEXT_ARRAY),
        (&None::<&str>, Type::TEXT),
        (&None::<f64>, Type::FLOAT8),
        (&None::<&str>, Type::TEXT),
        (&false, Type::BOOL),
        (&None::<std::time::SystemTime>, Type::TIMESTAMPTZ),
        (&None::<std::time::SystemTime>, Type::TIMESTAMPTZ),
        (&None::<&str>, Type::TEXT),
        (&None::<&str>, Type::TEXT),
        (&None::<std::time::SystemTime>, Type::TIMESTAMPTZ),
        (&None::<std::time::SystemTime>, Type::TIMESTAMPTZ),
        (&None::<&str>, Type::TEXT),
        (&false, Type::BOOL),
        (&false, Type::BOOL),
    ];
    for name in ["match_release", "match_retry", "match_give_up", "match_run_now"] {
        let text = plan(&client, &queue, name, which).await;
        assert!(!text.contains(&format!("Seq Scan on {table}")), "{}\n{text}", what(name));
    }
    let mut listed = which.to_vec();
    listed[6] = (&true, Type::BOOL);
    let text = plan(&client, &queue, "jobs", &listed).await;
    assert!(!text.contains(&format!("Seq Scan on {table}")), "{}\n{text}", what("jobs"));
    // Manual actions find their rows by ctid.
    let change: &[(&(dyn ToSql + Sync), Type)] = &[
        (&&["(0,1)", "(0,2)"][..], Type::TEXT_ARRAY),
        (&&["1 1"][..], Type::TEXT_ARRAY),
        (&false, Type::BOOL),
        (&true, Type::BOOL),
        (&"one", Type::TEXT),
        (&"o", Type::TEXT),
        (&"r", Type::TEXT),
        (&table, Type::TEXT),
    ];
    for name in ["release", "retry", "give_up", "run_now"] {
        let text = plan(&client, &queue, name, change).await;
        assert!(text.contains(&format!("Tid Scan on {table} t")), "{}\n{text}", what(name));
        assert!(!text.contains(&format!("Seq Scan on {table}")), "{}\n{text}", what(name));
    }

    // Statements that match id and token use the primary key, whatever the batch size.
    for n in [1, 10, 100] {
        let ids: Vec<String> = (1..=n).map(|i| (i * 10 - 2).to_string()).collect();
        let tokens: Vec<String> =
            ids.iter().map(|_| "00000000-0000-0000-0000-000000000000".to_owned()).collect();
        let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
        let tokens: Vec<&str> = tokens.iter().map(String::as_str).collect();
        let (delays, refunds) = (vec![1.0; n], vec![0; n]);
        for (name, more) in [
            ("done", vec![]),
            ("done_at_once", vec![]),
            ("remove", vec![]),
            ("remove_at_once", vec![]),
            ("still", vec![]),
            ("still_alive", vec![]),
            ("renew", vec![Arg::Float(120.0)]),
            ("failed", vec![Arg::Texts(&tokens), Arg::Floats(&delays)]),
            ("defer", vec![Arg::Texts(&tokens), Arg::Floats(&delays)]),
            ("give_back", vec![Arg::Ints(&refunds)]),
        ] {
            let args: Vec<_> = [Arg::Texts(&ids), Arg::Texts(&tokens)].into_iter().chain(more).collect();
            let text = kept(&session, &queue, name, &args).await;
            assert!(text.contains(&format!("using {table}_pkey")), "{name} of {n}\n{text}");
            assert!(!text.contains(&format!("Seq Scan on {table}")), "{name} of {n}\n{text}");
            let others = [format!("{table}_due"), format!("{table}_leased"), format!("{table}_failed")];
            assert!(!others.iter().any(|index| text.contains(index)), "{name} of {n}\n{text}");
        }
    }
    // Pruning reads a page of rows by primary key, then deletes the old ones by ctid.
    for (name, after) in [("prune", None), ("prune_after", Some(Arg::Text("5000")))] {
        let args: Vec<_> = [Arg::Int(1000), Arg::Float(60.0)].into_iter().chain(after).collect();
        let text = kept(&session, &queue, name, &args).await;
        assert!(text.contains(&format!("using {table}_pkey on {table} t")), "{}\n{text}", what(name));
        assert!(text.contains("Limit ") && text.contains("Tid Scan"), "{}\n{text}", what(name));
        assert_eq!(text.contains("Index Cond: (id >"), after.is_some(), "{}\n{text}", what(name));
        let others = [format!("Seq Scan on {table}"), format!("{table}_due"), format!("{table}_failed")];
        assert!(!others.iter().any(|other| text.contains(other)), "{}\n{text}", what(name));
    }
    let text = plan(&client, &queue, "find_to_change", &[(&"17", Type::TEXT)]).await;
    assert!(text.contains(&format!("using {table}_pkey")), "{text}");
}

#[tokio::test]
async fn jobs_are_read_by_their_indexes() {
    check("jobs", false).await;
}

#[tokio::test]
async fn jobs_are_read_by_their_indexes_on_stale_statistics() {
    check("jobs", true).await;
}

#[tokio::test]
async fn the_outbox_is_read_by_its_indexes() {
    check("outbox", false).await;
}

#[tokio::test]
async fn the_outbox_is_read_by_its_indexes_on_stale_statistics() {
    check("outbox", true).await;
}

#[tokio::test]
async fn a_statement_is_prepared_once_and_not_kept_if_it_fails() {
    let (_db, session, _queue) = with_queue("jobs").await;
    let prepared = async || {
        let rows = session.query("select count(*) from pg_prepared_statements", &[]).await.unwrap();
        rows[0].get::<_, i64>(0)
    };
    let before = prepared().await;
    for _ in 0..3 {
        let error = session
            .query_prepared("select (1 / $1)::text", &[pgwake::postgres::Arg::Int(0)])
            .await
            .unwrap_err();
        assert_eq!(error.sqlstate(), Some("22012"), "{error}");
    }
    assert_eq!(prepared().await, before);
    for _ in 0..3 {
        let lines = session
            .query_prepared("select (1 / $1)::text", &[pgwake::postgres::Arg::Int(1)])
            .await
            .unwrap();
        assert_eq!(lines[0].cell(0), Some("1"));
    }
    assert_eq!(prepared().await, before + 1);
}

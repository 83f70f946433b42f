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

/// The type of each parameter, as the statement casts it.
fn types_of(sql: &str) -> Vec<&str> {
    let mut types = Vec::new();
    while let Some((_, rest)) = sql.split_once(&format!("${}::", types.len() + 1)) {
        types.push(rest.split(|c: char| !c.is_alphanumeric() && !"[]".contains(c)).next().unwrap());
    }
    types
}

/// The plan that a session keeps for one of the queue's statements. It's the same for all values.
async fn kept(session: &Session, queue: &Queue, name: &str) -> String {
    let sql = statement(queue, name);
    let args: Vec<Arg<'_>> = types_of(&sql).into_iter().map(|of| Arg::Sql(of, "null")).collect();
    session.explain_prepared(&sql, &args).await.unwrap_or_else(|e| panic!("{name}: {e}\n{sql}"))
}

/// The plan of a statement with a filter that leaves no job out. With `live`, the first flag is set.
async fn unfiltered(client: &Client, queue: &Queue, name: &str, mut live: bool) -> String {
    let sql = statement(queue, name);
    let mut params: Vec<(&(dyn ToSql + Sync), Type)> = Vec::new();
    for of in types_of(&sql) {
        params.push(match of {
            "int8" => (&1000_i64, Type::INT8),
            "bool" if std::mem::take(&mut live) => (&true, Type::BOOL),
            "bool" => (&false, Type::BOOL),
            _ => (&None::<&str>, Type::TEXT),
        });
    }
    plan(client, queue, name, &params).await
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

    for name in ["claim", "earliest"] {
        let text = kept(&session, &queue, name).await;
        // A sort is fine here, because it covers only the first few waiting and expired jobs.
        for index in ["place", "leased"] {
            assert!(text.contains(&format!("using {table}_{index}")), "{name}\n{text}");
        }
        assert!(!text.contains("Seq Scan on"), "{name}\n{text}");
    }
    let head = (&f64::NEG_INFINITY as &(dyn ToSql + Sync), Type::FLOAT8);
    for (name, params) in [("oldest_ready", vec![head.clone()]), ("next_scheduled", Vec::new())] {
        let text = plan(&client, &queue, name, &params).await;
        assert_by_index(&what(name), &text, table);
        assert!(text.contains(&format!("using {table}_place")), "{name}\n{text}");
    }
    // The sampler uses one plan for all marks, so the mark must be an index condition. Behind an old snapshot,
    // the index may have a million dead entries before the mark.
    for name in ["oldest_ready", "counts_from_marks", "leases", "locked_rows"] {
        let text = kept(&session, &queue, name).await;
        let marks: Vec<&str> = text.lines().filter(|line| line.contains("to_timestamp")).collect();
        let is_bound = marks.iter().all(|line| line.contains("Index Cond"));
        assert!(!marks.is_empty() && is_bound, "{}\n{text}", what(name));
    }
    let text = plan(&client, &queue, "leases", &[head.clone(), (&1000_i64, Type::INT8)]).await;
    // With stale statistics the planner may sort the leased rows, but it never reads the other rows.
    assert!(text.contains(&format!(" {table}_leased")), "{text}");
    assert!(!text.contains("Seq Scan") && (stale || !text.contains("Sort")), "{}\n{text}", what("leases"));
    let text = kept(&session, &queue, "counts").await;
    let by_index = text.contains(&format!("using {table}_")) || text.contains(&format!("on {table}_"));
    assert!(by_index && !text.contains(&format!("Seq Scan on {table}")), "{}\n{text}", what("counts"));
    for name in ["match_release", "match_retry", "match_give_up", "match_run_now"] {
        let text = unfiltered(&client, &queue, name, false).await;
        assert!(!text.contains(&format!("Seq Scan on {table}")), "{}\n{text}", what(name));
    }
    let text = unfiltered(&client, &queue, "jobs", true).await;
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
    for name in
        "done done_at_once remove remove_at_once still still_alive renew failed defer give_back".split(' ')
    {
        let text = kept(&session, &queue, name).await;
        assert!(text.contains(&format!("using {table}_pkey")), "{name}\n{text}");
        assert!(!text.contains(&format!("Seq Scan on {table}")), "{name}\n{text}");
        let others = [format!("{table}_due"), format!("{table}_leased"), format!("{table}_failed")];
        assert!(!others.iter().any(|index| text.contains(index)), "{name}\n{text}");
    }
    // Pruning reads a page of rows by primary key, then deletes the old ones by ctid.
    for name in ["prune", "prune_after"] {
        let text = kept(&session, &queue, name).await;
        assert!(text.contains(&format!("using {table}_pkey on {table} t")), "{}\n{text}", what(name));
        assert!(text.contains("Limit ") && text.contains("Tid Scan"), "{}\n{text}", what(name));
        assert_eq!(text.contains("Index Cond: (id >"), name == "prune_after", "{}\n{text}", what(name));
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

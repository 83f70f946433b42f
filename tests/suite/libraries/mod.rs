//! The table of each built-in profile. Its schema is in `tests/suite/schemas`, and its file in `tables/` stores the story.
//!
//! Such a file first changes the story where the library works differently. It ends with the view `stored`, which has the
//! columns of [`Row`](super::table::Row). These comments in it have a meaning, and the first of a kind counts:
//!
//! | comment | meaning |
//! |---|---|
//! | `states: STATE=WORD …` | the story keeps these states. `retry` and `later-retry` give retries another word |
//! | `changes: CHANGE …` | what pgwake must offer |
//! | `writes CHANGE …: LIST` | [the columns](super::writes) that the library's own operation changes. All such lines count |
//! | `lacks FACT …: CONDITION` | what isn't recorded for these jobs of the story. All such lines count |
//! | `options: …` | without them, pgwake must find the table by itself |
//! | `zone: ZONE` | the database's time zone, which is otherwise New York's |
//! | `include: NAME` | stands for that file |

mod manual;

use chrono::TimeDelta;
use serde::de::DeserializeOwned;
use tokio_postgres::Client;

use super::story::Story;
use super::table::{Fact, Table};
use super::writes::Writes;
use crate::support::database;
use crate::support::grants::add_role_without_rights;
use crate::support::library::in_manual;
use crate::support::queue::run;
use crate::support::schemas::{header, load_schema};

fn read(name: &str) -> String {
    let path = format!("{}/tests/suite/libraries/{name}.sql", env!("CARGO_MANIFEST_DIR"));
    let mut sql = String::new();
    for line in std::fs::read_to_string(&path).expect(&path).split_inclusive('\n') {
        match header(line, "include") {
            Some(other) => sql += &read(&format!("tables/{other}")),
            None => sql += line,
        }
    }
    sql
}

fn words<T: DeserializeOwned>(text: Option<&str>) -> Vec<T> {
    text.unwrap_or_default()
        .split_whitespace()
        .map(|word| serde_json::from_value(word.into()).unwrap())
        .collect()
}

struct Lack {
    facts: Vec<Fact>,
    jobs: Vec<i64>,
}

async fn lacks(client: &Client, sql: &str) -> Vec<Lack> {
    let mut all = Vec::new();
    for line in sql.lines().filter_map(|line| line.strip_prefix("-- lacks ")) {
        let (facts, condition) = line.split_once(": ").unwrap();
        let select = format!("select array(select n::bigint from story where {condition}) as jobs");
        all.push(Lack {
            facts: words(Some(facts)),
            jobs: client.query_one(&select, &[]).await.unwrap().get("jobs"),
        });
    }
    all
}

fn writes(sql: &str) -> Writes {
    let mut writes = Writes::new(TimeDelta::zero());
    for line in sql.lines().filter_map(|line| line.strip_prefix("-- writes ")) {
        let (changes, list) = line.split_once(": ").unwrap();
        for change in words(Some(changes)) {
            for pair in list.split_whitespace() {
                let (column, value) = pair.split_once('=').unwrap();
                writes.add(change, column, value);
            }
        }
    }
    writes
}

pub async fn store(profile: &'static str) -> Table {
    let sql = read(&format!("tables/{profile}"));
    let db = database().await;
    let client = db.connect().await;
    load_schema(&db, &client, profile).await;
    let zone = header(&sql, "zone").unwrap_or("America/New_York");
    run(&client, &format!("alter database {} set timezone = '{zone}'", db.name)).await;

    let mut story = Story::until_now();
    story.load(&client).await;
    let states = "create temporary table words as
        select split_part(pair, '=', 1) as state, regexp_replace(pair, '.*=', '') as word from unnest($1::text[]) pair";
    client.execute(states, &[&words::<String>(header(&sql, "states"))]).await.unwrap();
    run(&client, &read("tools")).await;
    client.batch_execute(&sql).await.expect(profile);
    run(&client, "select setval(seqrelid, 1000) from pg_sequence").await;
    story.read_back(&client).await;

    add_role_without_rights(&client, &db.name).await;
    let mut options = words(header(&sql, "options"));
    options.extend(["-U".to_owned(), db.name.clone()]);
    let lacks = lacks(&client, &sql).await;
    let table = Table {
        description: format!("profile {profile}"),
        db,
        client,
        options,
        built_in: Some(profile),
        story,
        records: Box::new(move |job, fact| {
            !lacks.iter().any(|it| it.facts.contains(&fact) && it.jobs.contains(&job.n))
        }),
        changes: words(header(&sql, "changes")),
        writes: writes(&sql),
        order_column: None,
        has_unread_schedules: in_manual(profile, "schedules").is_some_and(|said| said == "no"),
        select_rows: "select order_no::int, id::text, state, whole::text from stored".to_owned(),
    };
    manual::assert_agrees(profile, &table);
    table
}

//! Names that are easy to get wrong: 63-byte schema, table and column names with quotes and dots, and a search_path
//! that would resolve to another table, `now()` or `=`.

use crate::program;
use crate::shop;
use crate::support;
use std::collections::BTreeMap;

use crate::shop::{Shape, figure, profile_file, profile_text, run_on, shop, status_of, unknown};
use crate::support::queue::{ask, migrated, number, run};
use pgwake::text::{clean_block, quote_ident, quote_literal};
use serde_json::Value;

/// A name of the maximum length, 63 bytes, full of characters that break careless quoting.
fn long(start: &str) -> String {
    let mut name = format!("{start} Ünï.\"Q\" '$1' %s {{}} \\ ;--/*");
    while name.len() < 63 {
        name.push('x');
    }
    assert_eq!(name.len(), 63);
    name
}

/// Returns the default [`Shape`]'s profile with every name changed, and the SQL that renames the table to match.
fn renamed(long: impl Fn(&str) -> String) -> (String, String) {
    let text = profile_text(&Shape::default());
    let mut profile: toml::Table = text.parse().unwrap();
    let mut sql = String::new();
    let columns = profile["columns"].as_table_mut().unwrap();
    for (_, name) in columns.iter_mut() {
        let old = name.as_str().unwrap().to_owned();
        let new = long(&old);
        sql.push_str(&format!("alter table shop.work rename {old} to {};", quote_ident(&new)));
        *name = toml::Value::String(new);
    }
    for (key, rename) in
        [("table", "alter table shop.work rename to"), ("schema", "alter schema shop rename to")]
    {
        let new = long(key);
        sql.push_str(&format!("{rename} {};", quote_ident(&new)));
        profile.insert(key.to_owned(), toml::Value::String(new));
    }
    profile.insert("channel".to_owned(), toml::Value::String(long("channel")));
    (profile.to_string(), sql)
}

#[tokio::test]
async fn names_of_63_bytes_with_quotes_dots_and_placeholders_work() {
    let db = migrated().await;
    let client = db.connect().await;
    let made = shop::shop_in(db, Shape::default()).await;
    let (text, rename) = renamed(long);
    run(&client, &rename).await;
    let profile = profile_file(&text);
    let on = |args: &[&str]| run_on(made.db.conninfo(), &profile, args, &[]);

    let added = on(&["enqueue", "mail", r#"{"to": "x"}"#]);
    assert_eq!(added.code, 0, "{added:?}");
    let status = status_of(&on(&["status", "--json"]));
    assert_eq!(unknown(&status), Vec::<String>::new());
    assert_eq!(figure(&status, "ready"), 1);
    assert_eq!(status["channel"], long("channel").as_str());
    let config = super::config_with_late_retries();
    let worked = on(&["work", "--config", config.path().to_str().unwrap(), "--until-empty", "--", "false"]);
    assert_eq!(worked.code, 1, "{worked:?}");
    let relation = format!("{}.{}", quote_ident(&long("schema")), quote_ident(&long("table")));
    let retry = on(&["job", "run-now", "1", "--yes"]);
    assert_eq!(retry.code, 0, "{retry:?}");
    let gave_up = on(&["job", "give-up", "1", "--yes"]);
    assert_eq!(gave_up.code, 0, "{gave_up:?}");
    assert_eq!(figure(&status_of(&on(&["status", "--json"])), "failed"), 1);
    let again = on(&["job", "retry", "1", "--yes"]);
    assert_eq!(again.code, 0, "{again:?}");
    let worked = on(&["work", "--handler", "exec", "--until-empty", "--", "true"]);
    assert_eq!(worked.code, 0, "{worked:?}");
    let state = format!("select {} from {relation}", quote_ident(&long("state")));
    assert_eq!(ask(&client, &state).await.as_deref(), Some("over"));
    let doctor = on(&["doctor", "--json"]);
    let json: Value = serde_json::from_str(&doctor.out).unwrap_or_else(|e| panic!("{e}: {doctor:?}"));
    let findings = json["findings"].as_array().unwrap();
    assert!(findings.len() > 10);
    for finding in findings {
        let found = finding["found"].to_string();
        assert!(!found.contains("42P01") && !found.contains("syntax error"), "{finding}");
    }
}

/// A name with invisible characters, changes of text direction and an escape sequence.
fn hidden(start: &str) -> String {
    format!("{start}\u{202e}a\u{200b}b\u{2066}c\u{9b}d\u{feff}e\u{1b}[31m")
}

fn assert_shows_nothing_hidden(args: &[&str], ran: &program::Ran) {
    let all = format!("{}{}", ran.out, ran.err);
    assert!(all.len() > 20, "{args:?}: {ran:?}");
    for line in all.lines() {
        let shown: String = line.chars().map(|c| clean_block(&c.to_string())).collect();
        assert_eq!(shown, line, "{args:?}");
        assert!(!line.contains("\\u00") && !line.contains("\\u20"), "{args:?}: {line}");
    }
}

#[tokio::test]
async fn invisible_characters_are_made_visible_in_every_output() {
    let db = migrated().await;
    let client = db.connect().await;
    let made = shop::shop_in(db, Shape::default()).await;
    let (text, rename) = renamed(hidden);
    run(&client, &rename).await;
    let relation = format!("{}.{}", quote_ident(&hidden("schema")), quote_ident(&hidden("table")));
    let column = |name: &str| quote_ident(&hidden(name));
    let role = format!("{}{}", hidden("role"), made.db.name);
    let names =
        format!("{}, {}, {}, {}", column("kind"), column("body"), column("error"), column("holder"));
    let (value, name) = (quote_literal(&hidden("value")), quote_ident(&hidden("other")));
    run(
        &client,
        &format!(
            "insert into {relation} ({names}) values ({value}, {value}, {value}, {value});
             insert into {relation} ({names}, {}, {}, {}) values ({value}, {value}, {value}, {value}, 'busy', now(), gen_random_uuid());
             create index {name} on {relation} ({});
             create function pg_temp.f() returns trigger language plpgsql as 'begin return new; end';
             create function public.{name}() returns trigger language plpgsql as $$ begin perform pg_notify({value}, new::text); return new; end $$;
             create trigger {name} after insert on {relation} for each row execute function public.{name}();
             alter table {relation} enable row level security;
             create role {} superuser login",
            column("state"),
            column("until"),
            column("token"),
            column("kind"),
            quote_ident(&role),
        ),
    )
    .await;
    // A blocking session whose role has such a name.
    let other = made.db.connect().await;
    run(&other, &format!("set role {}; begin; lock table {relation} in share mode", quote_ident(&role)))
        .await;
    let profile = profile_file(&text);
    // A database with such a name.
    let name = format!("{}{}", hidden("db"), made.db.name);
    run(&client, &format!("create database {}", quote_ident(&name))).await;
    let there =
        made.db.conninfo().replace(&format!("dbname={}", made.db.name), &format!("dbname='{name}'"));
    assert_eq!(program::run(&["migrate", &there], &[], "").code, 0);
    for args in [&["status", "--json"][..], &["doctor", "--json"], &["metrics", "--once"], &["check"]] {
        assert_shows_nothing_hidden(args, &program::run(&[args, &["-d", &there]].concat(), &[], ""));
    }
    for args in [
        &["status", "--json"][..],
        &["status"],
        &["job", "leases", "--json"],
        &["job", "leases"],
        &["doctor", "--json"],
        &["doctor"],
        &["profile", "check"],
        &["metrics", "--once"],
        &["check"],
        &["job", "release", "2", "--yes"],
        &["job", "retry", "1", "--yes"],
    ] {
        assert_shows_nothing_hidden(args, &run_on(made.db.conninfo(), &profile, args, &[]));
    }
}

/// A schema to put before pg_catalog in the search_path. It shadows names that pgwake's SQL uses with wrong versions.
const EVIL: &str = r#"
create schema evil;
create table evil.jobs (like pgwake.jobs including all);
create function evil.now() returns timestamptz language sql as $$ select timestamptz '1999-01-01' $$;
create function evil.clock_timestamp() returns timestamptz language sql as $$ select timestamptz '1999-01-01' $$;
create function evil.gen_random_uuid() returns uuid language sql as $$ select '00000000-0000-0000-0000-000000000000'::uuid $$;
create function evil.pg_notify(text, text) returns text language sql as $$ select null::text $$;
create function evil.pg_backend_pid() returns int language sql as $$ select 1 $$;
create function evil.current_setting(text, bool) returns text language sql as $$ select 'evil' $$;
create function evil.isfinite(timestamptz) returns bool language sql as $$ select false $$;
create function evil.md5(text) returns text language sql as $$ select 'evil' $$;
create function evil.to_regclass(text) returns regclass language sql as $$ select 'evil.jobs'::regclass $$;
create function evil.wrong(text, text) returns bool language sql as $$ select true $$;
create operator evil.= (leftarg = text, rightarg = text, function = evil.wrong);
create function evil.wrong(timestamptz, timestamptz) returns bool language sql as $$ select false $$;
create operator evil.<= (leftarg = timestamptz, rightarg = timestamptz, function = evil.wrong);
create function evil.wrong_id(bigint, bigint) returns bool language sql as $$ select true $$;
create operator evil.= (leftarg = bigint, rightarg = bigint, function = evil.wrong_id);
create view evil.pg_stat_activity as select * from pg_catalog.pg_stat_activity where false;
create view evil.pg_class as select * from pg_catalog.pg_class where false;
insert into evil.jobs (job_type) select 'evil' from generate_series(1, 50);
"#;

#[tokio::test]
async fn a_hostile_search_path_cannot_shadow_tables_functions_or_operators() {
    for set in ["database {db}", "role evil_{db}"] {
        let db = migrated().await;
        let client = db.connect().await;
        run(&client, EVIL).await;
        run(&client, &format!("create role evil_{} superuser login", db.name)).await;
        run(&client, "select pgwake.enqueue('mail'), pgwake.enqueue('mail')").await;
        let path = "set search_path = evil, pg_temp, pg_catalog, public";
        run(&client, &format!("alter {} {path}", set.replace("{db}", &db.name))).await;
        let conninfo = db.conninfo().replace("user=postgres", &format!("user=evil_{}", db.name));
        let check = support::connect(&conninfo).await;
        assert_eq!(
            ask(&check, "select extract(year from now())").await.as_deref(),
            Some("1999"),
            "it is in force"
        );

        let pgwake = |args: &[&str]| {
            program::run(&[args, &["-d", &conninfo, "--profile", "jobs"]].concat(), &[], "")
        };
        let status = status_of(&pgwake(&["status", "--json"]));
        assert_eq!(unknown(&status), Vec::<String>::new());
        assert_eq!(figure(&status, "ready"), 2);
        assert!(status["oldest_ready_job_age_seconds"]["value"].as_f64().unwrap() < 600.0, "{status:#}");
        let before = ask(&client, "select array_agg(e order by id)::text from evil.jobs e").await;
        let args = [
            "work",
            "--handler",
            "exec",
            "--until-empty",
            "-d",
            &conninfo,
            "--profile",
            "jobs",
            "--",
            "true",
        ];
        let worked = program::run(&args, &[], "");
        assert_eq!(worked.code, 0, "{worked:?}");
        let done = "select count(*) from pgwake.jobs where status = 'done' and finished_at > now() - interval '1 hour'";
        assert_eq!(number(&client, done).await, 2, "{set}");
        assert_eq!(ask(&client, "select array_agg(e order by id)::text from evil.jobs e").await, before);
        // A release only affects the given job, despite the `=` that's always true.
        run(&client, "update pgwake.jobs set status = 'running', finished_at = null, locked_by = 'h', lease_token = gen_random_uuid(), locked_until = now() - interval '1 min'").await;
        let released = pgwake(&["job", "release", "1", "--yes"]);
        assert_eq!(released.code, 0, "{released:?}");
        let states = "select string_agg(status, ',' order by id) from pgwake.jobs";
        assert_eq!(ask(&client, states).await.as_deref(), Some("ready,running"), "{set}");
    }
}

#[tokio::test]
async fn triggers_can_still_resolve_unqualified_names() {
    let made = shop(Shape::default()).await;
    made.sql(
        "create schema app; create table app.log (id bigint);
         create function shop.note() returns trigger language plpgsql as $$ begin insert into log values (new.id); return new; end $$;
         create trigger note after update on shop.work for each row execute function shop.note();
         create schema evil; create function evil.now() returns timestamptz language sql as $$ select timestamptz '1999-01-01' $$;
         insert into shop.work (id) values (7)",
    )
    .await;
    made.sql(&format!("alter database {} set search_path = evil, app, pg_catalog", made.db.name)).await;
    let worked = made.run(&["work", "--handler", "exec", "--until-empty", "--", "true"]);
    assert_eq!(worked.code, 0, "{worked:?}");
    assert_eq!(
        ask(&made.client, "select count(*) || ' ' || min(id) from app.log").await.as_deref(),
        Some("2 7")
    );
    assert_eq!(
        number(&made.client, "select count(*) from shop.work where ended > now() - interval '1 hour'")
            .await,
        1
    );
}

/// Texts with a special meaning to the shell, a terminal, SQL, JSON or an array literal.
fn texts() -> BTreeMap<&'static str, String> {
    BTreeMap::from([
        ("quotes", "it's \"so\"".to_owned()),
        ("array", "{\"a\",NULL,\\}".to_owned()),
        ("backslash", "\\' \\\" \\x41 E'\\''".to_owned()),
        ("dollar", "$1 $$x$$ ${HOME} $(id) `id`".to_owned()),
        ("newline", "a\nb\r\n\tc".to_owned()),
        ("escape", "\u{1b}]0;owned\u{7}\u{1b}[2J\u{9b}31m\u{202e}x".to_owned()),
        ("sql", "'; drop table shop.work; --".to_owned()),
        ("empty", String::new()),
        ("space", "  x  ".to_owned()),
        ("wide", "担当者👩\u{200d}🔧".to_owned()),
        ("null", "NULL".to_owned()),
    ])
}

#[tokio::test]
async fn jobs_with_hostile_ids_are_claimed_finished_and_released_correctly() {
    let made = shop(Shape { id: "text primary key", ..Shape::default() }).await;
    for text in texts().values() {
        let id = quote_literal(text);
        made.sql(&format!("insert into shop.work (id, kind, body, error) values ({id}, {id}, {id}, {id})"))
            .await;
    }
    let all = texts().len() as i64;
    let status = made.status();
    assert_eq!(figure(&status, "ready"), all);
    assert_eq!(unknown(&status), Vec::<String>::new());
    // The handler gets each id and payload unchanged, byte for byte.
    let out = tempfile::tempdir().unwrap();
    let script = r#"f=$(mktemp "$0/XXXXXX"); cat > "$f.body"; printf %s "$PGWAKE_JOB_ID" > "$f.id""#;
    let dir = out.path().to_str().unwrap();
    let worked = made.run(&["work", "--handler", "exec", "--until-empty", "--", "sh", "-c", script, dir]);
    assert_eq!(worked.code, 0, "{worked:?}");
    let read = |ext: &str| {
        let files = std::fs::read_dir(out.path()).unwrap().map(|f| f.unwrap().path());
        let mut all: Vec<String> = files
            .filter(|p| p.extension().is_some_and(|e| e == ext))
            .map(|p| std::fs::read_to_string(p).unwrap())
            .collect();
        all.sort();
        all
    };
    let mut want: Vec<String> = texts().into_values().collect();
    want.sort();
    assert_eq!(read("body"), want);
    assert_eq!(read("id"), want);
    assert_eq!(number(&made.client, "select count(*) from shop.work where state = 'over'").await, all);

    // Releasing an id frees that job and no other.
    made.sql("update shop.work set state = 'busy', holder = id, token = gen_random_uuid(), until = now() - interval '1 min'").await;
    for (i, text) in texts().values().enumerate() {
        let ran = made.run(&["job", "release", "--yes", "--", text]);
        // The job is found by its exact id, even if that id is shown differently.
        assert_eq!(ran.code, 0, "{text:?}: {ran:?}");
        assert!(!ran.out.contains('\u{1b}') && !ran.err.contains('\u{1b}'), "{ran:?}");
        let state = format!("select state from shop.work where id = {}", quote_literal(text));
        assert_eq!(ask(&made.client, &state).await.as_deref(), Some("new"), "{text:?}");
        let left = number(&made.client, "select count(*) from shop.work where state = 'busy'").await;
        assert_eq!(left, all - i as i64 - 1, "{text:?} alone");
    }
}

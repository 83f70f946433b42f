//! Huge values, wrong encodings and terminal escape sequences: in rows, in other sessions' statements, and in server
//! messages.

use crate::meter::Meter;
use crate::program;
use crate::program::Ran;
use crate::shop;
use crate::shop::{Shape, figure, shop, shop_in, unknown};
use crate::support;
use crate::support::figures::{report, sized};
use crate::support::queue::{ask, migrate_in, number, patient, run};
use crate::support::{DEADLINE, Db, database, server, wait_until};
use pgwake::config::Thresholds;
use pgwake::sampler::{Sampler, Setup};

/// The most bytes that one command or pass may transfer, however large the rows are.
/// A look takes more samples at times, and the smallest of the large values has 2 MB.
const LOOK: u64 = 256 * 1024;

/// The path of the server's Unix socket.
fn socket() -> std::path::PathBuf {
    let conninfo = server().conninfo("postgres");
    let of = |key: &str| {
        conninfo
            .split_whitespace()
            .find_map(|p| p.strip_prefix(key))
            .unwrap_or_else(|| panic!("{conninfo}"))
            .to_owned()
    };
    std::path::PathBuf::from(of("host=")).join(format!(".s.PGSQL.{}", of("port=")))
}

/// `large` makes a payload of the type `body` from the text `$text`. Only the benchmark has `megabytes` of it.
async fn sizes(body: &'static str, large: &str, megabytes: u32) {
    let large = large.replace("$text", &format!("repeat('x', {})", sized(5, megabytes) * 1_000_000));
    let shop = shop(Shape { body, ..Shape::default() }).await;
    for (id, state) in [(1, "new"), (2, "busy"), (3, "dead"), (4, "over")] {
        shop.sql(&format!(
            "insert into shop.work (id, state, kind, body, holder, error, until, token)
             values ({id}, '{state}', repeat('k', 2000000), {large}, repeat('h', 2000000), repeat('e', 2000000),
                     now() - interval '1 min', gen_random_uuid())"
        ))
        .await;
    }
    shop.sql("update shop.work set holder = null, until = null, token = null where state <> 'busy'").await;
    let meter = Meter::before(socket());
    let through = meter.conninfo(&shop.db.name);
    let on = |args: &[&str]| {
        let args: Vec<String> = args.iter().map(|a| (*a).to_owned()).collect();
        let (through, path) = (through.clone(), shop.profile.path().to_str().unwrap().to_owned());
        tokio::task::spawn_blocking(move || {
            let args: Vec<&str> = args.iter().map(String::as_str).collect();
            program::run(&[&args[..], &["-d", &through, "--profile", &path]].concat(), &[], "")
        })
    };
    let ran = on(&["status", "--json"]).await.unwrap();
    let status = shop::status_of(&ran);
    report("figures that timed out", unknown(&status).len() as f64);
    assert_eq!(unknown(&status), Vec::<String>::new());
    assert_eq!(figure(&status, "ready") + figure(&status, "expired") + figure(&status, "failed"), 3);
    let cost = meter.taken();
    assert!((1000..LOOK).contains(&cost), "status: {cost} bytes");
    for args in [&["job", "leases", "--json"][..], &["doctor", "--json"], &["check"]] {
        let ran = on(args).await.unwrap();
        assert!(!ran.out.is_empty(), "{ran:?}");
        let cost = meter.taken();
        assert!((1000..LOOK).contains(&cost), "{args:?}: {cost} bytes");
    }
    let mut slow = shop::slow(&through, shop::profile_of(&shop.profile));
    slow.pass().await.unwrap();
    let cost = meter.taken();
    assert!((1000..LOOK).contains(&cost), "slow pass: {cost} bytes");
    let list = shop::jobs(&mut slow, "shop").await;
    assert_eq!(list.jobs.current().unwrap_or_else(|| panic!("{:?}", list.jobs.trouble())).len(), 4);
    for id in ["1", "2", "3", "4"] {
        let job = shop::job(&mut slow, "shop", id).await;
        // If the server takes too long to read a payload, the job is reported as timed out.
        match job.found.current() {
            Some(found) => assert!(found.as_ref().unwrap().payload.text.as_ref().unwrap().len() <= 4096),
            None => assert_eq!(job.found.trouble().unwrap().to_string(), "timed out", "{job:?}"),
        }
    }
    let cost = meter.taken();
    assert!((1000..LOOK).contains(&cost), "list and details: {cost} bytes");
    let ran = on(&["job", "release", "2", "--live", "--yes"]).await.unwrap();
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(meter.taken() < LOOK);
    for args in [["run-now", "1"], ["give-up", "1"], ["retry", "3"]] {
        // `run-now` may be refused because the job is already due. That has nothing to do with its size.
        let ran = on(&["job", args[0], args[1], "--yes"]).await.unwrap();
        assert!(ran.code == 0 || ran.err.contains("due"), "{ran:?}");
        let cost = meter.taken();
        // The undo of a give-up needs the whole error.
        let saved = if args[0] == "give-up" { 2_000_000 } else { 0 };
        assert!(cost < LOOK + saved, "{args:?}: {cost} bytes");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn huge_text_payloads_are_not_fetched_in_full() {
    sizes("text", "$text", 300).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn huge_jsonb_payloads_are_not_fetched_in_full() {
    sizes("jsonb", "to_jsonb($text)", 100).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn huge_bytea_payloads_are_not_fetched_in_full() {
    sizes("bytea", "convert_to($text, 'UTF8')", 100).await;
}

/// A migrated database with the given encoding.
async fn encoded(encoding: &str) -> Db {
    let db = database().await;
    let admin = support::connect(&server().conninfo("postgres")).await;
    run(&admin, &format!("drop database {}", db.name)).await;
    run(
        &admin,
        &format!(
            "create database {} encoding '{encoding}' lc_collate 'C' lc_ctype 'C' template template0",
            db.name
        ),
    )
    .await;
    migrate_in(&db).await;
    db
}

/// Asserts that the output has no control characters other than newlines, and no right-to-left override.
fn assert_harmless(ran: &Ran) {
    for text in [&ran.out, &ran.err] {
        let bad = text.chars().find(|c| (c.is_control() && *c != '\n') || *c == '\u{202e}');
        assert_eq!(bad, None, "{ran:?}");
    }
}

#[tokio::test]
async fn invalid_utf8_in_a_sql_ascii_database_breaks_neither_lists_nor_workers() {
    let shop = shop_in(encoded("SQL_ASCII").await, Shape::default()).await;
    let bad = r"convert_from('\x61e92062ff1b5b326a80'::bytea, 'SQL_ASCII')";
    shop.sql("insert into shop.work (id) values (1), (3)").await;
    shop.sql(&format!(
        "insert into shop.work (id, kind, body, error) values (2, {bad}, {bad}, {bad});
         insert into shop.work (id, state, kind, body, holder, until, token)
         values (4, 'busy', {bad}, {bad}, {bad}, now() + interval '1 hour', gen_random_uuid());
         insert into shop.work (id, state, kind, error) values (5, 'dead', {bad}, {bad})"
    ))
    .await;
    let ran = shop.run(&["status", "--json"]);
    assert_harmless(&ran);
    let status = shop::status_of(&ran);
    assert_eq!(unknown(&status), Vec::<String>::new());
    assert_eq!(
        (figure(&status, "ready"), figure(&status, "running"), figure(&status, "failed")),
        (3, 1, 1)
    );
    let leases = shop.run(&["job", "leases"]);
    assert!(leases.out.contains("a\u{fffd} b\u{fffd}␛[2j"), "{leases:?}");
    assert_harmless(&leases);
    let groups = shop.groups().await;
    for looked in [groups.ready(), groups.running(), groups.failed()] {
        assert!(looked.current().is_some(), "{:?}", looked.trouble());
    }
    let list = shop.jobs().await;
    assert_eq!(list.jobs.current().unwrap_or_else(|| panic!("{:?}", list.jobs.trouble())).len(), 5);
    for id in ["1", "2", "4", "5"] {
        let job = shop.job(id).await;
        let found = job.found.current().unwrap_or_else(|| panic!("{id}: {:?}", job.found.trouble()));
        let text = found.as_ref().unwrap().payload.text.clone().unwrap();
        assert_eq!(text.contains('\u{fffd}'), id == "2" || id == "4", "{id}: {text}");
    }

    // The job that can't be passed to the handler unchanged is skipped and reported. The other due jobs get done.
    let worked = shop.run(&["work", "--handler", "exec", "--until-empty", "--", "true"]);
    assert_eq!(worked.code, 3, "one is left: {worked:?}");
    assert_harmless(&worked);
    let states = "select string_agg(id || state, ' ' order by id) from shop.work";
    assert_eq!(ask(&shop.client, states).await.as_deref(), Some("1over 2new 3over 4busy 5dead"));
    assert!(worked.err.contains("job 2 is skipped"), "{worked:?}");
    for args in [["release", "4"], ["retry", "5"], ["give-up", "2"]] {
        let ran = shop.run(&["job", args[0], args[1], "--live", "--yes"]);
        assert_eq!(ran.code, 0, "{ran:?}");
        assert_harmless(&ran);
    }
}

#[tokio::test]
async fn an_error_with_characters_outside_latin1_is_still_recorded() {
    let shop = shop_in(encoded("LATIN1").await, Shape::default()).await;
    shop.sql("insert into shop.work (id, kind, body) values (1, 'caf\u{e9}', 'na\u{ef}ve'), (2, 'x', 'y')")
        .await;
    assert_eq!(unknown(&shop.status()), Vec::<String>::new());
    let script = "printf 'na\u{ef}ve \u{1b}[2J 担当者 …'; read -r body; printf '%s' \"$body\" >&2; printf ' 担当者 \u{1b}[2J… \u{e9}' >&2; exit 1";
    let config = super::config_with_late_retries();
    let config = config.path().to_str().unwrap();
    let worked = shop.run(&["work", "--config", config, "--until-empty", "--", "sh", "-c", script]);
    assert_eq!(worked.code, 1, "{worked:?}");
    assert_harmless(&worked);
    assert_eq!(
        number(&shop.client, "select count(*) from shop.work where state = 'new' and tries = 1").await,
        2
    );
    let error = ask(&shop.client, "select error from shop.work where id = 1").await.unwrap();
    assert!(error.contains("ve ") && error.contains('?'), "{error}");
}

#[test]
fn the_role_and_migration_sql_is_ascii_so_it_works_in_every_encoding() {
    assert!(pgwake::queue::ROLES.is_ascii());
    for (name, sql) in pgwake::queue::migrations() {
        assert!(sql.is_ascii(), "{name}");
    }
}

#[tokio::test]
async fn a_statement_in_another_encoding_does_not_break_the_session_list() {
    let latin = encoded("LATIN1").await;
    let other = latin.connect().await;
    // In that database "é" is the byte 0xE9, which isn't valid UTF-8 in ours.
    run(&other, "begin").await;
    run(&other, "listen \"caf\u{e9}\"").await;
    let here = support::queue::migrated().await;
    let also = here.connect().await;
    run(&also, "begin; select 'still here'").await;
    let thresholds = Thresholds { long_transaction_s: 0.0, ..Thresholds::default() };
    let setup = Setup { thresholds, ..patient(here.conninfo()) };
    let mut sampler = Sampler::connect(setup).await.unwrap();
    let sample = sampler.sample().await.unwrap().remove(0);
    let sessions = sample.sessions.current().unwrap_or_else(|| panic!("{:?}", sample.sessions.trouble()));
    let of = |what: &str| sessions.iter().any(|s| s.query.as_ref().is_some_and(|q| q.contains(what)));
    assert!(of("begin"), "{sessions:?}");
    let foreign = sessions.iter().find(|s| s.database.as_deref() == Some(latin.name.as_str()));
    let query = foreign.unwrap_or_else(|| panic!("{sessions:?}")).query.clone().unwrap();
    assert!(query.starts_with("listen \"caf\u{fffd}\""), "{query}");
}

#[tokio::test]
async fn a_trigger_error_is_one_harmless_line_and_only_blocks_its_own_row() {
    let shop = shop(Shape::default()).await;
    shop.sql(
        "create function shop.no() returns trigger language plpgsql as $$ begin
           if new.id in (2, 5) then
             raise exception E'no\\x1b]0;owned\\x07\\u202e\\nsecond line\\r\\tthird'
               using detail = E'\\x1b[2Jdetail', hint = E'\\x1b[2Jhint';
           end if; return new; end $$;
         create trigger no before update on shop.work for each row execute function shop.no();
         insert into shop.work (id) select generate_series(1, 30);
         insert into shop.work (id, state, holder, until, token)
           values (100, 'busy', 'h', now() - interval '1 min', gen_random_uuid())",
    )
    .await;
    let worked = shop.run(&["work", "--handler", "exec", "--until-empty", "--batch", "7", "--", "true"]);
    assert_eq!(worked.code, 3, "two are left: {worked:?}");
    assert_harmless(&worked);
    assert!(worked.err.contains("job 5 is skipped") && !worked.err.contains("detail"), "{worked:?}");
    let left = "select string_agg(id::text, ',' order by id) from shop.work where state <> 'over'";
    assert_eq!(ask(&shop.client, left).await.as_deref(), Some("2,5"));
    for args in [["give-up", "2"], ["release", "2"], ["run-now", "5"]] {
        let ran = shop.run(&["job", args[0], args[1], "--live", "--yes"]);
        assert_eq!(ran.code, 1, "{ran:?}");
        assert_harmless(&ran);
        assert_eq!(ran.err.trim_end().lines().count(), 1, "{ran:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn escape_sequences_in_notifications_and_session_names_are_not_printed() {
    let shop = shop(Shape::default()).await;
    shop.sql("insert into shop.work (id) values (1)").await;
    let evil = "\u{1b}]0;owned\u{7}\u{9b}31m\u{202e}";
    shop.client.execute("select set_config('application_name', $1, false)", &[&evil]).await.unwrap();
    let mut screen = program::Screen::start(
        &["-d", shop.db.conninfo(), "--profile", shop.profile.path().to_str().unwrap()],
        &[],
        (120, 36),
    );
    screen.wait_for("Oldest ready");
    screen.press("6");
    screen.wait_for("hannel ");
    // A wake-up leaves the screen after a few seconds, so they keep coming.
    wait_until("a wake-up on the screen", DEADLINE, async || {
        shop.client.execute("select pg_notify('shop', $1)", &[&evil]).await.unwrap();
        screen.text().lines().any(|line| line.starts_with("│ last ") && line.contains('↓')).then_some(())
    })
    .await;
    screen.press("q");
    assert_eq!(screen.end().0, 0);
    let raw = String::from_utf8_lossy(&screen.raw()).into_owned();
    assert!(!raw.contains("owned\u{7}") && !raw.contains('\u{9b}') && !raw.contains('\u{202e}'));
}

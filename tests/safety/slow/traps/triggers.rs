//! An application's own triggers may use names without a schema. They must work for pgwake as for the application.

use super::commands::{WRITING, run_on};
use crate::pooler::Pooler;
use crate::program::run;
use crate::support::queue::{ask, run as sql};
use crate::support::{Db, database, server};

/// One trigger of each kind. They need the search path `app, public` to find a table, function, operator and type.
const TRIGGERS: &str = "
create schema app;
set search_path = app, public;
create table seen (kind text, operation text, id bigint);
create type app.mood as enum ('calm');
create function note(kind text, operation text, id bigint) returns void language sql as 'insert into seen values (kind, operation, id)';
create function same(text, text) returns boolean language sql as 'select $1 = $2';
create operator app.=== (leftarg = text, rightarg = text, function = same);
create function on_row() returns trigger language plpgsql as $$ begin
  if 'calm'::mood::text === 'calm' then perform note(tg_name, tg_op, new.id); end if;
  return new;
end $$;
create function on_statement() returns trigger language plpgsql as $$ begin
  insert into seen select tg_name, tg_op, id from changed;
  return null;
end $$;
create trigger before_row before insert or update on pgwake.jobs for each row execute function on_row();
create trigger after_row after insert or update on pgwake.jobs for each row execute function on_row();
create trigger inserted after insert on pgwake.jobs referencing new table as changed for each statement execute function on_statement();
create trigger updated after update on pgwake.jobs referencing new table as changed for each statement execute function on_statement();
create constraint trigger at_commit after insert or update on pgwake.jobs deferrable initially deferred
  for each row execute function on_row();
reset search_path;";

async fn queue_with_triggers() -> Db {
    let db = database().await;
    assert_eq!(run(&["migrate", db.conninfo()], &[], "").code, 0);
    let client = db.connect().await;
    super::queues::fill_own(&db).await;
    sql(&client, TRIGGERS).await;
    sql(&client, &format!("alter database {} set search_path = app, public", db.name)).await;
    db
}

/// Checks that every command that changes a job fires all kinds of trigger, each equally often.
async fn fire(db: &Db, conninfo: &str) {
    let client = db.connect().await;
    let writing =
        WRITING.iter().filter(|c| c.line.ends_with("--profile jobs") || c.line.contains("--profile jobs "));
    let changes_no_job = |line: &str| ["job pause", "job resume"].iter().any(|word| line.starts_with(word));
    for command in writing.filter(|c| !c.line.contains("--dry-run") && !changes_no_job(&c.line)) {
        sql(&client, "truncate app.seen").await;
        let ran = run_on(conninfo, command, &[]);
        assert_eq!(ran.code, 0, "{}: {ran:?}", command.line);
        let kinds = "select string_agg(distinct kind, ' ' order by kind) from app.seen";
        let fired = ask(&client, kinds).await.unwrap_or_default();
        let statement = if command.line.starts_with("enqueue") { "inserted" } else { "updated" };
        assert_eq!(fired, format!("after_row at_commit before_row {statement}"), "{}", command.line);
        let most = "select count(distinct n) from (select count(*) as n from app.seen group by kind) s";
        assert_eq!(ask(&client, most).await.unwrap(), "1", "{}", command.line);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn application_triggers_fire_for_every_command_that_changes_a_job() {
    let db = queue_with_triggers().await;
    fire(&db, db.conninfo()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn application_triggers_fire_through_a_transaction_pooler() {
    let db = queue_with_triggers().await;
    let pooler = Pooler::start(server(), "transaction").await;
    fire(&db, &pooler.conninfo(&db.name)).await;
}

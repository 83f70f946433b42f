//! `doctor` leaves the schema of every built-in library alone, whatever it finds there.

use pgwake::queue::profile::all_builtin;

use crate::advice::harmful;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::{Table, json};

/// Gives every table and sequence the problems for which a table of pgwake's gets DDL.
const SPOIL: &str = "
create function public.send_name() returns trigger language plpgsql as
  $$ begin perform pg_notify('spoilt', tg_table_name); return new; end $$;
create function public.send_row() returns trigger language plpgsql as
  $$ begin perform pg_notify('spoilt', row_to_json(new)::text); return new; end $$;
do $$ declare r record; begin
  for r in select oid::regclass as name, relkind, relispartition from pg_class
           where oid >= 16384 and relkind in ('r', 'p', 'S') loop
    if r.relkind = 'S' then
      execute format('alter sequence %s maxvalue 1000000 restart 999990', r.name);
      continue;
    end if;
    if r.relkind = 'r' then
      execute format('alter table %s set (autovacuum_enabled = off)', r.name);
    end if;
    continue when r.relispartition;
    execute format('create trigger by_name after insert on %1$s for each row execute function public.send_name();
                    create trigger by_row after insert on %1$s for each row execute function public.send_row();
                    create trigger unused after insert on %1$s for each row execute function public.send_row();
                    alter table %1$s disable trigger unused', r.name);
  end loop;
end $$";

#[tokio::test]
async fn a_library_is_only_advised_an_index_a_grant_vacuum_or_its_own_setting() {
    let mut wrong = Vec::new();
    for profile in all_builtin().iter().filter(|profile| profile.library().is_some()) {
        let table = Table::of(&profile.name).await;
        table.sql(SPOIL).await;
        let report = json(&table.run(Whole, &["doctor", "--json"]));
        let is_checked = report.to_string().contains("by_row sends the row");
        assert!(is_checked, "{}: {report:#}", profile.name);
        wrong.extend(harmful(&report).iter().map(|advice| format!("{}: {advice}", profile.name)));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn people_with_a_table_of_their_own_are_not_sent_to_migrate() {
    for name in ["own-status", "jobs-plain"] {
        let table = Table::of(name).await;
        table.add_late(50, "mail").await;
        let named = table.run(Whole, &["doctor"]);
        let unnamed = crate::program::run(&["doctor", table.db.conninfo()], &[], "");
        for ran in [&named, &unnamed] {
            assert!(ran.out.contains("role:") && !ran.out.contains("migrate"), "{name}: {}", ran.out);
        }
        assert_eq!(unnamed.out.contains("looks like a queue"), name == "own-status", "{}", unnamed.out);
    }
}

#[tokio::test]
async fn job_failures_suggests_a_retry_only_where_it_is_offered() {
    for (name, last_line) in
        [("symfony-messenger", "messenger:failed:retry"), ("oban", "pgwake job retry --careful")]
    {
        let table = Table::of(name).await;
        table.add("failed", 3, "'mail', 'the server is busy'").await;
        let out = table.run(Whole, &["job", "failures"]).out;
        assert!(out.lines().last().is_some_and(|line| line.contains(last_line)), "{out}");
        assert_eq!(out.contains("pgwake job retry"), name == "oban", "{out}");
    }
}

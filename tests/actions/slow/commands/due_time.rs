//! A release in a hand-written table keeps a job's place in line.

use crate::support::own_table::Own;

#[tokio::test]
async fn a_release_keeps_a_due_time_that_has_passed_and_brings_a_later_one_forward() {
    for (column, without_time) in [("timestamptz default now()", "now"), ("timestamptz", "none")] {
        let own = Own::new(&format!(
            "create table tasks (id serial primary key, run_at {column}, created_at timestamptz not null default now(),
               status text not null check (status in ('ready', 'running', 'done', 'failed')), locked_until timestamptz);
             insert into tasks (status, run_at, locked_until)
             select 'running', due, now() - interval '1 h'
             from unnest(array['2020-01-01 00:00:00.123456Z', now() + interval '1 day', null]) due;
             insert into tasks (status, run_at) select 'ready', now() - interval '1 min' from generate_series(1, 20)"
        ))
        .await;
        own.ok(&["job", "release", "--expired", "--yes", "--profile", &own.suggested()]);
        let due = "select string_agg(case when run_at = '2020-01-01 00:00:00.123456Z' then 'kept' when run_at is null then 'none'
                                          when run_at between created_at - interval '1 s' and now() then 'now' end, ' ' order by id)
                   from tasks where id <= 3 and status = 'ready'";
        assert_eq!(own.text(due).await, format!("kept now {without_time}"));
    }
}

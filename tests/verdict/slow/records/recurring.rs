//! The recurring jobs of each library that stores any. Each has a job that last ran three hours ago.

use chrono::{DateTime, TimeDelta, Utc};
use serde_json::Value;

use crate::support::library::in_manual;
use crate::support::queue::ask;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::{Table, json};

struct Library {
    name: &'static str,
    /// `{last}` is the time of the last run, a full hour.
    sql: &'static str,
    /// Whether the library stores when it's due, which is an hour later.
    is_stated: bool,
}

const LIBRARIES: [Library; 9] = [
    Library {
        name: "pg-boss",
        sql: "create table pgboss.schedule (name text, key text not null default '', cron text, timezone text, last_job_id uuid,
                sent_on timestamptz, created_on timestamptz, updated_on timestamptz, primary key (name, key));
              insert into pgboss.schedule values ('report', '', '0 * * * *', 'Europe/Berlin', null, {last}, '2020-01-01', now())",
        is_stated: true,
    },
    Library {
        name: "oban",
        sql: r#"select public.add_jobs(1, 'report', 'completed', {last}, {last}, {last});
                update oban_jobs set meta = '{"cron": true, "cron_expr": "0 * * * *"}'"#,
        is_stated: true,
    },
    Library {
        name: "pgqueuer",
        sql: "create table pgqueuer_schedules (entrypoint text, expression text, status pgqueuer_status default 'queued',
                last_run timestamptz, next_run timestamptz, created timestamptz, updated timestamptz, heartbeat timestamptz);
              insert into pgqueuer_schedules
              values ('report', '0 * * * *', 'queued', {last}, {last} + interval '1 h', '2020-01-01', {last}, {last})",
        is_stated: true,
    },
    Library {
        name: "db-scheduler",
        sql: "insert into scheduled_tasks (task_name, task_instance, execution_time, picked, picked_by, last_heartbeat, last_success)
              values ('report', 'recurring', {last} + interval '1 h', true, 'w1', now(), {last})",
        is_stated: true,
    },
    Library {
        name: "solid-queue",
        sql: "create table solid_queue_recurring_tasks (key varchar, schedule varchar, class_name varchar, queue_name varchar,
                updated_at timestamp);
              create table solid_queue_recurring_executions (job_id bigint, task_key varchar, run_at timestamp);
              select public.add_done(1, 'report');
              update solid_queue_jobs set finished_at = {last}, created_at = {last}, scheduled_at = {last};
              insert into solid_queue_recurring_tasks values ('report', '0 * * * * Asia/Tokyo', 'report', null, '2020-01-01');
              insert into solid_queue_recurring_executions select id, 'report', {last} from solid_queue_jobs",
        is_stated: true,
    },
    Library {
        name: "hangfire",
        sql: "insert into hangfire.set (key, value, score)
              values ('recurring-jobs', 'report', extract(epoch from {last} + interval '1 h'));
              insert into hangfire.hash (key, field, value)
              values ('recurring-job:report', 'Cron', '0 * * * *'),
                ('recurring-job:report', 'LastExecution', (extract(epoch from {last}) * 1000)::bigint::text),
                ('recurring-job:report', 'NextExecution', (extract(epoch from {last} + interval '1 h') * 1000)::bigint::text)",
        is_stated: true,
    },
    Library {
        name: "graphile-worker",
        sql: "create table graphile_worker._private_known_crontabs (identifier text, known_since timestamptz,
                last_execution timestamptz);
              insert into graphile_worker._private_known_crontabs values ('report', '2020-01-01', {last})",
        is_stated: false,
    },
    Library {
        name: "procrastinate",
        sql: "create table procrastinate_periodic_defers (task_name varchar, periodic_id varchar, defer_timestamp bigint, job_id bigint);
              insert into procrastinate_periodic_defers values ('report', '', extract(epoch from {last}), null)",
        is_stated: false,
    },
    Library {
        name: "good-job",
        sql: "create unique index on good_jobs (cron_key, cron_at) where cron_key is not null;
              create table good_job_settings (key text, value jsonb, updated_at timestamp);
              select public.add_done(1, 'report');
              update good_jobs set cron_key = 'report', cron_at = {last}, created_at = {last}, scheduled_at = {last}",
        is_stated: false,
    },
];

async fn with_schedule(library: &Library) -> (Table, DateTime<Utc>) {
    let table = Table::of(library.name).await;
    let hour = "select to_json(date_trunc('hour', now()) - interval '3 h') #>> '{}'";
    let last = ask(&table.client, hour).await.unwrap();
    table.sql(&library.sql.replace("{last}", &format!("'{last}'::timestamptz"))).await;
    (table, last.parse().unwrap())
}

#[test]
fn the_manual_promises_schedules_for_just_these_libraries() {
    for (name, _) in pgwake::queue::profile::BUILTIN {
        if let Some(said) = in_manual(name, "schedules") {
            assert_eq!(said == "yes", LIBRARIES.iter().any(|library| *library.name == name[..]), "{name}");
        }
    }
}

fn time(value: &Value) -> Option<DateTime<Utc>> {
    value.as_str().map(|text| text.parse().unwrap())
}

#[tokio::test]
async fn the_last_run_is_listed_and_a_stated_schedule_that_is_missed_warns() {
    for library in &LIBRARIES {
        let (table, last) = with_schedule(library).await;
        let ran = table.run_all(&[(Whole, &["job", "--types", "--json"]), (Whole, &["check"])]);
        let job = &json(&ran[0])[0]["recurring"][0];
        let next = library.is_stated.then(|| last + TimeDelta::hours(1));
        assert_eq!(
            (time(&job["last_run"]), time(&job["next_run"])),
            (Some(last), next),
            "{}: {job}",
            library.name
        );
        // Hangfire's due schedule is also an overdue job, and that pages. The line has only the cause of both.
        if library.name == "hangfire" {
            assert!(ran[1].code == 2 && ran[1].out.contains("overdue: 1 job"), "{:?}", ran[1]);
            continue;
        }
        assert_eq!(ran[1].code, i32::from(library.is_stated), "{}: {:?}", library.name, ran[1]);
        assert_eq!(ran[1].out.contains("report was due"), library.is_stated, "{:?}", ran[1]);
    }
}

#[tokio::test]
async fn without_the_right_to_read_schedules_the_verdict_says_so_and_the_doctor_has_the_grant() {
    let (mut table, _) = with_schedule(&LIBRARIES[0]).await;
    let role = format!("{}_watcher", table.db.name);
    let grants = format!(
        "create role {role} login; grant pg_monitor to {role}; grant usage on schema pgboss to {role};
         grant select on all tables in schema pgboss to {role}; revoke select on pgboss.schedule from {role}"
    );
    table.sql(&grants).await;
    table.connect_as(&role);
    let ran = table.run_all(&[(Whole, &["check"]), (Whole, &["status"]), (Whole, &["doctor"])]);
    assert_eq!(ran[0].code, 0, "{:?}", ran[0]);
    assert!(ran[1].out.contains("can't see the schedules"), "{:?}", ran[1]);
    assert!(
        ran[2].out.lines().any(|line| line.contains("grant select") && line.contains("schedule")),
        "{:?}",
        ran[2]
    );
}

#[tokio::test]
async fn a_cut_list_of_schedules_says_so_and_keeps_the_overdue_one() {
    let (table, _) = with_schedule(&LIBRARIES[2]).await;
    for (numbers, is_cut) in [("1, 199", false), ("200, 250", true)] {
        let sql = format!(
            "insert into pgqueuer_schedules
             select 'a' || n, '0 * * * *', 'queued', now(), now() + interval '1 h', now(), now(), now()
             from generate_series({numbers}) n"
        );
        table.sql(&sql).await;
        let ran = table.run_all(&[(Whole, &["job", "--types", "--json"]), (Whole, &["job", "--types"])]);
        let said = &json(&ran[0])[0];
        assert_eq!(said["recurring_is_cut"], is_cut);
        assert_eq!(said["recurring"][0]["name"], "report");
        assert_eq!(ran[1].out.contains("list cut at 200"), is_cut);
    }
}

#[tokio::test]
async fn a_zone_that_the_server_knows_gives_an_exact_turn_beside_one_that_it_does_not() {
    let (table, _) = with_schedule(&LIBRARIES[0]).await;
    let sql = "truncate pgboss.schedule;
               insert into pgboss.schedule select zone, '', '0 3 * * *', zone, null, '2020-01-01 18:00Z', '2019-01-01', now()
               from unnest(array['Asia/Tokyo', 'Mars/Olympus']) zone";
    table.sql(sql).await;
    let all = &json(&table.run(Whole, &["job", "--types", "--json"]))[0]["recurring"];
    for (place, is_estimate) in [(0, false), (1, true)] {
        assert_eq!(all[place]["next_run"], "2020-01-02T18:00:00Z", "{all}");
        assert_eq!(all[place]["next_run_is_estimate"], is_estimate, "{all}");
    }
}

#[tokio::test]
async fn many_newer_jobs_do_not_hide_a_schedule() {
    let (table, last) = with_schedule(&LIBRARIES[1]).await;
    table.add("done", 35_000, "'report'").await;
    let job = &json(&table.run(Whole, &["job", "--types", "--json"]))[0]["recurring"][0];
    assert_eq!((time(&job["last_run"]), &job["is_overdue"]), (Some(last), &true.into()), "{job}");
}

#[tokio::test]
async fn a_failed_run_is_a_remark_and_words_without_a_scheduler_warn() {
    let (table, _) = with_schedule(&LIBRARIES[4]).await;
    let fail = "update solid_queue_recurring_tasks set schedule = 'every day at 3am';
                update solid_queue_jobs set finished_at = null;
                insert into solid_queue_failed_executions (job_id, error, created_at) select id, 'no', created_at from solid_queue_jobs";
    table.sql(fail).await;
    table.add("done", 1, "'report'").await;
    let ran = table.run(Whole, &["status"]);
    assert!(ran.out.contains("HEALTHY") && ran.out.contains("the last run of report failed"), "{ran:?}");
    table.sql("update solid_queue_recurring_tasks set schedule = 'every 5 minutes'").await;
    let ran = table.run(Whole, &["check"]);
    assert!(ran.code == 1 && ran.out.contains("no scheduler is alive"), "{ran:?}");
}

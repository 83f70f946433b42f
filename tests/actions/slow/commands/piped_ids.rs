//! A list chooses jobs, and an action gets their ids.

use crate::program::{self, Ran};
use crate::support::own_table::Own;

const COLUMNS: &str = "
job_type text not null default 'flood', run_at timestamptz not null default now(), finished_at timestamptz, last_error text,
status text not null default 'ready' check (status in ('ready', 'running', 'done', 'failed', 'cancelled'))";

struct Jobs {
    own: Own,
    profile: String,
}

impl Jobs {
    /// `sql` makes the table `tasks`.
    async fn new(sql: &str) -> Self {
        let own = Own::new(&sql.replace("{columns}", COLUMNS)).await;
        let profile = own.profile(&own.ok(&["profile", "suggest", "tasks"]));
        Self { own, profile }
    }

    fn job(&self, args: &[&str], input: &str) -> Ran {
        program::run(
            &[&["job"], args, &["-d", self.own.db.conninfo(), "--profile", &self.profile]].concat(),
            &[],
            input,
        )
    }

    fn ids(&self, options: &[&str]) -> String {
        let listed = self.job(&[&["--list", "--ids"], options].concat(), "");
        assert_eq!(listed.code, 0, "{listed:?}");
        listed.out
    }

    fn give_up_the_flood(&self) -> Ran {
        self.job(&["give-up", "-", "--yes"], &self.ids(&["--type", "flood"]))
    }

    async fn given_up(&self) -> String {
        self.own
            .text("select coalesce(string_agg(job_type, ' '), '') from tasks where status <> 'ready'")
            .await
    }
}

#[tokio::test]
async fn an_id_that_two_jobs_have_changes_neither() {
    for sql in [
        "create table tasks (shop text, name text, {columns}, primary key (shop, name));
         insert into tasks (shop, name, job_type) values ('a', 'b/c', 'pay'), ('a/b', 'c', 'flood')",
        "create table tasks (id int primary key, {columns}); create table child () inherits (tasks);
         insert into tasks (id, job_type) values (1, 'pay'); insert into child (id) values (1)",
    ] {
        let jobs = Jobs::new(sql).await;
        let ran = jobs.give_up_the_flood();
        assert!(ran.code == 1 && ran.err.contains("several jobs"), "{sql}: {ran:?}");
        assert_eq!(jobs.given_up().await, "", "{sql}");
    }
}

#[tokio::test]
async fn ids_with_spaces_reach_the_action() {
    let jobs = Jobs::new(
        "create table tasks (id serial, created_at timestamptz default now(), {columns}, primary key (id, created_at));
         insert into tasks (job_type) values ('pay'), ('flood'), ('flood')",
    )
    .await;
    let ran = jobs.give_up_the_flood();
    assert_eq!((ran.code, jobs.given_up().await.as_str()), (0, "flood flood"), "{ran:?}");
}

#[tokio::test]
async fn without_a_key_an_id_names_its_own_row_and_no_later_one_at_its_address() {
    let plain = "create table tasks ({columns})";
    let partitioned = "create table tasks ({columns}) partition by list (job_type);
        create table pay partition of tasks for values in ('pay'); create table rest partition of tasks default";
    let done = "delete from tasks where job_type = 'flood'";
    for (table, meanwhile, given_up) in [
        (plain, &["vacuum freeze tasks"][..], "flood"),
        (partitioned, &[], "flood"),
        (plain, &[done, "vacuum tasks", "insert into tasks (job_type) values ('new')"], ""),
        (plain, &[done, "vacuum full tasks"], ""),
    ] {
        let jobs =
            Jobs::new(&format!("{table}; insert into tasks (job_type) values ('flood'), ('pay')")).await;
        let ids = jobs.ids(&["--type", "flood"]);
        for sql in meanwhile {
            jobs.own.execute(sql).await;
        }
        let ran = jobs.job(&["give-up", "-", "--yes"], &ids);
        let expected = (i32::from(given_up.is_empty()), given_up);
        assert_eq!((ran.code, jobs.given_up().await.as_str()), expected, "{meanwhile:?}: {ran:?}");
    }
}

#[tokio::test]
async fn without_a_key_a_careful_retry_is_refused_because_it_would_see_no_failure() {
    let jobs = Jobs::new(
        "create table tasks ({columns}); insert into tasks (status) values ('ready'), ('failed')",
    )
    .await;
    let ran = jobs.job(&["retry", "--all", "--careful", "--yes"], "");
    assert!(ran.code == 1 && ran.err.contains("without a key"), "{ran:?}");
    assert_eq!(jobs.job(&["retry", "--all", "--yes"], "").code, 0);
    assert_eq!(jobs.given_up().await, "");
}

#[tokio::test]
async fn piped_ids_revive_stopped_jobs_only_with_the_option() {
    // Without a word for cancelled, a job that's given up counts as failed.
    for columns in [COLUMNS.to_owned(), COLUMNS.replace(", 'cancelled'", "")] {
        let jobs = Jobs::new(&format!(
            "create table tasks (id serial primary key, {columns});
             insert into tasks (job_type, status, last_error) values ('mail', 'failed', 'timeout');
             insert into tasks (job_type) select 'flood' from generate_series(1, 12)"
        ))
        .await;
        assert_eq!(jobs.give_up_the_flood().code, 0);
        let stopped = "select count(*) from tasks where status <> 'ready'";
        let all = jobs.ids(&[]);
        for (ids, left, says) in
            [("2\n", "13", "job 2: left alone"), (all.as_str(), "12", "12 jobs left alone")]
        {
            let ran = jobs.job(&["retry", "-", "--yes"], ids);
            let result = ran.err.lines().last().unwrap();
            assert!(ran.code == 1 && result.contains(says) && result.contains("--cancelled"), "{ran:?}");
            assert_eq!(jobs.own.text(stopped).await, left);
        }
        assert_eq!(jobs.job(&["retry", "2", "3", "--yes"], "").code, 0, "a person has typed these");
        let ran = jobs.job(&["retry", "-", "--cancelled", "--yes"], "4\n5\n");
        assert_eq!((ran.code, jobs.own.text(stopped).await.as_str()), (0, "8"), "{ran:?}");
    }
}

#[tokio::test]
async fn printed_commands_take_ids_that_begin_with_a_hyphen() {
    let jobs = Jobs::new(
        "create table tasks (id text primary key, {columns});
         insert into tasks (id, status, last_error) values ('-dx7', 'failed', 'timeout'), ('-5', 'running', null), ('a', 'ready', null)",
    )
    .await;
    let follow = |ran: Ran, lead: &str, more: &str| {
        let said = ran.out + &ran.err;
        let (_, command) = said.split_once(lead).unwrap_or_else(|| panic!("no {lead}: {said}"));
        let ran = program::run_printed(&command.replacen(" --profile", &format!("{more} --profile"), 1));
        assert_eq!(ran.code, 0, "{command}: {ran:?}");
        ran
    };
    let shown = follow(jobs.job(&["failures"], ""), "in full: ", "");
    follow(shown, "try: ", " --yes");
    follow(jobs.job(&["give-up", "-", "--live", "--yes"], "-5\n"), "1 running job: ", " --yes");
    assert_eq!(jobs.given_up().await, "");
}

#[tokio::test]
async fn a_column_takes_its_value_as_psql_prints_it() {
    let jobs = Jobs::new(
        "create table tasks (id serial primary key, {columns}, urgent bool, host inet);
         insert into tasks (urgent, host) values (true, '10.0.0.1'), (false, '10.0.0.2'), (null, null)",
    )
    .await;
    for (column, ids) in [("urgent=t", "1\n"), ("urgent=false", "2\n"), ("host=10.0.0.2", "2\n")] {
        assert_eq!(jobs.ids(&["--column", column]), ids, "{column}");
    }
}

#[tokio::test]
async fn a_job_that_ended_at_infinity_is_listed() {
    let jobs = Jobs::new(
        "create table base (id uuid primary key default gen_random_uuid(), {columns}); create index on base (finished_at);
         create view tasks as select * from base;
         insert into base (status, finished_at)
         select 'done', case when n = 1 then 'infinity' else now() - n * interval '1 s' end from generate_series(1, 2000) n;
         analyze base",
    )
    .await;
    assert_eq!(jobs.ids(&[]).lines().count(), 2000);
}

#[tokio::test]
async fn ids_of_a_queue_that_the_action_reaches_are_listed_and_the_action_compares_them() {
    let own = Own { db: crate::support::queue::migrated().await };
    own.execute(
        "insert into pgwake.jobs (job_type, status, finished_at) values ('mail', 'failed', now());
         select pgwake.publish('order', '{}')",
    )
    .await;
    let ids = own.ok(&["job", "--list", "--state", "failed", "--ids"]);
    let retry = |options: &[&str]| {
        program::run(
            &[&["job", "retry", "-", "--yes", "-d", own.db.conninfo()], options].concat(),
            &[],
            &ids,
        )
    };
    assert_eq!((retry(&[]).code, own.text("select status from pgwake.jobs").await.as_str()), (2, "failed"));
    assert_eq!(retry(&["--queue", "jobs"]).code, 0);
    assert_eq!(own.text("select status from pgwake.jobs").await, "ready");
}

#[tokio::test]
async fn a_retry_by_id_warns_of_a_cancelled_job() {
    let jobs = Jobs::new(
        "create table tasks (id serial primary key, {columns});
         insert into tasks (status) values ('ready'), ('cancelled')",
    )
    .await;
    let ran = jobs.job(&["retry", "2", "--yes"], "");
    assert!(ran.code == 0 && ran.err.contains("revives 1 job "), "{ran:?}");
}

#[tokio::test]
async fn the_first_part_of_a_key_names_a_job_unless_it_is_shared_or_a_tenant() {
    let db = crate::support::database().await;
    let client = db.connect().await;
    let columns = "status text not null default 'pending', payload jsonb, attempts int default 0, run_at timestamptz default now()";
    let tables = format!(
        "create table tasks (id int, created_at timestamptz, {columns}, primary key (id, created_at));
         insert into tasks (id, created_at) values (77, now()), (78, now()), (78, now() - interval '1 day');
         create table chores (tenant_id int, id int, {columns}, primary key (tenant_id, id));
         insert into chores (tenant_id, id) values (77, 1)"
    );
    client.batch_execute(&tables).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let job = |table: &str, words: &[&str]| {
        let profile = folder.path().join(format!("{table}.toml"));
        let text = format!(
            "table = '{table}'\nstates = {{ ready = 'pending', failed = 'failed' }}\n\
             [columns]\nstatus = 'status'\npayload = 'payload'\nattempts = 'attempts'\nrun_at = 'run_at'"
        );
        std::fs::write(&profile, text).unwrap();
        let options = ["-d", db.conninfo(), "--profile", profile.to_str().unwrap()];
        crate::program::run(&[&["job"], words, &options].concat(), &[], "")
    };
    let shown = job("tasks", &["77"]);
    assert!(shown.code == 0 && shown.out.contains("77/"), "{shown:?}");
    for (table, id, code) in [("tasks", "77", 0), ("tasks", "78", 1), ("chores", "77", 1)] {
        let ran = job(table, &["give-up", id, "--yes"]);
        assert_eq!(ran.code, code, "{ran:?}");
    }
    let failed = "select array(select id from tasks where status = 'failed' union all select id from chores where status = 'failed')";
    assert_eq!(client.query_one(failed, &[]).await.unwrap().get::<_, Vec<i32>>(0), [77]);
}

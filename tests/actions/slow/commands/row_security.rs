//! A command from which row security may hide jobs says so, and doesn't exit with 0.

use crate::program::{self, Ran};
use crate::support::own_table::Own;
use crate::support::queue::migrated;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

/// Each of two tenants has a scheduled, a failed and a running job, and one that's ready. Those of `ours` have the ids 1 to 4.
const JOBS: &str = "
truncate pgwake.jobs restart identity;
insert into pgwake.jobs (job_type, status, run_at, locked_by, locked_until, lease_token, finished_at)
select tenant, status, now() + due, holder, until,
  case status when 'running' then gen_random_uuid() end, case status when 'failed' then now() end
from unnest(array['ours', 'theirs']) tenant,
  (values (1, 'ready', interval '1 day', null, null), (2, 'failed', '0', null, null),
          (3, 'running', '0', 'w', now() - interval '1 h'), (4, 'ready', '0', null, null)) jobs(n, status, due, holder, until)
order by tenant, n";
const BY_FILTER: [&str; 4] = ["run-now --all", "retry --all", "release --expired", "give-up --all"];

struct Tenant {
    own: Own,
}

impl Tenant {
    async fn with_policy(policy: &str) -> Self {
        let own = Own { db: migrated().await };
        let role = &own.db.name;
        own.execute(&format!(
            "{JOBS}; create role {role} login; grant usage on schema pgwake to {role}; grant all on all tables in schema pgwake to {role};
             alter table pgwake.jobs enable row level security; create policy tenant on pgwake.jobs {policy}"
        ))
        .await;
        Self { own }
    }

    fn run(&self, command: &[&str], more: &[&str]) -> Ran {
        let conninfo = format!("{} user={}", self.own.db.conninfo(), self.own.db.name);
        program::run(&[command, &["-d", &conninfo, "--queue", "jobs"], more].concat(), &[], "")
    }

    fn job(&self, command: &str) -> Ran {
        self.run(&["job"].into_iter().chain(command.split(' ')).collect::<Vec<_>>(), &["--yes"])
    }
}

fn says_so(ran: &Ran) -> bool {
    format!("{}{}", ran.out, ran.err).to_lowercase().contains("row security")
}

#[tokio::test]
async fn an_action_by_a_filter_is_no_success_whether_it_finds_some_jobs_or_none() {
    let tenant = Tenant::with_policy("using (job_type = 'ours')").await;
    for command in BY_FILTER {
        for (options, result) in [(" --dry-run", ""), ("", "job"), ("", "nothing to")] {
            let ran = tenant.job(&format!("{command}{options}"));
            assert!(
                ran.code == 1 && says_so(&ran) && ran.err.contains(result),
                "{command}{options}: {ran:?}"
            );
        }
    }
    let states = "select string_agg(status, ' ' order by id) from pgwake.jobs";
    assert_eq!(tenant.own.text(states).await, "failed failed failed failed ready failed running ready");
}

#[tokio::test]
async fn an_action_by_ids_notices_it_only_if_a_job_is_missing() {
    let tenant = Tenant::with_policy("using (job_type = 'ours')").await;
    let mut given_up = String::new();
    for command in ["run-now 1", "retry 2", "release 3", "give-up 1 4"] {
        let ran = tenant.job(command);
        assert!(ran.code == 0 && !says_so(&ran), "{command}: {ran:?}");
        given_up = ran.err;
    }
    for command in ["run-now 5", "retry 6", "release 7", "give-up 5 8"] {
        let ran = tenant.job(command);
        assert!(ran.code == 1 && says_so(&ran), "{command}: {ran:?}");
    }
    let undo = |err: &str| {
        tenant
            .job(&format!("undo {}", err.split_whitespace().find(|word| word.ends_with(".undo")).unwrap()))
    };
    let ran = undo(&given_up);
    assert!(ran.code == 0 && !says_so(&ran), "{ran:?}");
    let ran = undo(&tenant.own.run(&["job", "give-up", "4", "8", "--yes", "--queue", "jobs"]).err);
    assert!(ran.code == 1 && says_so(&ran), "{ran:?}");
}

#[tokio::test]
async fn a_role_whose_policy_shows_all_rows_notices_nothing() {
    for policy in ["using (true)", "using (true) with check (job_type <> '')"] {
        let tenant = Tenant::with_policy(policy).await;
        let drained = tenant.run(&["work"], &["--until-empty", "--type", "theirs", "--", "true"]);
        for ran in BY_FILTER.map(|command| tenant.job(command)).into_iter().chain([drained]) {
            assert!(ran.code == 0 && !says_so(&ran), "{policy}: {ran:?}");
        }
    }
}

#[tokio::test]
async fn a_tenants_drain_can_say_that_the_hiding_is_intended() {
    let tenant = Tenant::with_policy("using (job_type = 'ours')").await;
    let ran = tenant.run(&["work"], &["--until-empty", "--", "true"]);
    assert!(ran.code == 3 && ran.err.contains("expect_hidden_jobs"), "{ran:?}");
    assert_eq!(tenant.own.text("select status from pgwake.jobs where id = 4").await, "done");

    tenant.own.execute(JOBS).await;
    let config = tenant.own.profile("[worker]\nexpect_hidden_jobs = true");
    let ran = tenant.run(&["work"], &["--config", &config, "--until-empty", "--", "true"]);
    assert!(ran.code == 0 && !says_so(&ran), "{ran:?}");
    assert_eq!(tenant.own.text("select status from pgwake.jobs where id = 4").await, "done");
}

#[tokio::test]
async fn a_policy_on_a_librarys_other_table_counts_too() {
    let mut table = Table::of("solid-queue").await;
    let role = table.db.name.clone();
    table.add_late(2, "mail").await;
    table
        .sql(&format!("create role {role} login; grant all on all tables in schema public to {role}"))
        .await;
    table.sql("alter table solid_queue_ready_executions enable row level security").await;
    table.connect_as(&role);
    let ran = table.run(Whole, &["job", "give-up", "--all", "--yes"]);
    assert!(ran.code == 1 && says_so(&ran), "{ran:?}");
}

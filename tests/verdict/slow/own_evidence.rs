//! What heartbeats, `updated_at` and sessions show about an application's table.

use crate::support::own_table::{MAILS, Own};

/// Finished jobs took three seconds. One job has been running for ten minutes.
const UPLOADS: &str = "
create table upload_jobs (
  id serial primary key, status text not null default 'queued', attempts int not null default 1, payload jsonb,
  created_at timestamptz not null, claimed_at timestamptz, heartbeat_at timestamptz, updated_at timestamptz);
insert into upload_jobs (status, created_at, claimed_at, heartbeat_at, updated_at)
select 'done', t, t, t, t + interval '3 s'
from generate_series(1, 50) n, lateral (select now() - n * interval '10 s') x(t)
union all select 'running', t - interval '1 s', t, t, t from (select now() - interval '10 min') x(t);";

fn verdict(own: &Own) -> String {
    own.queue(&[])["diagnosis"].to_string()
}

#[tokio::test]
async fn a_heartbeat_says_whether_a_job_is_stuck() {
    let own = Own::new(UPLOADS).await;
    for (beat, expected) in
        [("claimed_at", "no heartbeat for"), ("now()", "none stuck"), ("null", "without a heartbeat")]
    {
        own.execute(&format!("update upload_jobs set heartbeat_at = {beat} where status = 'running'"))
            .await;
        let verdict = verdict(&own);
        assert!(verdict.contains(expected), "{beat}: {verdict}");
    }
}

#[tokio::test]
async fn updated_at_counts_only_if_the_application_sets_it() {
    let own =
        Own::new(&format!("{UPLOADS} alter table upload_jobs drop claimed_at, drop heartbeat_at")).await;
    let said = verdict(&own);
    assert!(said.contains("held for") && said.contains("usually up to 3.0s"), "{said}");
    own.execute("update upload_jobs set updated_at = created_at").await;
    let said = verdict(&own);
    assert!(said.contains("may have run for") && said.contains("may be stuck"), "{said}");

    let profile = own.profile(&own.ok(&["profile", "suggest", "upload_jobs"]));
    own.ok(&["job", "release", "51", "--live", "--yes", "--profile", &profile]);
    assert_eq!(own.text("select updated_at > created_at from upload_jobs where id = 51").await, "true");
}

#[tokio::test]
async fn a_profile_without_a_channel_gets_the_one_that_no_other_table_notifies() {
    let own = Own::new(&format!(
        "{MAILS} create table prices (id int);
         create function tell() returns trigger language plpgsql as $$ begin perform pg_notify(tg_argv[0], ''); end $$;
         create trigger tell after update on prices execute function tell('changes')"
    ))
    .await;
    let listener = own.db.connect().await;
    listener.batch_execute("listen changes; listen pgrst; listen billing; listen new_mail").await.unwrap();
    for (keys, expected) in [
        ("states.ready = 'pending'", Some("new_mail")),
        ("states.ready = \"t.status = 'pending'\"", Some("new_mail")),
        ("states.ready = 'pending'\nno_channel = true", None),
    ] {
        let profile = own.profile(&format!("table = 'mail_queue'\n{keys}"));
        assert_eq!(own.queue(&["--profile", &profile])["channel"].as_str(), expected, "{keys}");
    }
}

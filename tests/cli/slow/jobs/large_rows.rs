//! Huge payloads and errors hide no job, and a read that failed is never an empty answer.

use serde_json::Value;

use crate::cli::slow::reports::migrated_tables::LARAVEL;
use crate::support::own_table::{MAILS, Own};

#[tokio::test]
async fn a_lease_takes_its_end_only_from_the_start_of_the_payload() {
    let own = Own::new(&format!(
        r#"{LARAVEL} insert into jobs (payload, attempts, reserved_at, available_at, created_at)
           select '{{"displayName":"Import",' || own || '"data":{{"rows":"' || repeat('row;', 300000) || '","timeout":9000}}}}', 1, t, t, t
           from unnest(array['', '"timeout":3000,']) own, cast(extract(epoch from now()) - 1000 as int) t"#
    ))
    .await;
    let leases: Value = serde_json::from_str(&own.ok(&["job", "leases", "--json"])).unwrap();
    let expired = |id: &str| {
        leases.as_array().unwrap().iter().find(|lease| lease["id"] == id).unwrap()["expired"].clone()
    };
    assert_eq!([expired("1"), expired("2")], [true, false]);
}

#[tokio::test]
async fn a_huge_trace_keeps_the_cause_at_either_end() {
    let own = Own::new(&format!(
        r"{MAILS} truncate mail_queue; insert into mail_queue (status, last_error)
          select 'failed', 'shop.Failed: job' || repeat(E'\n\tat shöp.Jöb.rün(€)', frames) || E'\nCaused by: shop.Closed: größe' || repeat(E'\n\tat €', 2000) || pad
          from unnest(array[2, 9000, 90000]) frames, unnest(array['', 'x', 'xx']) pad"
    ))
    .await;
    let failures: Value =
        serde_json::from_str(&own.ok(&["job", "failures", "--json", "--table", "mail_queue"])).unwrap();
    let cause = &failures[0]["causes"][0];
    assert_eq!(
        (&cause["cause"], &cause["jobs"]),
        (&"shop.Failed: job, caused by shop.Closed: größe".into(), &9.into())
    );
}

#[tokio::test]
async fn failures_that_couldnt_be_read_exit_with_1_after_the_other_queues() {
    let own = Own::new(&format!("{MAILS}{LARAVEL}")).await;
    let profile = own.profile("table = 'mail_queue'\n[columns]\nstatus = 'status'\nrun_at = 'run_after'\n[states]\nready = 'pending'\nfailed = 'failed'");
    let client = own.db.connect().await;
    client.batch_execute("begin; lock mail_queue").await.unwrap();
    for json in [&[][..], &["--json"]] {
        let ran =
            own.run(&[&["job", "failures", "--profile", &profile, "--profile", "laravel"], json].concat());
        assert!(
            ran.code == 1
                && ran.err.contains("can't read the failed jobs of mail_queue")
                && ran.out.contains("laravel"),
            "{ran:?}"
        );
    }
}

//! On a hand-written table, a worker's command gets the whole row in a private file.

use serde_json::Value;

use crate::support::own_table::Own;

const TASKS: &str = r"
create table tasks (id serial primary key, status text not null default 'new', due timestamptz not null default now(),
  who text, ends timestamptz, body text, recipient text, attachment bytea);
insert into tasks (body, recipient, attachment) values
  ('hello', 'Zoë', '\x00ff'), (null, 'large row', convert_to(repeat('a', 2000000), 'UTF8')), (repeat('b', 2000000), 'large payload', null)";
const PROFILE: &str = "table = 'tasks'
states = { ready = 'new', running = 'busy', done = 'ok', failed = 'bad' }
columns = { id = 'id', status = 'status', run_at = 'due', payload = 'body', locked_by = 'who', locked_until = 'ends' }";

#[tokio::test]
async fn rows_of_any_size_arrive_beside_the_payload_and_leave_no_file() {
    for fencing in ["", "fencing = 'none'\nattempts_count = 'failures'"] {
        let own = Own::new(TASKS).await;
        let script = r#"file=$PGWAKE_JOB_ROW_FILE
            printf '{"input": %d, "file": "%s", "mode": "%.10s", "row": %s}\n' $(wc -c) $file "$(ls -l $file)" "$(cat $file)" >>$0"#;
        let (ran, lines) = own.drain(&own.profile(&format!("{fencing}\n{PROFILE}")), script);
        let mut got: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        got.sort_by_key(|job| job["row"]["id"].as_i64());
        assert_eq!(got.iter().map(|job| &job["input"]).collect::<Vec<_>>(), [5, 0, 2_000_000], "{ran:?}");
        assert_eq!(got[0]["row"]["recipient"], "Zoë");
        assert_eq!(got[0]["row"]["attachment"], r"\x00ff");
        assert_eq!(got[1]["row"]["attachment"].as_str().unwrap().len(), 4_000_002);
        assert_eq!(got[2]["row"]["recipient"], "large payload");
        for job in &got {
            assert_eq!(job["mode"], "-rw-------");
            assert!(!std::fs::exists(job["file"].as_str().unwrap()).unwrap());
        }
        for said in [
            " is 'new'",
            "by due",
            "by writing 'busy'",
            "'ok' after a success",
            "recipient, attachment",
            "order for each key",
        ] {
            assert!(ran.err.contains(said), "{said}: {}", ran.err);
        }
    }
}

//! The search reads payloads in the libraries' own formats, and counts those that it can't read.

use crate::program::Ran;
use crate::support::sized_table::Reach::Whole;
use crate::support::sized_table::Table;

/// In each, `order` is 4711 and `to` is `Jörg/O'Neil`.
const FORMATS: &[&str] = &[
    r#"{"order": 4711, "to": "Jörg/O'Neil"}"#,
    r#"["{\n \"to\": \"J\\u00f6rg\\\/O'Neil\",\n \"order\": 4711\n}"]"#,
    r#"["[\"{\\\"order\\\":\\\"4711\\\",\\\"to\\\":\\\"Jörg/O'Neil\\\"}\"]"]"#,
    r#"["{\u0022order\u0022:4711,\u0022to\u0022:\u0022J\\u00F6rg/O\\u0027Neil\u0022}"]"#,
    r#"[{"order":{"_aj_globalid":"gid://shop/Order/4711"},"to":"Jörg/O'Neil"}]"#,
    r#"a:4:{s:1:"a";s:11:"x="y"; z="w";s:1:"b";N;s:5:"order";s:4:"4711";s:2:"to";s:12:"Jörg/O'Neil";}"#,
    r#"a:3:{s:1:"a";s:6:"a:0:{}";s:5:"order";i:4711;s:2:"to";s:12:"Jörg/O'Neil";}"#,
    r#"{"command":"O:4:\"Ship\":2:{s:8:\"\u0000*\u0000order\";i:4711;s:2:\"to\";s:12:\"J\u00f6rg\/O'Neil\";}"}"#,
    r#"{"command":"O:4:\"Ship\":2:{s:5:\"order\";O:45:\"Illuminate\\Contracts\\Database\\ModelIdentifier\":2:{s:5:\"class\";s:9:\"App\\Order\";s:2:\"id\";i:4711;}s:2:\"to\";s:12:\"Jörg\/O'Neil\";}"}"#,
    r#"O:4:\"Ship\":2:{s:11:\"\0Ship\0order\";i:4711;s:2:\"to\";s:12:\"Jörg/O\'Neil\";}"#,
    "--- !ruby/struct:Ship\norder: 4711\nto: Jörg/O'Neil\n",
    "---\nargs:\n- :order: '4711'\n  :to: 'Jörg/O''Neil'",
    "---\n- order:\n    _aj_globalid: gid://shop/Order/4711\n- name: to\n  value_before_type_cast: Jörg/O'Neil\n",
    "#\norder=4711\nto=J\\u00F6rg/O'Neil\n",
];

/// None of them has the order 4711.
const LOOKALIKES: &[&str] = &[
    r#"{"order": "4711\" wide", "list": ["order", 4711], "b": {"order": 4711.5}}"#,
    r#"a:2:{i:4710;s:5:"order";i:4711;s:1:"x";}"#,
    "---\nnote: my order: 4711\npre-order: 4711\norder: 4711 b\n",
];

fn search(table: &Table, text: &str) -> Ran {
    let ran = table.run(Whole, &["job", "--list", "--ids", "--search", text]);
    assert_eq!(ran.code, 0, "{text}: {ran:?}");
    ran
}

#[tokio::test]
async fn a_field_is_found_in_each_format_and_nothing_else_is() {
    let table = Table::of("symfony-messenger").await;
    let mut bodies: Vec<String> = FORMATS.iter().chain(LOOKALIKES).map(|it| it.to_string()).collect();
    for (from, to) in [("order", "reorder"), ("order", "orders"), ("4711", "47110"), ("4711", "14711")] {
        bodies.extend(FORMATS.iter().map(|it| it.replace(from, to).replace("Neil", "Neill")));
    }
    bodies.push("Tzo0OiJTaGlwIjowOnt9".to_owned());
    let insert = "insert into messenger_messages (id, body, headers, queue_name, created_at, available_at)
                  select n, body, '[]', 'default', '2020-01-01', '2020-01-01' from unnest($1::text[]) with ordinality b(body, n)";
    table.client.execute(insert, &[&bodies]).await.unwrap();
    for text in ["order=4711", "to=Jörg/O'Neil"] {
        let ran = search(&table, text);
        let mut found: Vec<usize> = ran.out.lines().map(|id| id.parse().unwrap()).collect();
        found.sort_unstable();
        assert_eq!(found, Vec::from_iter(1..=FORMATS.len()), "{text}");
        assert!(ran.err.contains("doesn't record a readable payload for 1 ready job,"), "{ran:?}");
    }
    for text in ["order=47", "order=4.11", "order=", r"order=(4711[\%", "=4711"] {
        assert_eq!(search(&table, text).out, "", "{text}");
    }
}

#[tokio::test]
async fn every_place_for_arguments_is_searched() {
    let java_map = r"'\xaced0005740005'::bytea || 'order' || '\x740004' || '4711x'";
    let of_trigger = format!(
        "alter table qrtz_triggers add if not exists job_data bytea; update qrtz_triggers set job_data = {java_map}"
    );
    let of_job = format!(
        "drop table if exists qrtz_job_details;
         create table qrtz_job_details as select distinct sched_name, job_name, job_group, {java_map} as job_data from qrtz_triggers"
    );
    for (name, sql) in [
        ("que", r#"update que_jobs set kwargs = '{"order": 4711}'"#),
        ("sqlxmq", r#"update mq_payloads set payload_json = null, payload_bytes = '{"order": 4711}'"#),
        (
            "graphile-worker",
            r#"update graphile_worker._private_jobs set payload = '{"a": "\u0000", "order": 4711}'"#,
        ),
        ("quartz", &of_trigger),
        ("quartz", &of_job),
    ] {
        let table = Table::of(name).await;
        table.add_late(1, "mail").await;
        if name == "quartz" {
            table.add("running", 1, "'mail'").await;
        } else {
            table.add_late(1, "report").await;
        }
        table.sql(sql).await;
        let ran = search(&table, "order=4711");
        assert_eq!((ran.out.lines().count(), ran.err.as_str()), (2, ""), "{name}");
        assert_eq!(search(&table, "order=47").out, "", "{name}");
    }
}

#[tokio::test]
async fn encrypted_and_binary_payloads_are_counted() {
    for (name, sql) in [
        ("laravel", r#"update jobs set payload = '{"data":{"command":"eyJpdiI6IjEifQ=="}}'"#),
        ("dbos", "update dbos.workflow_input set inputs = 'gASVBAAAAAAAAABNZxIu'"),
        ("db-scheduler", r"update scheduled_tasks set task_data = '\xaced0005'"),
    ] {
        let table = Table::of(name).await;
        table.add_late(2, "mail").await;
        table.sql(sql).await;
        let ran = search(&table, "order=4711");
        assert!(ran.err.contains("doesn't record a readable payload for 2 ready jobs,"), "{name}: {ran:?}");
    }
}

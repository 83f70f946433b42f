//! The advice that `doctor` may give for a library's tables.

use serde_json::Value;

/// How the allowed statements begin: an index, a grant, a policy for pgwake's role, or vacuum.
const STATEMENTS: &[&str] = &[
    "create index ",
    "reindex index ",
    "drop index concurrently ",
    "grant ",
    "create policy pgwake_",
    "vacuum ",
];
/// Words that ask for a change of the schema, or for pgwake's own.
const WORDS: &[&str] =
    &["statement", "disable", "drop", "convert", "bigint", "channel", "policy", "send", "pgwake migrate"];

fn findings(report: &Value) -> &[Value] {
    report["findings"].as_array().expect("findings")
}

/// The statements for the queues in a report of `doctor --json`, each once.
pub fn statements(report: &Value) -> Vec<String> {
    let mut all = Vec::new();
    for finding in findings(report).iter().filter(|finding| finding["queue"].is_string()) {
        for sql in finding["sql"].as_array().into_iter().flatten() {
            let sql = sql.as_str().expect("a statement").to_owned();
            if !all.contains(&sql) {
                all.push(sql);
            }
        }
    }
    all
}

/// The statements and sentences of a report that could break a library.
pub fn harmful(report: &Value) -> Vec<String> {
    let mut found = statements(report);
    found.retain(|sql| !STATEMENTS.iter().any(|start| sql.starts_with(start)));
    for advice in findings(report).iter().filter_map(|finding| finding["advice"].as_str()) {
        if WORDS.iter().any(|word| advice.to_lowercase().contains(word)) {
            found.push(advice.to_owned());
        }
    }
    found
}

//! Names the table of the configuration file that has the limits of a queue or a type.

/// `[limits.jobs.mail]`.
pub(crate) fn limits_table(queue: &str, job_type: Option<&str>) -> String {
    let path: Vec<String> = ["limits", queue].into_iter().chain(job_type).map(key).collect();
    format!("[{}]", path.join("."))
}

/// A name as a key of TOML, in quotes if it needs them.
fn key(name: &str) -> String {
    let is_bare =
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-');
    // TOML's own printer may choose a string of several lines, which can't be a key.
    if is_bare { name.to_owned() } else { serde_json::Value::from(name).to_string() }
}

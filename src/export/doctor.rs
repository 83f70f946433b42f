//! Findings of `pgwake doctor`, as text and JSON.

use serde_json::{Value, json};

use crate::model::{BUILD, Check, Standing};
use crate::text::hang;

/// Column at which a finding's text starts.
const INDENT: usize = 8;

fn count_standing(findings: &[Check], standing: Standing) -> usize {
    findings.iter().filter(|f| f.standing == standing).count()
}

pub fn worst(findings: &[Check]) -> Standing {
    findings.iter().map(|f| f.standing).max().unwrap_or(Standing::Unknown)
}

/// Wraps the text at `cells`, except for SQL, which people paste.
pub fn text(address: &str, findings: &[Check], cells: usize) -> String {
    let mut out = format!("{address}\n\n");
    let cells = cells.max(40);
    let mut queue = None;
    for f in findings {
        if f.queue != queue {
            if let Some(name) = &f.queue {
                out.push_str(&format!("\nqueue {name}\n"));
            } else {
                out.push('\n');
            }
            queue.clone_from(&f.queue);
        }
        let first = format!("{:INDENT$}", f.standing.word());
        out.push_str(&hang(&first, &format!("{}: {}", f.check, f.found), cells));
        let fix = if f.standing == Standing::Pass { "also: " } else { "fix: " };
        if f.advice.is_some() || !f.sql.is_empty() {
            let advice = f.advice.as_deref().unwrap_or_default();
            out.push_str(&hang(&" ".repeat(INDENT), &format!("{fix}{advice}"), cells));
        }
        for sql in &f.sql {
            out.push_str(&format!("{}{sql}\n", " ".repeat(INDENT + 2)));
        }
    }
    let standings = [Standing::Pass, Standing::Warn, Standing::Fail, Standing::Unknown];
    let counts =
        standings.map(|standing| format!("{} {}", count_standing(findings, standing), standing.word()));
    out.push_str(&format!("\n{}\n", counts.join(", ")));
    out
}

pub fn json(address: &str, findings: &[Check]) -> Value {
    let n = |standing| count_standing(findings, standing);
    json!({
        "pgwake": BUILD,
        "address": address,
        "worst": worst(findings),
        "pass": n(Standing::Pass),
        "warn": n(Standing::Warn),
        "fail": n(Standing::Fail),
        "unknown": n(Standing::Unknown),
        "findings": findings,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_wrapped_and_statements_are_not() {
        let sql = format!("grant select on {} to me;", "x".repeat(60));
        let found = Check::warn("grants", "some words that are long enough for a line of their own")
            .advice("do this")
            .sql(&sql);
        let found = Check { queue: Some("jobs".to_owned()), ..found };
        let text = text("me@here/db", &[Check::pass("version", "PostgreSQL 15"), found], 40);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[..3], ["me@here/db", "", "pass    version: PostgreSQL 15"]);
        assert_eq!(lines[3..6], ["", "queue jobs", "warn    grants: some words that are long"]);
        assert_eq!(lines[6], "        enough for a line of their own");
        assert_eq!(lines[7..9], ["        fix: do this", &format!("          {sql}")]);
        assert_eq!(lines.last(), Some(&"1 pass, 1 warn, 0 fail, 0 unknown"));
    }
}

//! Lists of job ids, as people type and pipe them.

use std::collections::HashMap;

use crate::model::{Operation, Preview, Which};
use crate::text::{clean, count, fit};

/// One action takes at most this many jobs, by a filter or by their ids.
pub(crate) const MAX_JOBS: usize = 100_000;

/// Reads one line of ids, or one id on each line. A line that is a JSON string is one id, whatever it contains.
pub(crate) fn parse_ids(text: &str) -> Result<Vec<String>, String> {
    let is_filled = |line: &str| !line.trim().is_empty();
    let has_several_lines = text.lines().filter(|line| is_filled(line)).nth(1).is_some();
    let mut ids = Vec::new();
    for (at, line) in text.lines().enumerate() {
        if let Ok(id) = serde_json::from_str::<String>(line) {
            ids.push(id);
        } else {
            let words: Vec<&str> = line.split_whitespace().take(MAX_JOBS + 1).collect();
            if words.len() > 1 && (has_several_lines || words.contains(&"|")) {
                return Err(format!(
                    "line {} has several words (\"{}\"), so they may not all be ids; give one id on each line, as psql -At does \
                     for one column",
                    at + 1,
                    fit(&clean(line.trim()), 40).trim_end()
                ));
            }
            ids.extend(words.into_iter().map(|id| plain_id(id).to_owned()));
        }
        ensure_few_enough(&ids)?;
    }
    Ok(ids)
}

pub(crate) fn ensure_few_enough(ids: &[String]) -> Result<(), String> {
    if ids.len() > MAX_JOBS {
        return Err(format!("an action takes at most {} ids; split the list", count(MAX_JOBS as u64)));
    }
    Ok(())
}

/// People write `#12` for job 12.
pub(crate) fn plain_id(id: &str) -> &str {
    id.strip_prefix('#').filter(|number| number.parse::<u64>().is_ok()).unwrap_or(id)
}

/// The id that's shown may be cut or cleaned, so a job that a person named is looked up by that name.
pub(super) fn exact_ids(preview: &Preview) -> Vec<String> {
    if let Operation::Jobs { which: Which::Job(id), .. } = &preview.operation {
        return vec![id.clone()];
    }
    let mut named = HashMap::new();
    for job in &preview.listed {
        if let Ok(row) = &job.row {
            named.insert(&row.version, &job.id);
        }
    }
    preview.jobs.iter().map(|job| named.get(&job.version).copied().unwrap_or(&job.id).clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_come_on_one_line_or_one_on_each() {
        assert_eq!(parse_ids("\n1 #2\t3\n\n").unwrap(), ["1", "2", "3"]);
        assert_eq!(parse_ids("  1\r\n\"a b\"\r\n3").unwrap(), ["1", "a b", "3"]);
    }

    #[test]
    fn a_second_column_is_refused() {
        for (text, line) in
            [("11 3\n12 0\n", 1), ("11\n12\t0\n", 2), (" 11 | 3\n", 1), ("id\n11\n(1 row)", 3)]
        {
            assert!(
                parse_ids(text).unwrap_err().starts_with(&format!("line {line} has several")),
                "{text}"
            );
        }
    }

    #[test]
    fn a_list_has_the_limit_of_a_filter() {
        for between in ["\n", " "] {
            assert_eq!(parse_ids(&format!("7{between}").repeat(100_000)).unwrap().len(), 100_000);
            assert!(parse_ids(&format!("7{between}").repeat(100_001)).unwrap_err().contains("100,000"));
        }
    }
}

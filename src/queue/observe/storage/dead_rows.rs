//! Measures how many pages of dead rows a read has to pass. Unlike a time, that's the same on a busy server.

use std::time::Duration;

use serde_json::Value;

use crate::model::JobState;
use crate::postgres::{Error, Session};
use crate::queue::Queue;
use crate::queue::observe::counts::question::{Detail, Question, Rows, Wanted};
use crate::queue::plans::walk;
use crate::queue::statement::parameters::ROW_LIMITS;

/// Dead rows lie mostly in front of the live ones, so a few jobs of each state show them.
const FEW_JOBS: &str = "array_fill(100, array[7])";
/// The pages that it may take to find the first entry of an index.
const PAGES_PER_LOOKUP: f64 = 4.0;

/// What lies in front of the first jobs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DeadPages {
    pub pages: u64,
    /// The server's time for passing them.
    pub took: Duration,
}

impl Queue {
    /// Reads the first jobs of each state that has an index, and asks the server what that took.
    pub(crate) async fn dead_pages(&self, session: &Session) -> Result<DeadPages, Error> {
        let mut question = Question::default();
        for state in JobState::OPEN_OR_FAILED {
            if self.can_count(state) && !self.is_placed(state) {
                question.wanted.push(Wanted { state, rows: Rows::UpTo(0), detail: Detail::Count });
            }
        }
        let groups = self.builder().groups(&question, self.groups_of()).statement;
        let examples = groups.examples(&[ROW_LIMITS.with(FEW_JOBS)]);
        let explained = session.explain_analyzed(groups.text(), &examples).await?;
        let took_ms = explained[0]["Execution Time"].as_f64().unwrap_or(0.0);
        Ok(DeadPages {
            pages: unexplained_pages(&explained[0]["Plan"]),
            took: Duration::try_from_secs_f64(took_ms / 1e3).unwrap_or_default(),
        })
    }
}

/// The pages that the scans of a plan have read, less one for each live row that they've met.
fn unexplained_pages(plan: &Value) -> u64 {
    let mut pages = 0;
    walk(plan, &mut |node| {
        if node["Relation Name"].is_null() {
            return;
        }
        let number = |node: &Value, key: &str| node[key].as_f64().unwrap_or(0.0);
        let pages_of =
            |node: &Value| number(node, "Shared Hit Blocks") + number(node, "Shared Read Blocks");
        let below: f64 = node["Plans"].as_array().into_iter().flatten().map(pages_of).sum();
        let live_rows = number(node, "Actual Rows") + number(node, "Rows Removed by Filter");
        let explained = (live_rows + PAGES_PER_LOOKUP) * number(node, "Actual Loops");
        pages += (pages_of(node) - below - explained).max(0.0) as u64;
    });
    pages
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_pages_without_a_live_row_count() {
        let scan = |pages: u64, rows: u64, filtered: u64, loops: u64| {
            json!({"Relation Name": "jobs", "Shared Hit Blocks": pages, "Actual Rows": rows,
                   "Rows Removed by Filter": filtered, "Actual Loops": loops})
        };
        let plan = |scans: Vec<Value>| json!({"Shared Hit Blocks": 99_999, "Plans": scans});
        assert_eq!(unexplained_pages(&plan(vec![scan(20_104, 100, 0, 1)])), 20_000);
        assert_eq!(unexplained_pages(&plan(vec![scan(20_000, 100, 90_000, 1), scan(500, 1, 0, 100)])), 0);
    }
}

//! Acts on one open session, as the dashboard does. That takes less of the processor than a command for each action.

use std::sync::Arc;

use pgwake::model::Operation;
use pgwake::operations::Operator;
use pgwake::queue::profile::all_builtin;
use serde_json::Value;
use tokio::sync::Mutex;

use super::exam::items;
use crate::program::Ran;
use crate::suite::table::Table;
use crate::support::queue::conninfo;

pub struct OpenOperator {
    pub queue: String,
    operator: Mutex<Operator>,
}

impl OpenOperator {
    /// For the queue in a report of `doctor`. `None` unless the table has a built-in profile.
    pub fn of(table: &Table, report: &Value) -> Option<Self> {
        table.built_in?;
        let queue =
            items(&report["findings"]).iter().find_map(|finding| finding["queue"].as_str()).unwrap();
        Some(Self::new(&format!("{} user={}", table.db.conninfo(), table.db.name), queue))
    }

    pub fn as_admin(&self, table: &Table) -> Self {
        Self::new(table.db.conninfo(), &self.queue)
    }

    fn new(address: &str, queue: &str) -> Self {
        let operator = Operator::new(
            conninfo(address),
            all_builtin(),
            None,
            "a test".to_owned(),
            None,
            Arc::new(|_| {}),
        );
        Self { queue: queue.to_owned(), operator: Mutex::new(operator) }
    }

    /// Confirms the preview, unless that refuses. The result has the form of a command's.
    pub async fn run(&self, operation: &Operation) -> Ran {
        let ran = |is_done: bool, err: String| Ran { code: i32::from(!is_done), out: String::new(), err };
        let mut operator = self.operator.lock().await;
        let preview = match Box::pin(operator.preview(operation)).await {
            Ok(preview) => preview,
            Err(error) => return ran(false, error.to_string()),
        };
        if let Some(why) = preview.refusal {
            return ran(false, why);
        }
        match Box::pin(operator.run(&preview)).await {
            Ok(ended) => ran(ended.ok, ended.text),
            Err(error) => ran(false, error.to_string()),
        }
    }
}

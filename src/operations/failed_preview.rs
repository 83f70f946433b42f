//! What a person is told if a preview couldn't be read.

use crate::model::{Operation, Preview, Trouble, Which};
use crate::queue::QueueError;

/// A preview that only refuses, and says why.
pub(crate) fn failed_preview(operation: &Operation, error: &QueueError) -> Preview {
    let timeout = explain_timeout(operation, error);
    Preview {
        may_try_again: timeout.is_some(),
        refusal: Some(timeout.unwrap_or_else(|| error.to_string())),
        ..Preview::new(operation.clone(), "", "")
    }
}

fn explain_timeout(operation: &Operation, error: &QueueError) -> Option<String> {
    let QueueError::Pg(error) = error else { return None };
    let is_on_many = matches!(operation, Operation::Jobs { which: Which::All(_) | Which::Listed(_), .. });
    let (why, advice) = match error.trouble() {
        Trouble::Locked => ("another session has locked the table", "try again when that lock is gone"),
        Trouble::TimedOut if is_on_many => ("the preview took too long", "try again, or choose fewer jobs"),
        Trouble::TimedOut => ("the preview took too long", "try again"),
        _ => return None,
    };
    let code = error.sqlstate().map(|code| format!(" ({code})")).unwrap_or_default();
    Some(format!("nothing was changed, because {why}{code}; {advice}"))
}

//! Keeps the text of the statement that counts jobs, because most passes ask the same as an earlier one.

use std::sync::Arc;

use parking_lot::Mutex;

use super::question::{Question, Rows};
use crate::queue::Queue;
use crate::queue::observe::sql::GroupsSql;

/// Passes take turns with and without the states that rest.
const KEPT: usize = 2;

/// The newest first.
#[derive(Debug, Default)]
pub(in crate::queue) struct LastCount(Mutex<Vec<Built>>);

#[derive(Debug)]
struct Built {
    question: Question,
    has_marks: bool,
    statement: Arc<GroupsSql>,
}

impl Queue {
    pub(super) fn groups_sql(&self, question: &Question) -> Arc<GroupsSql> {
        let of = self.groups_of();
        // Surveys and reads of errors come between the passes.
        if !question.is_of_pass {
            return Arc::new(self.builder().groups(question, of));
        }
        let mut question = question.clone();
        for wanted in &mut question.wanted {
            // The limit is a parameter.
            if let Rows::UpTo(limit) = &mut wanted.rows {
                *limit = 0;
            }
        }
        let mut last = self.inner.last_count.0.lock();
        if let Some(built) = last.iter().find(|it| it.question == question && it.has_marks == of.has_marks)
        {
            return built.statement.clone();
        }
        let statement = Arc::new(self.builder().groups(&question, of));
        last.insert(0, Built { question, has_marks: of.has_marks, statement: statement.clone() });
        last.truncate(KEPT);
        statement
    }
}

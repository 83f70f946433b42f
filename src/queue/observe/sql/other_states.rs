//! The statements that count the rows in none of the profile's states, by their word.

use crate::model::JobState;
use crate::queue::sql::LibraryBuilder;
use crate::queue::statement::Statement;
use crate::queue::statement::parameters::LIMIT;
use crate::text::quote_literal;

const WORD: u32 = 64;
const MAX_WORDS: u32 = 20;

#[derive(Clone, Debug)]
pub(in crate::queue) struct OtherStatesSource {
    pub statement: Statement,
    /// Whether it looks at every row. No index can help with that.
    pub is_whole: bool,
}

impl LibraryBuilder<'_> {
    /// The condition for rows that the profile knows. `None` if only a look at other tables could tell.
    fn is_known_row(&self) -> Option<String> {
        if self.l.known_rows.is_some() {
            return self.l.known_rows.clone();
        }
        let mut conditions = Vec::new();
        if let Some(status) = self.l.job.status.as_ref().filter(|_| !self.l.state_words.is_empty()) {
            let words: Vec<String> = self.l.state_words.iter().map(|word| quote_literal(word)).collect();
            conditions.push(format!("({status})::text in ({})", words.join(", ")));
        }
        for source in JobState::ALL.into_iter().flat_map(|state| self.l.sources(state)) {
            if source.from.is_none() {
                conditions.push(format!("({})", source.condition));
            } else if self.l.state_words.is_empty() {
                return None;
            }
        }
        Some(conditions.join(" or "))
    }

    /// The best first.
    pub(super) fn other_states(&self) -> Vec<OtherStatesSource> {
        let Some(known) = self.is_known_row() else { return Vec::new() };
        let word = self.text(Some(self.l.job.status.as_ref().unwrap_or(&"''".to_owned())), WORD);
        let count = |from: String, is_whole| OtherStatesSource {
            statement: Statement::new(&format!(
                "select o.word, count(*) as jobs\n\
                 from (select {word} from {from} t where ({is_known}) is not true limit {LIMIT}) o(word)\n\
                 group by 1 order by 2 desc, 1 limit {MAX_WORDS}",
                is_known = known
            )),
            is_whole,
        };
        let relation = self.p.relation();
        let order = if self.description.id.is_column {
            format!(" order by {} desc", self.l.job.id)
        } else {
            String::new()
        };
        let newest = format!("(select * from {relation} t{order} limit {LIMIT})");
        if known.is_empty() { Vec::new() } else { vec![count(relation, true), count(newest, false)] }
    }
}

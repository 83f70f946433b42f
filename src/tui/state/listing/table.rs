//! Columns, cursor, filter and sort order of a list.

use std::cmp::Ordering;

use super::ranking::Ranking;
use super::selection::{RowKey, Selection};
use crate::text::width;

/// Sort value of a cell.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Number(f64),
    Text(String),
}

/// Unknown values come last in both directions.
fn compare(a: &Option<Value>, b: &Option<Value>, reverse: bool) -> Ordering {
    let order = match (a, b) {
        (Some(Value::Number(a)), Some(Value::Number(b))) => a.total_cmp(b),
        (Some(Value::Text(a)), Some(Value::Text(b))) => compare_texts(a, b),
        _ => return b.is_some().cmp(&a.is_some()),
    };
    if reverse { order.reverse() } else { order }
}

/// Compares whole numbers by value: `9` comes before `10`.
fn compare_texts(a: &str, b: &str) -> Ordering {
    match (a.parse::<u64>(), b.parse::<u64>()) {
        (Ok(a), Ok(b)) => a.cmp(&b),
        _ => a.cmp(b),
    }
}

/// Column that only exists if the table contains several named queues.
pub const QUEUE: &str = "queue";

/// A column of a list with rows of type `R`.
pub struct Column<R: 'static> {
    pub head: &'static str,
    pub cells: usize,
    pub most: usize,
    pub right: bool,
    /// When space is tight, the column with the highest rank is hidden first. Rank 0 is always visible.
    pub rank: u8,
    /// `None`: the list can't be sorted by this column.
    pub value: Option<fn(&R) -> Option<Value>>,
    /// The text whose length decides how much room the column needs.
    pub text: Option<fn(&R) -> &str>,
    /// Whether it's shown only while a row has a value for it.
    pub(crate) is_on_demand: bool,
}

pub const fn fixed<R>(head: &'static str, cells: usize, right: bool, rank: u8) -> Column<R> {
    Column { head, cells, most: cells, right, rank, value: None, text: None, is_on_demand: false }
}

/// A column of text that shares the remaining width.
pub const fn growing<R>(head: &'static str, cells: usize, most: usize, rank: u8) -> Column<R> {
    Column { head, cells, most, right: false, rank, value: None, text: None, is_on_demand: false }
}

impl<R> Column<R> {
    /// Lets the column take free room while `text` is cut, and give up room that `text` doesn't need.
    pub(crate) const fn fitting(self, text: fn(&R) -> &str) -> Self {
        Self { text: Some(text), ..self }
    }

    pub(crate) const fn on_demand(self) -> Self {
        Self { is_on_demand: true, ..self }
    }

    /// Makes the column sortable by `value`.
    pub const fn by(self, value: fn(&R) -> Option<Value>) -> Self {
        Self { value: Some(value), ..self }
    }
}

pub trait Row: Sized + 'static {
    const COLUMNS: &'static [Column<Self>];
    fn key(&self) -> RowKey {
        RowKey::new(self.cells().first().copied().unwrap_or_default())
    }
    /// Texts that a filter searches.
    fn cells(&self) -> Vec<&str>;
}

#[derive(Clone, Debug, Default)]
pub struct Table {
    pub selection: Selection,
    pub filter: String,
    /// Index of a column. `None`: default order.
    pub sort: Option<usize>,
    pub reverse: bool,
    /// The header of each column, or `None` if the list can't be sorted by that column.
    pub heads: Vec<Option<&'static str>>,
    /// Indexes of the visible rows, in their order on the screen.
    pub order: Vec<usize>,
    /// Number of rows without the filter.
    pub total: usize,
    /// The heads of the columns that this queue can't fill.
    pub hidden: Vec<&'static str>,
    /// The widest text that each column has had. It never shrinks, so that columns don't move as rows come and go.
    pub widest: Vec<usize>,
    /// The most rows that it has had. That never shrinks either, so that its panel stays.
    pub(crate) most_rows: usize,
    /// Indexes of the columns that the last frame left out.
    pub(crate) undrawn: Vec<usize>,
    /// The lines that its rows had in the last frame.
    pub(crate) drawn_lines: Option<u16>,
    /// Only for the lists of the Overview.
    pub(crate) ranking: Ranking,
}

impl Table {
    /// Filters and sorts `rows` again after any change, and updates the cursor. Rows that `keep` rejects don't belong
    /// to the list at all, so they aren't counted.
    pub fn arrange<'a, R: Row>(&mut self, rows: impl Iterator<Item = &'a R>, keep: impl Fn(&R) -> bool) {
        self.arrange_indexed(rows.enumerate().filter(|(_, row)| keep(row)).collect());
    }

    pub(crate) fn shows_column<R>(&self, column: &Column<R>) -> bool {
        !self.hidden.contains(&column.head)
            && (!column.is_on_demand || self.heads.contains(&Some(column.head)))
    }

    fn measure<R: Row>(&mut self, rows: &[(usize, &R)]) {
        self.widest.resize(R::COLUMNS.len(), 0);
        for (column, widest) in R::COLUMNS.iter().zip(&mut self.widest) {
            let Some(text_of) = column.text else { continue };
            for (_, row) in rows {
                let text = text_of(row);
                // No text has more cells than bytes.
                if text.len() > *widest {
                    *widest = width(text).max(*widest);
                }
            }
        }
    }

    /// Arranges rows that come in their default order, each with the index at which it's stored.
    pub(super) fn arrange_indexed<R: Row>(&mut self, mut shown: Vec<(usize, &R)>) {
        self.measure(&shown);
        let words: Vec<String> = self.filter.split_whitespace().map(str::to_lowercase).collect();
        self.total = shown.len();
        self.most_rows = self.most_rows.max(self.total);
        let is_used = |value: &fn(&R) -> Option<Value>| shown.iter().any(|(_, row)| value(row).is_some());
        let head = |column: &Column<R>| {
            column
                .value
                .filter(|value| !column.is_on_demand || is_used(value))
                .map(|_| column.head)
                .filter(|head| !self.hidden.contains(head))
        };
        self.heads = R::COLUMNS.iter().map(head).collect();
        if !words.is_empty() {
            shown.retain(|(_, row)| {
                let cells = row.cells();
                words.iter().all(|word| cells.iter().any(|cell| cell.to_lowercase().contains(word)))
            });
        }
        if let Some(value) = self.sort.and_then(|at| R::COLUMNS[at].value) {
            let mut valued: Vec<(Option<Value>, (usize, &R))> =
                shown.into_iter().map(|r| (value(r.1), r)).collect();
            // a stable sort: equal rows keep their default order
            valued.sort_by(|a, b| compare(&a.0, &b.0, self.reverse));
            shown = valued.into_iter().map(|(_, r)| r).collect();
        } else if self.reverse {
            shown.reverse();
        }
        self.selection.follow(
            shown.len(),
            |i| shown.get(i).map(|r| r.1.key()),
            |key| shown.iter().position(|r| r.1.key() == *key),
        );
        self.order = shown.into_iter().map(|r| r.0).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Pair(&'static str, Option<f64>);

    impl Row for Pair {
        const COLUMNS: &'static [Column<Self>] = &[
            fixed("name", 4, false, 0).by(|pair| Some(Value::Text(pair.0.to_owned()))),
            fixed("number", 4, true, 0).by(|pair| pair.1.map(Value::Number)),
        ];

        fn key(&self) -> RowKey {
            RowKey::new(self.0)
        }

        fn cells(&self) -> Vec<&str> {
            vec![self.0]
        }
    }

    const ROWS: [Pair; 4] =
        [Pair("b", Some(2.0)), Pair("a", None), Pair("10", Some(7.0)), Pair("9", Some(2.0))];

    fn visible_rows(t: &mut Table) -> Vec<&'static str> {
        t.arrange(ROWS.iter(), |_| true);
        t.order.iter().map(|i| ROWS[*i].0).collect()
    }

    #[test]
    fn rows_are_sorted_by_a_column_or_in_their_natural_order() {
        let mut t = Table::default();
        assert_eq!(visible_rows(&mut t), ["b", "a", "10", "9"]);
        t.sort = Some(0);
        assert_eq!(visible_rows(&mut t), ["9", "10", "a", "b"]);
        t.sort = Some(1);
        assert_eq!(visible_rows(&mut t), ["b", "9", "10", "a"]);
        t.sort = None;
        assert_eq!(visible_rows(&mut t), ["b", "a", "10", "9"]);
    }

    #[test]
    fn a_filter_finds_every_word_as_a_part_of_the_row_in_any_case() {
        let mut t = Table::default();
        for (filter, found) in [("0 1", &["10"][..]), ("B", &["b"]), ("1 9", &[])] {
            t.filter = filter.to_owned();
            assert_eq!(visible_rows(&mut t), found);
        }
        t.filter = "mw4".to_owned();
        t.arrange([Pair("mail-worker-4", None)].iter(), |_| true);
        assert!(t.order.is_empty(), "its letters alone aren't a part of the name");
    }

    #[test]
    fn unknown_values_sort_last_in_both_directions() {
        let mut t = Table { sort: Some(1), reverse: true, ..Table::default() };
        assert_eq!(visible_rows(&mut t), ["10", "b", "9", "a"]);
    }
}

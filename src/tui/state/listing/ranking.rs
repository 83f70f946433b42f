//! Which rows of a list get a line on the Overview if not all fit. A row keeps its rank until another has far more to show.

use std::cmp::Reverse;
use std::collections::HashMap;

/// A row overtakes another with this many times its weight.
const CLEARLY_MORE: u64 = 2;

pub(super) struct Candidate<'a> {
    pub name: &'a str,
    pub is_sick: bool,
    pub weight: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Ranking {
    /// Places in the list's order, the most important first.
    pub rows: Vec<usize>,
    /// The sick rows come first.
    pub sick: usize,
    ranks: HashMap<String, usize>,
}

impl Ranking {
    /// `rows` are in the list's order.
    pub(super) fn update(&mut self, rows: &[Candidate<'_>]) {
        let mut order = Vec::from_iter(0..rows.len());
        order.sort_by_cached_key(|at| {
            let row = &rows[*at];
            (!row.is_sick, self.ranks.get(row.name).copied().unwrap_or(usize::MAX), Reverse(row.weight))
        });
        self.sick = rows.iter().filter(|row| row.is_sick).count();
        order[..self.sick].sort_unstable();
        for mut place in self.sick + 1..order.len() {
            while place > self.sick
                && rows[order[place]].weight > (rows[order[place - 1]].weight + 1) * CLEARLY_MORE
            {
                order.swap(place, place - 1);
                place -= 1;
            }
        }
        self.ranks = order.iter().enumerate().map(|(rank, at)| (rows[*at].name.to_owned(), rank)).collect();
        self.rows = order;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_overtakes_only_with_far_more_weight_and_sick_rows_lead() {
        let mut ranking = Ranking::default();
        let mut ranked = |weights: [u64; 3], sick: &str| {
            let row = |(name, weight)| Candidate { name, is_sick: name == sick, weight };
            ranking.update(&Vec::from_iter(["a", "b", "c"].into_iter().zip(weights).map(row)));
            ranking.rows.clone()
        };
        assert_eq!(ranked([10, 30, 20], ""), [1, 2, 0]);
        assert_eq!(ranked([25, 20, 30], ""), [1, 2, 0]);
        assert_eq!(ranked([90, 20, 30], ""), [0, 1, 2]);
        assert_eq!(ranked([90, 20, 0], "c"), [2, 0, 1]);
    }
}

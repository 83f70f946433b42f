//! How many lines each part of the Overview gets.
//!
//! The done jobs and the five figures always have one each. Then come the sick rows, a few healthy ones, and a few lines below the
//! axis and for the graphs. Then come all further rows, and the figures get the rest. No height follows a sample.

use crate::tui::state::FEW_ROWS;
use crate::tui::widgets::figures;

/// For evidence and events.
const FIRST_BELOW: u16 = 2;
const FIRST_GROWTH: u16 = 3;

#[derive(Clone, Copy, Default)]
pub(super) struct RowCount {
    pub all: u16,
    pub sick: u16,
}

#[derive(Clone, Copy)]
pub(super) struct Wants {
    pub holders: RowCount,
    pub types: RowCount,
    /// Which list is served first, if only one has room.
    pub types_first: bool,
}

/// A list's lines include its heading.
#[derive(Default)]
pub(super) struct Budget {
    pub holders: u16,
    pub types: u16,
    /// The most that the figures may have beyond one line each.
    pub graphs: u16,
    left: u16,
}

impl Budget {
    pub(super) fn of(height: u16, wants: Wants) -> Self {
        let mut budget = Self { left: height.saturating_sub(figures::SMALLEST), ..Self::default() };
        // One more line sums up the others.
        budget.grow_lists(wants, |rows| rows.sick + 1);
        budget.grow_lists(wants, |_| FEW_ROWS as u16);
        budget.take(FIRST_BELOW);
        budget.graphs = budget.take(FIRST_GROWTH);
        budget.grow_lists(wants, |rows| rows.all);
        budget.graphs += budget.left;
        budget
    }

    fn take(&mut self, lines: u16) -> u16 {
        let taken = lines.min(self.left);
        self.left -= taken;
        taken
    }

    /// Gives the lists a line in turn, until each has the rows that `wanted` says. The first row brings the heading.
    fn grow_lists(&mut self, wants: Wants, wanted: impl Fn(RowCount) -> u16) {
        let mut lists = [(&mut self.holders, wants.holders), (&mut self.types, wants.types)];
        if wants.types_first {
            lists.reverse();
        }
        loop {
            let before = self.left;
            for (lines, rows) in &mut lists {
                let cost = if **lines == 0 { 2 } else { 1 };
                if lines.saturating_sub(1) < wanted(*rows).min(rows.all) && cost <= self.left {
                    **lines += cost;
                    self.left -= cost;
                }
            }
            if self.left == before {
                return;
            }
        }
    }
}

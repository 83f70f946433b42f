//! How many lines each section of the page gets.
//!
//! Each list gets a few rows, and then the one with the focus gets the rest of its own.
//! Spare lines go to the workers' graphs if they show anything, and then to the details.
//! In a high window, the details always have a few.

/// The line of a list's column heads.
pub(super) const HEADS: u16 = 1;
/// The three headings, and the time axis.
const BORDERS: u16 = 4;
const FEW_ROWS: u16 = 3;
const FEW_DETAILS: u16 = 3;
/// While there's a problem, a row has more to say.
const MORE_DETAILS: u16 = 6;
const TALLEST: u16 = 16;
const DETAILS_FROM: u16 = 27;
/// The place of its section.
const WORKERS: usize = 1;

#[derive(Clone, Copy)]
pub(super) struct Wants {
    pub list: u16,
    pub footnotes: u16,
    pub has_focus: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Share {
    pub list: u16,
    pub footnotes: u16,
}

pub(super) struct Budget {
    /// From top to bottom.
    pub shares: [Share; 3],
    left: u16,
}

impl Budget {
    pub(super) fn of(height: u16, wants: [Wants; 3], has_graphs: bool, has_problem: bool) -> Self {
        let nothing = Share { list: 0, footnotes: 0 };
        let mut budget = Self { shares: [nothing; 3], left: height.saturating_sub(BORDERS) };
        let few = HEADS + FEW_ROWS;
        budget.grow(wants, |it| if it.has_focus { few } else { 1 });
        budget.grow(wants, |_| few - 1);
        for (at, it) in wants.iter().enumerate() {
            if it.footnotes <= budget.left {
                budget.shares[at].footnotes = budget.take(it.footnotes);
            }
        }
        budget.grow(wants, |_| few.max(height / 4));
        if height >= DETAILS_FROM {
            budget.take(if has_problem { MORE_DETAILS } else { FEW_DETAILS });
        }
        budget.grow(wants, |it| if it.has_focus { u16::MAX } else { 0 });
        let missing = wants[WORKERS].list - budget.shares[WORKERS].list;
        budget.shares[WORKERS].list += budget.take(missing);
        budget.grow(wants, |_| u16::MAX);
        let workers = wants[WORKERS].list.saturating_sub(HEADS);
        if has_graphs && workers > 0 {
            // A small window keeps half of its spare lines for the details.
            let spare = if height >= DETAILS_FROM { budget.left } else { budget.left / 2 };
            budget.shares[WORKERS].list += budget.take(spare.min((TALLEST - 1) * workers));
        }
        budget
    }

    pub(super) fn frame_height(&self) -> u16 {
        BORDERS + self.shares.iter().map(|share| share.list + share.footnotes).sum::<u16>()
    }

    fn take(&mut self, lines: u16) -> u16 {
        let taken = lines.min(self.left);
        self.left -= taken;
        taken
    }

    /// Gives the lists a line in turn, until each has all that it wants, or as many as `most` says.
    fn grow(&mut self, wants: [Wants; 3], most: impl Fn(Wants) -> u16) {
        let mut order = [0, 1, 2];
        order.sort_by_key(|at| !wants[*at].has_focus);
        loop {
            let before = self.left;
            for at in order {
                if self.shares[at].list < most(wants[at]).min(wants[at].list) {
                    self.shares[at].list += self.take(1);
                }
            }
            if self.left == before {
                return;
            }
        }
    }
}

//! Which columns of a list fit, and how wide they are.

use crate::text::width;
use crate::tui::state::lists::ColumnName;
use crate::tui::state::table::{Column, Table};

/// Cells of the cursor and the gap after it.
pub(super) const CURSOR: u16 = 2;

/// Width of each column; 0 if it is hidden.
fn column_widths<R>(
    columns: &[Column<R>],
    (room, gap): (usize, usize),
    sorted_by: Option<usize>,
    is_wanted: impl Fn(&Column<R>) -> bool,
) -> Vec<usize> {
    let rank = |i: usize| if sorted_by == Some(i) { 0 } else { columns[i].rank };
    let mut out = vec![0; columns.len()];
    let mut by_rank: Vec<usize> = (0..columns.len()).filter(|i| is_wanted(&columns[*i])).collect();
    by_rank.sort_by_key(|i| (rank(*i), *i));
    // 2 cells for the cursor; the last column needs no gap
    let room = (room + gap).saturating_sub(2);
    let mut used = 0;
    for i in by_rank {
        let need = columns[i].cells + gap;
        if rank(i) == 0 || used + need <= room {
            out[i] = columns[i].cells;
            used += need;
        }
    }
    for _ in used..room {
        let can_grow = |i: &usize| out[*i] > 0 && out[*i] < columns[*i].most;
        let least = (0..out.len()).filter(can_grow).min_by_key(|i| out[*i] - columns[*i].cells);
        let Some(i) = least else { break };
        out[i] += 1;
    }
    out
}

/// Widens the columns whose text is cut: first into the free room, then into what other columns don't need.
fn widen_cut_columns<R>(
    columns: &[Column<R>],
    widest: &[usize],
    widths: &mut [usize],
    (room, gap): (usize, usize),
) {
    let mut needs = widths.to_vec();
    for ((need, column), widest) in needs.iter_mut().zip(columns).zip(widest) {
        if *need > 0 && column.text.is_some() {
            *need = width(column.head).max(*widest);
        }
    }
    let used: usize = widths.iter().filter(|cells| **cells > 0).map(|cells| cells + gap).sum();
    let mut free = (room + gap).saturating_sub(used + usize::from(CURSOR));
    while let Some(cut) = (0..widths.len()).filter(|i| widths[*i] < needs[*i]).min_by_key(|i| widths[*i]) {
        if free > 0 {
            free -= 1;
        } else {
            let roomy = (0..widths.len()).filter(|i| widths[*i] > needs[*i]);
            let Some(roomiest) = roomy.max_by_key(|i| widths[*i] - needs[*i]) else { return };
            widths[roomiest] -= 1;
        }
        widths[cut] += 1;
    }
}

pub(super) struct Layout {
    /// 0 for a hidden column.
    pub widths: Vec<usize>,
    /// Cells between two columns.
    pub gap: u16,
}

/// Columns up to this rank matter more than a wide gap.
const BEFORE_GAPS: u8 = 2;

/// Two cells keep the heads apart. One has to do if a column that matters would go, or a name would be cut.
pub(super) fn lay_out<R>(columns: &[Column<R>], table: &Table, room: usize) -> Layout {
    let with_gap = |gap: u16| {
        let room = (room, usize::from(gap));
        let mut widths = column_widths(columns, room, table.sort, |column| table.shows_column(column));
        widen_cut_columns(columns, &table.widest, &mut widths, room);
        Layout { widths, gap }
    };
    let (tight, wide) = (with_gap(1), with_gap(2));
    let loses = |at: usize| {
        let (before, after) = (tight.widths[at], wide.widths[at]);
        let is_newly_cut = table.widest.get(at).is_some_and(|widest| (after + 1..=before).contains(widest));
        if after == 0 { before > 0 && columns[at].rank <= BEFORE_GAPS } else { is_newly_cut && at == 0 }
    };
    let used: usize = wide.widths.iter().filter(|cells| **cells > 0).map(|cells| cells + 2).sum();
    if used > room || (0..columns.len()).any(loses) { tight } else { wide }
}

/// Columns up to this rank matter more than a long text.
const BEFORE_TEXTS: u8 = 1;

/// Lets long texts of `name` take up to `most` cells of the room, before the columns that matter less.
pub(in crate::tui) fn favour<C: ColumnName>(
    columns: &mut [Column<C::Row>],
    name: C,
    most: u16,
    table: &Table,
    room: u16,
) {
    // One cell is for the mark of a sick row.
    let mut left = usize::from(room.saturating_sub(CURSOR + 1));
    for (at, other) in columns.iter().enumerate() {
        if at != name.index() && other.rank <= BEFORE_TEXTS && table.shows_column(other) {
            left = left.saturating_sub(other.cells + 1);
        }
    }
    let longest = table.widest.get(name.index()).copied().unwrap_or(0);
    let column = &mut columns[name.index()];
    column.cells = column.cells.max(longest.min(most.into()).min(left));
}

/// The room in which the columns up to `rank` cut no text, with a gap of one cell.
pub(in crate::tui) fn least_room<R>(columns: &[Column<R>], table: &Table, rank: u8) -> u16 {
    let mut cells = usize::from(CURSOR);
    for (at, column) in columns.iter().enumerate() {
        if (column.rank <= rank || table.sort == Some(at)) && table.shows_column(column) {
            cells += column.cells.max(table.widest.get(at).copied().unwrap_or(0)) + 1;
        }
    }
    u16::try_from(cells).unwrap_or(u16::MAX - 1)
}

/// Whether any text that the list has had doesn't fit into its column.
pub(in crate::tui) fn cuts_text<R>(columns: &[Column<R>], table: &Table, room: u16) -> bool {
    // One cell is for the mark of a sick row.
    let widths = lay_out(columns, table, room.saturating_sub(1).into()).widths;
    widths.iter().zip(&table.widest).any(|(cells, widest)| (1..*widest).contains(cells))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::state::table::{fixed, growing};

    const COLUMNS: [Column<()>; 3] =
        [growing("name", 8, 20, 0), fixed("held", 5, true, 1), fixed("age", 6, true, 2)];

    #[test]
    fn columns_hide_by_rank_and_text_takes_the_rest() {
        assert_eq!(column_widths(&COLUMNS, (12, 1), None, |_| true), [10, 0, 0]);
        assert_eq!(column_widths(&COLUMNS, (18, 1), None, |_| true), [10, 5, 0]);
        assert_eq!(column_widths(&COLUMNS, (26, 1), None, |_| true), [11, 5, 6]);
        assert_eq!(column_widths(&COLUMNS, (99, 1), None, |_| true), [20, 5, 6]);
        assert_eq!(column_widths(&COLUMNS, (18, 1), Some(2), |_| true), [9, 0, 6]);
        assert_eq!(column_widths(&COLUMNS, (0, 1), None, |_| true), [8, 0, 0]);
    }
}

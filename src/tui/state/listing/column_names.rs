//! Each list has an enum that names its columns.

use super::table::{Column, Row};

pub(crate) trait ColumnName: Copy + 'static {
    type Row: Row;
    /// From left to right.
    const ALL: &'static [Self];

    /// Its place in [`Row::COLUMNS`].
    fn index(self) -> usize;

    /// A copy that a screen can adapt.
    fn columns() -> Vec<Column<Self::Row>> {
        Self::Row::COLUMNS.iter().map(|it| Column { ..*it }).collect()
    }

    fn head(self) -> &'static str {
        Self::Row::COLUMNS[self.index()].head
    }
}

/// Declares the enum together with its columns, so that the two have the same order.
macro_rules! columns {
    ($name:ident of $row:ty { $($variant:ident => $column:expr,)+ }) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(crate) enum $name {
            $($variant,)+
        }

        impl $name {
            const COLUMNS: &'static [Column<$row>] = &[$($column,)+];
        }

        impl ColumnName for $name {
            type Row = $row;
            const ALL: &'static [Self] = &[$(Self::$variant,)+];

            fn index(self) -> usize {
                self as usize
            }
        }
    };
}

pub(super) use columns;

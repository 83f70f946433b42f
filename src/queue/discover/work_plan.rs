//! Settles how pgwake's worker serves an application's table. Nothing here changes how its jobs are counted.

use super::recognize::{ServerTime, clocks_to_write};
use super::writes::{layout_for_work, read_kept};
use crate::postgres::{Error, Purpose, Session};
use crate::queue::profile::{Layout, LayoutSql, Shape, WorkSql};

#[derive(Clone, Debug, Default)]
pub(in crate::queue) enum WorkPlan {
    /// The profile is plain and has a lease, or it's in SQL, or it's a guess.
    #[default]
    ByProfile,
    ByLayout(Box<WorkSql>),
    /// Says what's missing.
    Refused(String),
}

impl WorkPlan {
    pub(super) async fn of(
        session: &Session,
        shape: &Shape,
        layout: &Layout,
        time: &ServerTime,
        seen: &[String],
    ) -> Result<Self, Error> {
        let layout = layout_for_work(layout, shape, seen);
        let clocks = clocks_to_write(&layout, shape, time);
        let table = LayoutSql { layout: &layout, shape, clocks: &clocks };
        let kept =
            if session.purpose() == Purpose::Work { read_kept(session, table).await? } else { Vec::new() };
        Ok(match table.work(&kept) {
            Ok(sql) => Self::ByLayout(Box::new(sql)),
            Err(why) => Self::Refused(why),
        })
    }

    pub(in crate::queue) fn refusal(&self) -> Option<&str> {
        match self {
            Self::Refused(why) => Some(why),
            _ => None,
        }
    }

    pub(in crate::queue) fn sql(&self) -> Option<&WorkSql> {
        match self {
            Self::ByLayout(sql) => Some(sql),
            _ => None,
        }
    }
}

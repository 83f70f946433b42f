//! Do jobs start, succeed and end?

pub(in crate::diagnosis) mod blind_spot;
pub(in crate::diagnosis) mod claimed;
pub(in crate::diagnosis) mod deaths;
mod failed_first;
pub(in crate::diagnosis) mod failures;
pub(in crate::diagnosis) mod forecast;
pub(in crate::diagnosis) mod leftovers;
pub(in crate::diagnosis) mod rare;
pub(in crate::diagnosis) mod row_locks;
pub(in crate::diagnosis) mod run_count;
pub(in crate::diagnosis) mod schedules;
pub(in crate::diagnosis) mod silence;
pub(in crate::diagnosis) mod standstill;
pub(in crate::diagnosis) mod type_flow;

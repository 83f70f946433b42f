//! Do jobs start, succeed and end?

pub(in crate::diagnosis) mod blind_spot;
pub(in crate::diagnosis) mod claimed;
mod deaths;
pub(in crate::diagnosis) mod failures;
pub(in crate::diagnosis) mod forecast;
mod leftovers;
pub(in crate::diagnosis) mod rare;
mod row_locks;
pub(in crate::diagnosis) mod run_count;
pub(in crate::diagnosis) mod schedules;
mod silence;
pub(in crate::diagnosis) mod standstill;
mod type_flow;

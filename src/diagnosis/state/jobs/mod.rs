//! Do jobs start, succeed and end?

pub(in crate::diagnosis) mod blind_spot;
pub(in crate::diagnosis) mod claimed;
pub(in crate::diagnosis) mod failures;
pub(in crate::diagnosis) mod forecast;
mod leftovers;
pub(in crate::diagnosis) mod run_count;
mod silence;
pub(in crate::diagnosis) mod standstill;
mod type_flow;
mod work;

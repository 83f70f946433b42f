//! Is any worker there? The roster judges each one, and this compares that with the work.

pub(in crate::diagnosis) mod presence;
mod records;
mod signs_of_life;
pub(in crate::diagnosis) mod words;

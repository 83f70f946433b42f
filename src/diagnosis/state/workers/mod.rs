//! Is any worker there? The roster judges each one, and this compares that with the work.

pub(in crate::diagnosis) mod presence;
pub(in crate::diagnosis) mod records;
pub(in crate::diagnosis) mod signs_of_life;
pub(in crate::diagnosis) mod words;

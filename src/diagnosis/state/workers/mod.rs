//! Is any worker there, and which ones are dead?

pub(in crate::diagnosis) mod presence;
mod records;
mod signs_of_life;

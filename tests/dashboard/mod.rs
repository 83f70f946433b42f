//! The real dashboard in a pseudo-terminal, with both keys: `r` releases a lease, and `w` runs a worker.

mod figures;
mod one_job_first;
mod screen;

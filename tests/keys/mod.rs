//! The real dashboard in a pseudo-terminal, with both keys: `r` releases a lease, and `w` runs a worker.

mod guessed;
mod one_job_first;
mod screen;
mod work;

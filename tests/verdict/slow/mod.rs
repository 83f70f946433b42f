//! The verdict on real tables: its cause and its evidence.

mod laravel_pauses;
mod levels;
mod library_faults;
mod library_verdicts;
mod own_evidence;
mod records;
mod sampler;
mod side_evidence;
mod stuck_leases;
mod undated_runs;
mod verdicts;

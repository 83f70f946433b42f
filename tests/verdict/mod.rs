//! The verdict on real tables: its level, its cause and its evidence.

mod failure_levels;
mod levels;
mod library_verdicts;
mod own_evidence;
mod proof;
mod recovery;
mod side_evidence;
mod stuck_leases;
mod verdicts;

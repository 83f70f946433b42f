//! The verdict on real tables: its cause and its evidence.

mod library_verdicts;
mod own_evidence;
mod side_evidence;
mod stuck_leases;
mod verdicts;

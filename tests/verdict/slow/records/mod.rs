//! What the libraries' tables record about workers, types and schedules.

mod evidence;
mod own_release;
mod past;
mod recurring;

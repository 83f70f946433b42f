//! The demo, its faults, and the drills.

// Tests run in the order of their names, and the longest one should start early.
mod all_faults;
mod causes;
mod dashboard;
mod drill;
mod drill_twins;
mod first_fault;
mod lessons;
mod light;
mod past;
mod running;
mod watched;

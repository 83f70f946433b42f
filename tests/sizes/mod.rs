//! Size changes how exact a figure is, and never the verdict.

mod changing;
mod commands;
mod every_profile;
mod evidence;
mod finding;
mod grants;
mod library_advice;
mod many_types;
mod own_release;
mod past;
mod payloads;
mod recurring;
mod table;
mod undo;
mod watching;

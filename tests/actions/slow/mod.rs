//! Actions on other libraries' jobs, and actions that meet workers, locks or each other.

mod action_sequences;
mod actions_at_once;
mod commands;
mod giving_up;
mod in_the_way;
mod library_actions;
mod library_signals;
mod statements;
mod stopping;
mod undo;

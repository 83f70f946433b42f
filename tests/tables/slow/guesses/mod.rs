//! Recognizes hand-written tables, and checks their profiles.

mod first_contact;
mod guessed_by_rows;
mod guessed_rules;
mod guessed_tables;
mod null_times;
mod own_profiles;
mod profile;
mod time_zones;
mod unset_times;

//! `gossamer pair` on two laptops, h2 and h3, with a cluster on h1.
//!
//! # Layout
//! - `laptop`: what its user types and sees
//! - `accidents`: what nobody meant
//! - `daily`: links, ignoring, the trash, pauses, notifications and `git clean`
//! - `databases`: SQLite, and what undo leaves out
//! - `repositories`: git; `damaged_repositories`: git after losses; `random_work`: git and SQLite under faults, for the long runs
//! - `everyday`: edits, conflicts and real programs; `faults`: what must delete nothing; `service`: the watch in the background
//! - `traffic`: how much is fetched, and how fast

mod accidents;
mod daily;
mod damaged_repositories;
mod databases;
mod everyday;
mod faults;
mod laptop;
mod random_work;
mod repositories;
mod service;
mod traffic;

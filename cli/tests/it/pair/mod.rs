//! `gossamer pair` on two laptops, h2 and h3, with a cluster on h1.
//!
//! # Layout
//! - `laptop`: what its user types and sees
//! - `databases`: SQLite, and what undo leaves out
//! - `everyday`: edits, conflicts and real programs; `faults`: what must delete nothing; `service`: the watch in the background
//! - `traffic`: how much is fetched, and how fast

mod databases;
mod everyday;
mod faults;
mod laptop;
mod service;
mod traffic;

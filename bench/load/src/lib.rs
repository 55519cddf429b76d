//! What the programs that put load on a store have in common. Each prints the same JSON as `gossamer bench --json`.
//!
//! # Layout
//! - [`content`]: the stored content
//! - [`link`]: moves pieces over a connection, with a cipher or without
//! - [`load`]: how many files there are, and how they get into a store and out again
//! - [`figures`]: the measured speeds
//! - [`command`]: runs a load program, and takes samples meanwhile
//! - [`processors`]: the processor time that processes have used
//! - [`warm`]: prepares the memory that a measurement will use
//! - `bin/`: a program for each kind of store, one for the limit of the machine, and `compare`, which runs them all; `topicload` is for
//!   brokers

pub mod command;
pub mod content;
pub mod figures;
pub mod link;
pub mod load;
pub mod processors;
pub mod warm;

//! Throughput benches: `cargo bench -p gossamer-bench`. `benches/cluster.rs` measures uploads and downloads with three
//! machines in this process, and `benches/storage.rs` the storage of one node alone.
//!
//! # Layout
//! - [`content`]: new random bytes for each file
//!
//! # Invariants
//! - Nothing is simulated: there are kernel sockets, sled, and fdatasync in a folder under the system's folder for temporary files.
//!
//! # What it does not guarantee
//! - That separate processes or machines are as fast: here everything shares the processors and one disk.
//! - Anything about a disk, if the folder for temporary files is in memory: set TMPDIR.

pub mod content;

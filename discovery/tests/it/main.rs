//! Tests of discovery: the datagrams, machines on a LAN in memory, and processes on the kernel's loopback. The
//! protocol itself is tested next to its code.

// clippy.toml allows `unwrap` in tests, but that covers only the test functions, not their helpers.
#![allow(clippy::unwrap_used)]

mod kernel;
mod meeting;
mod memory;
mod packets;

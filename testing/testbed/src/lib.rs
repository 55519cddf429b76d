//! Runs clusters of real processes for tests. The program itself never uses this crate.
//!
//! # Layout
//! - `cluster`: queue servers and nodes on loopback; `server`: one such process; `address`: ports for these processes
//! - `loopback`: hosts for servers with a token, on a loopback of the test's own; `isolation`: gives a test that loopback
//! - [`lab`]: hosts on a LAN of network namespaces, and their processes; `host_folder`: the files of a host of either kind
//! - `memory_cgroup`: a memory limit for programs, as in a container
//! - `need`: probes what a test needs, and skips the test without it
//! - `program`: the program under test as a command, and how it ended
//! - `wait`: waits for what a test expects; `output`: what tests print
//! - `written`: where the data of a file ends, for tests that damage it
//!
//! # Invariants
//! - Each test chooses the program to run. Tests of `cli` get its path from cargo; other tests use [`built_program`].
//! - Dropping a cluster, a loopback or a lab ends its processes and removes its files. If the test has failed, the last lines of the logs are printed
//!   first.
//!
//! # What it does not guarantee
//! - Cleanup after a test that was killed. Only its lab hosts are removed, by the next test that starts a lab.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod address;
mod cluster;
mod host_folder;
mod isolation;
pub mod lab;
mod loopback;
mod memory_cgroup;
mod need;
mod output;
mod program;
mod server;
mod wait;
mod written;

pub use address::address;
pub use cluster::{Cluster, Machine, RESERVE_MIB, Who};
pub use host_folder::HostFolder;
pub use loopback::Loopback;
pub use memory_cgroup::MemoryCgroup;
pub use need::{Need, Unmet, install, lacks};
pub use output::say;
pub use program::{CommandResult, built_program, command, finish};
pub use server::Server;
pub use wait::{Turn, WAIT_TIMEOUT, turn, wait, wait_lasting};
pub use written::written_length;

//! What nodes store, and what all programs must agree on: names, hashes, settings and limits. Nothing here needs a network.
//!
//! # Layout
//! - [`v1`]: messages, which protox generates from `wire/records.proto`
//! - [`limits`]: every limit of the system, with unit and reason; [`budget`]: those that follow the memory limit of a machine
//! - [`name`]: the rules for file names
//! - [`transaction`]: changes and conditions that apply together
//! - [`chunk_list`]: the hashes of a file's chunks, as they are stored in its record
//! - [`hash`]: the name of a chunk; [`hex()`], [`unhex`]: bytes in readable form, and back; [`size`]: sizes for people
//! - [`object`]: single fields of the metadata that S3 clients gave a file
//! - [`history`]: undo, snapshots, S3 versions and object locks
//! - [`mount`]: inodes, sessions and leases; [`patch`]: small changes of large files; [`save`]: where a program's save ends
//! - [`backup`]: the jobs that back up the cluster; [`alert`]: the receivers of its alerts
//! - [`setting`]: settings of the whole cluster; [`share`]: the folders that it serves by SMB
//! - [`placement`]: which nodes store the content of large files
//! - [`quota`]: what counts in a bucket, and how much it may hold; [`reservation`]: the room that mounts reserve
//! - [`rights`]: what a key may do with which files; [`login`]: its login sessions, invitation and S3 keys; [`password`]: those for programs
//! - [`group`]: rights that several keys share; [`provider`]: people who sign in with OpenID Connect
//! - [`link`]: links with a password, for uploads, and of people; [`user`]: keys for S3 alone, which policies limit
//! - [`subscription`]: hooks and mirrors, to which changes of files are passed on
//! - [`level`]: what nodes of different releases may store in one cluster, and how they apply it
//!
//! # Invariants
//! - Names are data, never paths: neither this crate nor the layers above it turn a name into a path.
//! - The number of a field is never reused for another field.

pub mod alert;
pub mod backup;
pub mod budget;
pub mod chunk_list;
mod command;
pub mod group;
pub mod hard_link;
pub mod hash;
mod hex;
pub mod history;
pub mod level;
pub mod limits;
pub mod link;
pub mod login;
pub mod mount;
pub mod name;
pub mod object;
pub mod partner;
pub mod password;
pub mod patch;
pub mod placement;
pub mod provider;
pub mod quota;
pub mod reservation;
pub mod rights;
pub mod save;
pub mod setting;
pub mod share;
pub mod size;
pub mod subscription;
pub mod transaction;
pub mod user;

pub use hex::{hex, unhex};

/// Messages, generated from `wire/records.proto`. They are part of the protocols, too: the crate `proto` re-exports them.
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/gossamer.v1.rs"));
}

//! Tests the program as users run it, with real processes on loopback, real files and real signals.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod access;
mod alerts;
mod backup;
mod certificates;
mod cluster;
mod content;
mod copies;
mod disks;
mod drip;
mod far;
mod faults;
mod front_ends;
mod history;
mod hooks;
mod hosts;
mod lan;
mod layers;
mod membership;
mod monitoring;
mod outdated;
mod page;
mod pair;
mod program;
mod random;
mod released_backups;
mod request_ids;
mod rescue;
mod s3;
mod safety;
mod terminal;
mod topics;
mod transactions;
mod transcripts;
mod trees;
mod usage;
mod volumes;
mod watch;

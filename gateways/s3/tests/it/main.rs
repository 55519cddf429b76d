//! Tests the gateway as S3 clients use it: with signed requests to a cluster that runs in this process.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod addresses;
mod buckets;
mod cluster;
mod encryption;
mod forms;
mod lifecycle;
mod locks;
mod metrics;
mod minio_mode;
mod objects;
mod policies;
mod program;
mod quotas;
mod rights;
mod signatures;
mod uploads;
mod user_groups;
mod users;
mod versions;

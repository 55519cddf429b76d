//! Tests the page as browsers use it: with requests to two machines of a cluster that runs in this process.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod alerts;
mod applications;
mod assets;
mod browser;
mod cluster;
mod cookies;
mod daily;
mod dav;
mod files;
mod first_steps;
mod guests;
mod links;
mod logins;
mod machines;
mod parsing;
mod people;
mod provider;
mod revoked;
mod sessions;
mod shares;
mod storage;
mod thumbnails;
mod uploads;
mod websockets;

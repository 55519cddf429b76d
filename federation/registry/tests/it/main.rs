//! Tests registries on loopback: real Redis servers, and members of a registry without a server.

#![allow(clippy::unwrap_used, reason = "a test that unwraps an error has failed")]

mod both;
mod redis;
mod server;

use std::path::PathBuf;

use gossamer_registry::{Registry, RegistryContext, RegistryKey};
use gossamer_world::World;

/// Opens a registry as a client.
fn open(url: &str) -> Box<dyn Registry> {
    let (world, key) = (World::real(), RegistryKey::open());
    let context = RegistryContext { world, key, dir: PathBuf::new(), port: None };
    gossamer_registry::open(url, context).unwrap()
}

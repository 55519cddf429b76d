//! The network of one mount, which can fail while its host stays connected.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use gossamer_world::memory::Memory;
use gossamer_world::network::BoxFuture;
use gossamer_world::{Listener, Network, Stream, World};

use crate::world::{self, Connections};

/// Connects a mount to the network of its host.
pub struct Cable {
    network: Arc<dyn Network>,
    connections: Connections,
    is_pulled: AtomicBool,
}

impl Cable {
    /// Returns a cable, and the world behind it.
    pub fn plug(host: &str, seed: u64) -> (Arc<Cable>, World) {
        let connections = Connections::default();
        let world = world::of_host(host, &Memory::new(), &connections, seed);
        let cable =
            Arc::new(Cable { network: world.network, connections, is_pulled: AtomicBool::new(false) });
        (cable.clone(), World { network: cable, ..world })
    }

    pub(super) async fn pull_for(&self, time: Duration) {
        self.is_pulled.store(true, Ordering::Relaxed);
        while self.connections.cut(0) {}
        tokio::time::sleep(time).await;
        self.is_pulled.store(false, Ordering::Relaxed);
    }
}

impl Network for Cable {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Stream>> {
        match self.is_pulled.load(Ordering::Relaxed) {
            true => Box::pin(std::future::ready(Err(io::ErrorKind::NetworkUnreachable.into()))),
            false => self.network.connect(addr),
        }
    }

    fn bind(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        self.network.bind(addr)
    }

    fn local_address_towards<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<IpAddr>> {
        self.network.local_address_towards(addr)
    }
}

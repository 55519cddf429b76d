//! The environment of a service on a simulated machine: network, clock, files and randomness.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};

use gossamer_world::memory::Memory;
use gossamer_world::network::BoxFuture;
use gossamer_world::{Blocking, Clock, Connection, Listener, Network, Random, Stream, World};
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use turmoil::net::{TcpListener, TcpStream};

/// The world of one host. It is created once and kept over restarts, so that no random number is drawn twice.
pub fn of_host(host: &str, disk: &Memory, connections: &Connections, seed: u64) -> World {
    World {
        network: Arc::new(SimulatedNetwork { host: host.to_owned(), connections: connections.clone() }),
        files: Arc::new(disk.clone()),
        clock: Arc::new(SimulatedTime),
        random: Arc::new(SeededRandom(Mutex::new(SmallRng::seed_from_u64(seed)))),
        blocking: Blocking::Inline,
        alerts: gossamer_world::Alerts::default(),
        metrics: gossamer_world::Metrics::default(),
    }
}

/// Two machines, in sorted order.
type Pair = (IpAddr, IpAddr);

/// All connections of the network, so that they can be broken. Clones share them.
#[derive(Clone, Default)]
pub struct Connections(Arc<Mutex<BTreeMap<Pair, Link>>>);

/// The connections between two machines.
#[derive(Default)]
struct Link {
    /// How often the connections were broken.
    breaks: u64,
    /// Wakers of connection ends that wait for data.
    waiting: Vec<Waker>,
    /// Number of connection ends in use.
    live: u64,
}

impl Connections {
    /// Breaks all connections between two machines; `number` selects one of the pairs that have any. Returns false if there are none.
    pub fn cut(&self, number: usize) -> bool {
        let mut connections = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut live: Vec<&mut Link> = connections.values_mut().filter(|link| link.live > 0).collect();
        if live.is_empty() {
            return false;
        }
        let at = number % live.len();
        let link = &mut live[at];
        link.breaks += 1;
        link.live = 0;
        let waiting = std::mem::take(&mut link.waiting);
        drop(connections);
        waiting.into_iter().for_each(Waker::wake);
        true
    }

    fn with<T>(&self, pair: Pair, call: impl FnOnce(&mut Link) -> T) -> T {
        call(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(pair).or_default())
    }

    fn join(&self, a: IpAddr, b: IpAddr, stream: TcpStream) -> Stream {
        let pair = pair(a, b);
        let breaks = self.with(pair, |link| {
            link.live += 1;
            link.breaks
        });
        Box::new(ConnectionEnd { stream, connections: self.clone(), pair, breaks })
    }
}

fn pair(a: IpAddr, b: IpAddr) -> Pair {
    (a.min(b), a.max(b))
}

/// One end of a connection.
struct ConnectionEnd {
    stream: TcpStream,
    connections: Connections,
    pair: Pair,
    /// The `breaks` of the link when this connection was made. If it has grown since, the connection is broken.
    breaks: u64,
}

impl ConnectionEnd {
    fn intact(&self) -> io::Result<()> {
        let broken = self.connections.with(self.pair, |link| link.breaks) != self.breaks;
        if broken { Err(io::ErrorKind::ConnectionReset.into()) } else { Ok(()) }
    }
}

impl Connection for ConnectionEnd {}

impl AsyncRead for ConnectionEnd {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.intact()?;
        let read = Pin::new(&mut self.stream).poll_read(context, into);
        if read.is_pending() {
            self.connections.with(self.pair, |link| {
                link.waiting.retain(|other| !other.will_wake(context.waker()));
                link.waiting.push(context.waker().clone());
            });
        }
        read
    }
}

impl AsyncWrite for ConnectionEnd {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.intact()?;
        Pin::new(&mut self.stream).poll_write(context, from)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.intact()?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Drop for ConnectionEnd {
    fn drop(&mut self) {
        self.connections.with(self.pair, |link| {
            if link.breaks == self.breaks {
                link.live -= 1;
            }
        });
    }
}

struct SimulatedNetwork {
    host: String,
    connections: Connections,
}

impl Network for SimulatedNetwork {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Stream>> {
        Box::pin(async move {
            let stream = TcpStream::connect(addr).await?;
            let to = stream.peer_addr()?.ip();
            Ok(self.connections.join(turmoil::lookup(self.host.as_str()), to, stream))
        })
    }

    fn bind(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            let (listener, connections) = (TcpListener::bind(addr).await?, self.connections.clone());
            Ok(Box::new(SimulatedListener { listener, host: self.host.clone(), connections })
                as Box<dyn Listener>)
        })
    }

    fn local_address_towards<'a>(&'a self, _addr: &'a str) -> BoxFuture<'a, io::Result<IpAddr>> {
        Box::pin(std::future::ready(Ok(turmoil::lookup(self.host.as_str()))))
    }
}

struct SimulatedListener {
    listener: TcpListener,
    host: String,
    connections: Connections,
}

impl Listener for SimulatedListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>> {
        Box::pin(async move {
            let (stream, from) = self.listener.accept().await?;
            Ok((self.connections.join(turmoil::lookup(self.host.as_str()), from.ip(), stream), from))
        })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

/// A clock that shows the same time on all machines.
struct SimulatedTime;

impl Clock for SimulatedTime {
    fn unix_ms(&self) -> u64 {
        turmoil::since_epoch().map_or(0, |since| since.as_millis() as u64)
    }
}

struct SeededRandom(Mutex<SmallRng>);

impl Random for SeededRandom {
    fn fill(&self, into: &mut [u8]) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).fill_bytes(into);
    }
}

//! TCP, as a trait. Every socket has TCP_NODELAY, because our messages are small and a caller waits for each.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
#[cfg(unix)]
use std::os::fd::AsFd;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket, lookup_host};
use tokio::time::timeout;

use crate::{Blocking, File};

/// A boxed future, which object-safe traits need. Large functions that other crates call return one, too. Otherwise an `async fn`, with all
/// that it awaits, is compiled again in every crate that awaits it, at that crate's optimization level.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A connection.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin + 'static {
    /// Sends some of the `length` bytes of a file from `offset`: as many as there is room for, and at least one. Returns how
    /// many. Waits if there is no room. Fails with `UnexpectedEof` if the file ends there.
    fn send_file<'a>(
        &'a mut self,
        file: &'a Arc<dyn File>,
        offset: u64,
        length: usize,
        blocking: Blocking,
    ) -> BoxFuture<'a, io::Result<usize>> {
        Box::pin(copy_file(self, file, offset, length, blocking))
    }

    /// The address of this machine to which the other side is connected, if it is known.
    fn local_ip(&self) -> Option<IpAddr> {
        None
    }

    /// Bytes that were written and that the other machine has not acknowledged yet, as far as the system reports it.
    fn unconfirmed(&self) -> usize {
        0
    }

    /// Total bytes received so far, for connections on which bytes arrive some time before they can be read. Other connections may return
    /// 0.
    fn arrived(&self) -> u64 {
        0
    }

    /// Moves the connection to the caller's runtime. Otherwise the runtime that created it would keep polling the socket, and would have to
    /// wake the caller's runtime each time.
    fn change_runtime(&mut self) {}

    /// While a connection is corked, it sends only full packets. The rest follows when it is uncorked, or after 0.2 s. A short write then
    /// travels with the next one, and does not wake the receiver by itself.
    fn cork(&mut self, is_corked: bool) {
        let _ = is_corked;
    }

    /// Lets a reader sleep until it can read this many bytes, or the connection ends. It may be woken earlier. Returns whether the connection
    /// has such a mark.
    fn set_low_water(&mut self, bytes: usize) -> bool {
        let _ = bytes;
        false
    }

    /// Lets the kernel hold about this many bytes that have not been read, and as many that have not been sent, instead of growing its
    /// buffers as it sees fit. The other side can then send about that much per round trip.
    fn fix_buffers(&mut self, bytes: u32) {
        let _ = bytes;
    }
}

/// Size of the buffer for sending a file, if the kernel cannot send it directly.
const PIECE_BYTES: usize = 64 << 10;

async fn copy_file<S: AsyncWrite + Unpin + ?Sized>(
    stream: &mut S,
    file: &Arc<dyn File>,
    offset: u64,
    length: usize,
    blocking: Blocking,
) -> io::Result<usize> {
    let (file, length) = (file.clone(), length.min(PIECE_BYTES));
    let piece = blocking.run(move || file.read_new(length, offset)).await?;
    stream.write_all(&piece).await?;
    Ok(length)
}

impl Connection for TcpStream {
    fn local_ip(&self) -> Option<IpAddr> {
        self.local_addr().ok().map(|addr| addr.ip().to_canonical())
    }

    /// Needs another file descriptor for a moment. If none is free, the connection stays where it is, and works while that runtime lasts.
    #[cfg(unix)]
    fn change_runtime(&mut self) {
        let socket = self.as_fd().try_clone_to_owned();
        if let Ok(here) = socket.and_then(|socket| TcpStream::from_std(socket.into())) {
            *self = here;
        }
    }

    #[cfg(target_os = "linux")]
    fn send_file<'a>(
        &'a mut self,
        file: &'a Arc<dyn File>,
        offset: u64,
        length: usize,
        blocking: Blocking,
    ) -> BoxFuture<'a, io::Result<usize>> {
        if file.descriptor().is_none() {
            return Box::pin(copy_file(self, file, offset, length, blocking));
        }
        Box::pin(crate::send_file::send_file(self, file, offset, length, blocking))
    }

    #[cfg(target_os = "linux")]
    fn cork(&mut self, is_corked: bool) {
        // This fails only for a broken connection, which the next read or write reports.
        let _ = socket2::SockRef::from(&*self).set_tcp_cork(is_corked);
    }

    #[cfg(target_os = "linux")]
    fn set_low_water(&mut self, bytes: usize) -> bool {
        crate::low_water::set(self, bytes)
    }

    #[cfg(target_os = "linux")]
    fn fix_buffers(&mut self, bytes: u32) {
        let socket = socket2::SockRef::from(&*self);
        // These fail only for a broken connection, which the next read or write reports.
        let _ = socket.set_recv_buffer_size(bytes as usize);
        let _ = socket.set_tcp_notsent_lowat(bytes);
    }

    #[cfg(target_os = "linux")]
    fn unconfirmed(&self) -> usize {
        crate::unconfirmed::unconfirmed(self)
    }
}

/// A connection within this process, for tests.
impl Connection for DuplexStream {}

/// A connection over any kind of network.
pub type Stream = Box<dyn Connection>;

/// Makes connections and listeners.
pub trait Network: Send + Sync {
    /// Connects to `host:port`, at any address of the host. Has no deadline of its own: the caller sets one.
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Stream>>;

    /// Binds `addr`; port 0 means any free port. `[::]` also accepts connections over IPv4.
    fn bind(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>>;

    /// The local address from which `host:port` is reached. That machine can reach us at this address. If the host has several addresses,
    /// this opens a connection, because not all of them may answer.
    fn local_address_towards<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<IpAddr>>;

    /// Resolves `host:port` to all its addresses. The default implementation accepts only IP addresses.
    fn resolve<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        let itself = addr.parse::<SocketAddr>();
        Box::pin(std::future::ready(itself.map(|itself| vec![itself]).map_err(io::Error::other)))
    }
}

/// Accepts connections.
pub trait Listener: Send + Sync {
    /// The next connection, and the address that it comes from.
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>>;

    /// The bound address, with the real port.
    fn local_addr(&self) -> io::Result<SocketAddr>;
}

/// Bytes that the kernel accepts for a connection beyond those in transit: enough that a link never waits for the program.
#[cfg(target_os = "linux")]
const MAX_UNSENT_BYTES: u32 = 1 << 20;

/// The kernel's TCP.
pub struct Tcp;

impl Network for Tcp {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Stream>> {
        Box::pin(async move {
            let stream = connect_any(&look_up(addr).await?, TcpStream::connect).await?;
            prepare(&stream)?;
            Ok(Box::new(stream) as Stream)
        })
    }

    fn bind(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        Box::pin(async move { Ok(Box::new(listen(addr)?) as Box<dyn Listener>) })
    }

    fn local_address_towards<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<IpAddr>> {
        Box::pin(async move { source_towards(&look_up(addr).await?).await })
    }

    fn resolve<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        Box::pin(look_up(addr))
    }
}

/// Resolves `host:port` to all its addresses, the preferred one first.
async fn look_up(addr: &str) -> io::Result<Vec<SocketAddr>> {
    Ok(match with_zone(addr) {
        Some(at) => lookup_host(at).await?.collect(),
        None => lookup_host(addr).await?.collect(),
    })
}

/// How long an address may be silent before the next one of the host is tried, too. Callers give up after a second.
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);

/// Connects to the first of these addresses of a host that answers. Many hosts have one that is silent: a firewall that lets only IPv4
/// through, for example, drops what is sent to their IPv6 addresses. If all of them refuse, the error is that of the last one.
pub async fn connect_any<T, F>(found: &[SocketAddr], connect: impl Fn(SocketAddr) -> F) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    if let [only] = found {
        return connect(*only).await;
    }
    let (mut left, mut attempts) = (found.iter().copied(), FuturesUnordered::new());
    let mut refusal = io::ErrorKind::NotFound.into();
    loop {
        let ended = if let Some(addr) = left.next() {
            attempts.push(connect(addr));
            timeout(NEXT_ADDRESS_DELAY, attempts.next()).await
        } else {
            Ok(attempts.next().await)
        };
        match ended {
            Ok(Some(Ok(stream))) => return Ok(stream),
            Ok(Some(Err(error))) => refusal = error,
            Ok(None) => return Err(refusal),
            // The address is silent.
            Err(_) => {}
        }
    }
}

/// The local address from which a host with these addresses is reached. A route alone does not show that an address answers.
async fn source_towards(found: &[SocketAddr]) -> io::Result<IpAddr> {
    match found {
        [only] => source(*only).await,
        several => Ok(connect_any(several, TcpStream::connect).await?.local_addr()?.ip()),
    }
}

/// The address that the kernel would send from. Connecting a datagram socket sends nothing: it only picks the route.
async fn source(to: SocketAddr) -> io::Result<IpAddr> {
    let any: IpAddr = if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(to).await?;
    Ok(socket.local_addr()?.ip())
}

/// Host and port of an address like `[fe80::1%eth0]:4068`, in the form for the resolver, which knows the interfaces' names.
fn with_zone(addr: &str) -> Option<(&str, u16)> {
    let (host, port) = addr.strip_prefix('[')?.split_once("]:")?;
    host.contains('%').then_some((host, port.parse().ok()?))
}

/// Listens on an address. `[::]` includes IPv4, whatever the default of this machine is.
fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    if addr.ip() == Ipv6Addr::UNSPECIFIED {
        socket2::SockRef::from(&socket).set_only_v6(false)?;
    }
    socket.bind(addr)?;
    socket.listen(BACKLOG)
}

/// Connections that may wait in the kernel to be accepted: the most that Linux allows by default. Those of a larger burst lose packets.
const BACKLOG: u32 = 4096;

/// How many sockets and files this process may have open.
#[cfg(unix)]
pub fn max_open_files() -> usize {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX)
}

/// Windows sets no limit that matters.
#[cfg(windows)]
pub fn max_open_files() -> usize {
    usize::MAX
}

/// Sends small packets without delay, and limits what the kernel buffers. Unsent data then waits in this process, which can see it, instead
/// of in some MiB of kernel buffers. The forwarding of uploads depends on that.
fn prepare(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(stream).set_tcp_notsent_lowat(MAX_UNSENT_BYTES)?;
    Ok(())
}

impl Listener for TcpListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>> {
        Box::pin(async move {
            let (stream, from) = TcpListener::accept(self).await?;
            prepare(&stream)?;
            // An IPv4 client is known by its IPv4 address, even on an IPv6 socket.
            let from = SocketAddr::new(from.ip().to_canonical(), from.port());
            Ok((Box::new(stream) as Stream, from))
        })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        TcpListener::local_addr(self)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::runtime::Runtime;

    use super::*;

    /// A connection that has moved to another runtime keeps working after the first runtime has ended.
    #[test]
    fn changes_runtime() {
        let [first, second] = [(); 2].map(|()| Runtime::new().unwrap());
        let (mut here, mut there) = first.block_on(async {
            let listener = Tcp.bind((Ipv4Addr::LOCALHOST, 0).into()).await.unwrap();
            let there = Tcp.connect(&listener.local_addr().unwrap().to_string()).await.unwrap();
            (listener.accept().await.unwrap().0, there)
        });
        second.block_on(async {
            here.change_runtime();
            there.change_runtime();
        });
        drop(first);
        second.block_on(async {
            there.write_all(b"hello").await.unwrap();
            let mut arrived = [0; 5];
            here.read_exact(&mut arrived).await.unwrap();
            assert_eq!(&arrived, b"hello");
        });
    }

    /// A host is reached although its first address is silent. If all addresses refuse, that is the error.
    #[tokio::test]
    async fn silent_address() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let listener = socket.listen(1).unwrap();
        let silent = listener.local_addr().unwrap();
        // Linux stops answering when too many connections wait to be accepted.
        let mut waiting = Vec::new();
        while let Ok(Ok(stream)) = timeout(NEXT_ADDRESS_DELAY, TcpStream::connect(silent)).await {
            waiting.push(stream);
        }
        let other = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let there = other.local_addr().unwrap();
        let connected = connect_any(&[silent, there], TcpStream::connect).await.unwrap();
        assert_eq!(connected.peer_addr().unwrap(), there);
        let nobody = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
        let refused = connect_any(&[nobody, nobody], TcpStream::connect).await.unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
        // There is a route to the first address, but nobody answers there.
        let first = SocketAddr::from((Ipv6Addr::LOCALHOST, 1));
        assert_eq!(source_towards(&[first, there]).await.unwrap(), Ipv4Addr::LOCALHOST);
    }

    /// One listener serves both families, and a client over IPv4 is known by an IPv4 address. Towards each destination there is a
    /// local address of the same family.
    #[tokio::test]
    async fn both_families() {
        let local = |ip: IpAddr| async move { source(SocketAddr::new(ip, 9)).await };
        assert_eq!(local(Ipv4Addr::LOCALHOST.into()).await.unwrap(), Ipv4Addr::LOCALHOST);
        assert_eq!(with_zone("[fe80::1%eth0]:4068"), Some(("fe80::1%eth0", 4068)));
        assert_eq!([with_zone("[fe80::1]:4068"), with_zone("h%1:4068"), with_zone("10.0.0.1:1")], [None; 3]);
        // On a machine without IPv6 there is nothing more to test.
        let Ok(listener) = Tcp.bind((Ipv6Addr::UNSPECIFIED, 0).into()).await else { return };
        let port = listener.local_addr().unwrap().port();
        let _client = Tcp.connect(&format!("127.0.0.1:{port}")).await.unwrap();
        assert_eq!(listener.accept().await.unwrap().1.ip(), Ipv4Addr::LOCALHOST);
        if local(Ipv6Addr::LOCALHOST.into()).await.is_ok() {
            let _client = Tcp.connect(&format!("[::1]:{port}")).await.unwrap();
            assert_eq!(listener.accept().await.unwrap().1.ip(), Ipv6Addr::LOCALHOST);
        }
    }
}

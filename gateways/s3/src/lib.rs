//! The S3 gateway: lets programs that speak S3 store and read the files of the cluster. The object `K` in the bucket `B` is the file `B/K`.
//!
//! # Layout
//! - this file: accepts connections; `request`: the way of a request, through the next five
//! - `address`: its bucket and key; `operation`: what it asks for; `auth`: who sent it; `rights`: whether they may; `route`: its handler
//! - `call`: a parsed request; `gateway`: what all requests share; `late`: answers that take long
//! - `access`: what a bucket allows and forbids apart from rights; `acl`: access control lists; `acl_default`: their setting after an upgrade
//! - `skew`, `closing`: warn of wrong clocks, and of what the next level refuses; `metrics`: counts and times requests; `health`, `admin`: MinIO's own paths
//! - `dialect`: MinIO's answers; `scrape`: its metrics; `bearer`: the token for them; `start_files`: what a restart would read
//! - `sts`: gives temporary credentials; `encryption`: answers for disks that are encrypted
//! - `overload`: who waits, and who is refused; `drain`: lets requests finish before a stop
//! - `body`: the content of a request, and the checks of its length, signatures and checksums
//! - `object`, `form`, `upload`, `bucket`, `version`, `lock`: carry out requests; `lifecycle`: removes expired objects
//! - `answer`, `error`, `xml`, `text`: the formats of S3; `envelope`: of `mc admin`; [`import`]: reads them for `gossamer import`
//!
//! # Invariants
//! - The gateway is a client of the cluster, as the command line is. It keeps no state, so any machine can answer any request.
//! - Content in memory is limited for all requests together.
//! - What the gateway does not support is refused, never ignored.
//!
//! # What it does not guarantee
//! - Over plain HTTP, others on the network can read requests, and replace content that the client has not signed.

mod access;
mod acl;
mod acl_default;
mod address;
mod admin;
mod answer;
mod auth;
#[doc(hidden)]
pub mod bearer;
mod body;
mod bucket;
mod call;
mod closing;
mod dialect;
mod drain;
mod encryption;
#[doc(hidden)]
pub mod envelope;
mod error;
mod form;
#[doc(hidden)]
pub mod fuzz;
mod gateway;
mod health;
pub mod import;
mod late;
mod lifecycle;
mod lock;
mod metrics;
mod object;
mod operation;
mod overload;
mod request;
mod rights;
mod route;
mod scrape;
mod skew;
mod start_files;
mod sts;
mod text;
mod upload;
mod version;
mod xml;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use gossamer_client::{Config, ConnectError};
use gossamer_proto::certificate::Certificate;
use gossamer_proto::serving::exposure::Exposure;
use gossamer_proto::serving::outside::Outside;
use gossamer_proto::transport::listener::Bound;
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_world::network::max_open_files;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

pub use auth::LOCAL_LOGIN;
pub use bucket::folders::{AdoptError, BucketFolders};
pub use start_files::StartFiles;

use gateway::Gateway;
use overload::{Admission, Connections};

/// The port of the gateway.
pub const PORT: u16 = 4070;
/// How long the gateway waits for the cluster. SDKs give up after a minute, and then try again.
pub const CLUSTER_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a day of lifecycle rules is, except in tests.
pub const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long a client may take to send the head of a request.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the handshake of TLS may take. Its steps give way to requests, so in a burst the last handshakes wait for the first uploads.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long the gateway goes on after it has accepted a request to restart.
const RESTART_DELAY: Duration = Duration::from_millis(200);

/// The gateway of a machine. Its listener may be closed and replaced, while its connections and limits stay.
pub struct Server {
    gateway: Arc<Gateway>,
    config: Config,
    certificate: Option<Arc<Certificate>>,
    day: Duration,
    connections: Connections,
}

/// How the requests of a connection travel. Each has it among its extensions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Transport {
    Tls,
    PlainLoopback,
    PlainNetwork,
}

impl Server {
    /// `config` must have the credentials of a cluster member. With a certificate, the port also speaks TLS. `day` is how long a day of
    /// lifecycle rules is.
    pub fn new(
        config: Config,
        local_port: LocalPort,
        certificate: Option<Arc<Certificate>>,
        exposure: watch::Receiver<Exposure>,
        day: Duration,
    ) -> Result<Server, ConnectError> {
        let mut gateway = Gateway::new(config.clone(), local_port)?;
        gateway.exposure = exposure;
        let connections = Connections::new(&gateway.budget, max_open_files(), &gateway.world.alerts);
        Ok(Server { gateway: Arc::new(gateway), config, certificate, day, connections })
    }

    /// Makes buckets of empty folders, now and whenever a signed request misses one. The folders of the first call count.
    pub async fn adopt_folders(&self, folders: BucketFolders) -> Result<(), AdoptError> {
        self.gateway.folders.get_or_init(|| folders).adopt_all(&self.gateway).await.map_err(AdoptError)
    }

    /// Accepts requests to restart, unless one of these files has changed: a restart of this machine would not put them into effect. Those of
    /// the first call count.
    pub fn allow_restart(&self, files: StartFiles) {
        self.gateway.start_files.get_or_init(|| files);
    }

    /// Resolves when a request to restart has been accepted, and its answer has had time to leave.
    pub async fn wait_for_restart(&self) {
        self.gateway.restart.cancelled().await;
        tokio::time::sleep(RESTART_DELAY).await;
    }

    /// Lets everybody read MinIO's metrics.
    pub fn publish_metrics(&self) {
        self.gateway.scrapes.is_public.store(true, std::sync::atomic::Ordering::Relaxed);
    }

    /// Lets `/minio/health/node` succeed from now on.
    pub fn note_caught_up(&self) {
        self.gateway.is_caught_up.store(true, std::sync::atomic::Ordering::Relaxed);
    }

    /// Closes each connection after its current request, for good, and waits a few seconds for that.
    pub async fn drain(&self) {
        self.gateway.drain.run().await;
    }

    /// Accepts connections, and carries out lifecycle rules, until `stop`. [`Bound::with_end`] ends the connections.
    pub async fn serve(&self, bound: Bound, stop: CancellationToken) {
        let rules = lifecycle::work::run(self.config.clone(), self.day);
        tokio::spawn(stop.clone().run_until_cancelled_owned(rules));
        let default = acl_default::run(self.gateway.clone());
        tokio::spawn(stop.clone().run_until_cancelled_owned(default));
        let warnings = address::warning::end_when_settled(self.gateway.clone());
        tokio::spawn(stop.clone().run_until_cancelled_owned(warnings));
        loop {
            let next = async {
                let accepted = bound.accept_plain().await;
                let from = accepted.from().ip();
                (self.connections.admit(from).await, from, accepted.into_stream())
            };
            let Some((admission, from, mut stream)) = stop.run_until_cancelled(next).await else { return };
            if let Some(admission) = admission {
                self.connections.limit_socket(&admission, &mut stream);
                tokio::spawn(connection(
                    self.gateway.clone(),
                    admission,
                    from,
                    Outside::new(stream),
                    self.certificate.clone(),
                ));
            }
        }
    }
}

async fn connection(
    gateway: Arc<Gateway>,
    admission: Admission,
    from: IpAddr,
    stream: Outside,
    certificate: Option<Arc<Certificate>>,
) {
    let opened = Box::pin(open(from, stream, certificate));
    match admission {
        Admission::Served(slot) => {
            if let Some((stream, transport)) = opened.await {
                requests(gateway, from, stream, transport, slot.buffer_bytes()).await;
            }
        }
        Admission::Refused(mut slot) => {
            if let Some((stream, _)) = slot.hold(opened).await.flatten() {
                slot.hold(Box::pin(overload::refuse(&gateway, stream))).await;
            }
        }
    }
}

/// A connection with or without TLS.
trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// Makes the handshake of TLS, if the client begins one.
async fn open(
    from: IpAddr,
    mut stream: Outside,
    certificate: Option<Arc<Certificate>>,
) -> Option<(Box<dyn Duplex>, Transport)> {
    let is_tls = timeout(HEAD_TIMEOUT, stream.begins_with_tls()).await.ok()?.ok()?;
    let Some(certificate) = certificate.filter(|_| is_tls) else {
        let transport = if from.to_canonical().is_loopback() {
            Transport::PlainLoopback
        } else {
            Transport::PlainNetwork
        };
        return Some((Box::new(stream), transport));
    };
    let stream = timeout(HANDSHAKE_TIMEOUT, Box::pin(certificate.accept(from, stream))).await.ok()?.ok()?;
    Some((Box::new(stream), Transport::Tls))
}

async fn requests(
    gateway: Arc<Gateway>,
    from: IpAddr,
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    transport: Transport,
    buffer_bytes: usize,
) {
    let mut open = gateway.drain.add_connection();
    let service = service_fn(move |mut request: hyper::Request<_>| {
        request.extensions_mut().insert(transport);
        request.extensions_mut().insert(access::sender::Peer(from));
        let gateway = gateway.clone();
        async move { Ok::<_, !>(Box::pin(request::answer(&gateway, request)).await) }
    });
    let mut connection = http1::Builder::new();
    connection.timer(TokioTimer::new()).header_read_timeout(HEAD_TIMEOUT).max_buf_size(buffer_bytes);
    let mut serving = std::pin::pin!(connection.serve_connection(TokioIo::new(stream), service));
    let served = tokio::select! {
        served = serving.as_mut() => served,
        () = open.until_draining() => {
            serving.as_mut().graceful_shutdown();
            serving.await
        }
    };
    // A connection that breaks only matters to the client.
    if let Err(error) = served {
        tracing::debug!(%error, "a connection of an S3 client has ended");
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::World;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
    use tokio::net::TcpListener;

    use super::*;

    const FROM: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    /// A gateway, and its queue server, which does not answer.
    async fn gateway() -> (Arc<Gateway>, TcpListener) {
        let queue = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let queues = vec![queue.local_addr().unwrap().to_string()];
        (Arc::new(Gateway::new(Config::new(World::real(), queues), LocalPort::default()).unwrap()), queue)
    }

    /// A request is cancelled when its client disconnects. Otherwise an abandoned upload could replace a later one.
    #[tokio::test]
    async fn ends_with_its_client() {
        let (gateway, queue) = gateway().await;
        let (mut client, stream) = duplex(4096);
        client.write_all(b"GET /bucket HTTP/1.1\r\nhost: s3\r\n\r\n").await.unwrap();
        let leave = async {
            // The request waits for a queue server that does not answer.
            let asked = queue.accept().await.unwrap();
            drop(client);
            asked
        };
        let served =
            timeout(Duration::from_secs(5), requests(gateway.clone(), FROM, stream, Transport::Tls, 8192));
        let (served, _asked) = tokio::join!(served, leave);
        served.unwrap();
        let metrics = gateway.world.metrics.scrape().to_string();
        assert!(metrics.contains(r#"requests_total{operation="ListObjects",status="499"} 1"#), "{metrics}");
    }

    /// A request that has begun when the gateway is drained is still answered. Then its connection is closed.
    #[tokio::test]
    async fn drained_after_the_answer() {
        let (gateway, _queue) = gateway().await;
        let (mut client, stream) = duplex(16);
        let ask = async {
            client.write_all(b"GET /minio/health/live HTTP/1.1\r\nhost: s3\r\n\r\n").await.unwrap();
            let mut answer = String::from(char::from(client.read_u8().await.unwrap()));
            tokio::join!(gateway.drain.run(), client.read_to_string(&mut answer)).1.unwrap();
            answer
        };
        let served = timeout(HEAD_TIMEOUT / 2, requests(gateway.clone(), FROM, stream, Transport::Tls, 8192));
        let (served, answer) = tokio::join!(served, ask);
        served.unwrap();
        assert!(answer.starts_with("HTTP/1.1 200") && answer.ends_with("\r\n\r\n"), "{answer}");
    }

    /// A client that sends everything before it reads the answer learns why it was refused.
    #[tokio::test]
    async fn refused_early() {
        let (gateway, _queue) = gateway().await;
        let (mut client, stream) = duplex(4096);
        let send = async move {
            client.write_all(b"PUT / HTTP/1.1\r\nhost: s3\r\ncontent-length: 1000000\r\n\r\n").await.unwrap();
            client.write_all(&vec![0_u8; 1_000_000]).await.unwrap();
            let mut status = [0; 12];
            client.read_exact(&mut status).await.unwrap();
            status
        };
        let served = timeout(Duration::from_secs(5), requests(gateway, FROM, stream, Transport::Tls, 8192));
        let (served, status) = tokio::join!(served, send);
        served.unwrap();
        assert_eq!(&status, b"HTTP/1.1 403");
    }

    /// A client that waits until it may send the body is refused at once, and does not use the connection again.
    #[tokio::test]
    async fn refused_before_body() {
        let (gateway, _queue) = gateway().await;
        let (mut client, stream) = duplex(4096);
        let head = b"PUT / HTTP/1.1\r\nhost: s3\r\nexpect: 100-continue\r\ncontent-length: 9\r\n\r\n";
        client.write_all(head).await.unwrap();
        let mut answer = String::new();
        let served = timeout(Duration::from_secs(5), requests(gateway, FROM, stream, Transport::Tls, 8192));
        let (served, read) = tokio::join!(served, client.read_to_string(&mut answer));
        served.unwrap();
        read.unwrap();
        let is_last = answer.contains("\r\nconnection: close\r\n");
        assert!(answer.starts_with("HTTP/1.1 403") && is_last, "{answer}");
    }
}

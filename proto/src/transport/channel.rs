//! Connections to servers: gRPC channels, and those of the data plane. Nothing else makes connections.

mod grpc;
mod target;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use http_body_util::BodyExt;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tonic::Status;

use crate::identity::token::Token;
use crate::identity::trust::Trust;
use crate::limits::{CONNECT, RPC, STALL};
use crate::transport::alive::Alive;
use crate::transport::dial::{Dial, Routes};
use crate::transport::idle::{Idle, IdleState};
use crate::transport::local_port::{DataPort, LocalPort};
use crate::transport::proof::{ProofError, Protocol};
use crate::transport::read::IdleStream;
use crate::v1::{Code, Failure};
use gossamer_world::network::BoxFuture;
use gossamer_world::{Stream, World};

pub use target::{CLUSTER_HEADER, EPOCH_BESIDE_HEADER, EPOCH_HEADER, Expect, TARGET_HEADER, Target};

/// A body of the data plane.
pub type Body = UnsyncBoxBody<Bytes, io::Error>;

/// A body that is completely in memory.
pub fn full(bytes: Bytes) -> Body {
    http_body_util::Full::new(bytes).map_err(|never| never).boxed_unsync()
}

/// Why a connection cannot be made. Users of the client library may match all variants, so a new cause goes into [`ConnectError::Io`].
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// There is no token, and the address is not loopback.
    #[error(
        "{0} {why}; without a token only loopback is allowed: give --token-file, or --insecure",
        why = not_loopback(.0)
    )]
    Insecure(String),
    /// The address is not `host:port`.
    #[error("{0:?} is not an address of the form host:port")]
    Address(String),
    /// The cluster has another token.
    #[error(
        "heard cluster {name} at {addr}, its proof does not fit this token: the token was replaced; \
         `gossamer token` on a machine of yours prints the current one"
    )]
    Proof {
        /// The address that answered.
        addr: String,
        /// The name that the cluster gives itself.
        name: String,
    },
    /// A member of the cluster, known by its key, knows neither this machine nor its token.
    #[error(
        "{addr} of cluster {name} does not know this machine, nor its token: the machine was removed, or the token was \
         replaced; `gossamer token` on another machine prints the current one"
    )]
    Unknown {
        /// The address that answered.
        addr: String,
        /// The name of the cluster.
        name: String,
    },
    /// The cluster does not know this key of a person or program.
    #[error(
        "cluster {name} at {addr} does not know the key {key}: it has ended, or is suspended. If you use a password or single sign-on, \
        sign in again with `gossamer login`. Otherwise, an owner can create a new key with `gossamer key add`"
    )]
    Key {
        /// The address that answered.
        addr: String,
        /// The name that the cluster gives itself.
        name: String,
        /// The name of the key.
        key: String,
    },
    /// The cluster admits no guests with this token.
    #[error(
        "cluster {name} at {addr} does not accept guests from this cluster: its registry key is missing or different"
    )]
    Guest {
        /// The address that answered.
        addr: String,
        /// The name that the cluster gives itself.
        name: String,
    },
    /// The cluster requires a token.
    #[error(
        "heard cluster {name} at {addr}, which requires its token: give it with --token-file FILE or GOSSAMER_TOKEN; \
         `gossamer token` on one of its machines prints it"
    )]
    TokenWanted {
        /// The address that answered.
        addr: String,
        /// The name that the cluster gives itself.
        name: String,
    },
    /// Both sides should encrypt, but only unencrypted connections get through.
    #[error(
        "something on the way to {0} stops encrypted connections, so nothing was sent. It may be a firewall that \
         inspects traffic, an attacker, or an older gossamer at that address; let TCP to this port pass unchanged, \
         and upgrade the program there"
    )]
    Unencrypted(String),
    /// The other side has no token.
    #[error("{0} was started without a token and cannot prove anything; omit the token to use it anyway")]
    Open(String),
    /// There was no connection within [`CONNECT`].
    #[error("no connection to {0} within {CONNECT:?}")]
    Late(String),
    /// The network reported an error, or the other side is of another cluster or version.
    #[error("{}", io_message(.0, .1))]
    Io(String, io::Error),
    /// The other side broke off, or does not speak HTTP.
    #[error("the connection to {0} broke: {1}")]
    Http(String, hyper::Error),
    /// The other side does not speak our protocol.
    #[error("{0} does not speak gossamer's protocol")]
    Stranger(String),
}

/// The token or key is of another cluster than the one that answered.
#[derive(Debug, thiserror::Error)]
#[error("heard cluster {name} at {addr}, its proof does not fit this {what}: that is of another cluster")]
struct ForeignCluster {
    addr: String,
    name: String,
    /// `token` or `key`.
    what: &'static str,
}

impl ForeignCluster {
    fn within(error: &io::Error) -> Option<&Self> {
        error.get_ref()?.downcast_ref()
    }
}

fn io_message(addr: &str, error: &io::Error) -> String {
    ForeignCluster::within(error)
        .map_or_else(|| format!("no connection to {addr}: {error}"), ToString::to_string)
}

/// Says why an address does not count as loopback. Only a resolver knows where a name leads, and that may change.
fn not_loopback(addr: &str) -> &'static str {
    let is_ip = addr.parse::<SocketAddr>().is_ok();
    if is_ip { "is not a loopback address" } else { "may be another machine" }
}

impl ConnectError {
    /// Whether a later attempt cannot succeed either, as long as the other side does not change.
    pub fn is_refusal(&self) -> bool {
        use ConnectError::{Address, Guest, Insecure, Key, Open, Proof, TokenWanted, Unknown};
        matches!(
            self,
            Insecure(_)
                | Address(_)
                | Proof { .. }
                | Unknown { .. }
                | Guest { .. }
                | Key { .. }
                | TokenWanted { .. }
                | Open(_)
        ) || self.refusing_cluster().is_some()
    }

    /// The name of the cluster that has answered, if it does not accept this token or key.
    pub fn refusing_cluster(&self) -> Option<&str> {
        match self {
            Self::Proof { name, .. } | Self::Unknown { name, .. } | Self::Key { name, .. } => Some(name),
            Self::Io(_, error) => ForeignCluster::within(error).map(|foreign| foreign.name.as_str()),
            _ => None,
        }
    }

    pub(crate) fn of(addr: &str, error: ProofError, trust: &Trust) -> Self {
        let addr = addr.to_owned();
        let token = trust.token();
        match (error, token.as_ref().and_then(Token::client)) {
            (ProofError::Other(name) | ProofError::Unknown(name), Some(key)) => {
                ConnectError::Key { addr, name, key: key.to_owned() }
            }
            (ProofError::Other(name), None) if matches!(trust, Trust::Guest(_)) => {
                ConnectError::Guest { addr, name }
            }
            (ProofError::Other(name), None) => ConnectError::Proof { addr, name },
            (ProofError::Unknown(name), None) => ConnectError::Unknown { addr, name },
            (ProofError::Foreign(name), key) => {
                let foreign =
                    ForeignCluster { addr: addr.clone(), name, what: key.map_or("token", |_| "key") };
                ConnectError::Io(addr, io::Error::other(foreign))
            }
            (error @ ProofError::Version(_), _) => ConnectError::Io(addr, std::io::Error::other(error)),
            (ProofError::Wanted(name), _) => ConnectError::TokenWanted { addr, name },
            (ProofError::Open, _) => ConnectError::Open(addr),
            (ProofError::Unencrypted, _) => ConnectError::Unencrypted(addr),
            (ProofError::Stranger | ProofError::NoTls, _) => ConnectError::Stranger(addr),
            (ProofError::Io(error), _) => ConnectError::Io(addr, error),
        }
    }
}

/// Makes connections. Cheap to clone; clones share the idle connections.
#[derive(Clone)]
pub struct Channels {
    pub(crate) dial: Arc<Dial>,
    idle: Idle<SendRequest<Body>>,
    /// The idle connections of [`crate::transport::read`].
    pub(crate) idle_reads: Idle<IdleStream>,
    local_port: LocalPort,
    /// `None` if data ports are only reached directly.
    routes: Option<Arc<Routes>>,
}

impl Channels {
    /// Connects only to servers that `trust` allows.
    pub fn new(world: &World, trust: Trust) -> Self {
        let dial = Arc::new(Dial::new(world, trust));
        let (idle, idle_reads) = (Idle::new(world.clock.clone()), Idle::new(world.clock.clone()));
        Channels { dial, idle, idle_reads, local_port: LocalPort::default(), routes: None }
    }

    /// Makes the data port of this process known to [`Channels::local_port`].
    pub fn with_local_port(self, local_port: LocalPort) -> Self {
        Channels { local_port, ..self }
    }

    /// Lets connections to data ports go through a [`tunnel`](crate::transport::tunnel) where the direct way fails. `entrance` returns the address of
    /// the queue server for it, if there is one.
    pub fn with_tunnels(self, entrance: impl Fn() -> Option<String> + Send + Sync + 'static) -> Self {
        Channels { routes: self.dial.routes_through(Box::new(entrance)).map(Arc::new), ..self }
    }

    /// Whether a tunnel leads to the data port at `addr`.
    pub async fn has_tunnel(&self, addr: &str) -> bool {
        let Some(routes) = &self.routes else { return false };
        Box::pin(routes.has_tunnel(addr)).await
    }

    /// The data port at `addr`, if the next request to it can be a call.
    pub fn local_port(&self, addr: &str) -> Option<Arc<dyn DataPort>> {
        self.local_port.at(addr, self.dial.trust())
    }

    /// The id of the cluster that the token belongs to; empty without one.
    pub fn cluster(&self) -> Bytes {
        self.dial.trust().token().map(|token| Bytes::copy_from_slice(token.cluster())).unwrap_or_default()
    }

    /// Whether the last attempt to connect to `addr` has ended without a connection.
    pub fn has_failed(&self, addr: &str) -> bool {
        self.dial.has_failed(addr)
    }

    /// Why the last attempt to connect to `addr` was refused; `None` if it was not refused, or there was none.
    pub fn refusal(&self, addr: &str) -> Option<String> {
        self.dial.refusal(addr)
    }

    /// Returns an error text if something on the way to `addr` has stopped all encrypted connections for some seconds. A command then gives
    /// up, and a server goes on trying.
    pub fn hindrance(&self, addr: &str) -> Option<String> {
        self.dial.hindrance(addr)
    }

    /// Why `addr` refused the last attempt to connect, if it belongs to a member of the cluster that no longer knows this machine.
    pub fn expulsion(&self, addr: &str) -> Option<String> {
        self.dial.expulsion(addr)
    }

    /// Whether `addr` belongs to the cluster, and refused the last attempt to connect because it does not know this person's or program's key.
    pub fn has_refused_key(&self, addr: &str) -> bool {
        self.dial.has_refused_key(addr)
    }

    /// Connects, exchanges proofs and closes the connection, to check which server is at `addr`.
    pub async fn probe(&self, addr: &str) -> Result<(), ConnectError> {
        self.open(addr).await.map(drop)
    }

    /// A new connection whose other side has proven itself, for a port with a protocol of its own.
    pub async fn open(&self, addr: &str) -> Result<Stream, ConnectError> {
        self.dial.connect(addr, Protocol::Http).await
    }

    /// Sends one HTTP/1.1 request to a data port, over an idle connection or a new one, and returns the head of the answer. Fails
    /// when nothing moves for [`STALL`]; the caller limits the time for the whole answer.
    pub fn send<'a>(
        &'a self,
        addr: &'a str,
        request: Request<Body>,
    ) -> BoxFuture<'a, Result<Response<hyper::body::Incoming>, ConnectError>> {
        Box::pin(async move {
            let state = |connection: &mut SendRequest<Body>| match connection.is_closed() {
                true => IdleState::Closed,
                false if connection.is_ready() => IdleState::Ready,
                false => IdleState::Busy,
            };
            let mut connection = match self.idle.take(addr, state) {
                Some(connection) => connection,
                None => self.http(addr).await?,
            };
            let response = connection
                .send_request(request)
                .await
                .map_err(|error| ConnectError::Http(addr.to_owned(), error))?;
            self.idle.put(addr, connection);
            Ok(response)
        })
    }

    /// A new connection to a data port, which will use `protocol`.
    pub(crate) async fn connect(&self, addr: &str, protocol: Protocol) -> Result<Stream, ConnectError> {
        match &self.routes {
            Some(routes) => Box::pin(routes.connect(&self.dial, addr, protocol)).await,
            None => self.dial.connect(addr, protocol).await,
        }
    }

    /// A new HTTP/1.1 connection.
    async fn http(&self, addr: &str) -> Result<SendRequest<Body>, ConnectError> {
        let stream = self.connect(addr, Protocol::Http).await?;
        let (sender, connection) = http1::Builder::new()
            .handshake(TokioIo::new(Alive::data_client(stream)))
            .await
            .map_err(|error| ConnectError::Http(addr.to_owned(), error))?;
        tokio::spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!(%error, "a data connection ended");
            }
        });
        Ok(sender)
    }
}

/// The header of a request to a data port that carries a ticket, hexadecimal.
pub const TICKET_HEADER: &str = "gossamer-ticket";

/// Waits for a step on a connection of the data plane. Fails with `TimedOut` if nothing moves for [`STALL`].
pub async fn within_stall<T>(step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let late = || Err(io::Error::new(io::ErrorKind::TimedOut, format!("nothing moved for {STALL:?}")));
    tokio::time::timeout(STALL, step).await.unwrap_or_else(|_| late())
}

/// Waits for a small RPC, for at most [`RPC`].
pub async fn within_rpc<T>(call: impl Future<Output = Result<T, Status>>) -> Result<T, Failure> {
    rpc_result(tokio::time::timeout(RPC, call).await.ok())
}

/// The result of a small RPC, which has no answer if [`RPC`] has passed.
pub fn rpc_result<T>(answer: Option<Result<T, Status>>) -> Result<T, Failure> {
    let late = || Failure::new(Code::Unknown, format!("no answer within {RPC:?}"));
    Ok(answer.ok_or_else(late)??)
}

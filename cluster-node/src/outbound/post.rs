//! Connects to an address that is allowed, and makes one HTTP request on that connection.
//!
//! The name is resolved for each request, and the connection goes to an address that was checked. So the owner of a hook gains nothing by
//! changing the address of the name later. Only the status of the answer is shown, because the answer may come from a machine that
//! the owner cannot reach.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::certificate::Connector;
use gossamer_proto::limits::CONNECT;
use gossamer_world::Stream;
use gossamer_world::network::connect_any;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use super::reach::{self, Reach};
use super::url::Url;
use crate::context::NodeContext;

/// How long a receiver may take for its answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long connecting and encrypting may take, on a network that may be slower than a LAN.
const CONNECT_TIMEOUT: Duration = CONNECT.saturating_mul(10);
/// The body of a longer or later answer is not looked at.
const MAX_BODY_BYTES: usize = 1024;
const BODY_TIMEOUT: Duration = Duration::from_secs(2);

/// Posts to hooks, or to receivers of alerts. Shared by all of them.
pub(crate) struct HttpSender {
    pub(crate) node: Arc<NodeContext>,
    reach: Reach,
    tls: Connector,
}

/// A connection, encrypted or not.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

impl HttpSender {
    pub(crate) fn new(node: &Arc<NodeContext>, reach: Reach) -> Self {
        HttpSender { node: node.clone(), reach, tls: Connector::of_machine(&node.world) }
    }

    /// Sends the request. An error says why it was not answered with a status of 200 to 299.
    pub(crate) async fn post(&self, url: &Url, request: Request<Full<Bytes>>) -> Result<(), String> {
        self.send(url, request).await.map(drop)
    }

    /// The same, but returns the body of the answer if that is short, and otherwise nothing.
    pub(crate) async fn fetch(&self, url: &Url, request: Request<Full<Bytes>>) -> Result<Bytes, String> {
        let (answer, _connection) = self.send(url, request).await?;
        let body = timeout(BODY_TIMEOUT, Limited::new(answer.into_body(), MAX_BODY_BYTES).collect()).await;
        Ok(body.ok().and_then(Result::ok).map(|body| body.to_bytes()).unwrap_or_default())
    }

    /// Returns the whole answer, whatever its status. The caller limits the time.
    pub(crate) async fn call(
        &self,
        url: &Url,
        request: Request<Full<Bytes>>,
        max_bytes: usize,
    ) -> Result<Response<Vec<u8>>, String> {
        let stream = self.connect(url).await?;
        let (answer, _connection) =
            exchange(stream, request).await.map_err(|error| format!("{}: {error}", url.addr))?;
        let (head, body) = answer.into_parts();
        let body = Limited::new(body, max_bytes)
            .collect()
            .await
            .map_err(|error| format!("{}: {error}", url.addr))?;
        Ok(Response::from_parts(head, body.to_bytes().into()))
    }

    async fn send(&self, url: &Url, request: Request<Full<Bytes>>) -> Result<Answer, String> {
        let stream = self.connect(url).await?;
        let answer = match timeout(ANSWER_TIMEOUT, exchange(stream, request)).await {
            Ok(answer) => answer.map_err(|error| format!("{}: {error}", url.addr))?,
            Err(_) => return Err(format!("{} did not answer within {ANSWER_TIMEOUT:?}", url.addr)),
        };
        let status = answer.0.status();
        match status {
            _ if status.is_success() => Ok(answer),
            _ if status.is_redirection() => {
                Err(format!("{} answered {status}; redirects are not followed", url.addr))
            }
            _ => Err(format!("{} answered {status}", url.addr)),
        }
    }

    /// Connects to the first allowed address that answers.
    pub(crate) async fn connect(&self, url: &Url) -> Result<Box<dyn Duplex>, String> {
        let connect = async {
            let allowed = reach::allowed(&self.node, &self.reach, &url.addr).await?;
            let connected = connect_any(&allowed, |at| self.connect_to(at, url)).await;
            connected.map_err(|error| format!("{}: {error}", url.addr))
        };
        timeout(CONNECT_TIMEOUT, connect)
            .await
            .map_err(|_| format!("{} does not accept connections", url.addr))?
    }

    /// Begins TLS with the host of the URL. The caller limits the time.
    pub(crate) async fn encrypt(
        &self,
        url: &Url,
        stream: impl Duplex + 'static,
    ) -> io::Result<Box<dyn Duplex>> {
        Ok(Box::new(self.tls.connect(&url.host, stream).await?))
    }

    async fn connect_to(&self, at: SocketAddr, url: &Url) -> io::Result<Box<dyn Duplex>> {
        let stream: Stream = self.node.world.network.connect(&at.to_string()).await?;
        if !url.is_encrypted {
            return Ok(Box::new(stream));
        }
        self.encrypt(url, stream).await
    }
}

/// The head of an answer, and the connection on which its body arrives.
type Answer = (Response<Incoming>, AbortOnDropHandle<hyper::Result<()>>);

async fn exchange(stream: Box<dyn Duplex>, request: Request<Full<Bytes>>) -> hyper::Result<Answer> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let connection = AbortOnDropHandle::new(tokio::spawn(connection));
    Ok((sender.send_request(request).await?, connection))
}

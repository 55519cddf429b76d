//! Limits the connections. One beyond the limit is still accepted, to tell its client to slow down: SDKs then back off.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::budget::{Budget, SocketBuffers};
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::serving::turns::share_of_one;
use gossamer_proto::trace::{self, Event, RequestId};
use gossamer_proto::transport::listener::{ConnectionSlot, ConnectionSlots, PendingSlot, PendingSlots};
use gossamer_world::{Alerts, Stream};
use hyper::Request;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use crate::HEAD_TIMEOUT;
use crate::answer::with_header;
use crate::error::S3Error;
use crate::gateway::Gateway;

/// File descriptors that are left to the other servers of the machine, if that is at most half of all.
const RESERVED_FILES: usize = 1024;
/// Average time after which a refused connection is replaced if all of them linger. A full backlog thus takes four seconds.
const REPLACE_INTERVAL: Duration = Duration::from_millis(1);
/// Size of a connection's buffer, and so of the largest head of a request, in bytes. Each connection may hold two of them while it waits,
/// which thousands cannot afford: see [`Budget::s3_large_buffers`].
const BUFFER_BYTES: usize = 64 << 10;
/// The same size for all other connections: twice the largest head that AWS accepts.
const SMALL_BUFFER_BYTES: usize = 16 << 10;
/// Under a memory limit, a socket holds this many times its connection's buffer. Linux doubles that for its overhead, so the smaller size
/// is the one with which every socket begins.
const SOCKET_BUFFER_FACTOR: usize = 4;

/// The slots of all connections.
pub(crate) struct Connections {
    served: ConnectionSlots,
    refused: PendingSlots,
    full_buffers: Arc<Semaphore>,
    socket_buffers: SocketBuffers,
}

/// What becomes of a connection.
pub(crate) enum Admission {
    Served(ServedSlot),
    Refused(PendingSlot),
}

/// The slot of a connection that is served.
pub(crate) struct ServedSlot {
    _slot: ConnectionSlot,
    full_buffer: Option<OwnedSemaphorePermit>,
}

impl ServedSlot {
    pub(crate) fn buffer_bytes(&self) -> usize {
        if self.full_buffer.is_some() { BUFFER_BYTES } else { SMALL_BUFFER_BYTES }
    }
}

impl Connections {
    pub(crate) fn new(budget: &Budget, max_open_files: usize, alerts: &Alerts) -> Self {
        let (served, refused) = divide_files(budget, max_open_files);
        if served < budget.s3_connections {
            tracing::info!(
                "S3 serves only {served} connections; for more, raise `ulimit -Hn`, or LimitNOFILE= of the service"
            );
        }
        Connections {
            served: ConnectionSlots::new(served, share_of_one(served)).with_alerts(alerts, "S3"),
            refused: PendingSlots::with_grace(refused, refused, REPLACE_INTERVAL * refused as u32),
            full_buffers: Arc::new(Semaphore::new(budget.s3_large_buffers)),
            socket_buffers: budget.s3_socket_buffers,
        }
    }

    /// Finds a slot for a new connection. The caller accepts no other meanwhile.
    pub(crate) async fn admit(&self, from: IpAddr) -> Option<Admission> {
        if let Some(slot) = self.served.take(from) {
            let full_buffer = self.full_buffers.clone().try_acquire_owned().ok();
            return Some(Admission::Served(ServedSlot { _slot: slot, full_buffer }));
        }
        self.refused.room().await;
        self.refused.take(from, Instant::now()).map(Admission::Refused)
    }

    /// Keeps the kernel from buffering more of a waiting upload, or of a slow download, than the budget has for it.
    pub(crate) fn limit_socket(&self, admission: &Admission, stream: &mut Stream) {
        let buffer_bytes = match admission {
            Admission::Served(slot) => slot.buffer_bytes(),
            Admission::Refused(_) => SMALL_BUFFER_BYTES,
        };
        if self.socket_buffers == SocketBuffers::Fixed {
            stream.fix_buffers((SOCKET_BUFFER_FACTOR * buffer_bytes) as u32);
        }
    }
}

/// Returns how many connections are served, and how many are refused at a time. Further ones wait in the kernel, and then replace the
/// oldest that is being refused.
fn divide_files(budget: &Budget, max_open_files: usize) -> (usize, usize) {
    let files = max_open_files - RESERVED_FILES.min(max_open_files / 2);
    let served = budget.s3_connections.min(files / 8 * 7);
    let refused = (budget.s3_connections / 2).min(files - served);
    (served, refused)
}

/// How many requests one sender behind a proxy may have: its share of the connections that the proxy's address gets.
pub(crate) fn count_proxied_share(budget: &Budget, max_open_files: usize) -> usize {
    share_of_one(share_of_one(divide_files(budget, max_open_files).0))
}

/// Answers the first request with `SlowDown`, and closes the connection once the body has arrived.
pub(crate) async fn refuse(gateway: &Gateway, stream: impl AsyncRead + AsyncWrite + Unpin) {
    let service = service_fn(|request: Request<_>| {
        let (parts, body) = request.into_parts();
        drop(Sent::new(&parts.headers, body));
        let mut measurement = gateway.metrics.begin();
        let id = RequestId::generate();
        let error = S3Error::slow_down("this machine has too many connections; open fewer, and try again");
        measurement.status = Some(error.status);
        trace::log(Event::Refused, Some(id), (), format_args!("S3: a connection was refused: {error}"));
        let id = id.to_string();
        let answer = with_header(error.answer(parts.uri.path(), &id), "x-amz-request-id", &id);
        std::future::ready(Ok::<_, !>(with_header(answer, "connection", "close")))
    });
    let mut connection = http1::Builder::new();
    connection.timer(TokioTimer::new()).header_read_timeout(HEAD_TIMEOUT).max_buf_size(SMALL_BUFFER_BYTES);
    // A connection that breaks only matters to the client.
    let _ = connection.serve_connection(TokioIo::new(stream), service).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// However many silent connections one address opens, descriptors are left for the node, and another address is soon served.
    #[tokio::test(start_paused = true)]
    async fn flood() {
        for (files, expected) in [(1024, 336), (4096, 2016), (usize::MAX, 3072)] {
            let (connections, began) =
                (Connections::new(&Budget::FULL, files, &Alerts::default()), Instant::now());
            let mut open = Vec::new();
            for _ in 0..expected + 3000 {
                open.push(connections.admit([10, 0, 0, 1].into()).await.unwrap());
            }
            assert_eq!(open.iter().filter(|one| matches!(one, Admission::Served(_))).count(), expected);
            assert!(matches!(connections.admit([10, 0, 0, 2].into()).await, Some(Admission::Served(_))));
            assert!((2..4).contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
        }
    }
}

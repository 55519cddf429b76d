//! The HTTP port. Monitors ask for `/healthz` (this process runs), `/readyz` (reads and writes work), `/metrics` (Prometheus text),
//! `/parked` and the addresses of the [`supervisor`]. Any client may request them, so requests must be cheap: one request per connection, a
//! few connections at a time, and each for a limited time. Silent connections make room for others. Answers use only what nodes have
//! already reported.
//!
//! Everything else is answered by the [`Pages`] of this machine, if it has any. Their connections carry files, so they may stay open, and
//! have [separate limits](ConnectionSlots).
//!
//! With a certificate, the port also speaks TLS. The first byte of a connection shows whether the client uses it.

mod pages;
mod request_line;
mod sample;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use gossamer_proto::health::Health;
use gossamer_proto::limits::{PAGE_CONNECTIONS, PAGE_CONNECTIONS_OF_ONE, STALL};
use gossamer_proto::serving::outside::Outside;
use gossamer_proto::transport::channel::{Body, full};
use gossamer_proto::transport::listener::{
    Accepted, Bound, ConnectionSlot, ConnectionSlots, PendingSlot, PendingSlots,
};
use hyper::body::Incoming;
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use self::request_line::RequestLine;
use crate::server::Server;
use crate::{metrics, ready, supervisor};

pub use pages::{Pages, Peer};
pub(crate) use sample::send_samples;
pub use sample::{SAMPLE_EVERY, Sample};

/// Maximum number of concurrent connections that belong to monitors or have not sent a request yet.
const MAX_CONNECTIONS: usize = 64;
/// Maximum share of [`MAX_CONNECTIONS`] that one address may have.
const MAX_CONNECTIONS_PER_ADDRESS: usize = 48;
/// Maximum size of a request's head in bytes. Content of files is read in pieces of this size, too.
const MAX_HEAD_BYTES: usize = 64 << 10;
/// How long encrypted connections outlast the certificate, so that the request that has switched it off gets its answer.
const WITHDRAWAL_DELAY: Duration = Duration::from_secs(1);

/// What the requests of one connection share.
struct ConnectionContext<'a> {
    server: &'a Server,
    peer: Peer,
    page_slots: &'a ConnectionSlots,
    /// Set by the first request for a page; `None` if there was no free slot.
    page_slot: OnceLock<Option<ConnectionSlot>>,
    /// Signals that the connection got a slot for pages, and so may stay open.
    got_page_slot: &'a Notify,
}

/// Serves requests until shutdown.
pub(crate) async fn serve(server: Arc<Server>, bound: Bound) {
    let (pending_slots, shutdown) =
        (PendingSlots::new(MAX_CONNECTIONS, MAX_CONNECTIONS_PER_ADDRESS), server.shutdown.clone());
    let page_slots = ConnectionSlots::new(PAGE_CONNECTIONS, PAGE_CONNECTIONS_OF_ONE)
        .with_alerts(&server.world.alerts, "the page");
    loop {
        let next = async {
            pending_slots.room().await;
            bound.accept_plain().await
        };
        let Some(accepted) = shutdown.run_until_cancelled(next).await else { return };
        let Some(pending_slot) = pending_slots.take(accepted.from().ip(), Instant::now()) else { continue };
        let served = connection(server.clone(), accepted, pending_slot, page_slots.clone());
        tokio::spawn(shutdown.clone().run_until_cancelled_owned(served));
    }
}

/// Serves a connection within the limits for monitors, until it asks for a page.
async fn connection(
    server: Arc<Server>,
    accepted: Accepted,
    mut pending_slot: PendingSlot,
    page_slots: ConnectionSlots,
) {
    let got_page_slot = Notify::new();
    let mut serving = Box::pin(requests(&server, accepted, &page_slots, &got_page_slot));
    let beginning = async {
        tokio::select! {
            biased;
            () = &mut serving => false,
            () = got_page_slot.notified() => true,
        }
    };
    let goes_on = pending_slot.hold(timeout(STALL, beginning)).await;
    drop(pending_slot);
    if matches!(goes_on, Some(Ok(true))) {
        serving.await;
    }
}

async fn requests(server: &Server, accepted: Accepted, page_slots: &ConnectionSlots, got_page_slot: &Notify) {
    let addr = accepted.from();
    let mut stream = Outside::new(accepted.into_stream());
    let Ok(is_encrypted) = stream.begins_with_tls().await else { return };
    let context = ConnectionContext {
        server,
        peer: Peer { addr, is_encrypted },
        page_slots,
        page_slot: OnceLock::new(),
        got_page_slot,
    };
    if !is_encrypted {
        return serve_on(&context, stream).await;
    }
    let Some(certificate) = &server.certificate else { return };
    match Box::pin(certificate.accept(addr.ip(), stream)).await {
        Ok(stream) => {
            let withdrawn = async {
                certificate.withdrawn().await;
                sleep(WITHDRAWAL_DELAY).await;
            };
            tokio::select! {
                () = Box::pin(serve_on(&context, stream)) => {}
                () = withdrawn => {}
            }
        }
        Err(error) => tracing::debug!(%addr, %error, "a browser or monitor did not get through TLS"),
    }
}

async fn serve_on(
    context: &ConnectionContext<'_>,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) {
    let line = &RequestLine::default();
    let stream = line.note_from(stream);
    let service = service_fn(move |request| async move {
        let response = match line.has_fragment(&request) {
            true => {
                close_with(StatusCode::BAD_REQUEST, "text/plain", "a # in a name is written %23\n".to_owned())
            }
            false => Box::pin(answer(context, request)).await,
        };
        line.await_next();
        Ok::<_, !>(response)
    });
    let mut connection = http1::Builder::new();
    connection.timer(TokioTimer::new()).max_buf_size(MAX_HEAD_BYTES);
    // A failed answer only matters to the client.
    if let Err(error) = connection.serve_connection(TokioIo::new(stream), service).with_upgrades().await {
        tracing::debug!(%error, "an HTTP connection has ended");
    }
}

async fn answer(context: &ConnectionContext<'_>, request: Request<Incoming>) -> Response<Body> {
    let server = context.server;
    let path = request.uri().path().to_owned();
    let (status, kind, text) = match path.as_str() {
        // Compose files also ask MinIO's console for the paths below `/minio/`.
        "/healthz" | "/minio/health/live" | "/minio/index.html" => {
            (StatusCode::OK, "text/plain", "ok\n".to_owned())
        }
        "/readyz" | "/minio/health/ready" => {
            let (status, text) = ready::answer(&Health::of(&server.describe()), request.uri().query());
            (status, "text/plain", text)
        }
        "/metrics" => (StatusCode::OK, "text/plain; version=0.0.4", metrics::render(server)),
        "/parked" => (StatusCode::OK, "text/plain", parked(server)),
        path => match &server.pages {
            Some(pages) if !supervisor::knows(path) => {
                let page_slot =
                    context.page_slot.get_or_init(|| context.page_slots.take(context.peer.addr.ip()));
                if page_slot.is_some() {
                    context.got_page_slot.notify_one();
                    return pages.answer(request, context.peer).await;
                }
                let json = r#"{"error": "this machine has too many connections; try again", "kind": "busy"}"#;
                (StatusCode::SERVICE_UNAVAILABLE, "application/json", json.to_owned())
            }
            _ => supervisor::answer(server, path, request).await,
        },
    };
    close_with(status, kind, text)
}

/// The last answer on a connection.
fn close_with(status: StatusCode, kind: &'static str, text: String) -> Response<Body> {
    let mut response = Response::new(full(text.into()));
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    headers.insert(CONNECTION, HeaderValue::from_static("close"));
    response
}

fn parked(server: &Server) -> String {
    server.dispatcher.lock().queues.parked().fold(String::new(), |text, line| text + line + "\n")
}

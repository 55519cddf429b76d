//! HTTP for `object_store`. Unlike its own client, this one paces uploads, trusts the certificates that the rest of Gossamer trusts, and
//! gives up after silence instead of after a fixed time, which a slow link would exceed. It follows no redirect, and uses no proxy.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use gossamer_proto::certificate::{CertificateError, Connector};
use gossamer_world::World;
use gossamer_world::network::BoxFuture;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::MAX_FILE_BYTES;
use crate::{Error, Meter};

/// How long a request may neither send nor receive anything.
pub(super) const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
/// An upload may be silent for longer, because socket buffers still drain after its last step. This is the slowest rate at which they do.
const MIN_DRAIN_BYTES_PER_SECOND: usize = 256 << 10;
/// The statuses of HTTP that say "not now".
const BUSY_STATUSES: [u16; 6] = [408, 429, 500, 502, 503, 504];

#[derive(Debug, thiserror::Error)]
pub(super) enum TransportError {
    #[error("no answer")]
    Silent,
    #[error("its answer is longer than any file of a backup")]
    TooLong,
    #[error("its certificate is not trusted; name it, or its authority, with --ca FILE")]
    Untrusted,
    #[error("{0}")]
    Certificate(String),
    #[error("{0}")]
    Connection(String),
    /// An answer after which the provider expects a repetition, with its body.
    #[error("status {0}: {1}")]
    Busy(u16, String),
}

#[derive(Clone, Debug)]
pub(super) struct Transport {
    client: reqwest::Client,
    meter: Meter,
}

impl Transport {
    pub(super) async fn new(endpoint: &str, ca: Option<&[u8]>, meter: Meter) -> Result<Self, Error> {
        let (world, unusable) =
            (World::real(), |error: CertificateError| Error::Unreachable(error.to_string()));
        let tls = match ca {
            Some(ca) => {
                Connector::of_file(&world, Path::new("--ca"), ca).map_err(unusable)?.client_config().await
            }
            None if endpoint.starts_with("https:") => Connector::of_machine(&world).client_config().await,
            // Plain HTTP has to work on a machine without certificates.
            #[allow(deprecated, reason = "no connection uses these algorithms")]
            None => Ok(rustls::ClientConfig::builder_with_provider(
                rustls::crypto::ring::default_provider().into(),
            )
            .with_safe_default_protocol_versions()
            .expect("ring supports them")
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth()),
        };
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(tls.map_err(unusable)?)
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .build();
        Ok(Transport { client: client.map_err(|error| Error::Unreachable(error.to_string()))?, meter })
    }

    /// Sends a request, and reads the whole answer. `alive` is signalled whenever bytes move.
    async fn exchange(
        &self,
        request: HttpRequest,
        alive: watch::Sender<()>,
    ) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let mut request = self.client.request(head.method, head.uri.to_string()).headers(head.headers);
        // The library's `is_empty` is true for an upload.
        if body.content_length() > 0 {
            request = request.body(self.paced(body.collect().await?.to_bytes(), alive.clone()));
        }
        let mut answer = request.send().await.map_err(failed)?;
        let mut content = Vec::new();
        while let Some(piece) = answer.chunk().await.map_err(failed)? {
            alive.send_replace(());
            self.meter.hear();
            content.extend_from_slice(&piece);
            if content.len() as u64 > MAX_FILE_BYTES {
                return Err(HttpError::new(HttpErrorKind::Decode, TransportError::TooLong));
            }
        }
        if BUSY_STATUSES.contains(&answer.status().as_u16()) {
            let busy = TransportError::Busy(
                answer.status().as_u16(),
                String::from_utf8_lossy(&content).into_owned(),
            );
            return Err(HttpError::new(HttpErrorKind::Request, busy));
        }
        Ok(hyper::Response::from(answer).map(|_| content.into()))
    }

    fn paced(&self, content: Bytes, alive: watch::Sender<()>) -> reqwest::Body {
        let steps: Vec<Bytes> =
            content.chunks(self.meter.step_bytes()).map(|step| content.slice_ref(step)).collect();
        let meter = self.meter.clone();
        reqwest::Body::wrap(StreamBody::new(stream::iter(steps).then(move |step| {
            alive.send_replace(());
            let pause = meter.step(step.len());
            async move {
                if let Some(pause) = Some(pause?).filter(|pause| !pause.is_zero()) {
                    sleep(pause).await;
                }
                Ok::<_, Error>(Frame::data(step))
            }
        })))
    }
}

impl HttpService for Transport {
    fn call<'a: 'future, 'future>(
        &'a self,
        request: HttpRequest,
    ) -> BoxFuture<'future, Result<HttpResponse, HttpError>> {
        Box::pin(async move {
            let draining =
                Duration::from_secs((request.body().content_length() / MIN_DRAIN_BYTES_PER_SECOND) as u64);
            let (alive, mut signs) = watch::channel(());
            let silence = async {
                while let Ok(Ok(())) = timeout(SILENCE_TIMEOUT.max(draining), signs.changed()).await {}
            };
            tokio::select! {
                answer = self.exchange(request, alive) => answer,
                () = silence => Err(HttpError::new(HttpErrorKind::Timeout, TransportError::Silent)),
            }
        })
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

/// Keeps the innermost cause. Every request of a backup may be repeated.
fn failed(error: reqwest::Error) -> HttpError {
    let chain = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
    let cause = chain.last().map(ToString::to_string).unwrap_or_default();
    match cause.strip_prefix("invalid peer certificate: ") {
        Some(why) if why.contains("SelfSigned") || why.contains("Issuer") => {
            HttpError::new(HttpErrorKind::Unknown, TransportError::Untrusted)
        }
        Some(_) => HttpError::new(HttpErrorKind::Unknown, TransportError::Certificate(cause)),
        None => HttpError::new(HttpErrorKind::Request, TransportError::Connection(cause)),
    }
}

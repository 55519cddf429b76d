//! Carries requests from the plugin's socket, which only root can reach, to the [`Plugin`].

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;

use crate::protocol::Request;
use crate::socket::read_body;
use crate::{Error, Plugin, places};

const REQUEST_BYTES: usize = 64 << 10;
const MEDIA_TYPE: &str = "application/vnd.docker.plugins.v1+json";
const ACCEPT_RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Its socket stays when it ends. Docker then waits for the plugin's return, and does not take its volumes for missing.
pub(crate) struct Server(UnixListener);

impl Server {
    /// The caller has the plugin's lock.
    pub(crate) fn bind() -> Result<Server, Error> {
        let socket = places::socket();
        places::make_folder(socket.parent().unwrap_or(socket))?;
        let _ = fs::remove_file(socket);
        let listener = UnixListener::bind(socket).map_err(Error::of_file(socket))?;
        fs::set_permissions(socket, Permissions::from_mode(0o600)).map_err(Error::of_file(socket))?;
        Ok(Server(listener))
    }

    pub(crate) async fn run(self, plugin: &Arc<Plugin>) {
        let mut connections = JoinSet::new();
        loop {
            match self.0.accept().await {
                Ok((stream, _)) => drop(connections.spawn(serve(plugin.clone(), stream))),
                Err(error) => {
                    tracing::warn!(%error, "a connection of Docker cannot be accepted");
                    tokio::time::sleep(ACCEPT_RETRY_PAUSE).await;
                }
            }
            while connections.try_join_next().is_some() {}
        }
    }
}

async fn serve(plugin: Arc<Plugin>, stream: UnixStream) {
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let plugin = plugin.clone();
        async move { Ok::<_, !>(encode(answer(plugin, request).await)) }
    });
    if let Err(error) = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%error, "a connection of Docker broke");
    }
}

async fn answer(plugin: Arc<Plugin>, request: hyper::Request<Incoming>) -> Result<Value, Error> {
    let (head, body) = request.into_parts();
    let body = read_body(body, REQUEST_BYTES).await.map_err(Error::Invalid)?;
    let request = Request::parse(head.uri.path(), &body)?;
    tracing::debug!(?request);
    Box::pin(plugin.answer(request)).await
}

fn encode(answer: Result<Value, Error>) -> Response<Full<Bytes>> {
    let (status, body) = match answer {
        Ok(body) => (StatusCode::OK, body),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, json!({ "Err": error.to_string() })),
    };
    let mut response = Response::new(Full::new(Bytes::from(body.to_string())));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    response
}

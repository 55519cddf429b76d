//! The receiver of a hook, on loopback.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::Result;
use bytes::Bytes;
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::Mutex;

type Names = Arc<Mutex<BTreeSet<String>>>;

/// It listens until its runtime ends.
pub(super) struct Receiver {
    pub(super) url: String,
    names: Names,
}

impl Receiver {
    pub(super) async fn start() -> Result<Receiver> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let receiver =
            Receiver { url: format!("http://{}/changes", listener.local_addr()?), names: Names::default() };
        let names = receiver.names.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let names = names.clone();
                let service = service_fn(move |post| note_names(post, names.clone()));
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        Ok(receiver)
    }

    /// Returns the names that were posted since the last call.
    pub(super) async fn take_names(&self) -> BTreeSet<String> {
        std::mem::take(&mut *self.names.lock().await)
    }
}

async fn note_names(post: Request<Incoming>, names: Names) -> Result<Response<Empty<Bytes>>> {
    let changes: Vec<Value> = serde_json::from_slice(&post.into_body().collect().await?.to_bytes())?;
    names.lock().await.extend(changes.iter().filter_map(|change| change["name"].as_str().map(str::to_owned)));
    Ok(Response::new(Empty::new()))
}

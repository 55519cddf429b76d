//! MinIO's health paths, which compose files and `mc ready` ask for. A signed request for such a path means an object, as any other does.

use std::sync::atomic::Ordering;
use std::time::Duration;

use gossamer_proto::health::Health;
use gossamer_proto::transport::channel::Body;
use hyper::header::AUTHORIZATION;
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use tokio::time::timeout;

use crate::answer::status;
use crate::gateway::Gateway;

/// How long the queue server of this machine may take to describe the cluster.
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(3);

/// What a health check asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Probe {
    /// Whether the gateway answers.
    Live,
    /// Whether this machine has caught up since its start, and hears a leader. A full disk does not count: clients have to delete.
    Node,
    Reads,
    ReadsAndWrites,
    /// Whether the cluster would also work with one machine less.
    Maintenance,
}

impl Probe {
    pub(crate) fn of(request: &Parts) -> Option<Probe> {
        let name = request.uri.path().strip_prefix("/minio/health/")?;
        let query = request.uri.query().unwrap_or_default();
        let is_signed = request.headers.contains_key(AUTHORIZATION) || query.contains("Signature=");
        if is_signed || !matches!(request.method, Method::GET | Method::HEAD) {
            return None;
        }
        let is_maintenance = query.split('&').any(|pair| pair == "maintenance=true");
        match name {
            "live" => Some(Probe::Live),
            "node" => Some(Probe::Node),
            "cluster" | "cluster/read" if is_maintenance => Some(Probe::Maintenance),
            "ready" | "cluster" => Some(Probe::ReadsAndWrites),
            "cluster/read" => Some(Probe::Reads),
            _ => None,
        }
    }

    pub(crate) async fn answer(self, gateway: &Gateway) -> Response<Body> {
        if self == Probe::Live {
            return status(StatusCode::OK);
        }
        // A client that waits for the restart must not take this process for the next one.
        if gateway.restart.is_cancelled() {
            return status(StatusCode::SERVICE_UNAVAILABLE);
        }
        let Ok(Ok(description)) = timeout(DESCRIBE_TIMEOUT, gateway.accounts.member().describe()).await
        else {
            return status(StatusCode::SERVICE_UNAVAILABLE);
        };
        let health = Health::of(&description);
        let is_caught_up = gateway.is_caught_up.load(Ordering::Relaxed);
        status(match self {
            Probe::Node if is_caught_up && health.outage.is_none() => StatusCode::OK,
            Probe::Node => StatusCode::SERVICE_UNAVAILABLE,
            Probe::Reads if health.reads.is_ok() => StatusCode::OK,
            _ if !health.is_ready() => StatusCode::SERVICE_UNAVAILABLE,
            Probe::Maintenance if health.tolerates == 0 => StatusCode::PRECONDITION_FAILED,
            _ => StatusCode::OK,
        })
    }
}

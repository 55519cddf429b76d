//! The S3 gateway, as a part of `up` and `dev`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_client::Config;
use gossamer_proto::address::Listen;
use gossamer_proto::certificate::Certificate;
use gossamer_proto::listener::Bound;
use gossamer_proto::trust::Trust;
use gossamer_s3::{CLUSTER_TIMEOUT, DAY, LOCAL_LOGIN, PORT};
use gossamer_world::World;
use tokio_util::sync::CancellationToken;

use crate::failure::{FAILED, Failure};
use crate::place::{self, ProgramPort};
use crate::show::tell;

/// The port of S3, with and without encryption.
const S3: ProgramPort = ProgramPort { option: "--s3", port: PORT, encrypted_by: "--cert and --key" };

/// A gateway that is about to serve.
pub(super) struct Gateway {
    bound: Bound,
    certificate: Option<Arc<Certificate>>,
}

/// Binds the address of the gateway, if it is wanted. Without a certificate, other machines are served only if `plain`.
pub(super) async fn bind(
    world: &World,
    listen: Option<Listen>,
    certificate: Option<Arc<Certificate>>,
    plain: bool,
    trust: &Trust,
) -> Result<Option<Gateway>, Failure> {
    if listen.is_none() {
        return Ok(None);
    }
    let is_open = plain || certificate.is_some();
    let at = S3.at(listen, is_open, trust)?;
    Ok(Some(Gateway { bound: place::bind(world, at, trust).await?, certificate }))
}

/// Binds the usual port on this machine, or any free one.
pub(super) async fn bind_here(world: &World, host: SocketAddr) -> Result<Gateway, Failure> {
    let usual = SocketAddr::new(host.ip(), PORT);
    let bound = match Bound::bind(world, usual, &Trust::Loopback).await {
        Ok(bound) => bound,
        Err(_) => place::bind(world, host, &Trust::Loopback).await?,
    };
    Ok(Gateway { bound, certificate: None })
}

impl Gateway {
    pub(super) fn url(&self) -> String {
        let scheme = if self.certificate.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.bound.addr())
    }

    /// Serves until shutdown, through the queue server at `queue`. Content is read from the node `near` if possible.
    pub(super) async fn serve(
        self,
        world: World,
        queue: String,
        trust: Trust,
        near: Arc<AtomicU64>,
        shutdown: CancellationToken,
    ) -> Result<(), Failure> {
        let config = Config { trust, near, patience: CLUSTER_TIMEOUT, ..Config::new(world, vec![queue]) };
        let config = Config { own_threads: true, ..config };
        let served = gossamer_s3::serve(config, self.bound, self.certificate, day(), shutdown).await;
        served.map_err(|error| Failure::new(FAILED, error))
    }
}

/// The number of the node in this process, once it is known.
pub(super) fn node_of(config: &gossamer_cluster_node::config::Config) -> Arc<AtomicU64> {
    let (near, mut member) = (Arc::new(AtomicU64::new(0)), config.member.subscribe());
    let known = near.clone();
    tokio::spawn(async move {
        loop {
            let node = member.borrow_and_update().as_ref().map_or(0, |member| member.node_id);
            known.store(node, Ordering::Relaxed);
            if member.changed().await.is_err() {
                return;
            }
        }
    });
    near
}

/// How long a day of lifecycle rules is. Tests cannot wait for a real one.
fn day() -> Duration {
    let seconds = std::env::var("GOSSAMER_S3_DAY").ok().and_then(|seconds| seconds.parse::<u64>().ok());
    seconds.filter(|seconds| *seconds > 0).map_or(DAY, Duration::from_secs)
}

/// Says how programs on this machine use the gateway.
pub(super) fn say_how(url: &str) {
    let (id, secret) = LOCAL_LOGIN;
    tell!("S3 is at {url}. For aws, and then for rclone:");
    tell!("    export AWS_ENDPOINT_URL={url} AWS_REGION=us-east-1");
    tell!("    export AWS_ACCESS_KEY_ID={id} AWS_SECRET_ACCESS_KEY={secret}");
    tell!("    aws s3 mb s3://photos");
    tell!("    rclone config create gossamer s3 provider=Other endpoint={url} env_auth=true");
}

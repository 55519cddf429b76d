//! The S3 gateway.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_client::Config as ClientConfig;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::report::standing::Standing;
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_s3::{CLUSTER_TIMEOUT, DAY, PORT, Server};
use gossamer_world::World;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::exposure::{Context, Listener, Port};
use crate::minio::Setup;
use crate::place::{self, ProgramPort};
use crate::{Config, Error, notify};

/// The port of S3, with and without encryption.
const S3: ProgramPort = ProgramPort { option: "--s3", port: PORT, encrypted_by: "--cert and --key" };

/// A gateway that is about to serve.
pub(crate) struct Gateway {
    pub(crate) listener: Listener,
    /// Connections wait in the kernel until this is done, because scripts go on at the first answer.
    setup: Option<Setup>,
}

impl Gateway {
    /// Binds the address of the gateway, if the user has asked for it.
    pub(crate) async fn bind(
        world: &World,
        machine: &Config,
        trust: &Trust,
        setup: Option<Setup>,
    ) -> Result<Self, Error> {
        if machine.ports.s3.is_none() {
            return Ok(Gateway { listener: Listener::closed(Port::S3), setup });
        }
        let at = S3.at(machine.ports.s3, machine.plain || machine.certificate.is_some(), trust)?;
        Ok(Gateway { listener: Listener::open(Port::S3, at, place::bind(world, at, trust).await?), setup })
    }

    /// Binds the usual port on loopback, or any free one.
    pub(crate) async fn bind_loopback(world: &World) -> Result<Self, Error> {
        let at = S3.at(None, false, &Trust::Loopback)?;
        Ok(Gateway {
            listener: Listener::open(Port::S3, at, place::bind_loopback(world, PORT).await?),
            setup: None,
        })
    }

    /// Serves until shutdown, whenever S3 is on, or until a request to restart. Content is read from the node `near` if possible.
    /// The health checks tell its `standing`.
    pub(crate) async fn serve(
        self,
        client: ClientConfig,
        near: Arc<AtomicU64>,
        local_port: LocalPort,
        standing: watch::Receiver<Standing>,
        context: Arc<Context>,
        shutdown: CancellationToken,
    ) -> Result<(), Error> {
        let client = ClientConfig { near, patience: CLUSTER_TIMEOUT, ..client };
        let certificate = Some(context.certificate.clone());
        let server =
            Server::new(client.clone(), local_port, certificate, context.exposure.subscribe(), day())
                .map_err(Error::part)?;
        if let Some(setup) = &self.setup {
            let setup = Box::pin(setup.run(client, &server, context.exposure.subscribe()));
            shutdown.run_until_cancelled(setup).await.transpose()?;
        }
        let serving =
            self.listener.run(context, |bound, stop| Box::pin(server.serve(bound, stop)), shutdown.clone());
        let restarting = async {
            let restart = shutdown.run_until_cancelled(server.wait_for_restart()).await;
            shutdown.cancel();
            restart
        };
        let catching_up = shutdown.run_until_cancelled(async {
            notify::until_ready(standing).await;
            server.note_caught_up();
        });
        let ((), restart, _) = tokio::join!(Box::pin(serving), restarting, catching_up);
        // Only in MinIO mode do the other servers wait for this one.
        if self.setup.is_some() {
            server.drain().await;
        }
        restart.map_or(Ok(()), |()| Err(Error::Restart))
    }
}

/// The number of the node in this process, once it is known.
pub(crate) fn node_of(config: &gossamer_cluster_node::config::Config) -> Arc<AtomicU64> {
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

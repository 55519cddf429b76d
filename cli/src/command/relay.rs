//! `gossamer relay`: lets MQTT clients in at a machine that stores no files.
//!
//! The relay forwards each client to a broker of the cluster. If that broker dies, the client loses its connection. When it reconnects, it
//! reaches another broker, which has its session. Clients without a password have the rights of the relay's own key.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use gossamer_client::topics::Brokers;
use gossamer_proto::listener::Accepted;
use gossamer_proto::trust::Trust;
use gossamer_world::{Stream, World};
use tokio::io::{AsyncWriteExt, ReadHalf, WriteHalf, copy, split};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::client_of;
use super::signals::until_signal;
use crate::args::{Common, Relay};
use crate::failure::{Failure, REFUSED};
use crate::place;
use crate::show::tell;
use crate::whereabouts::{self, ClusterAccess};

/// The usual port of MQTT.
const PORT: u16 = 1883;
/// How long a client may wait for a broker.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long one side may keep a connection that the other has ended.
const HALF_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Clients that are served at a time.
const MAX_CLIENTS: usize = 4096;

/// Runs until a signal, and stops as other servers do.
pub(super) async fn serve(common: &Common, relay: Relay) -> Result<(), Failure> {
    let shutdown = CancellationToken::new();
    let running = shutdown.clone().run_until_cancelled_owned(Box::pin(run(common, relay)));
    until_signal(async { running.await.unwrap_or(Ok(())) }, shutdown).await
}

async fn run(common: &Common, relay: Relay) -> Result<(), Failure> {
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    if trust.token().is_some_and(|token| token.client().is_none()) {
        let text = "with the cluster's token, clients without a password could do everything; give the relay a key of its own: \
                    gossamer key add NAME --topics FILTER";
        return Err(Failure::new(REFUSED, text));
    }
    let client = client_of(common, queues, trust)?;
    let at = relay.listen.unwrap_or_default().or(SocketAddr::new(Ipv4Addr::LOCALHOST.into(), PORT));
    // The brokers authenticate the clients.
    let bound = place::bind(&World::real(), at, &Trust::Insecure).await?;
    tell!("MQTT on {}", bound.addr());
    let slots = Arc::new(Semaphore::new(MAX_CLIENTS));
    while let Ok(slot) = slots.clone().acquire_owned().await {
        let accepted = bound.accept_plain().await;
        let brokers = Brokers::new(client.clone());
        tokio::spawn(async move {
            pass(accepted, brokers).await;
            drop(slot);
        });
    }
    Ok(())
}

async fn pass(accepted: Accepted, mut brokers: Brokers) {
    let from = accepted.from();
    let ended = match timeout(CONNECT_TIMEOUT, brokers.connect()).await {
        Ok(Ok(broker)) => join(accepted.into_stream(), broker).await.map_err(|error| error.to_string()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!("no broker answers within {CONNECT_TIMEOUT:?}")),
    };
    if let Err(why) = ended {
        tracing::info!(%from, %why, "a client was not served any more");
    }
}

/// Forwards what each side sends. When one side has closed, the other may go on for [`HALF_CLOSE_TIMEOUT`]: without a limit, a client that
/// ignores the close would keep its slot for ever.
async fn join(client: Stream, broker: Stream) -> io::Result<()> {
    let ((from_client, to_client), (from_broker, to_broker)) = (split(client), split(broker));
    let there = pin!(one_way(from_client, to_broker));
    let back = pin!(one_way(from_broker, to_client));
    let (Either::Left((ended, other)) | Either::Right((ended, other))) = select(there, back).await;
    ended?;
    timeout(HALF_CLOSE_TIMEOUT, other).await.unwrap_or(Ok(()))
}

async fn one_way(mut from: ReadHalf<Stream>, mut to: WriteHalf<Stream>) -> io::Result<()> {
    copy(&mut from, &mut to).await?;
    to.shutdown().await
}

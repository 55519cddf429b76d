//! Lets MQTT clients in at a machine that stores no files.
//!
//! The relay forwards each client to a broker of the cluster. If that broker dies, the client loses its connection. When it reconnects, it
//! reaches another broker, which has its session. Clients without a password have the rights of the relay's own key.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use gossamer_client::Client;
use gossamer_client::topics::Brokers;
use gossamer_proto::address::Listen;
use gossamer_proto::listener::{Accepted, Bound};
use gossamer_proto::trust::Trust;
use gossamer_world::{Stream, World};
use tokio::io::{AsyncWriteExt, ReadHalf, WriteHalf, copy, split};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::{Error, place};

/// The usual port of MQTT.
const PORT: u16 = 1883;
/// How long a client may wait for a broker.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long one side may keep a connection that the other has ended.
const HALF_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Clients that are served at a time.
const MAX_CLIENTS: usize = 4096;

/// Binds the port for clients, by default on loopback.
pub async fn bind(listen: Option<Listen>) -> Result<Bound, Error> {
    let at = listen.unwrap_or_default().or(SocketAddr::new(Ipv4Addr::LOCALHOST.into(), PORT));
    // The brokers authenticate the clients.
    place::bind(&World::real(), at, &Trust::Insecure).await
}

/// Forwards clients to the cluster of `client`, until the future is dropped.
pub async fn serve(bound: Bound, client: Client) {
    let slots = Arc::new(Semaphore::new(MAX_CLIENTS));
    while let Ok(slot) = slots.clone().acquire_owned().await {
        let accepted = bound.accept_plain().await;
        let brokers = Brokers::new(client.clone());
        tokio::spawn(async move {
            pass(accepted, brokers).await;
            drop(slot);
        });
    }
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

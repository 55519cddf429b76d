//! Serves the clients in this process, which call the port instead of connecting to it.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits::{CHUNK_BYTES, STALL};
use gossamer_proto::transport::local_port::{DataPort, HashedChunk, Refused};
use gossamer_proto::transport::read::{Question, ReadError};
use gossamer_world::network::BoxFuture;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::refusal::Refusal;
use super::server::unless_unable;
use super::slots::max_arriving_bytes;
use super::{Port, have, read, receive};

/// The port as its callers see it.
pub(super) struct Calls {
    port: Arc<Port>,
    /// Which connections the port accepts.
    trust: Trust,
    /// One permit for each chunk. All callers together get the memory of one source, so that uploads over connections find room.
    storing: Semaphore,
    shutdown: CancellationToken,
}

impl Calls {
    pub(super) fn new(port: Arc<Port>, trust: Trust, shutdown: CancellationToken) -> Self {
        Calls { port, trust, storing: Semaphore::new(max_arriving_bytes() / CHUNK_BYTES), shutdown }
    }

    async fn for_upload<T>(&self, call: impl Future<Output = Result<T, Refusal>>) -> Result<T, Refused> {
        let served = in_time(unless_unable(&self.port, call)).await;
        served.map_err(|refusal| Refused { status: refusal.status(), text: refusal.to_string() })
    }
}

impl DataPort for Calls {
    fn admits(&self, addr: &str, client: &Trust) -> bool {
        let is_known = match (&self.trust, client) {
            (Trust::Cluster(own), Trust::Cluster(client)) => own.accepts(client),
            _ => self.trust.token().is_none() && client.token().is_none(),
        };
        is_known && !self.shutdown.is_cancelled() && addr == self.port.config.own_address.data()
    }

    fn read(&self, question: Question) -> BoxFuture<'_, Result<(Hash, Bytes), ReadError>> {
        Box::pin(async move {
            in_time(read::first(&self.port, question)).await.map_err(|refusal| {
                let text = format!("{} answered: {refusal}", self.port.config.own_address.data());
                if matches!(refusal, Refusal::Gone(_)) {
                    ReadError::Gone(text)
                } else {
                    ReadError::Broken(text)
                }
            })
        })
    }

    fn have<'a>(&'a self, ticket: &'a str, hashes: Vec<Hash>) -> BoxFuture<'a, Result<Bytes, Refused>> {
        Box::pin(async move {
            self.for_upload(pin!(async {
                have::answer(&self.port, have::grant(&self.port, ticket)?, hashes).await
            }))
            .await
        })
    }

    fn store<'a>(
        &'a self,
        ticket: &'a str,
        chunk: HashedChunk,
        window_bytes: u64,
    ) -> BoxFuture<'a, Result<(), Refused>> {
        Box::pin(async move {
            let store = pin!(async {
                let _permit = self.storing.acquire().await;
                receive::hashed(&self.port, ticket, chunk, window_bytes).await
            });
            self.for_upload(store).await
        })
    }
}

async fn in_time<T>(call: impl Future<Output = Result<T, Refusal>>) -> Result<T, Refusal> {
    timeout(STALL, call).await.unwrap_or(Err(Refusal::Late))
}

//! Serves the other brokers.

use std::convert::Infallible;
use std::sync::Arc;

use gossamer_proto::channel::Expect;
use gossamer_proto::limits::{STANDING_KEEP_ALIVE, TOPIC_SESSION_BYTES};
use gossamer_proto::listener::{self, Accepted};
use gossamer_proto::v1;
use gossamer_proto::v1::topics_server::{Topics, TopicsServer};
use tokio::sync::{Notify, mpsc};
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::InterceptorLayer;
use tonic::{Request, Response, Status, Streaming};

use super::heard;
use crate::Shared;

/// Messages to another broker that may wait for the network.
const QUEUE: usize = 2;

/// Where messages to another broker go.
type To = mpsc::Sender<Result<v1::Parcels, Status>>;

/// Begins to serve another broker on a connection. The connection gets a task of its own, in the runtime of the caller.
pub(crate) async fn serve(shared: Arc<Shared>, mut accepted: Accepted, expect: Expect) {
    let (from, node) = (accepted.from(), expect.0.node);
    accepted.change_runtime();
    let service = TopicsServer::new(Service { shared, node })
        .max_decoding_message_size(TOPIC_SESSION_BYTES)
        .max_encoding_message_size(TOPIC_SESSION_BYTES);
    let served = listener::server(STANDING_KEEP_ALIVE)
        .layer(InterceptorLayer::new(expect))
        .add_service(service)
        .serve_with_incoming(tokio_stream::once(Ok::<_, Infallible>(accepted.into_grpc())));
    if let Err(error) = served.await {
        tracing::debug!(%from, %error, "another broker cannot be served");
    }
}

/// What other brokers ask of this one.
struct Service {
    shared: Arc<Shared>,
    /// This machine's node id when the other broker connected.
    node: u64,
}

#[tonic::async_trait]
impl Topics for Service {
    type TakeStream = ReceiverStream<Result<v1::Parcels, Status>>;

    async fn take(
        &self,
        request: Request<Streaming<v1::Want>>,
    ) -> Result<Response<Self::TakeStream>, Status> {
        if self.shared.leaves.is_cancelled() {
            return Err(Status::unavailable("the broker stops"));
        }
        if self.shared.cluster().is_some_and(|cluster| cluster.node() != self.node) {
            return Err(Status::unavailable("this machine is another node now"));
        }
        let mut wants = request.into_inner();
        let first =
            wants.message().await?.ok_or_else(|| Status::invalid_argument("the first request is missing"))?;
        let (to, answers) = mpsc::channel(QUEUE);
        tokio::spawn(attend(self.shared.clone(), self.node, first, wants, to));
        Ok(Response::new(ReceiverStream::new(answers)))
    }

    async fn claim(
        &self,
        request: Request<v1::ClaimSession>,
    ) -> Result<Response<v1::ClaimedSession>, Status> {
        let session = self.shared.state().claimed(&request.into_inner(), Instant::now());
        Ok(Response::new(v1::ClaimedSession { session }))
    }

    async fn keep(&self, request: Request<v1::KeepSessions>) -> Result<Response<v1::KeptSessions>, Status> {
        let (outdated, changes) = self.shared.state().keep(&request.into_inner(), Instant::now());
        heard(&self.shared, &changes).await;
        Ok(Response::new(v1::KeptSessions { outdated }))
    }
}

/// Gives messages to another broker until that one closes the stream or opens a later one, or this broker stops, or its machine is no
/// longer the node `here`.
async fn attend(shared: Arc<Shared>, here: u64, first: v1::Want, mut wants: Streaming<v1::Want>, to: To) {
    let node = first.node;
    let (stream, wake) = shared.state().open_outlet(&first, Instant::now());
    let leaves = tokio::select! {
        () = hear(&shared, node, &mut wants) => false,
        () = give(&shared, node, stream, &wake, to) => shared.leaves.is_cancelled(),
        () = replaced(&shared, here) => false,
    };
    if leaves {
        // The other broker closes its side once it has taken everything.
        hear(&shared, node, &mut wants).await;
    }
    shared.state().close_outlet(node, stream, Instant::now());
}

/// Resolves when this machine's node id is no longer `node`.
async fn replaced(shared: &Shared, node: u64) {
    let mut joined = shared.cluster.subscribe();
    let _ = joined.wait_for(|now| now.as_ref().is_some_and(|cluster| cluster.node() != node)).await;
}

/// Receives the subscriptions and confirmations of another broker until it closes the stream.
async fn hear(shared: &Shared, node: u64, wants: &mut Streaming<v1::Want>) {
    while let Ok(Some(want)) = wants.message().await {
        shared.state().wanted(node, &want);
    }
}

/// Sends messages to another broker until that one has a later connection, or until this broker stops and has sent the remaining ones.
async fn give(shared: &Shared, node: u64, stream: u64, wake: &Notify, to: To) {
    loop {
        // Waits for room in the channel first, so that each batch is as large as possible.
        let Ok(place) = to.reserve().await else { return };
        let next = shared.state().parcels(node, stream, Instant::now());
        match next {
            Err(_replaced) => return,
            Ok(Some(parcels)) => place.send(Ok(parcels)),
            Ok(None) => {
                drop(place);
                tokio::select! {
                    biased;
                    () = wake.notified() => {}
                    () = shared.leaves.cancelled() => return,
                }
            }
        }
    }
}

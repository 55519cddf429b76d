//! The gRPC service for clients.

use std::sync::Arc;

use gossamer_proto::budget::Budget;
use gossamer_proto::limits::{BEAT, MESSAGE_BYTES, QUEUE_BYTES};
use gossamer_proto::rights::{ANONYMOUS, GUESTS, MEMBER};
use gossamer_proto::serving::source::Source;
use gossamer_proto::trace::{self, Event, RequestIds};
use gossamer_proto::transport::channel::{EPOCH_BESIDE_HEADER, EPOCH_HEADER};
use gossamer_proto::transport::listener::{Origin, TokenState};
use gossamer_proto::v1::door_server::{Door, DoorServer};
use gossamer_proto::v1::{self, Answer, Code, DescribeRequest, Description, Failure, Request};
use gossamer_world::cgroup::memory_limit;
use tokio::time::{Duration, Instant, sleep};
use tonic::{Response, Status, Streaming};

use crate::outbox::OutboxStream;
use crate::queue::{ClientId, Queue, Submission};
use crate::request_memory::Counted;
use crate::server::Server;
use crate::{former_token, guest};

/// Maximum time that a task may wait, whatever its client requests.
const MAX_WAIT: Duration = Duration::from_secs(600);

/// Maximum number of nodes that a client may exclude. There are never more slow nodes at the same
/// time.
const MAX_EXCLUDED_NODES: usize = 256;

const _: () = assert!(MESSAGE_BYTES < QUEUE_BYTES);

/// Implements the gRPC service for clients.
pub(crate) struct ClientService(pub(crate) Arc<Server>);

impl ClientService {
    pub(crate) fn service(server: Arc<Server>) -> Counted<DoorServer<Self>> {
        let service = DoorServer::new(ClientService(server))
            .max_decoding_message_size(MESSAGE_BYTES)
            .max_encoding_message_size(MESSAGE_BYTES);
        Counted::new(service, Budget::within(memory_limit()).request_bytes)
    }
}

#[tonic::async_trait]
impl Door for ClientService {
    type SubmitStream = OutboxStream<Answer>;

    async fn describe(
        &self,
        request: tonic::Request<DescribeRequest>,
    ) -> Result<Response<Description>, Status> {
        self.0.check_target(request.metadata())?;
        let DescribeRequest { at_once, is_routine, is_confidential } = *request.get_ref();
        if !is_routine && !self.0.dispatcher.note_request() && !at_once {
            sleep(BEAT).await;
        }
        let origin = request.extensions().get::<Origin>();
        let has_token = origin.is_none_or(|it| it.by == MEMBER && it.token.state() == TokenState::Valid);
        let description =
            if is_confidential && has_token { self.0.describe_confidentially() } else { self.0.describe() };
        Ok(Response::new(description))
    }

    async fn submit(
        &self,
        request: tonic::Request<Streaming<Request>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        self.0.check_target(request.metadata())?;
        let (ended, by) = (self.0.shutdown.child_token(), guest::requester(&request));
        let source = Source::of(&request);
        let origin = request.extensions().get::<Origin>();
        let token = origin.map(|origin| origin.token.clone()).unwrap_or_default();
        let (client, answers) = self.0.dispatcher.register_client(ended.clone());
        let (server, mut requests) = (self.0.clone(), request.into_inner());
        tokio::spawn(async move {
            while let Some(Ok(Some(mut request))) = ended.run_until_cancelled(requests.message()).await {
                if !request.cancel {
                    let Some(task) = former_token::allowed(token.state(), request.task) else {
                        // Not answered with a refusal, because the client may have the new token by now. It then connects again.
                        token.end_when_replaced();
                        break;
                    };
                    request.task = task;
                }
                if by == GUESTS
                    && !request.cancel
                    && let Err(failure) = guest::check(&request.task)
                {
                    let ids = RequestIds::decode(request.request_ids);
                    let line = format_args!("queue server: refused a linked cluster: {}", failure.message);
                    trace::log(Event::Refused, ids.non_empty(), &failure.message, line);
                    server.dispatcher.reject(client, request.id, failure);
                } else {
                    handle_request(&server, client, (source, by), request);
                }
            }
            server.dispatcher.client_gone(client);
        });
        let mut response = Response::new(answers);
        let epoch = self.0.founding.cluster().map_or(0, |cluster| cluster.epoch);
        response.metadata_mut().insert(EPOCH_HEADER, epoch.into());
        for epoch in self.0.refused_members.led_epochs(Instant::now()) {
            response.metadata_mut().append(EPOCH_BESIDE_HEADER, epoch.into());
        }
        Ok(response)
    }
}

fn handle_request(server: &Server, client: ClientId, (source, by): (Source, u64), request: Request) {
    if request.cancel {
        return server.dispatcher.cancel(client, request.id);
    }
    let queue = match request.queue() {
        v1::Queue::LeaderQueue => Queue::Leader,
        v1::Queue::ReadQueue => Queue::Read,
        v1::Queue::Unspecified => {
            return server.dispatcher.reject(
                client,
                request.id,
                Failure::new(Code::Invalid, "a task for no queue"),
            );
        }
    };
    if request.exclude.len() > MAX_EXCLUDED_NODES {
        let why =
            format!("{} nodes are excluded; at most {MAX_EXCLUDED_NODES} can be", request.exclude.len());
        return server.dispatcher.reject(client, request.id, Failure::new(Code::Invalid, why));
    }
    let deadline = Instant::now() + Duration::from_millis(request.time_left_ms).min(MAX_WAIT);
    let by = if request.is_anonymous && by == MEMBER { ANONYMOUS } else { by };
    let Request { id: request, task, exclude, prefer, request_ids, .. } = request;
    let request_ids = RequestIds::decode(request_ids);
    let submission = Submission { request, request_ids, source, by, queue, task, deadline, exclude, prefer };
    server.dispatcher.submit(client, submission);
}

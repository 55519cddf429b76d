//! Serves as a member of the cluster until shutdown, or until something forbids the node to go on.

use futures_util::FutureExt;
use futures_util::future::join;
use gossamer_proto::Protocol;
use gossamer_proto::limits;
use gossamer_proto::transport::channel::Expect;
use gossamer_proto::transport::listener::{self, Bound};
use gossamer_proto::v1::floating_address_server::FloatingAddressServer;
use gossamer_proto::v1::peer_server::PeerServer;
use gossamer_proto::v1::tree_server::TreeServer;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::{Lacks, Node, RunError, recover, standing};
use crate::backup::ServingNode;
use crate::enter::{EnterError, Expulsion};
use crate::lead::Lead;
use crate::lead::membership::partner;
use crate::lead::succession::Reason;
use crate::net::data_ports;
use crate::net::service::Service;
use crate::raft::BarrierError;
use crate::storage::kv::backend::Backend;
use crate::storage::{collect, repair, scrub, trim_log, undo_space, watchdog};
use crate::topics::Topics;
use crate::{access, alerts, data, key_use, lead, read, report, steal, topics};

/// Number of queue servers that may hand out all offered credits at the same time.
const MAX_BUSY_QUEUE_SERVERS: usize = 4;

impl Node {
    /// Serves until shutdown or failure; at shutdown leadership is handed over first, so that no client waits for an election.
    pub(super) async fn serve(
        &self,
        control: Bound,
        data: Bound,
        shutdown: CancellationToken,
    ) -> Result<(), RunError> {
        let node = &self.context;
        let stop = CancellationToken::new();
        let mut work = JoinSet::new();
        let mut server = std::pin::pin!(self.spawn(&mut work, control, data, &stop));
        let offer = node.config.backup.offer(ServingNode {
            raft: node.raft.clone(),
            catalogue: node.catalogue.clone(),
            chunks: node.chunks.clone(),
            holders: node.holders.clone(),
            inquiry: node.inquiry.clone(),
            epoch: node.member.epoch,
        });
        let ended = tokio::select! {
            biased;
            // This comes first, because Raft fails for the same reason.
            found = node.raft.diverged() => Err(RunError::Diverged(found)),
            lacks = self.detector.set_back(&node.raft, &self.admission, &node.member) => {
                Err(RunError::SetBack(lacks))
            }
            epoch = recover::ordered(&self.recovery) => Err(RunError::Recovery(epoch)),
            failed = self.failed() => Err(RunError::Failed(failed)),
            panicked = panicked(&mut work) => Err(RunError::Failed(panicked)),
            () = shutdown.cancelled() => Ok(()),
            expelled = self.expelled() => Err(match expelled {
                Expulsion::Refused(why) => EnterError::Refused(why).into(),
                Expulsion::LaterEpoch(epoch) => RunError::SetBack(Lacks::Recovery(epoch)),
            }),
            ended = server.as_mut() => match ended {
                Ok(()) => Err(RunError::Failed("the gRPC server ended by itself".to_owned())),
                Err(error) => Err(error.into()),
            },
        };
        drop(offer);
        if ended.is_err() {
            // The node waits for nothing here: until the error is noted, the next start would trust files that may be damaged.
            stop.cancel();
            // Noting the error may hang on this disk.
            node.raft.withdraw();
            return ended;
        }
        // The node serves until another one leads, because the others have to reach it for that.
        tokio::select! {
            _ = Box::pin(join(node.succession.hand_over(Reason::Stopping), partner::announce_stop(node))) => {}
            _ = server.as_mut() => {}
        }
        stop.cancel();
        match tokio::time::timeout(limits::STOP, first_panic(&mut work)).await {
            Ok(None) => {}
            // A task has failed meanwhile, so this is no clean stop.
            Ok(Some(panicked)) => return Err(RunError::Failed(panicked)),
            // No acknowledged write depends on the tasks that are still running.
            Err(_) => tracing::warn!("something was still under way {:?} after the stop began", limits::STOP),
        }
        self.failed().now_or_never().map_or(Ok(()), |why| Err(RunError::Failed(why)))
    }

    fn spawn(
        &self,
        work: &mut JoinSet<()>,
        control: Bound,
        data: Bound,
        stop: &CancellationToken,
    ) -> impl Future<Output = Result<(), tonic::transport::Error>> + use<> {
        let node = &self.context;
        // Each queue server may hand out all the credits that it was offered. With more than [`MAX_BUSY_QUEUE_SERVERS`] queue servers, the
        // channel is the limit.
        let (leader_claims, leader_tasks) =
            mpsc::channel(limits::LEADER_CREDITS as usize * MAX_BUSY_QUEUE_SERVERS);
        let (read_claims, read_tasks) = mpsc::channel(limits::READ_CREDITS as usize * MAX_BUSY_QUEUE_SERVERS);
        work.spawn(node.disk.clone().run(self.storage.gate.clone(), stop.clone()));
        work.spawn(self.storage.disks.clone().run(node.chunks.clone(), stop.clone()));
        work.spawn(report::run(self.reporter.clone(), stop.clone()));
        work.spawn(until_stopped(stop, report::folders::run(self.reporter.clone())));
        let data = data.with_guests(node.guests.clone()).with_plain_chunks(self.plain_chunks());
        work.spawn(data::run(data, self.data_config(), stop.clone()));
        let lead =
            Lead::new(node.clone(), self.write.clone(), self.neighbours.clone(), self.reporter.clone());
        work.spawn(lead::run(lead, leader_tasks, stop.clone()));
        let reads = read::Server::new(node.clone(), self.neighbours.clone(), self.reporter.clone());
        work.spawn(read::run(reads, read_tasks, stop.clone()));
        work.spawn(steal::run(self.steal_config(leader_claims, read_claims), stop.clone()));
        work.spawn(collect::run(node.world.clone(), node.chunks.clone(), stop.clone()));
        let (catalogue, chunks) = (node.catalogue.clone(), node.chunks.clone());
        work.spawn(undo_space::run(node.world.clone(), catalogue, chunks, stop.clone()));
        let (storage, blocking) = (self.storage.clone(), node.world.blocking);
        work.spawn(trim_log::run(storage, blocking, self.scrub.cut.clone(), stop.clone()));
        work.spawn(scrub::run(self.scrub.clone(), stop.clone()));
        work.spawn(node.agreement.clone().count(stop.clone()));
        work.spawn(until_stopped(stop, data_ports::run(node.peers.clone(), self.reporter.clone())));
        work.spawn(access::run(self.access_config(), stop.clone()));
        if let Some(link) = node.config.exposure.clone() {
            let (tree, peers) = (node.tree.clone(), node.peers.clone());
            work.spawn(link.run(node.member.node_id, node.exposure.clone(), tree, peers, stop.clone()));
        }
        if node.config.neighbours {
            work.spawn(self.neighbours.clone().run(stop.clone()));
        }
        let others = self.repair_source();
        work.spawn(repair::run(
            node.world.clone(),
            node.chunks.clone(),
            node.catalogue.clone(),
            others,
            stop.clone(),
        ));
        work.spawn(node.spread.clone().run(node.config.witness.clone(), stop.clone()));
        if !node.config.provision.is_far {
            work.spawn(node.tree.clone().run(stop.clone()));
        }
        if let Some(broker) = &node.config.broker {
            work.spawn(topics::run(broker.clone(), Topics::new(node.clone()), stop.clone()));
        }
        work.spawn(node.raft.clone().refill(stop.clone()));
        work.spawn(until_stopped(stop, standing::run(node.clone())));
        work.spawn(until_stopped(stop, alerts::run(node.clone())));
        work.spawn(until_stopped(stop, alerts::keep_sent(node.clone())));
        work.spawn(until_stopped(stop, key_use::run(node.clone())));
        let expect = Expect(node.peers.target(node.member.node_id));
        let raft = node.raft.service().server();
        let service = Service {
            node: node.clone(),
            write: self.write.clone(),
            reporter: self.reporter.clone(),
            recovery: self.recovery.clone(),
        };
        let peer = PeerServer::new(service)
            .max_decoding_message_size(limits::MESSAGE_BYTES)
            .max_encoding_message_size(limits::MESSAGE_BYTES);
        let (broker, expected) = (node.config.broker.clone(), expect.clone());
        let incoming = control.incoming_after(move |accepted| {
            // A caller at this port can write into the log.
            accepted.origin().token.end_when_replaced();
            match &broker {
                // Messages stay on the broker's thread, so that nothing here waits behind them.
                Some(broker) if accepted.protocol() == Protocol::Links => {
                    broker.link(accepted, expected.clone());
                    None
                }
                _ => Some(accepted),
            }
        });
        let stopped = stop.clone();
        // The callers themselves send PINGs more often, and a caller that is gone holds up nobody.
        listener::server(limits::STANDING_KEEP_ALIVE)
            .layer(tonic::service::InterceptorLayer::new(expect))
            .add_routes(node.config.services.clone().routes())
            .add_service(raft)
            .add_service(peer)
            .add_optional_service(node.config.exposure.clone().map(FloatingAddressServer::new))
            .add_service(TreeServer::new(node.tree.clone()))
            .serve_with_incoming_shutdown(incoming, stopped.cancelled_owned())
    }

    /// Resolves when this node must not go on as a member.
    async fn expelled(&self) -> Expulsion {
        let node = &self.context;
        loop {
            let expelled =
                self.admission.expelled(&node.member, &node.view, self.member_status.subscribe()).await;
            let Expulsion::LaterEpoch(epoch) = expelled else { return expelled };
            // The queue servers that were asked may know only the recovered nodes.
            match node.raft.barrier(limits::RPC).await {
                Err(BarrierError::NoLeader(_)) => return expelled,
                // Raft has stopped, and another branch of `serve` ends the node for that reason.
                Err(BarrierError::Stopped(_)) => return std::future::pending().await,
                // A node that lags has a leader, too.
                Ok(_) | Err(BarrierError::Late) => self.admission.memory.ignore(epoch).await,
            }
        }
    }

    /// Resolves when the node must not go on.
    async fn failed(&self) -> String {
        tokio::select! {
            error = self.storage.log.failed() => format!("the log: {error}"),
            error = self.storage.chunks.disks.failed() => format!("the extents: {error}"),
            why = self.storage.snapshots.failed() => format!("a snapshot: {why}"),
            why = self.context.raft.stopped() => why,
            why = self.scrub.progress.failed() => why,
            why = watchdog::hung(|| self.storage.gate.write_activity()) => why,
        }
    }
}

/// For a task that can be cancelled at any point.
fn until_stopped<F: Future>(stop: &CancellationToken, task: F) -> impl Future<Output = ()> + use<F> {
    stop.clone().run_until_cancelled_owned(task).map(drop)
}

/// Resolves when a task of the node has panicked, because the node cannot go on without it.
async fn panicked(work: &mut JoinSet<()>) -> String {
    match first_panic(work).await {
        Some(why) => why,
        None => std::future::pending().await,
    }
}

/// Returns the first panic, or None once all tasks have ended without one.
async fn first_panic(work: &mut JoinSet<()>) -> Option<String> {
    while let Some(ended) = work.join_next().await {
        if let Err(error) = ended {
            return Some(format!("one of its tasks: {error}"));
        }
    }
    None
}

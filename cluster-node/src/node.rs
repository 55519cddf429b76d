//! A node's life: open, enter, start, run, stop.

mod barred_node;
mod begin;
mod error;
mod judge;
mod parts;
mod recover;
pub mod restore;
mod serve;
mod standing;
mod start;

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::report::standing::Standing;
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::transport::listener::Bound;
use gossamer_proto::{level, limits};
use gossamer_world::network::BoxFuture;
use gossamer_world::pending::PendingCalls;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::access::MemberStatus;
use crate::barred::{Barred, State};
use crate::config::Config;
use crate::context::NodeContext;
use crate::enter::recall::VoterMemory;
use crate::enter::{AdmissionClient, EnterError, LevelCheck};
use crate::far::role::Role;
use crate::folder::{Folder, FolderError};
use crate::identity::Member;
use crate::neighbours::Neighbours;
use crate::net::own_address::OwnAddress;
use crate::report::Reporter;
use crate::storage::extents::Provision;
use crate::storage::open::{self, Storage};
use crate::storage::scrub;
use crate::{far, raft, write};
use barred_node::{BarredNode, RunEnd, suspend};
use begin::Start;
pub use error::RunError;
pub use judge::Lacks;
use judge::SetBackDetector;

/// Runs a node in `folder` on two bound ports until shutdown or failure. A node that is barred, or becomes barred, releases the ports and
/// only reports why. If it may take part again, it binds them again.
pub fn run(
    config: Config,
    mut folder: Folder,
    control: Bound,
    data: Bound,
    shutdown: CancellationToken,
) -> BoxFuture<'static, Result<(), RunError>> {
    Box::pin(async move {
        let ports = [&control, &data].map(|bound| (bound.addr(), bound.trust().clone()));
        let (mut control, mut data) = (control, data);
        let level_check = LevelCheck::new(folder.format().has_reached(level::OLDEST_SERVED)?);
        // The level check stops the node through this token.
        let shutdown = shutdown.child_token();
        let ended = loop {
            let life = live(config.clone(), &mut folder, control, data, &level_check, shutdown.clone());
            match Box::pin(life).await {
                Ok(RunEnd::Restart) => {}
                ended => break ended,
            }
            let [first, second] = &ports;
            control = Bound::bind(&config.world, first.0, &first.1).await?;
            data = Bound::bind(&config.world, second.0, &second.1).await?;
        };
        // A node that takes no part leaves its folder as it is.
        if ended.is_ok() && folder.barred().is_none() {
            folder.close()?;
        }
        match level_check.outdated() {
            Some(outdated) => Err(EnterError::Refused(format!("{outdated}. Nothing was changed")).into()),
            None => ended.map(drop),
        }
    })
}

/// Runs the node once, from opening its stores until it stops or has to start again.
async fn live(
    mut config: Config,
    folder: &mut Folder,
    control: Bound,
    data: Bound,
    level_check: &LevelCheck,
    shutdown: CancellationToken,
) -> Result<RunEnd, RunError> {
    let calls = PendingCalls::default();
    config.world.files = calls.track(config.world.files, &config.world.metrics);
    let channels = Channels::new(&config.world, config.trust.clone());
    let role = Role::read(&config.world, folder.dir())?;
    if role == Role::Far {
        config.provision = Provision { is_far: true, ..Provision::default() };
    }
    let own_address = OwnAddress::new(config.advertise.clone(), control.addr().port(), data.addr().port())
        .with_queues(config.own_queues.clone())
        .with_role(role);
    let process = Bytes::copy_from_slice(&config.world.random.id());
    let admission = AdmissionClient {
        channels: channels.clone(),
        queues: config.queues.clone(),
        identity: folder.identity().clone(),
        process: process.clone(),
        own_address: own_address.clone(),
        capacity: config.children,
        role,
        highest: folder.format().highest(),
        memory: Arc::new(VoterMemory::open(&config.world, folder.dir()).await),
        level_check: level_check.clone(),
        shutdown: shutdown.clone(),
    };
    if recover::is_ordered(folder) {
        drop((control, data));
        recover::recover(&config, folder, || Box::pin(recover::is_led(&admission))).await?;
        return Ok(RunEnd::Restart);
    }
    let as_barred = |member: &Member| BarredNode {
        config: config.clone(),
        admission: admission.clone(),
        member: member.clone(),
    };
    if let (Some(barred), Some(member)) = (folder.barred().cloned(), &folder.identity().member) {
        drop((control, data));
        return as_barred(member).stay(folder, &barred).await;
    }
    if folder.barred().is_some() {
        // The node has given up its former place in the cluster, and a crash came before the folder was unbarred.
        folder.unbar()?;
    }
    let opening = open::Config::from(&config);
    let progress = opening.progress.clone();
    let opening = admission.reporting(&progress, Box::pin(open::storage(opening, folder)));
    let (storage, early) = begin::search_during(&admission, opening).await;
    let storage = storage?;
    // If the log was set aside, the node has a new identity.
    let admission = AdmissionClient { identity: folder.identity().clone(), ..admission };
    let as_barred = |member: &Member| BarredNode {
        config: config.clone(),
        admission: admission.clone(),
        member: member.clone(),
    };
    let member = match folder.identity().member.clone() {
        Some(member) => {
            let detector = SetBackDetector::new(folder, &storage, &member, &admission);
            let start = begin::begin(&config, &storage, &member, &admission, &detector, early).await?;
            drop(detector);
            match start {
                Start::TakePart => member,
                Start::Suspend(lacks) => {
                    drop((control, data));
                    let barred = suspend(&config, folder, &storage, lacks).await?;
                    let closed = close(&config, storage, folder.dir()).await;
                    distrust_unless_closed(closed, folder)?;
                    return as_barred(&member).stay(folder, &barred).await;
                }
                Start::FollowEpoch(epoch) => {
                    let closed = close(&config, storage, folder.dir()).await;
                    distrust_unless_closed(closed, folder)?;
                    folder.recovered(epoch)?;
                    tracing::info!(epoch, "this far replica follows a recovery of its cluster");
                    return Ok(RunEnd::Restart);
                }
            }
        }
        None => {
            config.standing.send_replace(Standing::Leaderless("a cluster that takes it in".to_owned()));
            if role == Role::Far {
                Box::pin(far::enter::check_level(&admission)).await?;
            }
            let member = admission.enter().await?;
            folder.enter(member.clone())?;
            member
        }
    };
    tracing::info!(node = member.node_id, cluster = member.cluster_name, "in the cluster");
    config.member.send_replace(Some(member.clone()));
    let as_barred = as_barred(&member);
    let starting = Node::start(config.clone(), folder, storage, calls, member, channels, admission.clone());
    let node = match admission.reporting(&progress, Box::pin(starting)).await {
        Ok(node) => node,
        Err(error) => return Err(distrust_if_needed(error, folder)),
    };
    if let Err(error) = Box::pin(node.serve(control, data, shutdown)).await {
        // This comes first, because a node must still be barred after a restart once it has told others so.
        let barred = match error {
            RunError::Diverged(found) => {
                let barred = Barred { state: State::Diverged, why: found.to_string() };
                folder.bar(barred.clone())?;
                barred
            }
            // Its next start compares its log with the new leader's.
            RunError::SetBack(Lacks::Recovery(_)) if role == Role::Far => {
                node.end_raft().await;
                distrust_unless_closed(node.close(folder.dir()).await, folder)?;
                return Ok(RunEnd::Restart);
            }
            RunError::SetBack(lacks) => suspend(&config, folder, &node.storage, lacks).await?,
            RunError::Recovery(epoch) => {
                let barred = Barred { state: State::Recovering, why: epoch.to_string() };
                folder.bar(barred.clone())?;
                barred
            }
            error => {
                // This comes first, because closing the files may hang on a failing disk, or end the process.
                let error = distrust_if_needed(error, folder);
                node.end_raft().await;
                return Err(error);
            }
        };
        node.end_raft().await;
        distrust_unless_closed(node.close(folder.dir()).await, folder)?;
        return as_barred.stay(folder, &barred).await;
    }
    node.end_raft().await;
    match node.close(folder.dir()).await {
        Ok(()) => Ok(RunEnd::Stopped),
        Err(error) => Err(distrust_if_needed(error, folder)),
    }
}

/// Marks the folder as distrusted if the error may have come from the catalogue or from a sync, so that the next start rebuilds the
/// catalogue. Returns the error.
fn distrust_if_needed(error: RunError, folder: &mut Folder) -> RunError {
    if let RunError::Failed(_) | RunError::Raft(_) | RunError::Close(_) = error
        && let Err(error) = folder.distrust()
    {
        tracing::error!(%error, "the next start cannot be told to build the catalogue anew");
    }
    error
}

/// Marks the folder as distrusted if closing the files has failed. Such a failure does not stop a barred node, because its next start can
/// rebuild the files.
fn distrust_unless_closed(closed: Result<(), RunError>, folder: &mut Folder) -> Result<(), FolderError> {
    let Err(error) = closed else { return Ok(()) };
    tracing::warn!(%error, "not all that can be built anew was kept");
    folder.distrust()
}

/// Closes the files so that the next start can trust them.
async fn close(config: &Config, storage: Storage, dir: &Path) -> Result<(), RunError> {
    storage.log.close().await.map_err(RunError::Close)?;
    let (world, dir) = (config.world.clone(), dir.to_owned());
    config.world.blocking.run(move || storage.close(&world, &dir)).await.map_err(RunError::Close)
}

/// Everything that runs in a started node.
struct Node {
    context: Arc<NodeContext>,
    storage: Storage,
    write: write::Handle,
    reporter: Reporter,
    scrub: scrub::Scrub,
    neighbours: Neighbours,
    admission: AdmissionClient,
    detector: SetBackDetector,
    /// This node's membership according to the log.
    member_status: watch::Sender<MemberStatus>,
    /// The epoch in which this node is to go on alone, once it was told to.
    recovery: watch::Sender<Option<u64>>,
}

impl Node {
    async fn end_raft(&self) {
        if tokio::time::timeout(limits::STOP, self.context.raft.shutdown()).await.is_err() {
            tracing::warn!("raft did not end within {:?}", limits::STOP);
        }
    }

    async fn close(self, dir: &Path) -> Result<(), RunError> {
        close(&self.context.config, self.storage, dir).await
    }
}

impl scrub::Cut for raft::Handle {
    fn towards(&self, index: u64) -> BoxFuture<'_, ()> {
        Box::pin(self.cut_towards(index))
    }
}

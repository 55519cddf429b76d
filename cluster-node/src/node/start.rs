//! Puts the parts of a node together. Only Raft is started here.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::identity::trust::Guests;
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::v1::NodeReport;
use gossamer_world::pending::PendingCalls;
use tokio::sync::watch;

use super::judge::SetBackDetector;
use super::{Node, RunError};
use crate::agreement::Agreement;
use crate::agreement::others::Others;
use crate::config::Config;
use crate::context::NodeContext;
use crate::data::ticket::Tickets;
use crate::disk::DiskMonitor;
use crate::enter::AdmissionClient;
use crate::fetch::{Holders, Inquiry};
use crate::folder::Folder;
use crate::identity::{Former, Member};
use crate::lead::succession::Succession;
use crate::neighbours::Neighbours;
use crate::net::peers::{Cluster, Peers};
use crate::net::reported_queues::ReportedQueues;
use crate::report::Reporter;
use crate::spread::Spread;
use crate::storage::copies::Stores;
use crate::storage::open::{OpenError, Storage};
use crate::storage::scrub;
use crate::tree::{self, Tree};
use crate::{exposure, raft, write};

impl Node {
    pub(super) async fn start(
        config: Config,
        folder: &Folder,
        storage: Storage,
        calls: PendingCalls,
        member: Member,
        channels: Channels,
        admission: AdmissionClient,
    ) -> Result<Self, RunError> {
        let detector = SetBackDetector::new(folder, &storage, &member, &admission);
        let peers =
            Peers::new(channels.clone(), Cluster { id: member.cluster_id.clone(), epoch: member.epoch });
        let provision = config.provision.clone();
        storage.chunks.index.lock().assume(member.node_id, provision).map_err(OpenError::from)?;
        config.witness.iter().for_each(|witness| witness.opened(&storage.chunks));
        let raft = raft::start(raft::Config {
            world: config.world.clone(),
            dir: folder.dir().to_owned(),
            format: folder.format().clone(),
            storage_id: folder.identity().storage_id,
            id: member.node_id,
            cluster: member.cluster_id.clone(),
            log: storage.log.clone(),
            catalogue: storage.catalogue.clone(),
            snapshots: storage.snapshots.clone(),
            chunks: storage.chunks.clone(),
            peers: peers.clone(),
            compaction: config.compaction,
            timing: config.timing,
            witness: config.witness.clone(),
        })
        .await?;
        if member.founder {
            // This does nothing if the log has entries. A founder that crashed right after the grant comes here again.
            raft.initialize().await?;
        }
        let tree = Tree::new(tree::Config {
            world: config.world.clone(),
            raft: raft.clone(),
            catalogue: storage.catalogue.clone(),
            peers: peers.clone(),
            capacity: config.children,
        });
        let stores = Stores {
            node: member.node_id,
            catalogue: storage.catalogue.clone(),
            chunks: storage.chunks.clone(),
        };
        let spread =
            Spread::new(stores, config.provision.clone(), config.world.blocking, raft.clone(), peers.clone());
        let disk = DiskMonitor::new(config.world.blocking, storage.chunks.clone(), calls);
        let succession =
            Succession::new(raft.clone(), peers.clone(), storage.catalogue.clone(), disk.clone());
        let context = Arc::new(NodeContext {
            world: config.world.clone(),
            dir: folder.dir().to_owned(),
            catalogue: storage.catalogue.clone(),
            chunks: storage.chunks.clone(),
            changes: storage.changes.clone(),
            exposure: exposure::Reader::new(storage.catalogue.clone(), &member.cluster_name, &config.trust),
            view: raft.view(),
            proposer: raft::Proposer::new(config.world.clone(), Arc::new(raft.clone())),
            agreement: Agreement::new(&config.world, folder),
            others: Others::default(),
            own_address: admission.own_address.clone(),
            reported: ReportedQueues::new(config.told.clone()),
            guests: Guests::default(),
            alerts: crate::alerts::AlertState::new(config.alert_minute),
            key_use: crate::key_use::KeyUse::default(),
            tickets: Arc::new(Tickets::new(&config.world)),
            holders: Holders::new(
                member.node_id,
                channels.clone(),
                peers.clone(),
                storage.catalogue.clone(),
                storage.chunks.clone(),
                config.world.blocking,
            ),
            inquiry: Arc::new(Inquiry {
                raft: raft.clone(),
                peers: peers.clone(),
                catalogue: storage.catalogue.clone(),
                chunks: storage.chunks.clone(),
                disks: storage.disks.clone(),
                blocking: config.world.blocking,
            }),
            config,
            member,
            disk,
            raft,
            succession,
            tree,
            channels,
            peers,
            spread,
        });
        let scrub = scrub::Scrub {
            world: context.world.clone(),
            dir: folder.dir().to_owned(),
            catalogue: storage.catalogue.clone(),
            chunks: storage.chunks.clone(),
            snapshots: storage.snapshots.clone(),
            log: storage.log.clone(),
            cut: Arc::new(context.raft.clone()),
            others: Some(context.holders.clone()),
            progress: Arc::default(),
            stepping: Arc::default(),
        };
        let fixed = NodeReport {
            pid: std::process::id(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            storage_id: Bytes::copy_from_slice(&folder.identity().storage_id),
            replaces: folder.identity().replaces.iter().map(Former::report).collect(),
            run: folder.identity().run,
            process: admission.process.clone(),
            knows: folder.format().highest(),
            page_port: context.config.page.map_or(0, |(port, _)| port.into()),
            page_encrypted: context.config.page.is_some_and(|(_, is_encrypted)| is_encrypted),
            host_name: context.world.host_name(),
            encryption: storage.disks.folder_encryption().into(),
            ..NodeReport::default()
        };
        let reporter = Reporter::new(context.clone(), fixed, storage.disks.clone(), scrub.progress.clone());
        context.spread.follow_reports(reporter.latest());
        Ok(Node {
            write: write::Handle::new(context.clone()),
            neighbours: Neighbours::new(context.clone()),
            context,
            storage,
            reporter,
            scrub,
            admission,
            detector,
            member_status: watch::Sender::default(),
            recovery: watch::Sender::default(),
        })
    }
}

//! The configuration of each part of the node.

use std::sync::Arc;

use gossamer_proto::setting::{PLAIN_CHUNKS, TextSetting};
use gossamer_proto::trust::{PlainChunks, Trust};
use tokio::sync::mpsc;

use super::Node;
use crate::net::service;
use crate::topics::Topics;
use crate::{access, data, exposure, lead, read, steal};

impl Node {
    pub(super) fn lead(&self) -> lead::Lead {
        lead::Lead {
            config: self.config.clone(),
            exposure: self.exposure(),
            cluster_id: self.member.cluster_id.clone(),
            cluster_name: self.member.cluster_name.clone(),
            epoch: self.member.epoch,
            raft: self.raft.clone(),
            view: self.raft.view(),
            proposer: self.proposer.clone(),
            write: self.write.clone(),
            catalogue: self.storage.catalogue.clone(),
            chunks: self.storage.chunks.clone(),
            changes: self.storage.changes.clone(),
            stuck_uploads: Arc::new(lead::StuckUploads::new(self.config.world.alerts.clone())),
            subscriptions: Arc::default(),
            renewals: Arc::default(),
            peers: self.peers.clone(),
            holders: self.holders.clone(),
            spread: self.spread.clone(),
            planner: Arc::default(),
            report: self.reporter.latest(),
            led: self.led.clone(),
            agreement: self.agreement.clone(),
            others: self.others.clone(),
            admitting: Arc::default(),
            neighbours: self.neighbours.clone(),
            tree: self.tree.clone(),
            succession: self.succession.clone(),
        }
    }

    pub(super) fn exposure(&self) -> exposure::Reader {
        exposure::Reader::new(self.storage.catalogue.clone(), &self.member.cluster_name, &self.config.trust)
    }

    pub(super) fn access_config(&self) -> access::Config {
        let credentials = match &self.config.trust {
            Trust::Cluster(credentials) => Some(credentials.clone()),
            _ => None,
        };
        access::Config {
            raft: self.raft.clone(),
            catalogue: self.storage.catalogue.clone(),
            credentials,
            others: self.others.clone(),
            member_status: self.member_status.clone(),
            access: self.config.access.clone(),
        }
    }

    pub(super) fn data_config(&self) -> data::Config {
        data::Config {
            world: self.config.world.clone(),
            channels: self.channels.clone(),
            chunks: self.storage.chunks.clone(),
            tickets: self.tickets.clone(),
            peers: self.peers.clone(),
            view: self.raft.view(),
            changes: self.storage.changes.clone(),
            catalogue: self.storage.catalogue.clone(),
            holders: self.holders.clone(),
            current: Arc::new(self.raft.clone()),
            own_address: self.own_address.clone(),
            local_port: self.config.local_port.clone(),
            broker: self.config.broker.clone(),
            succession: Some(self.succession.clone()),
        }
    }

    pub(super) fn plain_chunks(&self) -> PlainChunks {
        let catalogue = self.storage.catalogue.clone();
        PlainChunks::follow(move || catalogue.text(TextSetting::Chunks) == PLAIN_CHUNKS)
    }

    pub(super) fn read_config(&self) -> read::Config {
        read::Config {
            world: self.config.world.clone(),
            raft: self.raft.clone(),
            catalogue: self.storage.catalogue.clone(),
            chunks: self.storage.chunks.clone(),
            changes: self.storage.changes.clone(),
            tickets: self.tickets.clone(),
            own_address: self.own_address.clone(),
            holders: self.holders.clone(),
            node: self.member.node_id,
            exposure: self.exposure(),
            served: self.served.clone(),
            epoch: self.member.epoch,
            merger: read::Merger::new(&self.config),
            neighbours: self.neighbours.clone(),
        }
    }

    pub(super) fn steal_config(
        &self,
        leader_claims: mpsc::Sender<steal::Claim>,
        read_claims: mpsc::Sender<steal::Claim>,
    ) -> steal::Config {
        let reporter = self.reporter.clone();
        steal::Config {
            world: self.config.world.clone(),
            channels: self.channels.clone(),
            queues: self.config.queues.clone(),
            cluster_id: self.member.cluster_id.clone(),
            cluster_name: self.member.cluster_name.clone(),
            peers: self.peers.clone(),
            reported: self.reported.clone(),
            others: self.others.clone(),
            view: self.raft.view(),
            report: self.reporter.latest(),
            renew: Arc::new(move || reporter.renew()),
            guests: self.guests.clone(),
            access: self.config.access.subscribe(),
            leader_claims,
            read_claims,
        }
    }

    pub(super) fn topics(&self) -> Topics {
        Topics::new(
            &self.config,
            self.raft.clone(),
            self.peers.clone(),
            self.storage.catalogue.clone(),
            self.storage.changes.clone(),
        )
    }

    pub(super) fn peer_service(&self) -> service::Service {
        service::Service {
            world: self.config.world.clone(),
            raft: self.raft.clone(),
            peers: self.peers.clone(),
            write: self.write.clone(),
            catalogue: self.storage.catalogue.clone(),
            chunks: self.storage.chunks.clone(),
            tickets: self.tickets.clone(),
            reporter: self.reporter.clone(),
            disk: self.disk.clone(),
            agreement: self.agreement.clone(),
            own_address: self.own_address.clone(),
            spread: self.spread.clone(),
            recovery: self.recovery.clone(),
        }
    }
}

//! Connects to the port of one node, without a queue server in between. That port admits the token, but no key.

use gossamer_proto::transport::channel::{ConnectError, Target};
use gossamer_proto::v1::{Description, NodeReport};
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use crate::Client;

/// A gRPC channel whose calls only one node of one cluster accepts.
pub type NodeChannel = InterceptedService<Channel, Target>;

/// Returns a channel to the node of this report. It connects when it is first used.
pub fn open_node_channel(
    client: &Client,
    description: &Description,
    report: &NodeReport,
) -> Result<NodeChannel, ConnectError> {
    let channel = client.0.channels.grpc(&report.control_addr)?;
    let target =
        Target { cluster: description.cluster_id.clone(), epoch: Some(description.epoch), node: report.id };
    Ok(InterceptedService::new(channel, target))
}

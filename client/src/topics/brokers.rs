//! Finds a broker.

use std::time::Duration;

use gossamer_proto::v1::{ReadMany, task};
use gossamer_world::Stream;
use tokio::time::timeout;

use super::TopicsError;
use crate::{Client, Kind, Silent};

/// How long the cluster may take to say why it refuses a client. It is short, because topics also work without a leader.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(1);

/// Finds the brokers of a cluster.
pub struct Brokers {
    pub(super) client: Client,
    /// Counts the attempts, so that each goes to another broker.
    attempts: usize,
}

impl Brokers {
    /// The brokers of the cluster that this client uses, reached with its credentials.
    pub fn new(client: Client) -> Self {
        let attempts = client.0.world.random.number() as usize % 1024;
        Brokers { client, attempts }
    }

    /// A connection to a broker.
    pub async fn connect(&mut self) -> Result<Stream, TopicsError> {
        let described = self.client.describe().await.map_err(|error| match error.kind() {
            Kind::Refused => TopicsError::Denied(error),
            _ => TopicsError::Unavailable(error.to_string()),
        })?;
        let connected = described.nodes.into_iter().filter(|node| node.connected);
        let nodes: Vec<String> = connected.filter_map(|node| Some(node.report?.data_addr)).collect();
        let mut why = "no node is connected".to_owned();
        for _ in 0..nodes.len() {
            self.attempts += 1;
            match self.client.0.channels.topics(&nodes[self.attempts % nodes.len()]).await {
                Ok(stream) => return Ok(stream),
                Err(error) => why = error.to_string(),
            }
        }
        Err(TopicsError::Unavailable(why))
    }

    /// Fails if the cluster refuses this client everything, as it does with an invitation. A broker just closes such a connection.
    pub(super) async fn check_admission(&self) -> Result<(), TopicsError> {
        let mut budget = self.client.budget(&Silent, "use topics".to_owned());
        let nothing = task::Kind::ReadMany(ReadMany::default());
        match timeout(ADMISSION_TIMEOUT, self.client.ask(nothing, &mut budget)).await {
            Ok(Err(error)) if error.kind() == Kind::Refused => Err(TopicsError::Denied(error)),
            _ => Ok(()),
        }
    }
}

//! Finds a broker.

use gossamer_world::Stream;

use super::TopicsError;
use crate::{Client, Kind};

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
}

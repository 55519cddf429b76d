//! Pings the leader, its nodes and other clusters. Clusters pass a ping on in a ring, in the order of their names.

use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::v1::{Code, Failure, Ping, Pinged, outcome, task};

use crate::Client;
use crate::retry::AskError;

impl Client {
    /// Makes the leader send a ping, and retries until there is a leader. Each attempt has an id of its own, so that no cluster takes it
    /// for a ping that it has already answered; `ping.id` is ignored.
    pub async fn ping(&self, ping: Ping) -> Result<Pinged, AskError> {
        let mut budget = self.budget(&*self.0.progress, "ping".to_owned());
        loop {
            let id = Bytes::copy_from_slice(&self.0.world.random.id());
            let pinged = self.pass(Ping { id, ..ping.clone() }, budget.left());
            match budget.explaining(pinged).await {
                Ok(pinged) => return Ok(pinged),
                Err(failure) if failure.is_retryable() => budget.wait(&failure).await?,
                Err(failure) => return Err(budget.failed(failure)),
            }
        }
    }

    /// Passes a ping on, without retries.
    pub async fn pass(&self, ping: Ping, within: Duration) -> Result<Pinged, Failure> {
        let task = task::Kind::Ping(ping).into();
        let mut uncertain = false;
        match self.attempt(&task, within, &mut uncertain, &[]).await?.kind {
            outcome::Kind::Pinged(pinged) => Ok(pinged),
            _ => Err(Failure::new(Code::Internal, "a ping was answered with something else")),
        }
    }
}

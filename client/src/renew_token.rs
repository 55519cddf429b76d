//! Replaces the token of the cluster.

use bytes::Bytes;
use gossamer_proto::token::SECRET_BYTES;
use gossamer_proto::v1::{Queue, RenewToken, outcome, task};

use crate::Client;
use crate::retry::AskError;

impl Client {
    /// Replaces the secret of the cluster's token. New connections need the new token, or the machine key of a member. Open ones can use
    /// files for ten more minutes.
    ///
    /// Returns the members whose keys the cluster does not know yet: if such a member is off now, it has to be given the new token.
    ///
    /// The change is applied once, however often it is sent.
    pub async fn renew_token(&self, secret: [u8; SECRET_BYTES]) -> Result<Vec<u64>, AskError> {
        let mut budget = self.budget(&*self.0.progress, "replace the token".to_owned());
        let operation = Some(self.operation(&mut budget).await?);
        let task = task::Kind::RenewToken(RenewToken { operation, secret: Bytes::copy_from_slice(&secret) });
        match self.ask(Queue::LeaderQueue, task, &mut budget).await?.kind {
            outcome::Kind::TokenRenewed(renewed) => Ok(renewed.without_key),
            _ => Err(budget.nonsense("it was not replaced and did not fail")),
        }
    }
}

//! Reserves room for the writes of a mount (ADR 121). It needs level 5.

use gossamer_proto::level;
use gossamer_proto::v1::{self, mount_change::Kind, task};

use super::{MountError, Session};
use crate::Client;

/// The reservations of a session.
#[derive(Clone, Copy)]
pub struct Reserving<'a>(pub &'a Session);

impl Reserving<'_> {
    /// Whether the cluster is at a level with reservations, as its latest answer has said.
    pub fn is_served(client: &Client) -> bool {
        client.level() >= level::RESERVATIONS
    }

    /// Replaces the reservation in one bucket. Two calls for a bucket must not overlap.
    pub async fn reserve(self, reserve: v1::Reserve) -> Result<v1::Reserved, MountError> {
        self.0.noting_end(Box::pin(self.ask(reserve)).await)
    }

    /// Returns the session for writes whose room is reserved. No quota refuses them, and they may use the reserve of the disks.
    pub fn for_writes(self) -> Session {
        let mut session = self.0.clone();
        session.is_reserved = Reserving::is_served(&session.volume.client);
        session
    }

    async fn ask(self, reserve: v1::Reserve) -> Result<v1::Reserved, MountError> {
        let client = &self.0.volume.client;
        let mut budget = client.mount_budget();
        let operation = Some(v1::Operation { mount: self.0.id().0, ..client.operation(&mut budget).await? });
        let change = Some(v1::MountChange { kind: Some(Kind::Reserve(reserve)) });
        let task = task::Kind::ChangeMount(v1::ChangeMount { operation, change, follow_up: None });
        Ok(client.ask_for(task, &mut budget).await?)
    }
}

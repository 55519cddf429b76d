//! People who own everything, and change settings and alerts without the token.

use gossamer_proto::level;
use gossamer_proto::v1::{SetAdministrator, change_key::Change};

use crate::{AskError, Client};

/// Changes who is an administrator. That takes the token. [`Client::keys`] lists them.
#[derive(Clone, Copy)]
pub struct Administrators<'a>(pub &'a Client);

impl Administrators<'_> {
    /// Makes a person one. This ends the secret with which the person's key was made, an open invitation, and all passwords for
    /// programs.
    pub async fn add(self, name: &str) -> Result<(), AskError> {
        self.set(SetAdministrator { name: name.to_owned(), is_administrator: true }).await
    }

    /// Leaves a person only the rights that were granted.
    pub async fn remove(self, name: &str) -> Result<(), AskError> {
        self.set(SetAdministrator { name: name.to_owned(), is_administrator: false }).await
    }

    async fn set(self, set: SetAdministrator) -> Result<(), AskError> {
        let doing = format!("change the key {}", set.name);
        self.0.change_key_from(level::ADMINISTRATORS, doing, Change::Administrator(set)).await
    }
}

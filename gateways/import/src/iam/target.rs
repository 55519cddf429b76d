//! The users of the cluster that is written. Every change passes here, so a dry run takes the same decisions as an import.

use gossamer_client::Client;
use gossamer_client::users::{Credential, Directory, Users};
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{BindPolicies, ChangeUserGroup, UserGroupStep};

use crate::Error;

/// Whether an import changes the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// It does.
    Write,
    /// It only reports what it would do.
    DryRun,
}

pub(super) struct Target<'a> {
    users: Users<'a>,
    mode: Mode,
    /// What the cluster had before the import.
    pub(super) before: Directory,
}

impl<'a> Target<'a> {
    pub(super) async fn open(client: &'a Client, mode: Mode) -> Result<Self, Error> {
        let users = Users(client);
        Ok(Target { users, mode, before: Box::pin(users.list()).await? })
    }

    /// What an id stands for now. It must not be empty.
    pub(super) async fn find(&self, id: &str) -> Result<Option<Credential>, Error> {
        Ok(Box::pin(self.users.find(id)).await?)
    }

    /// Fails unless every machine understands a policy that needs this level.
    pub(super) async fn require_level(&self, needed: u32) -> Result<(), Error> {
        Ok(gossamer_s3::import::require_level(self.users.0, needed).await?)
    }

    pub(super) async fn change(&self, change: Kind) -> Result<(), Error> {
        if self.mode == Mode::Write {
            Box::pin(self.users.change("import users".to_owned(), change)).await?;
        }
        Ok(())
    }

    pub(super) async fn change_group(
        &self,
        name: &str,
        step: UserGroupStep,
        member: Option<&str>,
    ) -> Result<(), Error> {
        let members = member.map(str::to_owned).into_iter().collect();
        self.change(Kind::ChangeGroup(ChangeUserGroup { name: name.to_owned(), step: step.into(), members }))
            .await
    }
}

/// The change after which a user or group has exactly these policies.
pub(super) fn describe_binding(id: &str, policies: Vec<String>) -> BindPolicies {
    BindPolicies { id: id.to_owned(), attached: policies, detached: Vec::new(), detaches_others: true }
}

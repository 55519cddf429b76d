//! Requests that need no mount session.

use gossamer_proto::level;
use gossamer_proto::v1::{self, Code, Failure, mount_change, outcome, task};
use gossamer_world::network::BoxFuture;

use super::{MountError, SessionId};
use crate::retry::RetryBudget;
use crate::{AskError, Client};

impl Client {
    /// Lists the mounts that may write: those of this key, and those of folders that it may read.
    pub async fn mounts(&self) -> Result<Vec<v1::MountState>, MountError> {
        let read = task::Kind::ReadMounts(v1::ReadMounts::default());
        Ok(self.query::<v1::MountStates>("list the mounts", read).await?.mounts)
    }

    /// Ends the session of a mount, which loses its leases and what it has not written yet. Needs its key, or the right to own its folder.
    pub async fn end_mount(&self, id: SessionId) -> Result<(), MountError> {
        self.change_mount(None, mount_change::Kind::End(id.0)).await.map(drop)
    }

    /// Asks the exclusive mount of a folder to hand it over to a standby, and does not wait for that. Needs the right to own the folder.
    pub async fn request_handover(&self, folder: &str, successor: SessionId) -> Result<(), AskError> {
        let request = v1::HandOver { folder: folder.to_owned(), successor: successor.0 };
        let doing = format!("move the application in {folder}");
        match self.query::<v1::Configured>(&doing, task::Kind::HandOver(request)).await {
            // An older leader does not know the task.
            Err(AskError::Failure { doing, failure })
                if failure.code() == Code::Invalid && self.level() < level::SUPERVISION =>
            {
                let why = format!("this requires {} on every machine", level::program(level::SUPERVISION));
                Err(AskError::Failure { doing, failure: Failure::new(Code::Refused, why) })
            }
            answered => answered.map(drop),
        }
    }

    /// Moves everything in a folder in one step, and returns its new version. `to` has to be empty, and in the same bucket.
    pub async fn move_folder(&self, from: &str, to: &str) -> Result<u64, MountError> {
        let moved = v1::MoveFolder { from: from.to_owned(), to: to.to_owned(), ..Default::default() };
        self.change_mount(None, mount_change::Kind::MoveFolder(moved)).await
    }

    /// Like [`Client::move_folder`], but takes as many steps as the folder needs, and returns the version of the last one. Once the
    /// cluster has begun, it finishes even without this client.
    pub async fn move_folder_in_steps(&self, from: &str, to: &str) -> Result<u64, MountError> {
        let moved = v1::MoveFolder {
            from: from.to_owned(),
            to: to.to_owned(),
            if_absent: false,
            may_take_steps: true,
        };
        self.change_mount(None, mount_change::Kind::MoveFolder(moved)).await
    }

    pub(super) fn mount_budget(&self) -> RetryBudget<'_> {
        self.budget(&*self.0.progress, "ask the cluster".to_owned())
    }

    pub(crate) async fn change_mount(
        &self,
        session: Option<SessionId>,
        kind: mount_change::Kind,
    ) -> Result<u64, MountError> {
        let change = Some(v1::MountChange { kind: Some(kind) });
        self.change_as(session, |operation| {
            task::Kind::ChangeMount(v1::ChangeMount { operation, change, follow_up: None })
        })
        .await
    }

    /// Makes a change that is fenced by `session`. Returns the version that was written or removed, or 0.
    pub(super) fn change_as<'a>(
        &'a self,
        session: Option<SessionId>,
        task: impl FnOnce(Option<v1::Operation>) -> task::Kind + Send + 'a,
    ) -> BoxFuture<'a, Result<u64, MountError>> {
        let asking = self.ask_as(session, task);
        Box::pin(async move { read_version(&asking.await?) })
    }

    /// The same, and returns the whole outcome.
    pub(super) fn ask_as<'a>(
        &'a self,
        session: Option<SessionId>,
        task: impl FnOnce(Option<v1::Operation>) -> task::Kind + Send + 'a,
    ) -> BoxFuture<'a, Result<outcome::Kind, MountError>> {
        Box::pin(async move {
            let mut budget = self.mount_budget();
            let operation =
                v1::Operation { mount: session.map_or(0, |id| id.0), ..self.operation(&mut budget).await? };
            Ok(self.ask(task(Some(operation)), &mut budget).await?.kind)
        })
    }
}

/// Returns the version that a change has written or removed, or 0.
pub(super) fn read_version(outcome: &outcome::Kind) -> Result<u64, MountError> {
    match outcome {
        outcome::Kind::Written(v1::Written { version, .. })
        | outcome::Kind::Deleted(v1::Deleted { version, .. }) => Ok(*version),
        outcome::Kind::Configured(_) => Ok(0),
        _ => Err(MountError::nonsense("it was not changed and did not fail")),
    }
}

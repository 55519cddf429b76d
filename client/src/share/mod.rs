//! The SMB shares of the cluster (`docs/design/internals/shares.md`).
//!
//! # Layout
//! - this file: reads and changes the setting `shares`
//! - [`SmbService`]: what a machine's Samba needs from the cluster; `trouble`: what it reports to `gossamer status`
//! - [`logons`]: the failed ones in Samba's log

pub mod logons;
mod service;
mod trouble;

use gossamer_proto::setting::TextSetting;
pub use gossamer_proto::share::{Share, ShareError, ShareFolder, ShareName, Shares};
use gossamer_proto::v1::{self, Code, task};
pub use service::{SmbService, SmbSession};
pub use trouble::{Incident, Obstacle};

use crate::{AskError, Client, Kind};

/// The shares of a cluster, and where they are.
#[derive(Clone, Debug, Default)]
pub struct ClusterShares {
    /// Those that the key may open.
    pub shares: Shares,
    /// Where clients connect, the best place first. Empty if the cluster has no address, and no machine serves the shares.
    pub hosts: Vec<String>,
    /// How they are served. Only for the token, it names the people who could not connect.
    pub state: v1::SmbState,
}

/// Why shares cannot be read or changed.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum SharesError {
    #[error(transparent)]
    Invalid(#[from] ShareError),
    #[error("the setting shares is not valid: {0}; correct it with `gossamer config set shares`")]
    Stored(ShareError),
    #[error("the cluster already shares {folder} as {name}; choose another name, or remove that share")]
    Taken { name: ShareName, folder: ShareFolder },
    #[error("the cluster has no share {0}")]
    NotFound(ShareName),
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl SharesError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            SharesError::Invalid(_) => Kind::Usage,
            SharesError::Stored(_) => Kind::Failed,
            SharesError::Taken { .. } => Kind::Condition,
            SharesError::NotFound(_) => Kind::NotFound,
            SharesError::Ask(error) => error.kind(),
        }
    }
}

impl Client {
    /// Lists the shares in which this key may read something, or write a folder.
    pub async fn shares(&self) -> Result<ClusterShares, SharesError> {
        let list: Box<v1::ShareList> =
            self.query("list the shares", task::Kind::ReadShares(v1::ReadShares {})).await?;
        let shares = list.shares.parse().map_err(SharesError::Stored)?;
        let state = list.state.unwrap_or_default();
        Ok(ClusterShares { shares, hosts: state.hosts().cloned().collect(), state })
    }

    /// Adds a share, or changes the options of one with this name and folder. Needs the token or an administrator.
    pub async fn add_share(&self, share: Share) -> Result<(), SharesError> {
        let add = |shares: &mut Shares| match shares.remove(&share.name) {
            Some(Share { name, folder, .. }) if folder != share.folder => {
                Err(SharesError::Taken { name, folder })
            }
            _ => shares.add(share.clone()).map_err(SharesError::Invalid),
        };
        change_setting(self, add).await
    }

    /// Removes a share. Its files stay. Needs the token or an administrator.
    pub async fn remove_share(&self, name: &ShareName) -> Result<(), SharesError> {
        let remove = |shares: &mut Shares| {
            shares.remove(name).map(drop).ok_or_else(|| SharesError::NotFound(name.clone()))
        };
        change_setting(self, remove).await
    }
}

/// Writes the changed setting if it is still as it was read, and otherwise begins again.
async fn change_setting(
    client: &Client,
    change: impl Fn(&mut Shares) -> Result<(), SharesError>,
) -> Result<(), SharesError> {
    let mut budget = client.budget(&*client.0.progress, "change the shares".to_owned());
    loop {
        let read = task::Kind::ReadShares(v1::ReadShares {});
        let stored = client.ask_for::<Box<v1::ShareList>>(read, &mut budget).await?.shares;
        let mut shares: Shares = stored.parse().map_err(SharesError::Stored)?;
        change(&mut shares)?;
        let configure = v1::Configure {
            operation: Some(client.operation(&mut budget).await?),
            key: TextSetting::Shares.key().to_owned(),
            value: 0,
            text: shares.to_string(),
            resets: false,
            if_text: Some(stored),
        };
        match client.ask(task::Kind::Configure(configure), &mut budget).await {
            Ok(_) => return Ok(()),
            Err(AskError::Failure { failure, .. }) if failure.code() == Code::Condition => {
                budget.wait(&failure).await?;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

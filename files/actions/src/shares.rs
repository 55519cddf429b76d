//! Adds and removes the SMB shares of the cluster, and finds the people who are connected to them.

use gossamer_client::share::{Share, ShareFolder, ShareName, Shares, SharesError};
use gossamer_client::{Client, Kind};
use gossamer_proto::v1::MountState;

use crate::folder::{self, Made};
use crate::{Consequences, Error};

/// A share that has not been added yet.
pub struct Addition {
    share: Share,
    former: Option<Share>,
}

/// A share that has not been removed yet.
pub struct Removal {
    share: Share,
    connected: Vec<String>,
}

impl Addition {
    /// Fails unless the client may change shares, and the cluster can have this one.
    pub async fn plan(client: &Client, share: Share) -> Result<Addition, Error> {
        let mut shares = read_for_change(client).await?;
        let former = shares.remove(&share.name);
        if let Some(Share { name, folder, .. }) = former.clone().filter(|it| it.folder != share.folder) {
            return Err(convert(SharesError::Taken { name, folder }));
        }
        shares.add(share.clone()).map_err(|error| convert(error.into()))?;
        Ok(Addition { share, former })
    }

    /// The share of the same name and folder, whose options this replaces.
    pub fn former(&self) -> Option<&Share> {
        self.former.as_ref()
    }

    /// Adds the share. A missing folder is made first, unless the share is read-only.
    pub async fn run(self, client: &Client) -> Result<Made, Error> {
        let name = self.share.folder.as_str();
        let made = if name.is_empty() || Box::pin(folder::exists(client, name)).await? {
            Made::Existing
        } else if self.share.is_read_only {
            return Err(Error::new(Kind::NotFound, format!("there is no folder {name}")));
        } else {
            Box::pin(folder::make(client, name)).await?
        };
        Box::pin(client.add_share(self.share)).await.map_err(convert)?;
        Ok(made)
    }
}

impl Removal {
    /// Fails unless the client may change shares, and the share of this name is of this folder.
    pub async fn plan(client: &Client, name: &ShareName, folder: &ShareFolder) -> Result<Removal, Error> {
        let found = read_for_change(client).await?.remove(name);
        let share = found.ok_or_else(|| convert(SharesError::NotFound(name.clone())))?;
        if share.folder != *folder {
            let why = format!("the share {name} is of {}, not of {folder}", share.folder);
            return Err(Error::new(Kind::NotFound, why));
        }
        let mounts = client.mounts().await.map_err(|error| Error::new(error.kind(), error))?;
        let mut connected: Vec<String> = mounts.into_iter().filter(is_of_person).map(|it| it.by).collect();
        connected.sort_unstable();
        connected.dedup();
        Ok(Removal { share, connected })
    }

    /// There is a question only while somebody is connected. The cluster does not know which shares a person has open.
    pub fn consequences(&self) -> Consequences {
        let mut lines = vec![format!("the files in {} stay in the cluster", self.share.folder)];
        if self.connected.is_empty() {
            return Consequences { lines, question: None };
        }
        lines.push(format!("connected to this or another share: {}", self.connected.join(", ")));
        lines.push("whoever has this one open is disconnected, and loses what is not saved".to_owned());
        Consequences { lines, question: Some(format!("remove the share {}", self.share.name)) }
    }

    /// Removes the share.
    pub async fn run(self, client: &Client) -> Result<(), Error> {
        Box::pin(client.remove_share(&self.share.name)).await.map_err(convert)
    }
}

/// Whether this is the mount through which a person uses the shares. It stays for a minute after their last connection.
pub fn is_of_person(mount: &MountState) -> bool {
    mount.session.as_ref().is_some_and(|session| session.within != 0)
}

async fn read_for_change(client: &Client) -> Result<Shares, Error> {
    // The cluster refuses this to whoever may not change settings, before a folder is created.
    Box::pin(client.settings()).await.map_err(|error| Error::new(error.kind(), error))?;
    Ok(client.shares().await.map_err(convert)?.shares)
}

fn convert(error: SharesError) -> Error {
    Error::new(error.kind(), error)
}

//! Tells the open windows of one person what has changed in the shares. Samba itself knows only of that person's changes through it.
//!
//! # Invariants
//! - The changes are read with the person's key, so no name is told that the person may not read.
//!
//! # What it does not guarantee
//! - That new and replaced files are told apart: both are added and modified.
//! - That anything is told if the cluster no longer knows the changes, or if a single round has more than the feed carries.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::mount::{Change, Cursor, MountError, Volume};
use gossamer_mount::{KeyRights, spell_for_samba};
use gossamer_proto::share::Shares;
use tokio::sync::watch;
use tokio::time::sleep;

use super::config;
use super::notifyd::{Action, Notifyd};

const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// A window may ask for the new size while the mount still has the old one. After so many rounds, that has expired, and it is told again.
const ECHO_ROUNDS: usize = 4;
/// Folders of which one round asks whether they have gone with their last file.
const MAX_LOOKUPS: usize = 64;
const MAX_KNOWN_FOLDERS: usize = 4096;

type Notice = (Action, String);

pub(super) struct ChangeNotifier {
    volume: Volume,
    /// `None` until the person may read something.
    cursor: Option<Cursor>,
    rights: watch::Receiver<KeyRights>,
    mount_point: String,
    shares: watch::Receiver<Shares>,
    /// Folders that were told as added.
    known_folders: BTreeSet<String>,
    /// The modifications of the last rounds.
    echoes: VecDeque<Vec<Notice>>,
}

impl ChangeNotifier {
    pub(super) async fn open(
        client: &Client,
        account: &str,
        shares: watch::Receiver<Shares>,
        rights: watch::Receiver<KeyRights>,
    ) -> Result<ChangeNotifier, MountError> {
        let volume = Volume::new(client, "", 0);
        let may_read = rights.borrow().reads_in("");
        let cursor = if may_read { Some(volume.changes(None).await?.cursor) } else { None };
        let (mount_point, echoes) = (config::mount_point(account), vec![Vec::new(); ECHO_ROUNDS].into());
        Ok(ChangeNotifier {
            volume,
            cursor,
            rights,
            mount_point,
            shares,
            known_folders: BTreeSet::new(),
            echoes,
        })
    }

    pub(super) async fn follow(mut self) {
        let mut has_warned = false;
        loop {
            sleep(ROUND_INTERVAL).await;
            if !self.rights.borrow().reads_in("") {
                self.cursor = None;
                continue;
            }
            // The mount reports a cluster that does not answer.
            let Ok(feed) = Box::pin(self.volume.changes(self.cursor)).await else { continue };
            self.cursor = Some(feed.cursor);
            let mut notices = self.echoes.pop_front().unwrap_or_default();
            let mut news = self.describe(feed.changes.unwrap_or_default());
            news.extend(self.find_vanished_folders(&news).await);
            self.echoes
                .push_back(news.iter().filter(|(action, _)| *action == Action::Modified).cloned().collect());
            notices.extend(news);
            if let Err(error) = self.tell(&notices).await
                && !std::mem::replace(&mut has_warned, true)
            {
                tracing::warn!("SMB: open windows are not notified of changes: {error}");
            }
        }
    }

    /// Only the last change of each name counts. Removals come first: a folder may have taken the name of a file.
    fn describe(&mut self, changes: Vec<Change>) -> Vec<Notice> {
        let mut last = BTreeMap::new();
        for change in changes {
            match change {
                Change::Written(entry) => last.insert(entry.name, Action::Modified),
                Change::Removed { name, .. } => last.insert(name, Action::Removed),
            };
        }
        let shares = self.shares.borrow().clone();
        last.retain(|name, _| shares.iter().any(|share| name.starts_with(share.folder.as_str())));
        let (mut notices, written): (Vec<Notice>, Vec<Notice>) = last
            .into_iter()
            .map(|(name, action)| (action, name))
            .partition(|(action, _)| *action == Action::Removed);
        if !notices.is_empty() || self.known_folders.len() > MAX_KNOWN_FOLDERS {
            self.known_folders.clear();
        }
        // A removed file is not to be modified afterwards.
        let removed: BTreeSet<&String> = notices.iter().map(|(_, name)| name).collect();
        self.echoes.iter_mut().for_each(|echo| echo.retain(|(_, name)| !removed.contains(name)));
        for (_, name) in written {
            // A folder may come with its first file, and then has no change of its own.
            let new_folders =
                list_parents(&name).filter(|folder| self.known_folders.insert((*folder).to_owned()));
            notices.extend(new_folders.map(|folder| (Action::Added, folder.to_owned())));
            notices.extend([(Action::Added, name.clone()), (Action::Modified, name)]);
        }
        notices
    }

    /// Likewise, a folder may go with its last file. Those near the top are asked for first.
    async fn find_vanished_folders(&self, notices: &[Notice]) -> Vec<Notice> {
        let mut parents = BTreeSet::new();
        for (_, name) in notices.iter().filter(|(action, _)| *action == Action::Removed) {
            parents.extend(list_parents(name).enumerate());
        }
        let mut vanished = Vec::new();
        for (_, folder) in parents.into_iter().take(MAX_LOOKUPS) {
            if let Ok((None, _)) = Box::pin(self.volume.lookup(folder.trim_end_matches('/'), None)).await {
                vanished.push((Action::Removed, folder.to_owned()));
            }
        }
        vanished
    }

    async fn tell(&self, notices: &[Notice]) -> io::Result<()> {
        if notices.is_empty() {
            return Ok(());
        }
        // Samba starts the daemon again if it dies.
        let daemon = Notifyd::connect()?;
        for (action, name) in notices {
            daemon.tell(*action, &format!("{}/{}", self.mount_point, spell_for_samba(name))).await?;
        }
        Ok(())
    }
}

/// The folders above a name, from the top, each with its slash.
fn list_parents(name: &str) -> impl Iterator<Item = &str> {
    name.trim_end_matches('/').match_indices('/').map(|(at, _)| &name[..=at])
}

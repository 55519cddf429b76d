//! What the person of a share may do. An SMB password cannot ask the cluster for that, so the SMB service tells the mount through a socket.
//!
//! A message has a record for each scope: the rights as one digit, the scope, and a zero byte. An empty record ends it. The mount answers
//! with a [`Reception`] in one byte.
//!
//! # Invariants
//! - A mount that is not fenced by the SMB session takes no right to read, and so changes nothing but drop folders.
//!
//! # What it does not guarantee
//! - Any access. The cluster decides each request; these rights only choose what the mount shows, and when it drops its cache.

use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;
use std::os::fd::{BorrowedFd, OwnedFd};

use gossamer_proto::rights::{EVERYTHING, Rights, scopes_of, topics_of};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use crate::state::FileSystem;

const END: u8 = 0;

/// What the session of a mount is good for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    Everything,
    /// It is not within the SMB session. Drop folders need no fencing, because their changes affect nobody else's files.
    OnlyDropFolders,
}

/// What a mount does with new rights.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reception {
    /// It goes by them.
    Applied,
    /// It has begun while its person could read nothing, and has to be replaced.
    NeedsNewMount,
}

/// The rights of a key with those of its groups, by scope. A mount that is told none leaves everything to the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRights(BTreeMap<String, Rights>);

impl Default for KeyRights {
    fn default() -> Self {
        KeyRights::from_iter([(EVERYTHING.to_owned(), Rights::READ | Rights::WRITE)])
    }
}

impl FromIterator<(String, Rights)> for KeyRights {
    fn from_iter<T: IntoIterator<Item = (String, Rights)>>(grants: T) -> Self {
        KeyRights(grants.into_iter().filter(|(scope, _)| topics_of(scope).is_none()).collect())
    }
}

impl KeyRights {
    /// Makes the mount show this folder if the key may only write there, as it shows the scopes of such grants.
    pub fn show_folder(&mut self, folder: &str) {
        if self.is_write_only(folder) {
            self.0.insert(folder.to_owned(), Rights::WRITE);
        }
    }

    /// Whether the key may read anything in a folder.
    pub fn reads_in(&self, folder: &str) -> bool {
        self.sum(folder).has(Rights::READ) || self.list_within(folder).any(|(_, it)| it.has(Rights::READ))
    }

    /// The drop folders that the mount shows at or below a folder.
    pub fn list_drop_folders<'a>(&'a self, folder: &'a str) -> impl Iterator<Item = &'a str> {
        let scopes = self.list_within(folder).map(|(scope, _)| scope.as_str());
        scopes.filter(|scope| (scope.is_empty() || scope.ends_with('/')) && self.is_write_only(scope))
    }

    /// Whether the key may write a file or folder, but not read it.
    pub(crate) fn is_write_only(&self, name: &str) -> bool {
        let rights = self.sum(name);
        rights.has(Rights::WRITE) && !rights.has(Rights::READ)
    }

    fn sum(&self, name: &str) -> Rights {
        scopes_of(name).filter_map(|scope| self.0.get(scope)).fold(Rights::NONE, |all, it| all | *it)
    }

    fn list_within<'a>(&'a self, folder: &'a str) -> impl Iterator<Item = (&'a String, &'a Rights)> {
        let from = self.0.range::<str, _>((Bound::Included(folder), Bound::Unbounded));
        from.take_while(move |(scope, _)| scope.starts_with(folder))
    }

    fn encode(&self) -> Vec<u8> {
        let records = self.0.iter().map(|(scope, rights)| format!("{}{scope}\0", rights.number()));
        records.flat_map(String::into_bytes).chain([END]).collect()
    }

    async fn read(from: &mut (impl AsyncBufRead + Unpin)) -> io::Result<KeyRights> {
        let mut all = BTreeMap::new();
        loop {
            let mut record = Vec::new();
            from.read_until(END, &mut record).await?;
            match &record[..] {
                [END] => return Ok(KeyRights(all)),
                [digit, scope @ .., END] => {
                    let rights = char::from(*digit).to_digit(10).and_then(Rights::of_number);
                    let scope = str::from_utf8(scope).map_err(io::Error::other)?;
                    all.insert(scope.to_owned(), rights.ok_or(io::ErrorKind::InvalidData)?);
                }
                _ => return Err(io::ErrorKind::UnexpectedEof.into()),
            }
        }
    }
}

/// The service's end of the socket.
pub struct RightsSender(UnixStream);

impl RightsSender {
    /// Also returns the end for [`Mount::follow_rights`](crate::Mount::follow_rights).
    pub fn open() -> io::Result<(RightsSender, OwnedFd)> {
        let (own, other) = UnixStream::pair()?;
        Ok((RightsSender(own), other.into_std()?.into()))
    }

    /// Waits for the answer of the mount.
    pub async fn send(&mut self, rights: &KeyRights) -> io::Result<Reception> {
        self.0.write_all(&rights.encode()).await?;
        let is_applied = self.0.read_u8().await? == Reception::Applied as u8;
        Ok(if is_applied { Reception::Applied } else { Reception::NeedsNewMount })
    }
}

/// Applies the rights that come through a socket, until that fails.
pub(crate) async fn follow(fs: &FileSystem, reach: Reach, socket: BorrowedFd<'_>) -> io::Result<()> {
    let socket = std::os::unix::net::UnixStream::from(socket.try_clone_to_owned()?);
    // Anything but a socket fails here, before it is changed.
    socket.peer_addr()?;
    socket.set_nonblocking(true)?;
    let mut socket = BufReader::new(UnixStream::from_std(socket)?);
    loop {
        let rights = KeyRights::read(&mut socket).await?;
        if reach == Reach::OnlyDropFolders && rights.reads_in(EVERYTHING) {
            socket.write_u8(Reception::NeedsNewMount as u8).await?;
            continue;
        }
        {
            // The feed says nothing of names that a key begins or ceases to see.
            let mut state = fs.state();
            state.rights = rights;
            state.snapshots = None;
            state.cache.clear();
        }
        socket.write_u8(Reception::Applied as u8).await?;
        // Answers that are on their way may fill it again. Calls report the errors.
        let _ = fs.drop_cache().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A drop folder is one that the key may write, and that no grant lets it read.
    #[tokio::test]
    async fn drop_folders_reach_the_mount() {
        let grants = [
            ("office/", Rights::WRITE),
            ("office/one file", Rights::WRITE),
            ("office/sales/", Rights::READ),
            ("office/sales/in/", Rights::WRITE),
            ("$topics/scans/", Rights::WRITE),
        ];
        let mut sent: KeyRights = grants.into_iter().map(|(scope, it)| (scope.to_owned(), it)).collect();
        for share in ["office/scans/", "office/sales/new/", "photos/"] {
            sent.show_folder(share);
        }
        let message = sent.encode();
        let rights = KeyRights::read(&mut &message[..]).await.unwrap();
        assert_eq!(Vec::from_iter(rights.list_drop_folders("")), ["office/", "office/scans/"]);
        assert!(rights.reads_in("office/") && !rights.reads_in("office/scans/"));
        for length in 0..message.len() {
            assert!(KeyRights::read(&mut &message[..length]).await.is_err(), "{length}");
        }
    }
}

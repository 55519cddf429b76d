//! A target together with its key: its owner and its manifests.
//!
//! # Layout
//! - [`History`]: orders the backups
//! - `packs`: lists, verifies and marks packs; `window`: reads a part of one

mod history;
mod packs;
mod window;

use std::collections::BTreeSet;

pub use history::{Choice, History};
pub(crate) use packs::Pack;

use crate::error::or_damage;
use crate::format::{BackupId, LAST_VERSION, MANIFESTS, Manifest, Owner};
use crate::target::Target;
use crate::{Damage, Error, Key};

/// The backups of one cluster in one target.
pub struct Repository {
    pub(crate) target: Target,
    pub(crate) key: Key,
}

impl Repository {
    /// Checks nothing yet.
    pub fn new(target: Target, key: Key) -> Self {
        Repository { target, key }
    }

    /// The key of the backups.
    pub fn key(&self) -> &Key {
        &self.key
    }

    /// Returns all backups, the oldest first. Fails if this is no target, or the key is wrong.
    pub fn backups(&self) -> Result<Vec<BackupId>, Error> {
        Ok(self.history()?.ids())
    }

    /// Returns all backups by their dates, the oldest first. It reads no manifest. Fails if this is no target.
    pub fn list_by_date(&self) -> Result<Vec<BackupId>, Error> {
        let mut all = self.list_backups()?;
        if all.is_empty() && or_damage(self.owner())?.is_err() {
            return Err(self.target.absent());
        }
        all.sort_by_key(BackupId::unix_ms);
        Ok(all)
    }

    /// Whether the target has a backup, whoever has made it. It reads no manifest.
    pub fn has_backups(&self) -> Result<bool, Error> {
        Ok(!self.list_backups()?.is_empty())
    }

    /// Whether the target has no file at all, of a backup or of anything else.
    pub fn is_empty(&self) -> Result<bool, Error> {
        self.target.is_empty()
    }

    /// Reads all manifests. Fails if this is no target, or the key is wrong.
    pub fn history(&self) -> Result<History, Error> {
        let (owner, all) = (or_damage(self.owner())?, self.list_backups()?);
        let is_right = match owner {
            Ok(owner) => owner.key_fingerprint == self.key.fingerprint(),
            Err(_) if all.is_empty() => return Err(self.target.absent()),
            Err(_) => self.newest_readable(&all)?.is_some(),
        };
        if is_right { History::read(self) } else { Err(Error::WrongKey) }
    }

    /// Reads a manifest from the first of its copies that is whole.
    pub fn manifest(&self, id: BackupId) -> Result<Manifest, Error> {
        match or_damage(self.manifest_in(MANIFESTS[0], id))? {
            Ok(manifest) => Ok(manifest),
            Err(damage) => or_damage(self.manifest_in(MANIFESTS[1], id))?.map_err(|_| damage.into()),
        }
    }

    /// Returns the present owner, if there is one. Fails unless `next` may succeed it: a job of the same cluster, with the key of the
    /// backups that are there.
    pub fn predecessor(&self, next: &Owner) -> Result<Option<Owner>, Error> {
        let (owner, all) = (or_damage(self.owner())?, self.list_backups()?);
        let owner = match owner {
            Ok(owner) => owner,
            Err(damage) if all.is_empty() => {
                return if damage.is_missing() { Ok(None) } else { Err(Error::Foreign) };
            }
            Err(_) => Owner::new(&self.newest_readable(&all)?.ok_or(Error::WrongKey)?.token, &[], &self.key),
        };
        if owner.cluster_id != next.cluster_id {
            return Err(Error::OtherCluster(owner.cluster));
        }
        if owner.key_fingerprint != next.key_fingerprint && !all.is_empty() {
            return Err(Error::WrongKey);
        }
        Ok(Some(owner))
    }

    /// Reads all manifests of a target that may be new, once [`Repository::predecessor`] has checked the key.
    pub fn inherited_history(&self) -> Result<History, Error> {
        History::read(self)
    }

    /// Takes back a claim on a target that turns out to be unfit, unless it has backups.
    pub fn release(&self) -> Result<(), Error> {
        if self.list_backups()?.is_empty() { self.target.remove(Owner::FILE) } else { Ok(()) }
    }

    /// Gives the target to a job, once [`Repository::predecessor`] has allowed that.
    pub fn claim(&self, owner: &Owner) -> Result<(), Error> {
        self.target.create()?;
        self.target.put(Owner::FILE, owner.encode()).map(drop)
    }

    /// Gives a target without an owner to a job. Fails if another job has got it since [`Repository::predecessor`] has found none.
    pub fn claim_unowned(&self, owner: &Owner) -> Result<(), Error> {
        self.target.create()?;
        self.target.put_if_absent(Owner::FILE, owner.encode())?;
        self.check_owner(owner).map(drop)
    }

    /// Returns the owner on the present disk. Fails unless the target is there, and belongs to this job.
    pub(crate) fn check_owner(&self, own: &Owner) -> Result<Owner, Error> {
        match or_damage(self.owner())? {
            Ok(owner) if owner.is_same_job(own) => Ok(owner),
            Ok(owner) if owner.cluster_id == own.cluster_id => Err(Error::OtherJob),
            Ok(owner) => Err(Error::OtherCluster(owner.cluster)),
            Err(_) if self.list_backups()?.is_empty() => Err(self.target.absent()),
            Err(damage) => Err(Error::OwnerLost(damage)),
        }
    }

    /// Fails unless the target is still on the disk on which [`Repository::check_owner`] has found this owner.
    pub(crate) fn check_same_disk(&self, found: &Owner) -> Result<(), Error> {
        if self.check_owner(found)? == *found { Ok(()) } else { Err(Error::Swapped) }
    }

    pub(crate) fn owner(&self) -> Result<Owner, Error> {
        let owner = Owner::decode(&self.target.get(Owner::FILE, None)?);
        let owner = owner.ok_or_else(|| Damage::new(Owner::FILE, "it does not match its hash"))?;
        if owner.format > LAST_VERSION { Err(Error::Newer) } else { Ok(owner) }
    }

    pub(crate) fn list_backups(&self) -> Result<Vec<BackupId>, Error> {
        let mut all = BTreeSet::new();
        for folder in MANIFESTS {
            all.extend(self.target.list(folder)?.iter().filter_map(|(name, _)| BackupId::parse(name)));
        }
        Ok(all.into_iter().collect())
    }

    fn newest_readable(&self, all: &[BackupId]) -> Result<Option<Manifest>, Error> {
        all.iter().rev().find_map(|id| or_damage(self.manifest(*id)).map(Result::ok).transpose()).transpose()
    }

    pub(crate) fn manifest_in(&self, folder: &str, id: BackupId) -> Result<Manifest, Error> {
        let file = format!("{folder}/{id}");
        let manifest = Manifest::decode(&file, &self.decrypted(&file)?)?;
        if manifest.id() == id {
            Ok(manifest)
        } else {
            Err(Damage::new(&file, "it is that of another backup").into())
        }
    }

    /// Returns the bytes that were written.
    pub(crate) fn put_manifest(&self, folder: &str, manifest: &Manifest) -> Result<u64, Error> {
        self.target.put(&format!("{folder}/{}", manifest.id()), self.key.encrypt(&manifest.encode())?)
    }

    fn decrypted(&self, file: &str) -> Result<Vec<u8>, Error> {
        Ok(self.key.decrypt(&self.target.get(file, None)?).map_err(|error| Damage::new(file, error))?)
    }
}

//! Removes surplus backups, and then the packs that no remaining one lists. Files with other names are never touched.

use std::collections::BTreeSet;

use crate::error::or_damage;
use crate::format::pack::PackId;
use crate::format::{BackupId, DAMAGED, MANIFESTS, Manifest, Owner, PACKS};
use crate::parallel::{self, REQUEST_THREADS};
use crate::target::PART_SUFFIX;
use crate::{Error, Repository, Retention};

/// Number of files that are removed after one check of the owner.
const BATCH_FILES: usize = 256;

/// Removes nothing if a manifest that is to stay cannot be read, because its packs are not known. `made` stays in any case.
pub(super) fn prune(
    repository: &Repository,
    owner: &Owner,
    retention: &Retention,
    made: Option<BackupId>,
) -> Result<(), Error> {
    let target = &repository.target;
    let mut kept = retention.kept(&repository.list_backups()?);
    kept.extend(made);
    let mut listed = BTreeSet::new();
    for id in &kept {
        let manifest = mended(repository, *id)?;
        if manifest.lost_files > 0 && kept.last() == Some(id) {
            // Older backups may have the only copy of these files.
            return Ok(());
        }
        listed.extend(manifest.packs);
    }
    let remove = |folder: &str, suffix: &str, stays: &dyn Fn(&str) -> Option<bool>| {
        let mut files = target.list(folder)?;
        files.retain(|(name, _)| {
            let whole = name.strip_suffix(PART_SUFFIX);
            whole
                .unwrap_or(name)
                .strip_suffix(suffix)
                .and_then(stays)
                .is_some_and(|stays| !stays || whole.is_some())
        });
        files.chunks(BATCH_FILES).try_for_each(|batch| {
            repository.check_owner(owner)?;
            parallel::map(batch, REQUEST_THREADS, |(name, _)| target.remove(&format!("{folder}/{name}")))
                .map(drop)
        })
    };
    // Both in the reverse order of writing, so that an interruption leaves nothing that looks like damage.
    for folder in MANIFESTS.into_iter().rev() {
        remove(folder, "", &|name| BackupId::parse(name).map(|id| kept.contains(&id)))?;
    }
    for (folder, suffix) in [(PACKS, ".index"), (PACKS, ".tar"), (DAMAGED, "")] {
        remove(folder, suffix, &|name| PackId::parse(name).map(|id| listed.contains(&id)))?;
    }
    Ok(())
}

/// Reads a manifest. If only one of its copies is whole, writes the other one again.
fn mended(repository: &Repository, id: BackupId) -> Result<Manifest, Error> {
    let [first, second] = MANIFESTS.map(|folder| or_damage(repository.manifest_in(folder, id)));
    let (manifest, folder) = match (first?, second?) {
        (Ok(manifest), Ok(_)) => return Ok(manifest),
        (Err(damage), Err(_)) => return Err(damage.into()),
        (Err(_), Ok(manifest)) => (manifest, MANIFESTS[0]),
        (Ok(manifest), Err(_)) => (manifest, MANIFESTS[1]),
    };
    match repository.put_manifest(folder, &manifest) {
        // Pruning is what makes room.
        Ok(_) | Err(Error::Full) => Ok(manifest),
        Err(error) => Err(error),
    }
}

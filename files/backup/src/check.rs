//! Reads every file of a target, and finds out what each backup lacks. It may run while a backup is made.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::hash::Hash;
use gossamer_proto::size;

use crate::error::or_damage;
use crate::format::pack::{PackId, PackKind};
use crate::format::{BackupId, MANIFESTS, Manifest};
use crate::{Damage, Error, LostRecord, Reader, Repository, parallel};

/// The result of a check.
#[derive(Debug, Default)]
pub struct Checked {
    /// Number of backups.
    pub backups: usize,
    /// Number of packs that were read.
    pub packs: usize,
    /// The sum of their lengths.
    pub bytes: u64,
    /// Damage that is new, or that still matters because no later run has stored those chunks again.
    pub damage: BTreeSet<Damage>,
    /// The records that cannot be restored, each with the backups that lack it.
    pub lost: BTreeMap<LostRecord, Vec<BackupId>>,
    /// The backups whose manifest or rows are incomplete in both copies.
    pub unusable: BTreeSet<BackupId>,
    /// Why damaged packs could not be marked. Later backups may then rely on them.
    pub unmarked: Option<Error>,
}

impl Checked {
    /// Whether nothing is wrong.
    pub fn is_sound(&self) -> bool {
        self.damage.is_empty() && self.lost.is_empty() && self.unusable.is_empty()
    }

    /// Returns the result in words, given that nothing is wrong.
    pub fn describe_sound(&self) -> String {
        let read = size::bytes(self.bytes);
        match self.backups {
            0 => format!("nothing is damaged, but {}", Error::NoBackup),
            1 => format!("1 backup is intact; read {read}"),
            backups => format!("all {backups} backups are intact; read {read}"),
        }
    }
}

/// Checks all backups, and marks the damaged packs.
pub fn check(repository: Repository) -> Result<Checked, Error> {
    let (backups, mut checked) = (repository.backups()?, Checked::default());
    checked.damage.extend(or_damage(repository.owner())?.err());
    let mut checker = Checker {
        reader: Reader::open(repository)?,
        damaged: BTreeMap::new(),
        sound_pages: BTreeSet::new(),
        checked,
    };
    checker.read_packs()?;
    backups.into_iter().try_for_each(|id| checker.check_backup(id))?;
    Ok(checker.checked)
}

struct Checker {
    reader: Reader,
    /// The damaged packs, each with the chunks that it has lost.
    damaged: BTreeMap<PackId, BTreeSet<Hash>>,
    /// The pages of the last backup without any flaw. Most are in the next one, too.
    sound_pages: BTreeSet<Hash>,
    checked: Checked,
}

impl Checker {
    fn read_packs(&mut self) -> Result<(), Error> {
        let (Reader { repository, packs, .. }, checked) = (&self.reader, &mut self.checked);
        (checked.packs, checked.bytes) = (packs.len(), packs.iter().map(|pack| pack.file_bytes).sum());
        repository.target.meter.begin(checked.bytes);
        let verified = parallel::map(packs, parallel::pack_threads(), |pack| {
            or_damage(repository.verify(pack.id))
                .inspect(|_| repository.target.meter.advance(pack.file_bytes))
        })?;
        for (pack, damage) in
            packs.iter().zip(verified).filter_map(|(pack, verified)| Some((pack, verified.err()?)))
        {
            self.damaged.insert(pack.id, self.reader.unreadable(pack)?.into_iter().collect());
            // A pack that is being written or removed lacks a file, too. That matters only if a backup needs it.
            if !pack.is_marked && !damage.is_missing() {
                checked.unmarked = checked.unmarked.take().or_else(|| repository.mark(pack.id).err());
                checked.damage.insert(damage.clone());
            }
            self.reader.damage.lock().insert((pack.id, damage));
        }
        Ok(())
    }

    fn check_backup(&mut self, id: BackupId) -> Result<(), Error> {
        let [first, spare] =
            MANIFESTS.map(|folder| or_damage(self.reader.repository.manifest_in(folder, id)));
        let (first, spare) = (first?, spare?);
        if [&first, &spare].iter().all(|copy| copy.as_ref().is_err_and(Damage::is_missing)) {
            // It was removed meanwhile.
            return Ok(());
        }
        self.checked.backups += 1;
        self.checked.damage.extend(first.as_ref().err().cloned());
        // A run may have been killed between the two copies.
        self.checked.damage.extend(spare.as_ref().err().filter(|damage| !damage.is_missing()).cloned());
        let Ok(manifest) = first.or(spare) else {
            self.checked.unusable.insert(id);
            return Ok(());
        };
        if self.is_flawless(&manifest)? {
            self.sound_pages = manifest.pages.into_iter().collect();
            return Ok(());
        }
        for damage in self.reader.damage(&manifest) {
            if self.checked.damage.iter().all(|known| known.file != damage.file) {
                self.checked.damage.insert(damage);
            }
        }
        Ok(())
    }

    /// Returns whether sound packs have all of a backup, and notes what no pack has.
    fn is_flawless(&mut self, manifest: &Manifest) -> Result<bool, Error> {
        let Checker { reader, damaged, sound_pages, checked } = self;
        let is_sound = |hash: &Hash, kind| {
            reader.packs_with(hash).any(|id| id.kind == kind && !damaged.contains_key(&id))
        };
        let pages: Vec<_> =
            manifest.pages.iter().filter(|page| !sound_pages.contains(page)).copied().collect();
        let mut is_flawless =
            pages.iter().all(|page| is_sound(page, PackKind::Rows) && is_sound(page, PackKind::SpareRows));
        let mut is_lost = |hash: Hash| {
            is_flawless &= is_sound(&hash, PackKind::Content);
            reader.packs_with(&hash).all(|id| damaged.get(&id).is_some_and(|lost| lost.contains(&hash)))
        };
        for row in reader.rows_of(&pages) {
            if let Err(Error::RowsLost) = row {
                checked.unusable.insert(manifest.id());
            } else if let Some(record) = reader.lost(row?, &mut is_lost)? {
                checked.lost.entry(record).or_default().push(manifest.id());
            }
        }
        Ok(is_flawless)
    }
}

//! Inventories: a file beside each sealed, durable extent that lists its records. After a power loss the index is rebuilt from these,
//! instead of with one seek for each chunk.
//!
//! | bytes | little-endian |
//! | --- | --- |
//! | 8 | magic `GOSSINV1`, or `GOSSINV2` if the extent has pieces |
//! | 8, 8, 8 | number, nonce and length of the extent |
//! | 32, 8, 3, 1 for each record | hash, offset, length of the payload, form |
//! | 4 | CRC-32 of all before |
//!
//! # Invariants
//! - An inventory is written after its extent was synced, so it also proves that no record of the extent is torn.
//! - It counts only for the extent with its nonce and length. Older programs ignore inventories, and may reuse the number of an extent.
//! - Any inventory may be lost or damaged: its extent is then scanned.

use std::io;

use bytes::{Buf, BufMut};
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::Form;
use gossamer_world::files::Mode;

use super::ChunkError;
use super::disk::{Disk, Slot, is_damage};
use super::disk_set::DiskSet;
use super::names::{Kind, Names};
use super::record::{EXTENT_HEADER_BYTES, ExtentHeader, Location};
use super::scan::Records;

const MAGIC: &[u8; 8] = b"GOSSINV1";
const MAGIC_WITH_PIECES: &[u8; 8] = b"GOSSINV2";
const LENGTH_BYTES: usize = 3;
const ENTRY_BYTES: usize = Hash::BYTES + 8 + LENGTH_BYTES + 1;

/// Writes one inventory that is lacking. Returns false if there is none to write, or no room for it. Must not run beside compaction.
pub fn take_inventory(disks: &DiskSet) -> Result<bool, ChunkError> {
    let mut taken = disks.in_use().into_iter().map(|disk| take_inventory_of(disks, &disk));
    taken.find(|taken| !matches!(taken, Ok(false))).unwrap_or(Ok(false))
}

fn take_inventory_of(disks: &DiskSet, disk: &Disk) -> Result<bool, ChunkError> {
    let lacking = disk.layout.lock().lacking_inventory();
    let Some((number, _)) = lacking else { return Ok(false) };
    let is_synced = disk.syncing.first_unsynced().is_none_or(|first| number < first);
    // Checked after `first_unsynced`: a failed sync leaves no unsynced extents behind.
    disk.check()?;
    if !is_synced || disk.space.measure()?.free <= disk.space.reserve.min_free() {
        return Ok(false);
    }
    match scan_for_inventory(disks, number) {
        Ok(Some(inventory)) => disk.write_inventory(number, &inventory)?,
        Err(error) if !is_damage(&error) => return Err(error.into()),
        // A start saves what it can of a damaged extent.
        _ => {}
    }
    disk.set_inventoried(number, true);
    Ok(true)
}

fn scan_for_inventory(disks: &DiskSet, number: u64) -> io::Result<Option<Vec<u8>>> {
    let Some((file, header)) = disks.open_with_header(number)? else { return Ok(None) };
    let (scanned, length) = (disks.scan_records(number, EXTENT_HEADER_BYTES, usize::MAX)?, file.len()?);
    // An inventory is checked against the end of its extent, which so far includes padding that the file may lack.
    disks.disk_of(number)?.layout.lock().extents.change(number, |extent| extent.end = length);
    Ok(scanned.map(|(records, _)| encode(&header, length, &records)))
}

impl Disk {
    /// Notes which extents have an inventory, and removes those of extents that are gone.
    pub(super) fn find_inventories(&self, names: &Names) -> io::Result<()> {
        for number in names.inventories.iter().copied() {
            if names.extents.contains(&number) {
                self.set_inventoried(number, true);
                self.bundles.lock().offer(number);
            } else {
                self.remove_inventory(number)?;
            }
        }
        Ok(())
    }

    /// Returns the records of an extent if it has a valid inventory. Any other one will be replaced.
    pub(super) fn inventory(&self, header: &ExtentHeader) -> Option<Records> {
        let number = self.slot.extent(header.number);
        let extent = *self.layout.lock().extents.get(&number).filter(|extent| extent.is_inventoried)?;
        let file = self.files.open(&Kind::Inventory.path(&self.dir, number), Mode::Read);
        // An inventory is shorter than its extent.
        let bytes = file.and_then(|file| file.read_new(file.len()?.min(extent.end) as usize, 0));
        let records = bytes.ok().and_then(|bytes| decode(&bytes, self.slot, header, extent.end));
        self.set_inventoried(number, records.is_some());
        records
    }

    pub(super) fn remove_inventory(&self, number: u64) -> io::Result<()> {
        self.set_inventoried(number, false);
        self.remove_file(&Kind::Inventory.path(&self.dir, number))
    }

    /// Removes what describes an extent that was unlinked.
    pub(super) fn forget_extent(&self, number: u64) -> io::Result<()> {
        let is_marked = self.bundles.lock().forget(number);
        if is_marked {
            self.remove_file(&Kind::ChangeMark.path(&self.dir, number))?;
        }
        self.remove_inventory(number)
    }

    fn set_inventoried(&self, number: u64, is_inventoried: bool) {
        self.layout.lock().extents.change(number, |extent| extent.is_inventoried = is_inventoried);
    }

    fn write_inventory(&self, number: u64, inventory: &[u8]) -> Result<(), ChunkError> {
        self.remove_inventory(number)?;
        let file = self.files.open(&Kind::Inventory.path(&self.dir, number), Mode::Create)?;
        file.write_all_at(inventory, 0)
            .and_then(|()| file.sync_data())
            .map_err(|error| self.failed_write(error))?;
        self.sync_names()?;
        self.bundles.lock().offer(number);
        Ok(())
    }
}

fn head(header: &ExtentHeader, length: u64) -> Vec<u8> {
    [header.number.to_le_bytes(), header.nonce.to_le_bytes(), length.to_le_bytes()].concat()
}

pub(super) fn encode(header: &ExtentHeader, length: u64, records: &Records) -> Vec<u8> {
    let has_pieces = records.iter().any(|(_, at)| at.form != Form::Whole);
    let mut bytes = if has_pieces { MAGIC_WITH_PIECES } else { MAGIC }.to_vec();
    bytes.extend(head(header, length));
    for (hash, at) in records {
        bytes.put_slice(hash.as_bytes());
        bytes.put_u64_le(at.offset);
        bytes.put_uint_le(at.length.into(), LENGTH_BYTES);
        bytes.put_u8(at.form.encode());
    }
    bytes.put_u32_le(crc32fast::hash(&bytes));
    bytes
}

/// Returns the records, if these bytes are the whole inventory of the extent with this header and length.
pub(super) fn decode(bytes: &[u8], slot: Slot, header: &ExtentHeader, length: u64) -> Option<Records> {
    let (checked, crc) = bytes.split_last_chunk()?;
    let listed = checked.strip_prefix(MAGIC).or_else(|| checked.strip_prefix(MAGIC_WITH_PIECES))?;
    let (entries, rest) = listed.strip_prefix(&head(header, length)[..])?.as_chunks::<ENTRY_BYTES>();
    if crc32fast::hash(checked) != u32::from_le_bytes(*crc) || !rest.is_empty() {
        return None;
    }
    let extent = slot.extent(header.number);
    let record = |entry: &[u8; ENTRY_BYTES]| {
        let (hash, mut place) = entry.split_at(Hash::BYTES);
        let offset = place.get_u64_le();
        let payload_length = place.get_uint_le(LENGTH_BYTES) as u32;
        let at = Location { extent, offset, length: payload_length, form: Form::decode(place.get_u8())? };
        let is_within = at.offset < length && at.end() <= length && at.length as usize <= CHUNK_BYTES;
        is_within.then_some((Hash::try_from(hash).ok()?, at))
    };
    entries.iter().map(record).collect()
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn decode(bytes: &[u8], header: &ExtentHeader, length: u64) -> Option<Records> {
        super::decode(bytes, Slot::FOLDER, header, length)
    }

    #[test]
    fn only_the_whole_inventory_of_this_extent_counts() {
        for seed in 0..20 {
            let mut random = SmallRng::seed_from_u64(seed);
            let header = ExtentHeader { number: seed, nonce: random.random(), durable_below: 0 };
            let (mut records, mut length) = (Records::new(), EXTENT_HEADER_BYTES);
            for _ in 0..seed {
                let form = Form::decode(random.random_range(0x20..0x28)).unwrap_or(Form::Whole);
                let at =
                    Location { extent: seed, offset: length, length: random.random_range(1..=1 << 20), form };
                records.push((Hash::of(&length.to_le_bytes()), at));
                length += at.span();
            }
            let bytes = encode(&header, length, &records);
            assert_eq!(decode(&bytes, &header, length).as_ref(), Some(&records));
            assert_eq!(decode(&bytes, &header, length + 8), None);
            assert_eq!(decode(&bytes, &ExtentHeader { nonce: !header.nonce, ..header }, length), None);
            for at in 0..bytes.len() {
                let mut flipped = bytes.clone();
                flipped[at] ^= random.random_range(1..=255);
                assert_eq!(decode(&flipped, &header, length), None);
                assert_eq!(decode(&bytes[..at], &header, length), None);
            }
            records.push((
                Hash::of(b""),
                Location { extent: seed, offset: u64::MAX, length: 1, form: Form::Whole },
            ));
            assert_eq!(decode(&encode(&header, length, &records), &header, length), None);
        }
    }
}

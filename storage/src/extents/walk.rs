//! Lists the records of an extent: from its inventory, else from their headers, else from the whole index.

use std::io;

use gossamer_records::hash::Hash;

use super::disk::is_damage;
use super::disk_set::DiskSet;
use super::held::Held;
use super::record::EXTENT_HEADER_BYTES;
use super::scan::Records;
use super::{ChunkError, Chunks};
use crate::kv::backend::BackendError;

/// Returns the records that the index points to, in the order of their offsets. They should have `live` bytes.
pub(super) fn live_records(chunks: &Chunks, number: u64, live: u64) -> Result<Records, ChunkError> {
    let (mut records, mut all) = (Records::new(), records_of(chunks, number)?);
    // In this order, successive rows share a page of the index.
    all.sort_unstable_by_key(|(hash, _)| *hash);
    for (hash, at) in all {
        if chunks.index.held(&hash)?.contains(&at) {
            records.push((hash, at));
        }
    }
    if bytes_of(&records) < live {
        // A scan misses a record with a damaged header, although its chunk may be whole.
        records = rows_into(chunks, number)?;
    }
    records.sort_unstable_by_key(|(_, at)| at.offset);
    Ok(records)
}

/// Returns the chunks of an extent that are surplus. None if the extent is gone.
pub(crate) fn surplus_in(chunks: &Chunks, number: u64) -> Result<Vec<Hash>, ChunkError> {
    let mut surplus = Vec::new();
    if chunks.disks.extent(number).is_some() {
        for (hash, _) in records_of(chunks, number)? {
            if chunks.index.is_surplus(&hash)? {
                surplus.push(hash);
            }
        }
    }
    Ok(surplus)
}

/// Returns the records of an extent, live or dead.
pub(super) fn records_of(chunks: &Chunks, number: u64) -> Result<Records, ChunkError> {
    match read_records(&chunks.disks, number) {
        Ok(Some(records)) => Ok(records),
        Ok(None) => Ok(rows_into(chunks, number)?),
        Err(error) if is_damage(&error) => Ok(rows_into(chunks, number)?),
        Err(error) => Err(error.into()),
    }
}

pub(super) fn bytes_of(records: &Records) -> u64 {
    records.iter().map(|(_, at)| at.span()).sum()
}

/// `None` if the header of the extent is damaged.
fn read_records(disks: &DiskSet, number: u64) -> io::Result<Option<Records>> {
    let Some((_, header)) = disks.open_with_header(number)? else { return Ok(None) };
    if let Some(records) = disks.disk_of(number)?.inventory(&header) {
        return Ok(Some(records));
    }
    Ok(disks.scan_records(number, EXTENT_HEADER_BYTES, usize::MAX)?.map(|(records, _)| records))
}

/// Returns all index rows that point into an extent.
fn rows_into(chunks: &Chunks, number: u64) -> Result<Records, BackendError> {
    let mut found = Vec::new();
    chunks.index.for_each_row(b'L', |hash, value| {
        Held::decode(value)
            .map(|held| found.extend(held.iter().filter(|at| at.extent == number).map(|at| (hash, at))))
    })?;
    Ok(found)
}

//! Reads entries back, from memory or from the segments. Every checksum is verified.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use gossamer_world::Blocking;

use super::record::{HEADER_BYTES, Header, Kind};
use super::state::SharedLog;
use super::tail::EntryLocation;

/// Where an entry can be read.
enum Source {
    Memory(Bytes),
    Disk(EntryLocation, u32),
}

/// Returns the existing entries of `range` in order. Stops before the entry that would exceed `max_bytes`, but returns at least one.
pub(super) async fn read(
    shared: &SharedLog,
    blocking: Blocking,
    range: Range<u64>,
    max_bytes: usize,
) -> io::Result<Vec<(u64, Bytes)>> {
    let sources = sources(shared, range, max_bytes)?;
    if sources.iter().all(|(_, source)| matches!(source, Source::Memory(_))) {
        return sources.into_iter().map(load).collect();
    }
    blocking.run(move || sources.into_iter().map(load).collect()).await
}

fn sources(shared: &SharedLog, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<(u64, Source)>> {
    let state = shared.alive()?;
    let (start, end) = (range.start.max(state.first), range.end.min(state.next()));
    let (mut sources, mut bytes) = (Vec::new(), 0);
    for index in start..end {
        let slot = &state.slots[(index - state.first) as usize];
        bytes += slot.length as usize;
        if bytes > max_bytes && !sources.is_empty() {
            break;
        }
        let source = match (&slot.payload, &slot.location) {
            (Some(payload), _) => Source::Memory(payload.clone()),
            (None, Some(location)) => Source::Disk(location.clone(), slot.length),
            (None, None) => return Err(io::Error::other("an entry is neither in memory nor on disk")),
        };
        sources.push((index, source));
    }
    Ok(sources)
}

fn load((index, source): (u64, Source)) -> io::Result<(u64, Bytes)> {
    match source {
        Source::Memory(payload) => Ok((index, payload)),
        Source::Disk(location, length) => Ok((index, load_from_disk(&location, index, length)?)),
    }
}

fn load_from_disk(location: &EntryLocation, index: u64, length: u32) -> io::Result<Bytes> {
    let segment = &location.segment;
    let start = HEADER_BYTES as usize;
    let mut bytes = vec![0; (start + length as usize).next_multiple_of(super::record::ALIGN_BYTES as usize)];
    segment.file.read_exact_at(&mut bytes, location.offset)?;
    let header = Header::decode(&bytes, segment.header.nonce).filter(|header| {
        header.kind == Kind::Entry
            && header.index == index
            && header.position == segment.header.base + location.offset
            && header.length == length
            && header.matches(&bytes[start..], segment.header.nonce)
    });
    if header.is_none() {
        let what = format!("{}: entry {index} at byte {} is damaged", segment.name(), location.offset);
        return Err(io::Error::new(io::ErrorKind::InvalidData, what));
    }
    Ok(Bytes::from(bytes).slice(start..start + length as usize))
}

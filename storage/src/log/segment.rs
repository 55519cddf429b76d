//! One file of the stream: its header, its name, and its creation.

use std::io;
use std::path::Path;
use std::sync::Arc;

use gossamer_world::files::Mode;
use gossamer_world::{File, Files};

use super::OpenError;
use super::record::{MAX_POSITION, checksum, u32_at, u64_at};

/// Size of a segment's header in bytes.
pub(super) const HEADER_BYTES: u64 = 72;
/// The format that is written, and the newest that can be read.
pub(super) const FORMAT: u32 = 1;
/// Name of the preallocated file that becomes the next segment.
pub(super) const SPARE_FILE: &str = "spare";

const MAGIC: [u8; 8] = *b"GOSSLOG\n";

/// The header of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// Number of the segment. There are no gaps.
    pub(super) sequence: u64,
    /// Position of the file's first byte in the stream, where the previous segment ends.
    pub(super) base: u64,
    /// Index of the next entry at the time when the segment was created.
    pub(super) first_index: u64,
    /// Length of the file in bytes.
    pub(super) length: u64,
    /// Position up to which the stream was durable before the segment got its name.
    pub(super) durable: u64,
    /// Seed for every checksum in the segment's records.
    pub(super) nonce: u64,
}

impl Header {
    pub(super) fn encode(&self) -> [u8; HEADER_BYTES as usize] {
        let mut bytes = [0; HEADER_BYTES as usize];
        bytes[..8].copy_from_slice(&MAGIC);
        bytes[8..12].copy_from_slice(&FORMAT.to_le_bytes());
        let crc = checksum(0, &bytes[..12]);
        bytes[12..16].copy_from_slice(&crc.to_le_bytes());
        let fields = [self.sequence, self.base, self.first_index, self.length, self.durable, self.nonce];
        for (field, at) in fields.into_iter().zip((16..).step_by(8)) {
            bytes[at..at + 8].copy_from_slice(&field.to_le_bytes());
        }
        let crc = checksum(0, &bytes[..68]);
        bytes[68..].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    /// The first 16 bytes are the same in every format, so that a newer one is recognized.
    fn decode(bytes: &[u8; HEADER_BYTES as usize], file: &str) -> Result<Header, OpenError> {
        let corrupt = |what| OpenError::Corrupt { file: file.to_owned(), offset: 0, what };
        if bytes[..8] != MAGIC || checksum(0, &bytes[..12]) != u32_at(bytes, 12) {
            return Err(corrupt("the segment's header is damaged"));
        }
        let format = u32_at(bytes, 8);
        if format > FORMAT {
            return Err(OpenError::Newer { file: file.to_owned(), found: format, known: FORMAT });
        }
        if checksum(0, &bytes[..68]) != u32_at(bytes, 68) {
            return Err(corrupt("the segment's header is damaged"));
        }
        let field = |number: usize| u64_at(bytes, 16 + 8 * number);
        if (0..5).any(|number| field(number) > MAX_POSITION) {
            return Err(corrupt("the segment's header has impossible positions"));
        }
        Ok(Header {
            sequence: field(0),
            base: field(1),
            first_index: field(2),
            length: field(3),
            durable: field(4),
            nonce: field(5),
        })
    }
}

/// An open segment.
pub(super) struct Segment {
    pub(super) header: Header,
    pub(super) file: Arc<dyn File>,
}

impl Segment {
    pub(super) fn name(&self) -> String {
        name(self.header.sequence)
    }

    /// Opens segment `sequence` and checks its header.
    pub(super) fn open(files: &dyn Files, dir: &Path, sequence: u64) -> Result<Segment, OpenError> {
        let name = name(sequence);
        let corrupt = |what| OpenError::Corrupt { file: name.clone(), offset: 0, what };
        let file = files.open(&dir.join(&name), Mode::Write)?;
        let mut bytes = [0; HEADER_BYTES as usize];
        file.read_exact_at(&mut bytes, 0).map_err(|error| OpenError::reading(&name, 0, error))?;
        let header = Header::decode(&bytes, &name)?;
        if header.sequence != sequence {
            return Err(corrupt("the header is that of another segment"));
        }
        if file.len()? < header.length {
            return Err(corrupt("the file is cut short"));
        }
        Ok(Segment { header, file })
    }

    /// Turns the spare file into a segment that begins with `records`. Its content is durable before it gets its name, and
    /// its name is durable before anything else is written to it.
    pub(super) fn activate(
        files: &dyn Files,
        dir: &Path,
        file: Arc<dyn File>,
        header: Header,
        records: &[u8],
    ) -> io::Result<Segment> {
        let mut bytes = header.encode().to_vec();
        bytes.extend_from_slice(records);
        file.write_all_at(&bytes, 0)?;
        file.sync_data()?;
        files.rename(&dir.join(SPARE_FILE), &dir.join(name(header.sequence)))?;
        files.sync_dir(dir)?;
        Ok(Segment { header, file })
    }
}

/// Creates the spare file, or reuses the one that an earlier start left behind. On a full disk no file remains.
pub(super) fn reserve(files: &dyn Files, dir: &Path, length: u64) -> io::Result<Arc<dyn File>> {
    let path = dir.join(SPARE_FILE);
    let file = files.open(&path, Mode::CreateOrWrite)?;
    if let Err(error) = file.allocate(length) {
        files.remove(&path)?;
        return Err(error);
    }
    file.sync_data()?;
    Ok(file)
}

pub(super) fn name(sequence: u64) -> String {
    format!("{sequence:016}.log")
}

/// Returns the number of the segment with this file name, or `None` if it is not a segment's name.
pub(super) fn sequence(file_name: &str) -> Option<u64> {
    let sequence = file_name.strip_suffix(".log")?.parse().ok()?;
    (name(sequence) == file_name).then_some(sequence)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A header with a correct checksum is still refused if it contains impossible values, so that no calculation with them overflows.
    #[test]
    fn what_cannot_be() {
        let header = Header {
            sequence: 3,
            base: MAX_POSITION,
            first_index: 5,
            length: 1 << 20,
            durable: MAX_POSITION,
            nonce: u64::MAX,
        };
        assert_eq!(Header::decode(&header.encode(), "3").unwrap(), header);
        for forged in [
            Header { sequence: u64::MAX, ..header },
            Header { base: MAX_POSITION + 1, ..header },
            Header { first_index: u64::MAX, ..header },
            Header { length: u64::MAX, ..header },
            Header { durable: u64::MAX, ..header },
        ] {
            assert!(
                matches!(Header::decode(&forged.encode(), "3"), Err(OpenError::Corrupt { .. })),
                "{forged:?}"
            );
        }
    }
}

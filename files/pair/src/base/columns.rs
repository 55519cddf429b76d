//! The tables of the base. Their values are tuples that redb encodes, so there is no parser of ours.

use redb::TableDefinition;

use super::Header;
use crate::plan::{Agreed, Content, Synced};
use crate::{Hash, Identity, LocalFile, Marker, Modified, Name, Stamp};

/// Place, epoch, index, marker, and whether deletions are held here and there.
type HeaderColumns<'a> = (&'a str, u64, u64, u64, bool, bool);
/// Inode, size, seconds and nanoseconds of the modification time, change time.
type StampColumns = (u64, u64, i64, u32, i64);
/// Version or 0, hash, stamp, executable bit, and whether the stamp is racy. A folder has only the version.
type RowColumns = (u64, [u8; Hash::BYTES], StampColumns, Option<bool>, bool);

pub(super) const FORMAT: TableDefinition<(), u32> = TableDefinition::new("format");
pub(super) const HEADER: TableDefinition<(), HeaderColumns> = TableDefinition::new("header");
pub(super) const ROWS: TableDefinition<&str, RowColumns> = TableDefinition::new("rows");
pub(super) const TRASH: TableDefinition<&str, StampColumns> = TableDefinition::new("trash");
/// By their kinds and names. Release 0.4.0 has neither this table nor the next, and ignores them.
pub(super) const MARKS: TableDefinition<(u8, &str), u64> = TableDefinition::new("marks");
/// When the file of the base was created, in nanoseconds of Unix time.
pub(super) const BIRTH: TableDefinition<(), u128> = TableDefinition::new("birth");

pub(super) fn write_header(header: &Header) -> HeaderColumns<'_> {
    let Header { store, marker, is_held_here, is_held_there } = header;
    (store.place.as_str(), store.epoch, store.index, marker.0, *is_held_here, *is_held_there)
}

pub(super) fn read_header(
    (place, epoch, index, marker, is_held_here, is_held_there): HeaderColumns<'_>,
) -> Header {
    Header {
        store: Identity { place: place.to_owned(), epoch, index },
        marker: Marker(marker),
        is_held_here,
        is_held_there,
    }
}

pub(super) fn write_stamp(stamp: Stamp) -> StampColumns {
    (stamp.inode, stamp.size, stamp.modified.seconds, stamp.modified.nanos, stamp.changed_ns)
}

pub(super) fn read_stamp((inode, size, seconds, nanos, changed_ns): StampColumns) -> Stamp {
    Stamp { inode, size, modified: Modified { seconds, nanos }, changed_ns }
}

pub(super) fn write_row(agreed: Agreed) -> RowColumns {
    match agreed {
        Agreed::Folder(version) => {
            (version.unwrap_or(0), [0; Hash::BYTES], StampColumns::default(), None, false)
        }
        Agreed::File(Synced { version, file, content }) => {
            (version, *content.hash.as_bytes(), write_stamp(file.stamp), file.executable, content.is_racy)
        }
    }
}

pub(super) fn read_row(name: &Name, (version, hash, stamp, executable, is_racy): RowColumns) -> Agreed {
    if name.is_folder() {
        return Agreed::Folder(Some(version).filter(|version| *version != 0));
    }
    let file = LocalFile { stamp: read_stamp(stamp), executable };
    Agreed::File(Synced { version, file, content: Content { hash: hash.into(), is_racy } })
}

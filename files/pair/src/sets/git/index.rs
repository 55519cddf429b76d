//! Reads git's index, in the versions 2 to 4 of gitformat-index(5), as far as it says what is staged.

use super::split_index::Link;
use crate::Hash;

/// The lengths of SHA-1 and SHA-256. The file does not say which of them it has.
const ID_LENGTHS: [usize; 2] = [20, 32];
const HAS_EXTENDED_FLAGS: u16 = 0x4000;
const STAGE_BITS: u16 = 0x3000;
/// A longer path has this value in the flags, too.
const LENGTH_BITS: u16 = 0x0fff;

/// What an entry says of its path.
#[derive(Clone, Copy)]
pub(super) struct Staged<'a> {
    mode: &'a [u8],
    id: &'a [u8],
    /// Without the length of the path.
    flags: u16,
    extended: u16,
}

impl Staged<'_> {
    pub(super) fn stage(&self) -> u16 {
        self.flags & STAGE_BITS
    }
}

/// One entry, while it is read.
pub(super) struct Entry<'a, 'p> {
    pub(super) staged: Staged<'a>,
    pub(super) path: &'p [u8],
    /// How many bytes the path shares with the previous one.
    pub(super) common: usize,
}

impl Entry<'_, '_> {
    /// Hashing only what differs from the previous path keeps the work linear in the size of the file.
    pub(super) fn add_to(&self, hasher: &mut blake3::Hasher) {
        let Staged { mode, id, flags, extended } = self.staged;
        hasher.update(mode).update(id);
        hasher.update(&(flags | encode_length(self.path)).to_be_bytes()).update(&extended.to_be_bytes());
        hasher.update(&(self.common as u64).to_be_bytes()).update(&self.path[self.common..]).update(&[0]);
    }
}

/// A file that has been read as an index.
pub(super) enum Index<'a> {
    Whole,
    /// Its entries are changes to those of a shared index.
    Split(Link<'a>),
}

/// A hash of the paths, modes, object ids, stages and flags in an index. It leaves out what git only caches: times, inodes, sizes and
/// optional extensions. `None` for an unknown format, and for a split index unless `shared` is the one that it names.
pub fn digest_index(content: &[u8], shared: Option<&[u8]>) -> Option<Hash> {
    let [with_sha1, with_sha256] = ID_LENGTHS.map(|id_length| {
        let mut hasher = blake3::Hasher::new();
        match read_index(content, id_length, |entry| entry.add_to(&mut hasher))? {
            Index::Whole => Some(hasher.finalize()),
            Index::Split(link) => link.digest_merged(content, shared?),
        }
    });
    with_sha1.xor(with_sha256).map(|digest| Hash::from(*digest.as_bytes()))
}

/// The file beside a split index that has the rest of its entries.
pub(crate) fn name_shared_index(content: &[u8]) -> Option<String> {
    ID_LENGTHS.into_iter().find_map(|id_length| match read_index(content, id_length, |_| ())? {
        Index::Whole => None,
        Index::Split(link) => Some(link.name_shared_index()),
    })
}

pub(super) fn read_index<'a>(
    content: &'a [u8],
    id_length: usize,
    mut visit: impl FnMut(Entry<'a, '_>),
) -> Option<Index<'a>> {
    let mut reader = Reader(content.get(..content.len().checked_sub(id_length)?)?.strip_prefix(b"DIRC")?);
    let version = reader.take_u32().filter(|version| (2..=4).contains(version))?;
    let mut path = Vec::new();
    for _ in 0..reader.take_u32()? {
        let left_before = reader.0.len();
        let mode = &reader.take(40)?[24..28];
        let id = reader.take(id_length)?;
        let flags = reader.take_u16()?;
        let extended = if flags & HAS_EXTENDED_FLAGS == 0 { 0 } else { reader.take_u16()? };
        let kept = if version == 4 { path.len().checked_sub(reader.take_offset()?)? } else { 0 };
        let rest = reader.take_text()?;
        let common = kept + count_common(&path[kept..], rest);
        path.truncate(kept);
        path.extend_from_slice(rest);
        if flags & LENGTH_BITS != encode_length(&path) {
            return None;
        }
        if version < 4 {
            let length = left_before - reader.0.len();
            reader.take(length.next_multiple_of(8) - length)?;
        }
        let staged = Staged { mode, id, flags: flags & !(HAS_EXTENDED_FLAGS | LENGTH_BITS), extended };
        visit(Entry { staged, path: &path, common });
    }
    let mut index = Index::Whole;
    while !reader.0.is_empty() {
        let signature = reader.take(4)?;
        let length = reader.take_u32()?;
        let extension = reader.take(length.try_into().ok()?)?;
        match signature {
            b"link" => index = Index::Split(Link::read(extension, id_length)?),
            // It only announces entries for folders.
            b"sdir" => {}
            _ if signature[0].is_ascii_uppercase() => {}
            _ => return None,
        }
    }
    Some(index)
}

pub(super) fn count_common(one: &[u8], other: &[u8]) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}

fn encode_length(path: &[u8]) -> u16 {
    path.len().min(LENGTH_BITS.into()) as u16
}

pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn take_u16(&mut self) -> Option<u16> {
        Some(u16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    pub(super) fn take_u32(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    /// Also takes the zero at its end.
    fn take_text(&mut self) -> Option<&'a [u8]> {
        let length = self.0.iter().position(|byte| *byte == 0)?;
        Some(&self.take(length + 1)?[..length])
    }

    /// A number in the encoding of the offsets in a pack.
    fn take_offset(&mut self) -> Option<usize> {
        let mut offset = 0_usize;
        loop {
            let byte = self.take(1)?[0];
            offset = offset.checked_add(usize::from(byte & 0x7f))?;
            if byte & 0x80 == 0 {
                return Some(offset);
            }
            offset = offset.checked_add(1)?.checked_mul(128)?;
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[derive(Clone)]
    struct Entry {
        path: Vec<u8>,
        mode: u32,
        id: Vec<u8>,
        stage: u16,
        extended: u16,
    }

    fn draw_bytes(random: &mut SmallRng, length: usize) -> Vec<u8> {
        (0..length).map(|_| random.random()).collect()
    }

    fn draw_entry(random: &mut SmallRng, id_length: usize) -> Entry {
        let length = if random.random_ratio(1, 20) { 5000 } else { random.random_range(1..12) };
        Entry {
            path: (0..length).map(|_| random.random_range(b'a'..=b'b')).collect(),
            mode: 0o100_644,
            id: draw_bytes(random, id_length),
            stage: random.random_range(0..4),
            extended: if random.random_ratio(1, 4) { 0x4000 } else { 0 },
        }
    }

    fn write_offset(file: &mut Vec<u8>, mut offset: usize) {
        let end = file.len();
        file.push(offset as u8 & 0x7f);
        while offset >= 128 {
            offset = offset / 128 - 1;
            file.insert(end, offset as u8 | 0x80);
        }
    }

    /// With a random version, and random bytes for all that git only caches.
    fn write_index(random: &mut SmallRng, entries: &[Entry], extension: &[u8; 4]) -> Vec<u8> {
        let version: u32 = random.random_range(3..=4);
        let mut file = [*b"DIRC", version.to_be_bytes(), (entries.len() as u32).to_be_bytes()].concat();
        let mut previous: &[u8] = b"";
        for entry in entries {
            let start = file.len();
            let length = entry.path.len().min(0xfff) as u16;
            let flags = length | entry.stage << 12 | u16::from(entry.extended != 0) << 14;
            file.extend(draw_bytes(random, 24).into_iter().chain(entry.mode.to_be_bytes()));
            file.extend(draw_bytes(random, 12).iter().chain(&entry.id).chain(&flags.to_be_bytes()));
            file.extend(entry.extended.to_be_bytes().into_iter().filter(|_| entry.extended != 0));
            if version == 4 {
                let shared = previous.iter().zip(&entry.path).take_while(|(one, other)| one == other).count();
                let kept = random.random_range(0..=shared);
                write_offset(&mut file, previous.len() - kept);
                file.extend(entry.path[kept..].iter().chain(&[0]));
            } else {
                file.extend(&entry.path);
                file.resize(start + (file.len() - start + 1).next_multiple_of(8), 0);
            }
            previous = &entry.path;
        }
        file.extend(extension.iter().chain(&7_u32.to_be_bytes()));
        file.extend(draw_bytes(random, 7 + entries[0].id.len()));
        file
    }

    #[test]
    fn digest_follows_the_entries_and_nothing_else() {
        for seed in 0..300 {
            let random = &mut SmallRng::seed_from_u64(seed);
            let id_length = ID_LENGTHS[random.random_range(0..2)];
            let entries: Vec<Entry> =
                (0..random.random_range(1..8)).map(|_| draw_entry(random, id_length)).collect();
            let mut file = write_index(random, &entries, b"TREE");
            let digest = digest_index(&file, None);
            assert!(digest.is_some(), "seed {seed}");
            assert_eq!(digest_index(&write_index(random, &entries, b"UNTR"), None), digest, "seed {seed}");
            assert_eq!(digest_index(&write_index(random, &entries, b"othr"), None), None, "seed {seed}");

            let mut changed = entries.clone();
            let entry = &mut changed[random.random_range(0..entries.len())];
            match seed % 6 {
                0 => entry.path[0] ^= 3,
                1 => entry.mode = 0o100_755,
                2 => entry.id[id_length - 1] ^= 1,
                3 => entry.stage ^= 1,
                4 => entry.extended ^= 0x2000,
                _ => changed.push(draw_entry(random, id_length)),
            }
            let other = digest_index(&write_index(random, &changed, b"TREE"), None);
            assert!(other.is_some() && other != digest, "seed {seed}");

            for _ in 0..20 {
                let at = random.random_range(0..file.len());
                file[at] = random.random();
                digest_index(&file, None);
                digest_index(&file[..at], None);
            }
        }
    }

    /// Git 2.47 has written these files. The split index deletes, replaces and adds entries, and has the same ones as the whole index.
    #[test]
    fn a_split_index_has_the_digest_of_the_whole_one() {
        let whole = include_bytes!("samples/whole-index");
        let shared = include_bytes!("samples/shared-index");
        let split = include_bytes!("samples/split-index");
        let digest = digest_index(whole, None);
        assert!(digest.is_some() && digest != digest_index(shared, None));
        assert_eq!(digest_index(split, Some(shared)), digest);
        assert_eq!([digest_index(split, None), digest_index(split, Some(whole))], [None; 2]);
        assert_eq!(
            name_shared_index(split).as_deref(),
            Some("sharedindex.9c3818a20b38c046c847ec3b0dc5740d804c8ed0")
        );
        assert_eq!(name_shared_index(whole), None);

        for (at, byte) in (0..split.len()).flat_map(|at| [0, 1, 0x80, 0xff].map(|byte| (at, byte))) {
            let mut damaged = split.to_vec();
            damaged[at] = byte;
            digest_index(&damaged, Some(shared));
        }
    }
}

//! Reads git's index, in the versions 2 to 4 of gitformat-index(5), as far as it says what is staged.

use crate::Hash;

/// The lengths of SHA-1 and SHA-256. The file does not say which of them it has.
const ID_LENGTHS: [usize; 2] = [20, 32];
const HAS_EXTENDED_FLAGS: u16 = 0x4000;
/// A longer path has this value in the flags, too.
const LENGTH_BITS: u16 = 0x0fff;

/// A hash of the paths, modes, object ids, stages and flags in an index. It leaves out what git only caches: times, inodes, sizes and
/// optional extensions. `None` for an unknown format, and for a split index, which keeps its entries elsewhere.
pub fn digest_index(content: &[u8]) -> Option<Hash> {
    let [with_sha1, with_sha256] = ID_LENGTHS.map(|id_length| digest_entries(content, id_length));
    with_sha1.xor(with_sha256)
}

fn digest_entries(content: &[u8], id_length: usize) -> Option<Hash> {
    let mut reader = Reader(content.get(..content.len().checked_sub(id_length)?)?.strip_prefix(b"DIRC")?);
    let version = reader.take_u32().filter(|version| (2..=4).contains(version))?;
    let (mut hasher, mut path) = (blake3::Hasher::new(), Vec::new());
    for _ in 0..reader.take_u32()? {
        let left_before = reader.0.len();
        let mode = &reader.take(40)?[24..28];
        let id = reader.take(id_length)?;
        let flags = reader.take_u16()?;
        let extended = if flags & HAS_EXTENDED_FLAGS == 0 { 0 } else { reader.take_u16()? };
        let kept = if version == 4 { path.len().checked_sub(reader.take_offset()?)? } else { 0 };
        let rest = reader.take_text()?;
        // Hashing only what differs from the previous path keeps the work linear in the size of the file.
        let same = path[kept..].iter().zip(rest).take_while(|(old, new)| old == new).count();
        path.truncate(kept);
        path.extend_from_slice(rest);
        if usize::from(flags & LENGTH_BITS) != path.len().min(LENGTH_BITS.into()) {
            return None;
        }
        if version < 4 {
            let length = left_before - reader.0.len();
            reader.take(length.next_multiple_of(8) - length)?;
        }
        hasher.update(mode).update(id);
        hasher.update(&(flags & !HAS_EXTENDED_FLAGS).to_be_bytes()).update(&extended.to_be_bytes());
        hasher.update(&((kept + same) as u64).to_be_bytes()).update(&rest[same..]).update(&[0]);
    }
    while !reader.0.is_empty() {
        let signature = reader.take(4)?;
        let length = reader.take_u32()?;
        reader.take(length.try_into().ok()?)?;
        // `sdir` only announces entries for folders.
        if !signature[0].is_ascii_uppercase() && signature != b"sdir" {
            return None;
        }
    }
    Some(Hash::from(*hasher.finalize().as_bytes()))
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn take_u16(&mut self) -> Option<u16> {
        Some(u16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    fn take_u32(&mut self) -> Option<u32> {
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
            let digest = digest_index(&file);
            assert!(digest.is_some(), "seed {seed}");
            assert_eq!(digest_index(&write_index(random, &entries, b"UNTR")), digest, "seed {seed}");
            assert_eq!(digest_index(&write_index(random, &entries, b"link")), None, "seed {seed}");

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
            let other = digest_index(&write_index(random, &changed, b"TREE"));
            assert!(other.is_some() && other != digest, "seed {seed}");

            for _ in 0..20 {
                let at = random.random_range(0..file.len());
                file[at] = random.random();
                digest_index(&file);
                digest_index(&file[..at]);
            }
        }
    }
}

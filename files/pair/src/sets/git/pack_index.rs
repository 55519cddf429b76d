//! The index of a pack, after gitformat-pack(5). It lists the objects in the pack.

use crate::Name;

/// Of version 2, which git has written since 2008.
const SIGNATURE: &[u8] = b"\xfftOc\0\0\0\x02";
/// The last of its 256 numbers counts all objects.
const FAN_OUT_BYTES: usize = 256 * 4;
/// The checksum and the offset of one object.
const ENTRY_BYTES: usize = 8;
const SHA1_BYTES: usize = 20;
const SHA256_BYTES: usize = 32;

/// The name of an object. One of SHA-256 is cut to the length of SHA-1.
pub(crate) type ObjectId = [u8; SHA1_BYTES];

/// `None` if it is cut short, or has another version. The name of the index tells the hash function.
pub fn read_pack_index(name: &Name, content: &[u8]) -> Option<Vec<ObjectId>> {
    let checksum = name.leaf().strip_suffix(".idx")?.rsplit('-').next()?;
    let id_bytes = if checksum.len() == 2 * SHA256_BYTES { SHA256_BYTES } else { SHA1_BYTES };
    let (fan_out, tables) = content.strip_prefix(SIGNATURE)?.split_at_checked(FAN_OUT_BYTES)?;
    let count = u32::from_be_bytes(*fan_out.last_chunk()?) as usize;
    // Two checksums end the file.
    let room = tables.len().checked_sub(2 * id_bytes)? / (id_bytes + ENTRY_BYTES);
    if count > room {
        return None;
    }
    tables.chunks_exact(id_bytes).take(count).map(|id| id.first_chunk().copied()).collect()
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn only_a_whole_index_lists_objects() {
        for seed in 0..200 {
            let random = &mut SmallRng::seed_from_u64(seed);
            let id_bytes = if random.random() { SHA1_BYTES } else { SHA256_BYTES };
            let name = Name::of_valid(&format!("pack-{}.idx", "ab".repeat(id_bytes)));
            let count = random.random_range(0..9_u32);
            let ids: Vec<ObjectId> = (0..count).map(|_| random.random()).collect();
            let mut file = [SIGNATURE, &count.to_be_bytes().repeat(256)].concat();
            for id in &ids {
                file.extend(id);
                file.resize(file.len() + id_bytes - SHA1_BYTES, 1);
            }
            file.resize(file.len() + ids.len() * ENTRY_BYTES + 2 * id_bytes, 2);
            assert_eq!(read_pack_index(&name, &file), Some(ids), "seed {seed}");

            let cut = random.random_range(0..file.len());
            assert_eq!(read_pack_index(&name, &file[..cut]), None, "seed {seed}");
            file[SIGNATURE.len() + FAN_OUT_BYTES - random.random_range(1..=4)] = 0xff;
            assert_eq!(read_pack_index(&name, &file), None, "seed {seed}");
        }
    }
}

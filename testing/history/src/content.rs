//! The content of puts. It is derived from the value alone, so that a reader can tell which put wrote it and whether
//! every byte is right.

use bytes::Bytes;
use gossamer_proto::limits::{CHUNK_BYTES, INLINE_BYTES};
use rand::rngs::SmallRng;
use rand::{Rng, RngExt, SeedableRng};

use crate::Value;

/// The largest content, bytes.
pub const MAX_BYTES: usize = 4 * CHUNK_BYTES + 200_000;

/// The content of a value: its number, followed by noise. Most contents are small, some need an upload, a few have
/// more than one chunk.
pub fn of(value: Value) -> Bytes {
    let (length, mut random) = length_and_generator(value);
    let mut bytes = vec![0; length];
    random.fill_bytes(&mut bytes);
    bytes[..8].copy_from_slice(&value.to_le_bytes());
    bytes.into()
}

/// Whether the content has more than one chunk.
pub fn is_large(value: Value) -> bool {
    length_and_generator(value).0 > CHUNK_BYTES
}

/// The length of the content in bytes, and the generator of its noise.
fn length_and_generator(value: Value) -> (usize, SmallRng) {
    let mut random = SmallRng::seed_from_u64(value);
    let length = match random.random_range(0..100) {
        0..60 => random.random_range(8..4096),
        60..75 => random.random_range(4096..=INLINE_BYTES),
        75..97 => random.random_range(INLINE_BYTES + 1..300_000),
        _ => random.random_range(CHUNK_BYTES..MAX_BYTES),
    };
    (length, random)
}

/// The value that has exactly this content, if there is one.
pub fn value(bytes: &Bytes) -> Option<Value> {
    let value = Value::from_le_bytes(*bytes.first_chunk()?);
    (of(value) == *bytes).then_some(value)
}

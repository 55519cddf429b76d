//! Content that no store can compress or already have: new random bytes each time.

use bytes::Bytes;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

/// Makes content.
pub struct Contents(SmallRng);

impl Contents {
    /// The same seed gives the same sequence.
    pub fn new(seed: u64) -> Self {
        Contents(SmallRng::seed_from_u64(seed))
    }

    /// The next `length` bytes, which were never returned before.
    pub fn next(&mut self, length: usize) -> Bytes {
        let mut bytes = vec![0; length];
        self.0.fill_bytes(&mut bytes);
        bytes.into()
    }
}

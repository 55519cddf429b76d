//! The content of a file. Its bytes follow from its size, and no content is a part of another.

use std::fmt;

use bytes::Bytes;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) size: u64,
}

impl Content {
    pub(crate) const EMPTY: Content = Content::of_size(0);

    pub(crate) const fn of_size(size: u64) -> Content {
        Content { size }
    }

    pub(crate) fn to_bytes(self) -> Bytes {
        let mut bytes = vec![0; self.size as usize];
        SmallRng::seed_from_u64(self.size).fill_bytes(&mut bytes);
        bytes.into()
    }

    /// The error describes bytes that are no content.
    pub(crate) fn recognise(bytes: &[u8]) -> Result<Content, String> {
        let content = Content::of_size(bytes.len() as u64);
        if content.to_bytes() == bytes {
            Ok(content)
        } else {
            Err(format!("{content:?} that nobody has saved"))
        }
    }
}

impl fmt::Debug for Content {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} bytes", self.size)
    }
}

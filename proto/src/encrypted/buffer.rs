//! Memory for records. A connection whose other side is silent keeps a large buffer only if more than a record waits in it. Otherwise the
//! thread keeps that buffer for the next connection, so that idle connections cost nothing and busy ones seldom allocate a large one.

use std::cell::RefCell;
use std::mem;
use std::ops::{Deref, DerefMut};

use super::cipher::RECORD_BYTES;

/// Number of full records that fit into a large buffer.
pub(super) const BUFFER_RECORDS: usize = 16;
const BUFFER_BYTES: usize = BUFFER_RECORDS * RECORD_BYTES;
/// Buffers that a thread keeps: one for each direction.
const SPARE_BUFFERS: usize = 2;

thread_local! {
    static SPARE: RefCell<Vec<Box<[u8]>>> = const { RefCell::new(Vec::new()) };
}

/// A buffer whose initial content is arbitrary. The default buffer is empty.
#[derive(Default)]
pub(super) struct Buffer(Box<[u8]>);

impl Buffer {
    /// Has room for [`BUFFER_RECORDS`] records, and may still contain those of another connection.
    pub(super) fn large() -> Self {
        Buffer(SPARE.with_borrow_mut(Vec::pop).unwrap_or_else(|| vec![0; BUFFER_BYTES].into()))
    }

    /// Has exactly this length.
    pub(super) fn small(length: usize) -> Self {
        Buffer(vec![0; length].into())
    }

    pub(super) fn is_large(&self) -> bool {
        self.len() == BUFFER_BYTES
    }
}

impl From<&[u8]> for Buffer {
    fn from(bytes: &[u8]) -> Self {
        Buffer(bytes.into())
    }
}

impl Deref for Buffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl DerefMut for Buffer {
    fn deref_mut(&mut self) -> &mut [u8] {
        &mut self.0
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        if !self.is_large() {
            return;
        }
        // A thread that is ending keeps nothing.
        let _ = SPARE.try_with(|spare| {
            let mut spare = spare.borrow_mut();
            if spare.len() < SPARE_BUFFERS {
                spare.push(mem::take(&mut self.0));
            }
        });
    }
}

//! Hashes that S3 clients compare: the MD5, which is the ETag, and one checksum. For a part of an upload, also the subtree that the BLAKE3
//! hash of the whole object needs.

use data_encoding::HEXLOWER;
use fast_md5::Md5;
use gossamer_client::parts::Tree;

use super::checksum::{Algorithm, RunningChecksum};

/// Hashes that are being computed.
pub(super) struct Digests {
    md5: Md5,
    checksum: RunningChecksum,
    tree: Option<Tree>,
}

/// The hashes of a content.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sums {
    /// The MD5, in hexadecimal.
    pub(crate) md5: String,
    /// The checksum, in base64.
    pub(crate) checksum: String,
    /// An encoded [`Tree`], if it was asked for.
    pub(crate) tree: Vec<u8>,
}

impl Digests {
    /// `tree` is set for a part.
    pub(super) fn new(algorithm: Algorithm, tree: Option<Tree>) -> Self {
        Digests { md5: Md5::new(), checksum: algorithm.begin(), tree }
    }

    /// Adds a piece of 1 MiB, or the last one.
    pub(super) fn update(&mut self, piece: &[u8]) {
        self.md5.update(piece);
        self.checksum.update(piece);
        if let Some(tree) = &mut self.tree {
            tree.update(piece);
        }
    }

    pub(super) fn finish(self) -> Sums {
        Sums {
            md5: HEXLOWER.encode(&self.md5.finalize()),
            checksum: self.checksum.finish(),
            tree: self.tree.map(Tree::encode).unwrap_or_default(),
        }
    }
}

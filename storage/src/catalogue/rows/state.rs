//! `A` -> the applied state, with membership and digest; `AM` -> digests noted at marks; `A!` -> exists while a
//! snapshot is being installed. These rows are local: they describe this node, not the content of the cluster.

use bytes::Bytes;

use crate::catalogue::applied::AppliedState;
use crate::catalogue::digest::Digest;
use crate::kv::backend::{BackendError, PROGRESS_KEY};

/// Key of the applied state.
pub(in super::super) const KEY: Bytes = PROGRESS_KEY;
/// Key of the marks.
pub(in super::super) const MARKS_KEY: Bytes = Bytes::from_static(b"AM");
/// Key of the row that exists while the rows are being replaced.
pub(in super::super) const REPLACING_KEY: Bytes = Bytes::from_static(b"A!");

/// Encodes the row of the applied state.
pub(in super::super) fn encode(applied: &AppliedState, digest: Digest) -> Bytes {
    applied.encode(&digest.to_bytes()).into()
}

/// Decodes what [`encode`] wrote. Without a row, nothing is applied.
pub(in super::super) fn decode(row: Option<Bytes>) -> Result<(AppliedState, Digest), BackendError> {
    let Some(row) = row else { return Ok(Default::default()) };
    let wrong = || BackendError::Row("the applied state".to_owned());
    let (applied, digest) = AppliedState::decode(&row).ok_or_else(wrong)?;
    Ok((applied, Digest::from_bytes(&digest)))
}

/// A digest and the index of the entry at which it was noted.
pub(in super::super) type Mark = (u64, [u8; 32]);

/// Encodes the row of the marks.
pub(in super::super) fn encode_marks<'a>(marks: impl IntoIterator<Item = &'a Mark>) -> Bytes {
    marks.into_iter().flat_map(|(index, digest)| [&index.to_be_bytes()[..], digest].concat()).collect()
}

/// Decodes what [`encode_marks`] wrote.
pub(in super::super) fn decode_marks<T: FromIterator<Mark>>(row: Option<Bytes>) -> Result<T, BackendError> {
    let row = row.unwrap_or_default();
    let (marks, rest) = row.as_chunks::<40>();
    let read = |mark: &[u8; 40]| {
        let (mut index, mut digest) = ([0; 8], [0; 32]);
        index.copy_from_slice(&mark[..8]);
        digest.copy_from_slice(&mark[8..]);
        (u64::from_be_bytes(index), digest)
    };
    if rest.is_empty() {
        Ok(marks.iter().map(read).collect())
    } else {
        Err(BackendError::Row("the marks".to_owned()))
    }
}

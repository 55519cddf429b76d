//! `ap` -> the placement, if there has ever been one. It sorts before all records, whose references depend on it.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::v1;

use crate::kv::backend::BackendError;

/// The only key.
pub(in super::super) const KEY: Bytes = Bytes::from_static(b"ap");

/// Decodes the row.
pub(in super::super) fn decode(value: Option<Bytes>) -> Result<Arc<v1::Placement>, BackendError> {
    super::message(value.unwrap_or_default(), "the placement").map(Arc::new)
}

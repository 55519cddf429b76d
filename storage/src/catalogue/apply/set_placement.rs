//! `SetPlacement`: replaces the placement from which it was planned.

use std::sync::Arc;

use gossamer_records::v1;
use prost::Message;

use super::draft::Draft;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::placement;
use crate::kv::backend::BackendError;

pub(super) fn apply(draft: &mut Draft<'_>, planned: &v1::Placement) -> Result<Applied, BackendError> {
    if !planned.is_valid() {
        return Ok(Applied::Invalid);
    }
    // Two placements in one entry would have the same index.
    if planned.index != draft.head.placement.index || planned.index == draft.index {
        return Ok(Applied::SealAgain);
    }
    let placed = Arc::new(v1::Placement { index: draft.index, ..planned.clone() });
    draft.set(placement::KEY, placed.encode_to_vec().into())?;
    draft.chunks.place(&placed);
    draft.head.placement = placed;
    Ok(Applied::Configured)
}

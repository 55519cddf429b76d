//! What nodes report about the placement, and about chunks that it moves or converts.

use crate::placement::Copies;
use crate::v1::{NodeReport, SpreadReport};

impl SpreadReport {
    /// How the placement stores large files.
    pub fn scheme(&self) -> Copies {
        Copies::from_fields(self.copies, self.data_pieces)
    }
}

impl NodeReport {
    /// Its missing chunks, without those that are as safe as before in their former forms.
    pub fn endangered_chunks(&self) -> u64 {
        self.missing_chunks.saturating_sub(self.share.as_ref().map_or(0, |share| share.moving_chunks))
    }

    /// The most bytes that [`NodeReport::endangered_chunks`] take.
    pub fn endangered_bytes(&self) -> u64 {
        self.missing_bytes.saturating_sub(self.share.as_ref().map_or(0, |share| share.moving_bytes))
    }
}

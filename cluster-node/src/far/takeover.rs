//! What a recovery changes in the catalogue if a far replica continues the cluster.

use bytes::Bytes;
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::{self, command::Kind};

use crate::storage::catalogue::Catalogue;

/// Returns the commands that end the role of `node`, if it has it. They also return to `copies all`: the placement names only lost
/// machines, so under it no large file could be written.
pub(crate) fn list_commands(catalogue: &Catalogue, node: u64, storage_id: [u8; 16]) -> Vec<Kind> {
    if !catalogue.is_far(node) {
        return Vec::new();
    }
    let storage_id = Bytes::copy_from_slice(&storage_id);
    let mut commands = vec![Kind::Admit(v1::Admit { storage_id, ends_far: true, ..Default::default() })];
    if catalogue.setting(Setting::Copies) != 0 {
        let key = Setting::Copies.key().to_owned();
        commands.push(Kind::SetSetting(v1::SetSetting { key, value: 0, ..Default::default() }));
    }
    let placement = catalogue.placement();
    if placement.is_selective() {
        // Home machines may come back with the pieces of chunks that the replica lacks.
        let may_have_pieces = placement.may_have_pieces;
        let all = v1::Placement { index: placement.index, may_have_pieces, ..Default::default() };
        commands.push(Kind::SetPlacement(all));
    }
    commands
}

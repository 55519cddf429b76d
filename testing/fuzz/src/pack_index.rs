//! The index of a git pack in a paired folder: it lists only objects whose names are in the file.

use gossamer_pair::{Name, read_pack_index};

/// The signature and the fan-out table.
const HEAD_BYTES: usize = 8 + 256 * 4;

/// The input is the file. It is read with each hash function.
pub fn run(input: &[u8]) {
    for id_bytes in [20, 32] {
        let name = Name::parse(&format!("pack-{}.idx", "ab".repeat(id_bytes))).unwrap();
        for (at, id) in read_pack_index(&name, input).unwrap_or_default().iter().enumerate() {
            assert!(input[HEAD_BYTES + at * id_bytes..].starts_with(id));
        }
    }
}

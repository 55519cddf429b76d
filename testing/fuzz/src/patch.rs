//! Patches: any part of a patched file is that part of the whole, and a patch does what its ranges would do to a buffer.

use bytes::Bytes;
use gossamer_proto::patch::{Overlay, encode};

const SIZE: usize = 300;
const BASE: &[u8] = &[7; 200];

/// The input is decoded as a patch. It is also cut into ranges, each after a byte with its offset, which are encoded and decoded.
pub fn run(bytes: &[u8]) {
    if let Ok(overlay) = Overlay::new(SIZE as u64, [Bytes::copy_from_slice(bytes)]) {
        content(&overlay);
    }
    let ranges: Vec<_> =
        bytes.chunks(23).map(|it| (u64::from(it[0]), Bytes::copy_from_slice(&it[1..]))).collect();
    let mut expected = BASE.to_vec();
    expected.resize(SIZE, 0);
    for (offset, range) in &ranges {
        expected[*offset as usize..][..range.len()].copy_from_slice(range);
    }
    let patches = ranges.chunks(2).map(|some| encode(some.iter().map(|(offset, range)| (offset, range))));
    assert_eq!(content(&Overlay::new(SIZE as u64, patches).unwrap()), expected);
}

fn content(overlay: &Overlay) -> Bytes {
    let whole = overlay.chunk(0, BASE.into());
    for start in (0..SIZE).step_by(30) {
        let base = &BASE[start.min(BASE.len())..(start + 30).min(BASE.len())];
        assert_eq!(overlay.range(start as u64..start as u64 + 30, base.into()), whole[start..start + 30]);
    }
    whole
}

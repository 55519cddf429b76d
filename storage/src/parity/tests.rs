use gossamer_records::hex;
use gossamer_records::placement::MAX_DATA_PIECES;
use rand::rngs::SmallRng;
use rand::{Rng, RngExt, SeedableRng};

use super::*;

fn draw_chunk(random: &mut SmallRng, length: usize) -> (Hash, Bytes) {
    let mut chunk = vec![0; length];
    random.fill_bytes(&mut chunk);
    (Hash::of(&chunk), chunk.into())
}

fn cut_all(hash: &Hash, chunk: &Bytes, data_pieces: usize) -> Vec<Piece> {
    PieceId::all(data_pieces).map(|id| Piece::cut(hash, chunk, id)).collect()
}

fn store(piece: &Piece) -> Bytes {
    [&piece.head.encode()[..], &piece.body].concat().into()
}

/// The vectors are those of the page that defines the format.
#[test]
fn pieces_have_their_frozen_bytes() {
    let page = include_str!("../../../docs/design/internals/parity.md");
    let chunk = Bytes::from("Gossamer \u{2603}\u{2602}");
    for data_pieces in [2, 3, 6] {
        for piece in cut_all(&Hash::of(&chunk), &chunk, data_pieces) {
            let position = piece.head.id.position();
            let row = format!(
                "| {data_pieces} | {position} | `{}` | `{}` |",
                hex(&piece.head.encode()),
                hex(&piece.body)
            );
            assert!(page.contains(&row), "{row}");
        }
    }
}

/// Long pieces take other paths in the library than those of the vectors.
#[test]
fn parity_follows_the_formulas() {
    let double = |byte: u8| byte << 1 ^ if byte >= 0x80 { 0x1d } else { 0 };
    let (hash, chunk) = draw_chunk(&mut SmallRng::seed_from_u64(1), 5003);
    for data_pieces in 2..=MAX_DATA_PIECES.into() {
        let pieces = cut_all(&hash, &chunk, data_pieces);
        let (data, [p, q]) = pieces.split_last_chunk().unwrap();
        for at in 0..p.body.len() {
            let column = || data.iter().map(|piece| piece.body[at]);
            assert_eq!(p.body[at], column().fold(0, |sum, byte| sum ^ byte));
            assert_eq!(q.body[at], column().rev().fold(0, |sum, byte| double(sum) ^ byte));
        }
    }
}

#[test]
fn any_k_pieces_give_the_chunk_and_no_fewer() {
    let mut random = SmallRng::seed_from_u64(2);
    for length in [1, 2, 5, 7, 64, 1001, 4096] {
        let (hash, chunk) = draw_chunk(&mut random, length);
        for data_pieces in 2..=MAX_DATA_PIECES.into() {
            let all = cut_all(&hash, &chunk, data_pieces);
            for kept in 0..1u32 << all.len() {
                let is_kept = |piece: &&Piece| kept & 1 << piece.head.id.position() != 0;
                let pieces: Vec<Piece> = all.iter().filter(is_kept).rev().cloned().collect();
                let rebuilt = rebuild(&hash, &pieces).map(|rebuilt| (rebuilt.chunk, rebuilt.wrong));
                let expected = (pieces.len() >= data_pieces).then(|| (chunk.clone(), Vec::new()));
                assert_eq!(rebuilt, expected, "{length} bytes, K = {data_pieces}, pieces {kept:b}");
            }
        }
    }
}

#[test]
fn a_wrong_piece_is_named_although_its_checksum_is_valid() {
    let mut random = SmallRng::seed_from_u64(3);
    let (hash, chunk) = draw_chunk(&mut random, 3000);
    let right = cut_all(&hash, &chunk, 3);
    for at in 0..3 {
        let mut pieces = right.clone();
        pieces[at] = Piece::of_body(&hash, right[at].head.id, 3000, draw_chunk(&mut random, 1000).1);
        assert!(pieces[at].is_intact(&hash) && rebuild(&hash, &pieces[..3]).is_none());
        let rebuilt = rebuild(&hash, &pieces).unwrap();
        assert_eq!((rebuilt.chunk, rebuilt.wrong), (chunk.clone(), vec![(at, right[at].head)]));
    }
    let mixed = [right[0].clone(), right[1].clone(), cut_all(&hash, &chunk, 2).remove(2)];
    assert!(rebuild(&hash, &mixed).is_none());
}

#[test]
fn no_changed_byte_of_a_stored_piece_passes() {
    let mut random = SmallRng::seed_from_u64(4);
    let (hash, chunk) = draw_chunk(&mut random, 101);
    for piece in cut_all(&hash, &chunk, 4) {
        let stored = store(&piece);
        assert!(Piece::parse(&stored).is_some_and(|parsed| parsed == piece && parsed.is_intact(&hash)));
        assert!(!piece.is_intact(&Hash::of(b"another chunk")));
        for at in 0..stored.len() {
            let mut changed = stored.to_vec();
            changed[at] ^= random.random_range(1..=255);
            assert!(Piece::parse(&changed.into()).is_none_or(|parsed| !parsed.is_intact(&hash)), "byte {at}");
            assert_eq!(Piece::parse(&stored.slice(..at)), None);
        }
    }
}

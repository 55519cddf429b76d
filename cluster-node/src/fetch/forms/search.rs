//! Decides what to ask of which nodes for one chunk, without any input or output.
//!
//! # Invariants
//! - No node is asked for the same thing twice, so every search ends.
//! - A silent node is asked only if the others cannot give the chunk.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::{Form, Forms, MAX_DATA_PIECES, PieceId};

use crate::storage::parity::{Piece, PieceHead, rebuild};

/// What a node is asked for. If it lacks that form, it answers which ones it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ask {
    Bytes(Form),
    FormsOnly,
}

/// An answer is neither what was asked for, nor a set of forms.
#[derive(Debug)]
pub(super) struct Garbled;

/// The search for one chunk.
pub(super) struct Search {
    hash: Hash,
    /// What each other node has said that it holds, or should hold by the placement.
    holders: BTreeMap<u64, Forms>,
    asked: BTreeSet<(u64, Ask)>,
    /// Those of them that are not answered yet.
    open: BTreeSet<(u64, Ask)>,
    parts: Parts,
    stage: Stage,
    /// Whether pieces with valid checksums have not given the chunk. Any of them may be wrong, so all others are needed.
    distrusts_pieces: bool,
}

enum Stage {
    /// Nothing has arrived since the last attempt to decode.
    Waiting,
    Decodable,
    Decoding,
    Done(Bytes),
}

/// The unchecked bytes that have arrived, each with its node.
#[derive(Clone)]
pub(super) struct Parts {
    hash: Hash,
    whole: Vec<(u64, Bytes)>,
    pieces: Vec<(u64, Piece)>,
}

/// The result of an attempt to decode.
pub(super) struct Decoded {
    chunk: Option<Bytes>,
    /// The forms that are damaged or wrong, each with the head that it should have, if that is known.
    bad: Vec<(u64, Form, Option<PieceHead>)>,
    /// The number of parts that were tried.
    tried: usize,
}

impl Parts {
    fn forms(&self) -> Forms {
        let pieces = self.pieces.iter().map(|(_, piece)| Form::Piece(piece.head().id));
        pieces.chain(self.whole.iter().map(|_| Form::Whole)).collect()
    }

    fn count(&self) -> usize {
        self.whole.len() + self.pieces.len()
    }

    /// Checksums are compared only after a failure, because the chunk's hash covers everything. Takes about a millisecond.
    pub(super) fn decode(self) -> Decoded {
        let mut decoded = Decoded { chunk: None, bad: Vec::new(), tried: self.count() };
        for (node, bytes) in self.whole {
            if Hash::of(&bytes) == self.hash {
                return Decoded { chunk: Some(bytes), ..decoded };
            }
            decoded.bad.push((node, Form::Whole, None));
        }
        let (nodes, pieces): (Vec<u64>, Vec<Piece>) = self.pieces.into_iter().unzip();
        if let Some(rebuilt) = rebuild(&self.hash, &pieces) {
            decoded.bad.extend(
                rebuilt.wrong.into_iter().map(|(at, head)| (nodes[at], Form::Piece(head.id), Some(head))),
            );
            return Decoded { chunk: Some(rebuilt.chunk), ..decoded };
        }
        let damaged = nodes.into_iter().zip(pieces).filter(|(_, piece)| !piece.is_intact(&self.hash));
        decoded.bad.extend(damaged.map(|(node, piece)| (node, Form::Piece(piece.head().id), None)));
        decoded
    }
}

impl Search {
    /// Only the `others` are asked.
    pub(super) fn new(hash: Hash, assigned: impl Iterator<Item = (u64, Form)>, others: &[u64]) -> Search {
        let mut holders: BTreeMap<u64, Forms> = others.iter().map(|node| (*node, Forms::NONE)).collect();
        for (node, form) in assigned {
            holders.entry(node).and_modify(|forms| *forms = form.into());
        }
        Search {
            hash,
            holders,
            asked: BTreeSet::new(),
            open: BTreeSet::new(),
            parts: Parts { hash, whole: Vec::new(), pieces: Vec::new() },
            stage: Stage::Waiting,
            distrusts_pieces: false,
        }
    }

    pub(super) fn hash(&self) -> Hash {
        self.hash
    }

    pub(super) fn chunk(&self) -> Option<&Bytes> {
        if let Stage::Done(chunk) = &self.stage { Some(chunk) } else { None }
    }

    /// Ends the search with a chunk that matches its hash, and frees its pieces.
    pub(super) fn finish(&mut self, chunk: Bytes) {
        self.stage = Stage::Done(chunk);
        self.parts.whole.clear();
        self.parts.pieces.clear();
    }

    pub(super) fn add_piece(&mut self, node: u64, piece: Piece) {
        self.parts.pieces.push((node, piece));
        self.note_arrival();
    }

    fn note_arrival(&mut self) {
        if matches!(self.stage, Stage::Waiting) && self.parts.forms().are_readable() {
            self.stage = Stage::Decodable;
        }
    }

    /// Returns what to ask now, and counts it as asked.
    pub(super) fn plan(
        &mut self,
        is_late: &dyn Fn(u64) -> bool,
        is_silent: &dyn Fn(u64) -> bool,
    ) -> Vec<(u64, Ask)> {
        if !matches!(self.stage, Stage::Waiting) {
            return Vec::new();
        }
        let mut asks = self.choose(is_late, &|node| !is_late(node) && !is_silent(node));
        if asks.is_empty() && self.open.iter().all(|(node, _)| is_late(*node)) {
            asks = self.choose(is_late, &|_| true);
        }
        self.asked.extend(&asks);
        self.open.extend(&asks);
        asks
    }

    /// Chooses the fewest bytes that complete the chunk. If none are known, asks the nodes what they have.
    fn choose(&self, is_late: &dyn Fn(u64) -> bool, may_ask: &dyn Fn(u64) -> bool) -> Vec<(u64, Ask)> {
        let coming = self.open.iter().filter(|(node, _)| !is_late(*node)).filter_map(|(_, ask)| match ask {
            Ask::Bytes(form) => Some(*form),
            Ask::FormsOnly => None,
        });
        let expected = self.parts.forms() | coming.collect();
        if expected.has_whole() || (expected.are_readable() && !self.distrusts_pieces) {
            return Vec::new();
        }
        let holders = self.holders.iter().filter(|(_, forms)| !forms.is_empty());
        let mut offered: Vec<(Form, u64)> = holders
            .filter(|(node, _)| may_ask(**node))
            .flat_map(|(node, forms)| forms.iter().map(|form| (form, *node)))
            .filter(|(form, node)| !self.asked.contains(&(*node, Ask::Bytes(*form))))
            .collect();
        // Of equal forms, each chunk takes another holder.
        offered.sort_unstable_by_key(|(form, node)| (*form, *node as u8 ^ self.hash.as_bytes()[2]));
        offered.dedup_by_key(|(form, _)| *form);
        let chosen = match self.distrusts_pieces {
            true => offered,
            false => choose_cheapest(expected, &offered).unwrap_or_default(),
        };
        if !chosen.is_empty() {
            return chosen.into_iter().map(|(form, node)| (node, Ask::Bytes(form))).collect();
        }
        let unheard = self.holders.keys().map(|node| (*node, Ask::FormsOnly));
        unheard.filter(|ask| !self.asked.contains(ask) && may_ask(ask.0)).collect()
    }

    /// Notes what a node has sent, if anything.
    pub(super) fn note_answer(&mut self, node: u64, ask: Ask, answer: Option<Bytes>) -> Result<(), Garbled> {
        self.open.remove(&(node, ask));
        let Some(bytes) = answer.filter(|_| self.chunk().is_none()) else {
            self.holders.remove(&node);
            return Ok(());
        };
        let is_chunk = || ask == Ask::Bytes(Form::Whole) && Hash::of(&bytes) == self.hash;
        if let Ok(bits) = bytes[..].try_into()
            && !is_chunk()
        {
            self.holders.insert(node, Forms::decode(u32::from_le_bytes(bits)));
            self.asked.insert((node, Ask::FormsOnly));
            return Ok(());
        }
        match ask {
            Ask::Bytes(Form::Whole) => {
                self.parts.whole.push((node, bytes));
                self.note_arrival();
            }
            Ask::Bytes(Form::Piece(id)) => {
                self.add_piece(
                    node,
                    Piece::parse(&bytes).filter(|piece| piece.head().id == id).ok_or(Garbled)?,
                );
            }
            Ask::FormsOnly => return Err(Garbled),
        }
        Ok(())
    }

    /// Returns the parts, if it is time to decode them.
    pub(super) fn begin_decoding(&mut self) -> Option<Parts> {
        if !matches!(self.stage, Stage::Decodable) {
            return None;
        }
        self.stage = Stage::Decoding;
        Some(self.parts.clone())
    }

    /// Returns the nodes that have to check their forms.
    pub(super) fn end_decoding(&mut self, decoded: Decoded) -> Vec<(u64, Option<PieceHead>)> {
        let Decoded { chunk, bad, tried } = decoded;
        if let Some(chunk) = chunk {
            self.finish(chunk);
        } else {
            let has_more = self.parts.count() > tried;
            self.parts.whole.retain(|(node, _)| !bad.contains(&(*node, Form::Whole, None)));
            self.parts
                .pieces
                .retain(|(node, piece)| !bad.contains(&(*node, Form::Piece(piece.head().id), None)));
            self.stage = Stage::Waiting;
            if has_more {
                self.note_arrival();
            } else {
                self.distrusts_pieces = self.parts.forms().are_readable();
            }
        }
        bad.into_iter().map(|(node, _, right)| (node, right)).collect()
    }
}

/// Returns those of the `offered` forms that complete the `expected` ones with the fewest bytes. They are sorted, so data comes before
/// parity, and a whole copy wins a tie.
fn choose_cheapest(expected: Forms, offered: &[(Form, u64)]) -> Option<Vec<(Form, u64)>> {
    let complete = |code: usize| {
        let present = PieceId::all(code).filter(|id| expected.contains(Form::Piece(*id))).count();
        let needed = code.saturating_sub(present);
        let useful =
            offered.iter().filter(|(form, _)| form.data_pieces() == code && !expected.contains(*form));
        let chosen: Vec<_> = useful.take(needed).copied().collect();
        (chosen.len() == needed).then(|| (needed * 60 / code, chosen))
    };
    (1..=MAX_DATA_PIECES.into()).filter_map(complete).min_by_key(|(cost, _)| *cost).map(|(_, chosen)| chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHUNK: Bytes = Bytes::from_static(b"the content of a chunk");

    fn form(byte: u8) -> Form {
        Form::decode(byte).unwrap()
    }

    fn store(form: Form) -> Bytes {
        let Some(id) = form.piece() else { return CHUNK };
        let piece = Piece::cut(&Hash::of(&CHUNK), &CHUNK, id);
        [&piece.head().encode()[..], piece.body()].concat().into()
    }

    /// Nodes 0 to 2 should have the pieces of 2+1. Returns who was asked for bytes, who was reported, and whether the chunk came.
    fn run(held: [&[(u8, Bytes)]; 4], silent: &[u64]) -> (Vec<u64>, Vec<u64>, bool) {
        let assigned = (0..3).map(|node| (node, form(0x20 + node as u8)));
        let mut search = Search::new(Hash::of(&CHUNK), assigned, &[0, 1, 2, 3]);
        let mut asked = Vec::new();
        let mut reported = Vec::new();
        loop {
            if let Some(parts) = search.begin_decoding() {
                reported.extend(search.end_decoding(parts.decode()).into_iter().map(|(node, _)| node));
            }
            let asks = search.plan(&|_| false, &|node| silent.contains(&node));
            if asks.is_empty() {
                return (asked, reported, search.chunk() == Some(&CHUNK));
            }
            for (node, ask) in asks {
                let held = held[node as usize];
                let forms: Forms = held.iter().map(|(byte, _)| form(*byte)).collect();
                let found = held.iter().find(|(byte, _)| ask == Ask::Bytes(form(*byte)));
                let answer = found
                    .map_or_else(|| forms.encode().to_le_bytes().to_vec().into(), |(_, bytes)| bytes.clone());
                asked.extend((ask != Ask::FormsOnly).then_some(node));
                search.note_answer(node, ask, Some(answer)).unwrap();
            }
        }
    }

    #[test]
    fn data_comes_first_then_parity_then_whatever_any_node_has() {
        let of = |byte| [(byte, store(form(byte)))];
        let [first, second, parity] = [0x20, 0x21, 0x22].map(of);
        assert_eq!(run([&first, &second, &parity, &[]], &[]), (vec![0, 1], vec![], true));
        assert_eq!(run([&first, &second, &parity, &[]], &[0]), (vec![1, 2], vec![], true));
        assert_eq!(run([&first, &second, &[], &[]], &[0]), (vec![1, 2, 0], vec![], true));
        assert_eq!(run([&[], &second, &[], &of(0)], &[]), (vec![0, 1, 2, 3], vec![], true));
        assert!(run([&of(0x32), &of(0x30), &[], &of(0x34)], &[]).2);
        assert!(!run([&first, &of(0x31), &of(0x32), &first], &[]).2);
    }

    #[test]
    fn the_holder_of_a_damaged_or_wrong_piece_is_reported() {
        let of = |byte| [(byte, store(form(byte)))];
        let mut damaged = store(form(0x21)).to_vec();
        damaged[20] ^= 1;
        let id = form(0x21).piece().unwrap();
        let wrong = Piece::of_body(&Hash::of(&CHUNK), id, CHUNK.len() as u32, damaged[16..].to_vec().into());
        for bad in [damaged, [&wrong.head().encode()[..], wrong.body()].concat()] {
            let bad = [(0x21, bad.into())];
            assert_eq!(run([&of(0x20), &bad, &of(0x22), &[]], &[]), (vec![0, 1, 2], vec![1], true));
            assert!(!run([&of(0x20), &bad, &[], &[]], &[]).2);
        }
    }
}

//! Copies pieces whose positions have moved to this node. That takes a K-th of the bytes that rebuilding their chunks would.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CONNECT;
use gossamer_proto::placement::{Form, Forms, PieceId};
use tokio::time::timeout;

use super::Assembler;
use super::search::Ask;
use crate::storage::parity::Piece;

/// Returns those of a few pieces that one of the `others` has, and that match their checksums.
pub(in crate::fetch) async fn copy_pieces(
    assembler: &Assembler,
    others: &[u64],
    wanted: &[(Hash, PieceId)],
) -> BTreeMap<Hash, Piece> {
    let ports = &assembler.ports;
    let hashes: &Vec<Hash> = &wanted.iter().map(|(hash, _)| *hash).collect();
    let survey = |node: u64| async move {
        let answer = timeout(CONNECT, ports.list_forms(node, hashes)).await;
        (node, answer.inspect_err(|_| ports.note_silent(node)).ok().flatten().unwrap_or_default())
    };
    let held: Vec<(u64, Vec<Forms>)> =
        join_all(others.iter().copied().filter(|node| !ports.is_silent(*node)).map(survey)).await;

    let mut asks = BTreeMap::<u64, Vec<(Hash, Ask)>>::new();
    for (at, (hash, id)) in wanted.iter().enumerate() {
        let form = Form::Piece(*id);
        if let Some((node, _)) =
            held.iter().find(|(_, forms)| forms.get(at).is_some_and(|forms| forms.contains(form)))
        {
            asks.entry(*node).or_default().push((*hash, Ask::Bytes(form)));
        }
    }
    let read = |(node, asks): (u64, Vec<(Hash, Ask)>)| async move {
        let answers = ports.read(node, &asks, &|| ()).await;
        asks.into_iter().zip(answers)
    };
    let answers: Vec<_> = join_all(asks.into_iter().map(read)).await.into_iter().flatten().collect();
    let check = |((hash, ask), bytes): ((Hash, Ask), Bytes)| {
        let piece = Piece::parse(&bytes)?;
        (ask == Ask::Bytes(Form::Piece(piece.head().id)) && piece.is_intact(&hash)).then_some((hash, piece))
    };
    assembler.blocking.run(move || answers.into_iter().filter_map(check).collect()).await
}

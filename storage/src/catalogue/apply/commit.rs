//! `Commit`: adds a file whose chunks a majority has confirmed.

use gossamer_records::hash::Hash;
use gossamer_records::level::Rules;
use gossamer_records::patch::SizedChunk;
use gossamer_records::{chunk_list, name, v1};
use gossamer_world::known_bug::{self, KnownBug};

use super::draft::Draft;
use super::{CommandContext, overwrite, revision, save};
use crate::catalogue::applied::Applied;
use crate::kv::backend::BackendError;
use crate::position::Position;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    commit: &v1::Commit,
) -> Result<Applied, BackendError> {
    if !is_valid(draft.rules(), commit) {
        return Ok(Applied::Invalid);
    }
    let found =
        overwrite::find(draft, &commit.name)?.map(|old| save::corrected(old, commit.revision.as_deref()));
    // Checked before the seal, because sealing again would not make a condition hold.
    if let Some(refusal) = overwrite::refusal(commit.condition.as_ref(), found.as_ref()) {
        return Ok(refusal);
    }
    if !is_sealed(draft, commit) {
        return Ok(Applied::SealAgain);
    }
    let created_ms = overwrite::created_ms(draft, context, &commit.name, &commit.object);
    let mut record = v1::FileRecord {
        version: context.at.index,
        ordinal: context.ordinal,
        size: commit.size,
        blake3: commit.blake3.clone(),
        modified_ms: overwrite::stored_ms(created_ms, &commit.blake3, &commit.object, found.as_ref()),
        chunks: commit.chunks.clone(),
        depth: commit.depth,
        attributes: commit.attributes,
        by: draft.name_of(context.by),
        object: commit.object.clone(),
        lock: commit.lock,
        ..Default::default()
    };
    if !commit.tree.is_empty() {
        record.tree = SizedChunk::of(&commit.tree).appended_to(&[]);
    }
    revision::write(draft, context, &commit.name, found.as_ref(), record, commit.revision.as_deref())
}

/// Returns whether name and hash are valid, and a file of this size can have this list of chunks, and this tree.
fn is_valid(rules: &Rules, commit: &v1::Commit) -> bool {
    let Some(named) = chunk_list::count(commit.size, commit.depth) else { return false };
    rules.names.check_record(&commit.name).is_ok()
        && !name::is_folder(&commit.name)
        && commit.blake3.len() == Hash::BYTES
        && named <= rules.hashes_inline
        && commit.chunks.len() as u64 == named * Hash::BYTES as u64
        && commit.tree.len() <= rules.inline_bytes
        && commit.tree.len().div_ceil(Hash::BYTES) as u64 <= chunk_list::content_chunks(commit.size)
}

/// Returns whether enough nodes still hold the chunks: voters, partner and placement are the same as when they were
/// confirmed, and no Collect that could free the chunks has been applied since.
fn is_sealed(draft: &Draft<'_>, commit: &v1::Commit) -> bool {
    let sealed_under = commit.sealed_under.map(Position::from);
    let same_voters = sealed_under.is_some() && sealed_under == draft.head.applied.membership_at;
    let still_there = draft.head.globals.collect_number <= commit.seal_number.saturating_add(1);
    let same_placement = commit.placed_under == draft.head.placement.index;
    let same_partner =
        draft.head.globals.partnership.is_none_or(|it| !it.is_paired() || it.partner == commit.partner);
    (same_voters || known_bug::is_back(KnownBug::SealedUnderAnotherMembership))
        && (same_partner || known_bug::is_back(KnownBug::SealedBeforePairing))
        && (same_placement || known_bug::is_back(KnownBug::SealedUnderAnotherPlacement))
        && (still_there || known_bug::is_back(KnownBug::CollectedUnderUncommitted))
}

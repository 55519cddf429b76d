//! What a new record takes over from the one that it replaces: mode and owner for a put, and more for the changes of a mount.

use gossamer_records::hash::Hash;
use gossamer_records::limits::FILE_BYTES;
use gossamer_records::mount::{REGULAR, TYPE_BITS, XATTR_BYTES};
use gossamer_records::patch::{MAX_PATCHES, Overlay, SizedChunk};
use gossamer_records::rights::Rights;
use gossamer_records::v1::{self, RevisionKind, SaveState, Versioning};
use gossamer_records::{mount, name, object};

use super::draft::Draft;
use super::quota::Charge;
use super::{CommandContext, acl, hard_links, overwrite, references, save};
use crate::catalogue::applied::Applied;
use crate::kv::backend::BackendError;

/// Completes a record that names its whole content, and writes it.
pub(super) fn write(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: Option<&v1::FileRecord>,
    mut record: v1::FileRecord,
    revision: Option<&v1::Revision>,
) -> Result<Applied, BackendError> {
    if object::is_public(&record.object) && !acl::may_publish(draft, context, name, old) {
        return Ok(Applied::Denied);
    }
    let Some(revision) = revision else {
        if let Some(old) = old {
            inherit(&mut record, old);
            hard_links::keep_if_unchanged(&mut record, old, || {
                draft.has_rights(context.by, Rights::READ, name)
            });
        }
        return overwrite::write(draft, context, name, old, record);
    };
    if let Some(refusal) = refusal(draft, context, name, old, revision) {
        return Ok(refusal);
    }
    (record.posix, record.xattrs, record.save) = (revision.posix, revision.xattrs.clone(), revision.save);
    if !revision.tree.is_empty() {
        record.tree = SizedChunk::of(&revision.tree).appended_to(&[]);
    }
    if let Some(old) = old.filter(|_| revision.kind() != RevisionKind::New) {
        record.link_id = old.link_id;
    }
    match (revision.kind(), old) {
        (RevisionKind::New, _) => {}
        // The folder has had no record so far.
        (RevisionKind::Rewrite, None) if name::is_folder(name) => {}
        (_, Some(old)) if old.device().is_some() => return Ok(Applied::Invalid),
        (RevisionKind::Rewrite, Some(old)) => record.object = object::for_new_content(&old.object),
        (RevisionKind::Merge, Some(old)) => return merge(draft, context, name, old, record),
        _ => return Ok(Applied::Invalid),
    }
    overwrite::write(draft, context, name, old, record)
}

/// Adds a patch to the record `old`, or changes only its metadata.
pub(super) fn patch(
    draft: &mut Draft<'_>,
    context: CommandContext,
    put: &v1::PutSmall,
    old: Option<&v1::FileRecord>,
    revision: &v1::Revision,
) -> Result<Applied, BackendError> {
    if let Some(refusal) = refusal(draft, context, &put.name, old, revision) {
        return Ok(refusal);
    }
    let Some(old) = old.filter(|_| put.condition.is_some_and(|it| it.kind.is_some())) else {
        return Ok(Applied::Invalid);
    };
    let mut record = v1::FileRecord {
        version: context.at.index,
        ordinal: context.ordinal,
        attributes: put.attributes,
        posix: keep_device(revision.posix, old),
        xattrs: revision.xattrs.clone(),
        ..references::successor(draft, old)?
    };
    if put.data.is_empty() {
        record.set_save(save::after_metadata(old, revision));
        return overwrite::restate(draft, context, &put.name, old, record);
    }
    let is_valid = old.size > draft.rules().inline_bytes as u64
        && old.patch_chunks().len() < MAX_PATCHES
        && (old.size..=FILE_BYTES.min(old.size + put.data.len() as u64)).contains(&revision.size)
        && revision.blake3.len() == Hash::BYTES
        && Overlay::new(revision.size, [put.data.clone()]).is_ok();
    if !is_valid {
        return Ok(Applied::Invalid);
    }
    record.add_patch(SizedChunk::of(&put.data), revision.size, revision.blake3.clone());
    let record = v1::FileRecord {
        modified_ms: context.now_ms,
        by: draft.name_of(context.by),
        object: object::for_new_content(&old.object),
        save: revision.save,
        first_version: 0,
        lock: None,
        ..record
    };
    overwrite::write(draft, context, &put.name, Some(old), record)
}

/// A device stays one. Released mounts show it as a regular file, and so send that type with each `chmod`.
fn keep_device(new: Option<v1::Posix>, old: &v1::FileRecord) -> Option<v1::Posix> {
    let Some(old) = old.posix.filter(|old| old.device.is_some()) else { return new };
    let new = new.unwrap_or(old);
    Some(v1::Posix { mode: (old.mode & TYPE_BITS) | (new.mode & !TYPE_BITS), device: old.device, ..new })
}

fn merge(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: &v1::FileRecord,
    record: v1::FileRecord,
) -> Result<Applied, BackendError> {
    if !old.is_patched() || (old.size, &old.blake3) != (record.size, &record.blake3) {
        return Ok(Applied::Invalid);
    }
    let v1::FileRecord { attributes, xattrs, object, save, .. } = old.clone();
    let posix = Some(v1::Posix {
        inode: mount::inode(name, old.version, old.posix),
        ..old.posix.unwrap_or_default()
    });
    let record = v1::FileRecord { attributes, posix, xattrs, object, save, ..record };
    // Apply cannot check that the content is the same. So an S3 version is replaced only for a requester that could remove it.
    let is_version =
        overwrite::history_of(draft, name)?.is_some_and(|bucket| bucket.versioning() != Versioning::Off);
    if is_version && (old.lock.is_some() || !draft.has_rights(context.by, Rights::OWN, name)) {
        // A quota must not keep a file patched, because released programs could not read it.
        let context = CommandContext { charge: Charge::Waived, ..context };
        return overwrite::write(draft, context, name, Some(old), record);
    }
    overwrite::restate(draft, context, name, old, record)
}

fn refusal(
    draft: &Draft<'_>,
    context: CommandContext,
    name: &str,
    old: Option<&v1::FileRecord>,
    revision: &v1::Revision,
) -> Option<Applied> {
    if !draft.head.has_mounts()
        || !RevisionKind::is_valid(revision.kind)
        || !SaveState::is_valid(revision.save)
        || !SaveState::is_valid(revision.replaced_save)
        || !v1::FolderTiming::is_valid(revision.timing)
        || revision.xattrs.len() > XATTR_BYTES
        || revision.tree.len() > draft.rules().inline_bytes
    {
        return Some(Applied::Invalid);
    }
    if revision.kind() != RevisionKind::New && !draft.has_rights(context.by, Rights::READ, name) {
        return Some(Applied::Denied);
    }
    let expected = &revision.if_fingerprint[..];
    let holds = expected.is_empty() || old.is_some_and(|old| old.fingerprint().as_bytes() == expected);
    (!holds).then(|| Applied::Condition { found: old.map(|old| old.version) })
}

/// Gives a put the mode and owner of the regular file that it replaces. With the same content, as for new S3 tags, it stays the same file.
fn inherit(record: &mut v1::FileRecord, old: &v1::FileRecord) {
    let Some(mut posix) = old.posix.filter(|posix| posix.mode != 0) else { return };
    let is_regular = posix.mode & TYPE_BITS == REGULAR;
    match record.attributes.filter(|_| is_regular).map(|attributes| attributes.executable) {
        Some(true) if posix.mode & 0o100 == 0 => posix.mode |= 0o100 | (posix.mode & 0o044) >> 2,
        Some(false) if posix.mode & 0o100 != 0 => posix.mode &= !0o111,
        _ => {}
    }
    (posix.changed_s, posix.changed_ns) = (0, 0);
    if record.blake3 == old.blake3 {
        (record.posix, record.xattrs) = (Some(posix), old.xattrs.clone());
    } else if is_regular {
        // As on a disk, new content loses the set-user-ID and set-group-ID bits.
        record.posix = Some(v1::Posix { inode: 0, mode: posix.mode & !0o6000, ..posix });
    }
}

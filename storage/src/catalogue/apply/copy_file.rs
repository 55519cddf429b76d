//! `CopyFile`: copies or renames a file without copying its chunks. A majority of the voters has had the chunks on disk since the file was
//! first written, and a change of voters requires that a majority of the new voters has them, too.

use gossamer_records::history::bucket_of;
use gossamer_records::rights::GUESTS;
use gossamer_records::{level, mount, name, object, v1};

use super::draft::Draft;
use super::quota::{self, Charge};
use super::{CommandContext, acl, folder_times, hard_links, overwrite, references, save};
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::old;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    copy: &v1::CopyFile,
) -> Result<Applied, BackendError> {
    let is_valid = match copy.from_version {
        0 => draft.rules().names.check_copy(&copy.from, &copy.to).is_ok(),
        _ if copy.remove => {
            draft.head.has_conditional_renames()
                && draft.rules().names.check_copy(&copy.from, &copy.to).is_ok()
        }
        _ => draft.rules().names.check_restore(&copy.from, &copy.to).is_ok(),
    };
    if !is_valid {
        return Ok(Applied::Invalid);
    }
    let replaced = overwrite::find(draft, &copy.to)?;
    if let Some(refusal) = overwrite::refusal(copy.condition.as_ref(), replaced.as_ref()) {
        return Ok(refusal);
    }
    let source = match overwrite::find(draft, &copy.from)? {
        Some(current) if [0, current.version].contains(&copy.from_version) => current,
        _ if copy.remove && copy.from_version > 0 => return Ok(Applied::NotFound),
        _ => match old::find(&draft.txn, &copy.from, copy.from_version)? {
            Some(old) if context.by != GUESTS && draft.has_rights(context.by, old.rights(), &copy.from) => {
                old.record
            }
            Some(_) => return Ok(Applied::Denied),
            None => return Ok(Applied::NotFound),
        },
    };
    let is_earlier = copy.from == copy.to && replaced.as_ref().is_none_or(|it| it.version != source.version);
    // Undo and rollback work in a full bucket, too.
    let charge =
        if is_earlier { Charge::Waived } else { Charge::With(quota::weigh_source(draft, copy, &source)?) };
    transfer(draft, CommandContext { charge, ..context }, copy, &source, replaced.as_ref())
}

/// Carries out a copy or move that was checked.
pub(super) fn transfer(
    draft: &mut Draft<'_>,
    context: CommandContext,
    copy: &v1::CopyFile,
    source: &v1::FileRecord,
    replaced: Option<&v1::FileRecord>,
) -> Result<Applied, BackendError> {
    let (content, posix) = match copy.remove && draft.head.has_mounts() {
        true => (references::successor(draft, source)?, moved_posix(&copy.from, source)),
        false => (references::copy(source), source.posix.and_then(v1::Posix::for_copy)),
    };
    // An object that everybody may read loses that permission when it is copied or moved to another bucket. A rename within the bucket
    // keeps it, and so does undo by an owner. A rollback publishes nothing.
    let stays = match context.rolls_back {
        true => replaced.is_some_and(|replaced| object::is_public(&replaced.object)),
        false if copy.from == copy.to => acl::may_publish(draft, context, &copy.to, replaced),
        false => copy.remove && bucket_of(&copy.from) == bucket_of(&copy.to),
    };
    let record = v1::FileRecord {
        version: context.at.index,
        ordinal: context.ordinal,
        modified_ms: context.now_ms,
        by: draft.name_of(context.by),
        attributes: Some(source.attributes_for_copy()),
        object: if stays { source.object.clone() } else { object::closed(&source.object) },
        posix: posix.map(|posix| v1::Posix { changed_s: 0, changed_ns: 0, ..posix }),
        // A copy gets its own S3 version id and lock.
        first_version: 0,
        lock: None,
        moved_from: if has_former_name(draft, copy) { copy.from.clone() } else { String::new() },
        ..save::finished(content)
    };
    let record = hard_links::transfer::relink(draft, context, copy, source, record)?;
    // Written before the source releases its chunks, so that they always have a reference.
    let written = overwrite::write(draft, context, &copy.to, replaced, record)?;
    if copy.remove && matches!(written, Applied::Written { .. } | Applied::VersionWritten { .. }) {
        let moved = save::finished(source.clone());
        overwrite::remove(draft, context, &copy.from, Some(&moved), v1::EndingKind::Moved)?;
        if replaced.is_some() {
            folder_times::note_arrival(draft, &copy.to)?;
        }
    }
    Ok(written)
}

/// Whether the new record is to lead to the versions under the name of its source.
fn has_former_name(draft: &Draft<'_>, copy: &v1::CopyFile) -> bool {
    let has_versions = !name::is_folder(&copy.from) && !name::internal::is_internal(&copy.from);
    copy.remove && has_versions && draft.head.globals.level() >= level::FORMER_NAMES
}

/// A file keeps its inode. A folder does not if that is a hash of its name, because the next folder of that name will have it.
fn moved_posix(from: &str, source: &v1::FileRecord) -> Option<v1::Posix> {
    let posix = v1::Posix {
        inode: mount::inode(from, source.version, source.posix),
        ..source.posix.unwrap_or_default()
    };
    if name::is_folder(from) && posix.inode == mount::inode(from, 0, None) {
        posix.without_inode()
    } else {
        Some(posix)
    }
}

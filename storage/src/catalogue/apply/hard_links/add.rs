//! `HardLink`: gives a file a further name. Only its first link rewrites the record of another name.

use gossamer_records::hard_link::{LinkId, common_folder, is_within_limits};
use gossamer_records::history::bucket_of;
use gossamer_records::rights::Rights;
use gossamer_records::v1::{self, MountRefusal};
use gossamer_records::{level, mount, object};

use crate::catalogue::applied::Applied;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::apply::history::lock;
use crate::catalogue::apply::{CommandContext, overwrite, quota, references, save};
use crate::catalogue::rows::hard_link;
use crate::kv::backend::BackendError;

/// Tells apart the records of the two names that one command writes.
pub(in super::super) const SECOND_ORDINAL_BIT: u32 = 1 << 30;

pub(in super::super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    link: &v1::HardLink,
) -> Result<Applied, BackendError> {
    let v1::HardLink { from, inode, to, replaces } = link;
    let are_files = [from, to].iter().all(|name| draft.rules().names.check(name).is_ok());
    if draft.head.globals.level() < level::HARD_LINKS || !are_files || from == to {
        return Ok(Applied::Invalid);
    }
    let source = overwrite::find(draft, from)?;
    let Some(source) = source.filter(|source| mount::inode(from, source.version, source.posix) == *inode)
    else {
        return Ok(Applied::NotFound);
    };
    let replaced = overwrite::find(draft, to)?;
    let found = replaced.as_ref().map(|record| record.version);
    if found.unwrap_or(0) != *replaces {
        return Ok(Applied::Condition { found });
    }
    if let Some(refusal) = refusal(draft, context, from, &source, to)? {
        return Ok(refusal.into());
    }
    // The new name must not be refused once the first one is rewritten.
    let bucket = draft.bucket(bucket_of(to))?;
    if let Err(refusal) = lock::of_new_version(draft, context, &bucket, None) {
        return Ok(refusal);
    }
    let growth = quota::weigh_write(draft, to, replaced.as_ref(), source.size)?;
    if let Some(refusal) = quota::judge(draft, context.mount, to, growth)? {
        return Ok(refusal);
    }

    let link_id = LinkId::of(&source).unwrap_or_else(|| LinkId::new(context.at.index, context.ordinal)).0;
    let posix = Some(v1::Posix { inode: *inode, ..source.posix.unwrap_or_default() });
    // Without them, each name would show the time of its own record.
    let attributes = Some(source.attributes_for_copy());
    let version = context.at.index;
    if source.link_id == 0 {
        let ordinal = context.ordinal | SECOND_ORDINAL_BIT;
        let marked = v1::FileRecord {
            version,
            ordinal,
            attributes,
            posix,
            link_id,
            ..references::successor(draft, &source)?
        };
        overwrite::restate(draft, context, from, &source, marked)?;
    }
    let record = v1::FileRecord {
        version,
        ordinal: context.ordinal,
        modified_ms: context.now_ms,
        by: draft.name_of(context.by),
        attributes,
        object: object::closed(&source.object),
        posix,
        link_id,
        first_version: 0,
        lock: None,
        ..save::finished(references::copy(&source))
    };
    let context = CommandContext { charge: quota::Charge::Waived, ..context };
    overwrite::write(draft, context, to, replaced.as_ref(), record)
}

/// Returns why the file with the name `from` and this record cannot get the name `to`.
pub(super) fn refusal(
    draft: &Draft<'_>,
    context: CommandContext,
    from: &str,
    record: &v1::FileRecord,
    to: &str,
) -> Result<Option<MountRefusal>, BackendError> {
    let mut others = hard_link::other_names(&draft.txn, from)?;
    others.retain(|other| other != to);
    let folder = others.iter().fold(common_folder(from, to), |folder, other| common_folder(folder, other));
    if folder.is_empty() || !draft.has_rights(context.by, Rights::READ | Rights::WRITE, folder) {
        return Ok(Some(MountRefusal::CrossesGrants));
    }
    Ok((!is_within_limits(others.len() as u32 + 2, record.size)).then_some(MountRefusal::TooManyNames))
}

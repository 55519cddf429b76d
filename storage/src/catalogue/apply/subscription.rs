//! `Subscribe`, `Unsubscribe` and `NoteProgress`: the hooks and mirrors to which changes of files are passed on, and the progress of each.
//! The requester's rights were checked before.

use bytes::Bytes;
use gossamer_records::level::Rules;
use gossamer_records::name::{self, is_folder};
use gossamer_records::subscription::{HOOKS, MIRRORS, SECRET_BYTES, URL_BYTES, clash, shown};
use gossamer_records::v1::{self, command::Kind, subscription::Target};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use super::note::note;
use crate::catalogue::applied::Applied;
use crate::catalogue::provider::BoundPeople;
use crate::catalogue::rows::subscription;
use crate::kv::backend::{BackendError, prefix_end};

/// Returns all hooks and mirrors, with their numbers.
pub(super) fn list(draft: &mut Draft<'_>) -> Result<Vec<(u64, v1::Subscription)>, BackendError> {
    let prefix = [subscription::KIND];
    let rows = draft.txn.scan(&prefix, &prefix_end(&prefix), usize::MAX)?;
    rows.into_iter().map(|(key, value)| subscription::decode(&key, value)).collect()
}

/// Adds a hook or mirror. Its number is the index of the entry, so one entry can add only one.
pub(super) fn add(
    draft: &mut Draft<'_>,
    context: CommandContext,
    subscribe: &v1::Subscribe,
) -> Result<Applied, BackendError> {
    let added = subscribe.subscription.as_ref().filter(|added| is_valid(draft.rules(), added));
    let Some(added) = added else { return Ok(Applied::Invalid) };
    let others = list(draft)?;
    if let Some((number, _)) = others.iter().find(|(_, other)| clash(other, added)) {
        return Ok(Applied::Condition { found: Some(*number) });
    }
    let is_hook = |one: &v1::Subscription| matches!(one.target, Some(Target::Hook(_)));
    let alike = others.iter().filter(|(_, other)| is_hook(other) == is_hook(added)).count();
    if alike >= if is_hook(added) { HOOKS } else { MIRRORS } {
        return Ok(Applied::Invalid);
    }
    let number = context.at.index;
    if others.iter().any(|(other, _)| *other == number) {
        return Ok(Applied::SealAgain);
    }
    let row = v1::Subscription { by: context.by, ..added.clone() };
    draft.insert(subscription::key(number), row.encode_to_vec().into());
    let listed = subscribe.list.then(String::new);
    let begin = v1::Progress { number, index: number, listed, has_properties: false };
    draft.insert(subscription::progress_key(number), subscription::progress(&begin));
    let redacted = v1::Subscribe { subscription: Some(redacted(added)), list: subscribe.list };
    note(draft, context, Kind::Subscribe(redacted), 0)?;
    Ok(Applied::Subscribed { number })
}

/// Ends a hook or mirror. Changes that are being sent may still arrive.
pub(super) fn end(
    draft: &mut Draft<'_>,
    context: CommandContext,
    end: &v1::Unsubscribe,
) -> Result<Applied, BackendError> {
    let key = subscription::key(end.number);
    let Some(row) = draft.txn.get(&key)? else { return Ok(Applied::NotFound) };
    let (_, ended) = subscription::decode(&key, row)?;
    // The rights were checked for this prefix.
    if ended.prefix != end.prefix {
        return Ok(Applied::NotFound);
    }
    let people = draft.head.access.as_deref().map(|access| BoundPeople(&access.clients));
    if people.is_some_and(|people| people.await_review(context.by) && !people.review(context.by, &ended)) {
        return Ok(Applied::NotFound);
    }
    draft.remove(key)?;
    draft.remove(subscription::progress_key(end.number))?;
    note(draft, context, Kind::Unsubscribe(end.clone()), 0)?;
    Ok(Applied::Configured)
}

/// Notes the progress of some hooks and mirrors. Leaves out those that have ended meanwhile.
pub(super) fn note_progress(draft: &mut Draft<'_>, note: &v1::NoteProgress) -> Result<Applied, BackendError> {
    for progress in &note.progress {
        let key = subscription::progress_key(progress.number);
        if draft.txn.get(&key)?.is_some() {
            draft.set(key, subscription::progress(progress))?;
        }
    }
    Ok(Applied::Configured)
}

/// Returns a copy without secrets, for the list of noted changes.
fn redacted(added: &v1::Subscription) -> v1::Subscription {
    let target = added.target.clone().map(|target| match target {
        Target::Hook(hook) => {
            Target::Hook(v1::Hook { url: shown(&hook.url).to_owned(), secret: Bytes::new(), ..hook })
        }
        mirror => mirror,
    });
    v1::Subscription { target, ..added.clone() }
}

fn is_valid(rules: &Rules, added: &v1::Subscription) -> bool {
    let prefix = &added.prefix;
    let is_prefix = prefix.len() <= rules.names.name_bytes
        && !prefix.starts_with('/')
        && !prefix.contains(char::is_control);
    // A mirror covers everything, a folder or a bucket.
    let is_mirror_scope =
        |scope: &str| scope.is_empty() || (is_folder(scope) && rules.names.check_scope(scope).is_ok());
    match &added.target {
        Some(Target::Hook(hook)) => {
            is_prefix
                && hook.url.len() <= URL_BYTES
                && !hook.url.contains(char::is_control)
                && hook.secret.len() == SECRET_BYTES
        }
        Some(Target::Mirror(mirror)) => {
            // Otherwise, the names in the other cluster would have no bucket, and be invalid.
            let has_buckets = prefix.is_empty() || !mirror.prefix.is_empty();
            name::is_label(&mirror.cluster)
                && is_mirror_scope(prefix)
                && is_mirror_scope(&mirror.prefix)
                && has_buckets
        }
        None => false,
    }
}

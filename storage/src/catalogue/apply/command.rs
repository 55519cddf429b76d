//! Applies one command: recognizes repetitions, checks rights and leases, executes the command, and remembers the result.

use gossamer_records::v1::{self, command::Kind};

use super::draft::Draft;
use super::hard_links::add::SECOND_ORDINAL_BIT;
use super::hard_links::spread::Spread;
use super::quota::{self, Charge};
use super::receipt::{self, Verdict};
use super::{
    CommandContext, administrator, admit, alerts, authorities, backup, change_token, client_key, collect,
    commit, copy_file, expire, history, key_group, login, mount, provider, put, remove, retire,
    set_placement, set_setting, subscription, transaction, user,
};
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::operation;
use crate::kv::backend::BackendError;

/// Applies a command, unless its operation was applied before, or is so old that this is no longer known. `verified` says that any bytes in
/// the command match their hash.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    command: &v1::Command,
    verified: bool,
) -> Result<Applied, BackendError> {
    let Some(operation) = &command.operation else {
        return execute_for_all_names(draft, context, command, verified);
    };
    if !operation::is_valid(operation) {
        return Ok(Applied::Invalid);
    }
    if let Some(outcome) = remembered(draft, operation)? {
        return Ok(outcome);
    }
    if let Some(own) = draft.head.moves.find_begun_by(operation) {
        return Ok(Applied::Moving { stepped_at: own.stepped_at });
    }
    if operation.known_index < draft.head.globals.floor {
        return Ok(Applied::TooOld);
    }
    let outcome = match &command.kind {
        Some(Kind::Transaction(transaction)) => transaction::apply(draft, context, transaction, verified)?,
        _ => judge_and_execute(draft, context, command, verified)?,
    };
    if let Some(Kind::Put(put)) = &command.kind
        && let Some(link) = put.carried_link().filter(|_| outcome.has_changed_file())
    {
        add_carried_link(draft, context, link)?;
    }
    remember(draft, operation, &outcome);
    Ok(outcome)
}

/// Executes the link like a command of its own. If it is refused, the put stays, and the client finds out by a lookup.
fn add_carried_link(
    draft: &mut Draft<'_>,
    context: CommandContext,
    link: v1::HardLink,
) -> Result<(), BackendError> {
    let change = v1::MountChange { kind: Some(v1::mount_change::Kind::HardLink(link)) };
    let command = v1::Command { operation: None, kind: Some(Kind::Mount(change)) };
    let context = CommandContext { ordinal: context.ordinal | SECOND_ORDINAL_BIT, ..context };
    judge_and_execute(draft, context, &command, true).map(drop)
}

/// Executes the command of a client, or one change of its transaction, unless rights, a move or a mount forbid it.
pub(super) fn judge_and_execute(
    draft: &mut Draft<'_>,
    context: CommandContext,
    command: &v1::Command,
    verified: bool,
) -> Result<Applied, BackendError> {
    if command.kind.as_ref().is_some_and(|kind| !draft.allows(context.by, kind)) {
        return Ok(Applied::Denied);
    }
    // Before all rules that look at names, which would see half of a move.
    if let Some(other) = draft.head.moves.find_in_way_of(command) {
        return Ok(Applied::AwaitsMove { stepped_at: other.stepped_at });
    }
    let outcome = match mount::refusal(draft, context, command)? {
        Some(refusal) => refusal,
        None => execute_within_limit(draft, context, command, verified)?,
    };
    if let Some(folder) = command.left_folder().filter(|_| outcome.has_changed_file()) {
        mount::folders::keep(draft, context, folder)?;
    }
    Ok(outcome)
}

/// Remembers the result of an operation, unless repeating it may give another one.
pub(super) fn remember(draft: &mut Draft<'_>, operation: &v1::Operation, outcome: &Applied) {
    if let Some(row) = outcome.encode() {
        draft.insert(operation::key(draft.head.globals.generation, operation), row);
        draft.head.globals.operations += 1;
        draft.remembered += 1;
    }
}

/// Returns the result of an operation if it was remembered in this generation or the previous one.
fn remembered(draft: &Draft<'_>, operation: &v1::Operation) -> Result<Option<Applied>, BackendError> {
    let globals = &draft.head.globals;
    // A client that already knew an entry of this generation when it first sent the operation cannot have sent it
    // earlier. If the operation is shared, another client may have.
    let may_be_older = operation.shared || operation.known_index <= globals.opened_at;
    let before = globals.generation.checked_sub(1).filter(|_| may_be_older);
    for generation in [Some(globals.generation), before].into_iter().flatten() {
        if let Some(row) = draft.txn.get(&operation::key(generation, operation))? {
            return Applied::decode(&row).map(Some);
        }
    }
    Ok(None)
}

/// Executes a command, and counts what it stores through an upload link.
fn execute_within_limit(
    draft: &mut Draft<'_>,
    context: CommandContext,
    command: &v1::Command,
    verified: bool,
) -> Result<Applied, BackendError> {
    let receipt = match receipt::check(draft, context.by, command)? {
        Verdict::Pass => None,
        Verdict::Count(receipt) => Some(receipt),
        Verdict::Refuse(refusal) => return Ok(refusal),
    };
    let outcome = execute_for_all_names(draft, context, command, verified)?;
    if let Some(receipt) = receipt.filter(|_| outcome.has_changed_file()) {
        receipt.book(draft, context)?;
    }
    Ok(outcome)
}

/// Executes a command, and repeats it for the other names of a file that it has changed in place.
fn execute_for_all_names(
    draft: &mut Draft<'_>,
    context: CommandContext,
    command: &v1::Command,
    verified: bool,
) -> Result<Applied, BackendError> {
    let repetitions = match Spread::plan(draft, context, command)? {
        Spread::To(repetitions) => repetitions,
        Spread::Refused(refusal) => return Ok(refusal),
    };
    // The first write is judged for all names.
    let rest = quota::weigh_repetitions(draft, &repetitions)?;
    let is_reserved = command.operation.as_ref().is_some_and(|it| it.is_reserved && it.mount != 0)
        && matches!(command.kind, Some(Kind::Put(_) | Kind::Commit(_)));
    let charge = match context.charge {
        Charge::Waived => Charge::Waived,
        _ if is_reserved => Charge::Reserved(rest),
        _ => Charge::With(rest),
    };
    let outcome = execute(draft, CommandContext { charge, ..context }, command, verified)?;
    if outcome.has_changed_file() {
        let context = CommandContext { charge: Charge::Waived, ..context };
        draft.repetitions += repetitions.len();
        for (ordinal, repetition) in (1..).zip(&repetitions) {
            execute(draft, CommandContext { ordinal, ..context }, repetition, verified)?;
        }
    }
    Ok(outcome)
}

fn execute(
    draft: &mut Draft<'_>,
    context: CommandContext,
    command: &v1::Command,
    verified: bool,
) -> Result<Applied, BackendError> {
    match &command.kind {
        Some(Kind::Put(put)) if verified => put::apply(draft, context, put),
        Some(Kind::Commit(commit)) => commit::apply(draft, context, commit),
        Some(Kind::CopyFile(copy)) => copy_file::apply(draft, context, copy),
        Some(Kind::Remove(remove)) => remove::apply(draft, context, remove),
        Some(Kind::History(change)) => history::apply(draft, context, change),
        Some(Kind::Mount(change)) => mount::apply(draft, context, change, command),
        Some(Kind::Admit(admit)) => admit::apply(draft, context, admit),
        Some(Kind::Retire(retire)) => retire::apply(draft, context, retire),
        Some(Kind::SetSetting(set)) => set_setting::apply(draft, context, set),
        Some(Kind::SetPlacement(planned)) => set_placement::apply(draft, planned),
        Some(Kind::ChangeAuthorities(change)) => authorities::apply(draft, context, change),
        Some(Kind::Backup(change)) => backup::apply(draft, context, change),
        Some(Kind::Alerts(change)) => alerts::apply(draft, context, change),
        Some(Kind::ChangeToken(change)) => change_token::apply(draft, context, change),
        Some(Kind::AddQueueServer(add)) => change_token::add_queue_server(draft, context, add),
        Some(Kind::AddKey(add)) => client_key::add(draft, context, add),
        Some(Kind::GrantKey(grant)) => client_key::grant(draft, context, grant),
        Some(Kind::AdoptKey(adopt)) => client_key::adopt(draft, context, adopt),
        Some(Kind::ChangeGroup(change)) => key_group::apply(draft, context, change),
        Some(Kind::SetAdministrator(set)) => administrator::apply(draft, context, set),
        Some(Kind::NoteUse(used)) => client_key::note_use(draft, used),
        Some(Kind::Provider(change)) => provider::apply(draft, context, change),
        Some(Kind::EndKey(end)) => client_key::end(draft, context, end),
        Some(Kind::ChangeLogin(change)) => login::apply(draft, context, change),
        Some(Kind::Users(change)) => user::apply(draft, context, change),
        Some(Kind::Subscribe(subscribe)) => subscription::add(draft, context, subscribe),
        Some(Kind::Unsubscribe(end)) => subscription::end(draft, context, end),
        Some(Kind::NoteProgress(note)) => subscription::note_progress(draft, note),
        Some(Kind::SetPartner(set)) => {
            let globals = &mut draft.head.globals;
            globals.partnership = set.apply_to(globals.partnership, context.at.into());
            Ok(Applied::Configured)
        }
        // The digest is noted at the end of the entry, when it covers the whole entry.
        Some(Kind::Mark(_)) => Ok(Applied::Marked { index: context.at.index }),
        Some(Kind::Collect(collect)) => Ok(collect::apply(draft, collect)),
        Some(Kind::Expire(expire)) => expire::apply(draft, context, expire),
        Some(Kind::Put(_) | Kind::Transaction(_)) | None => Ok(Applied::Invalid),
    }
}

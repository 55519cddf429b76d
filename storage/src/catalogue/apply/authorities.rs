//! `ChangeAuthorities`: adds certificate authorities, or replaces them in two steps.

use bytes::Bytes;
use gossamer_records::v1::{self, AuthorityStep, command::Kind};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use super::note::note;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::authorities::{self, Authorities};
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::ChangeAuthorities,
) -> Result<Applied, BackendError> {
    let mut all = draft.access().authorities.clone();
    match change.step() {
        AuthorityStep::Add => all.in_use.extend_from_slice(&change.made),
        AuthorityStep::New => (all.next, all.is_exposed) = (change.made.clone(), false),
        AuthorityStep::Switch if all.next.is_empty() => return Ok(Applied::NotFound),
        AuthorityStep::Switch => all.in_use = std::mem::take(&mut all.next),
        AuthorityStep::Keep => (all.next, all.is_exposed) = (Vec::new(), false),
        AuthorityStep::Unspecified => return Ok(Applied::Invalid),
    }
    if all.in_use.is_empty() || all.in_use.len().max(all.next.len()) > Authorities::MAX {
        return Ok(Applied::Invalid);
    }
    store(draft, &all)?;
    // An addition only follows from a change of settings or machines, which was noted.
    if change.step() != AuthorityStep::Add {
        let noted = v1::ChangeAuthorities { step: change.step, made: Vec::new() };
        note(draft, context, Kind::ChangeAuthorities(noted), 0)?;
    }
    Ok(Applied::Configured)
}

/// Records that somebody outside the cluster may have a copy of the catalogue.
pub(super) fn expose(draft: &mut Draft<'_>) -> Result<(), BackendError> {
    let all = Authorities { is_exposed: true, ..draft.access().authorities.clone() };
    if all.in_use.is_empty() { Ok(()) } else { store(draft, &all) }
}

fn store(draft: &mut Draft<'_>, all: &Authorities) -> Result<(), BackendError> {
    let row = Bytes::from(all.encode_to_vec());
    // Decoded again, so that the buffer of the log entry is not kept alive.
    draft.access().authorities = authorities::decode(Some(row.clone()))?;
    draft.set(authorities::KEY, row)
}

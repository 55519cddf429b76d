//! `AlertChange`: adds, replaces and removes the receivers of alerts, and mutes concerns.

use gossamer_records::alert::{MAX_MUTED, MAX_RECEIVERS, MAX_TEXT_BYTES};
use gossamer_records::v1::{self, alert_change::Kind, command};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use super::note::note;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::alerts;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::AlertChange,
) -> Result<Applied, BackendError> {
    let Some(kind) = &change.kind else { return Ok(Applied::Invalid) };
    let mut all = draft.access().alerts.clone();
    if let Err(refusal) = update(&mut all, kind) {
        return Ok(refusal);
    }
    draft.set(alerts::KEY, all.encode_to_vec().into())?;
    draft.access().alerts = all;
    let shown = match kind {
        Kind::Add(receiver) => Kind::Add(Box::new(receiver.without_secrets())),
        Kind::Replace(receiver) => Kind::Replace(Box::new(receiver.without_secrets())),
        other => other.clone(),
    };
    note(draft, context, command::Kind::Alerts(v1::AlertChange { kind: Some(shown) }), 0)?;
    Ok(Applied::Configured)
}

fn update(all: &mut v1::AlertSettings, change: &Kind) -> Result<(), Applied> {
    match change {
        Kind::Add(receiver) => {
            if all.receiver(&receiver.name).is_some() {
                return Err(Applied::Condition { found: None });
            }
            if receiver.check().is_err() || all.receivers.len() >= MAX_RECEIVERS {
                return Err(Applied::Invalid);
            }
            all.last_number += 1;
            all.receivers.push(v1::AlertReceiver { number: all.last_number, ..*receiver.clone() });
        }
        Kind::Replace(receiver) => {
            let stored = all.receivers.iter_mut().find(|stored| stored.name == receiver.name);
            let stored = stored.ok_or(Applied::NotFound)?;
            if stored.number != receiver.number {
                return Err(Applied::Condition { found: None });
            }
            if receiver.check().is_err() {
                return Err(Applied::Invalid);
            }
            // With a new number, it is told all that lasts, and former failures do not count against it.
            all.last_number += 1;
            *stored = v1::AlertReceiver { number: all.last_number, ..*receiver.clone() };
        }
        Kind::Remove(name) => {
            let at = all.receivers.iter().position(|receiver| receiver.name == *name);
            all.receivers.remove(at.ok_or(Applied::NotFound)?);
        }
        Kind::Mute(what) if all.muted.contains(what) => {}
        Kind::Mute(what) => {
            if !(1..=MAX_TEXT_BYTES).contains(&what.len()) || all.muted.len() >= MAX_MUTED {
                return Err(Applied::Invalid);
            }
            all.muted.push(what.clone());
        }
        Kind::Unmute(what) => {
            let at = all.muted.iter().position(|muted| muted == what);
            all.muted.remove(at.ok_or(Applied::NotFound)?);
        }
    }
    Ok(())
}

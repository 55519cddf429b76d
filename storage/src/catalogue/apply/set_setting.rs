//! `SetSetting`: changes a setting of the whole cluster.

use bytes::Bytes;
use gossamer_records::setting::{Setting, TextSetting};
use gossamer_records::v1::{self, command::Kind};

use super::CommandContext;
use super::draft::Draft;
use super::note::note;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::setting;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    set: &v1::SetSetting,
) -> Result<Applied, BackendError> {
    let settings = &draft.rules().settings;
    if let Some(known) = TextSetting::of_key(&set.key) {
        if settings.check_text(known, &set.text).is_err() {
            return Ok(Applied::Invalid);
        }
        let present = draft.head.settings.texts.get(&known).map_or("", String::as_str);
        if set.if_text.as_ref().is_some_and(|expected| expected != present) {
            return Ok(Applied::Condition { found: None });
        }
        draft.set(setting::key(known.key()), Bytes::copy_from_slice(set.text.as_bytes()))?;
        draft.head.settings.texts.insert(known, set.text.clone());
        let text = if known.is_public() { set.text.clone() } else { String::new() };
        let noted = v1::SetSetting { key: set.key.clone(), text, ..Default::default() };
        note(draft, context, Kind::SetSetting(noted), 0)?;
        return Ok(Applied::Configured);
    }
    let Ok(known) = Setting::of_key(&set.key) else { return Ok(Applied::Invalid) };
    if settings.check(known, set.value).is_err() || set.if_text.is_some() {
        return Ok(Applied::Invalid);
    }
    if set.resets {
        draft.remove(setting::key(known.key()))?;
        draft.head.settings.numbers.remove(&known);
    } else {
        draft.set(setting::key(known.key()), Bytes::copy_from_slice(&set.value.to_be_bytes()))?;
        draft.head.settings.numbers.insert(known, set.value);
    }
    let noted = v1::SetSetting { text: String::new(), ..set.clone() };
    note(draft, context, Kind::SetSetting(noted), 0)?;
    Ok(Applied::Configured)
}

//! Where clusters find each other: turns what was typed into settings of the whole cluster.

use std::sync::Arc;

use gossamer_actions::settings::{parse_text, read_registry_key};
use gossamer_machine::config::RegistrySettings;
use gossamer_proto::setting::TextSetting;

use crate::args::{Common, RegistryArgs};
use crate::failure::Failure;
use crate::show::progress::WaitReporter;

/// Checks what was typed, before anything is started.
pub(super) fn settings(common: &Common, typed: &RegistryArgs) -> Result<RegistrySettings, Failure> {
    let mut values = Vec::new();
    if let Some(url) = &typed.registry {
        values.push((TextSetting::Registry, parse_text(TextSetting::Registry, url)?));
    }
    if let Some(file) = &typed.registry_key {
        values.push((TextSetting::RegistryKey, read_registry_key(file)?));
    }
    Ok(RegistrySettings {
        values,
        timeout: common.timeout,
        progress: Arc::new(WaitReporter::new(common.quiet)),
    })
}

//! Where clusters find each other: turns what was typed into settings of the whole cluster.

use std::path::Path;
use std::sync::Arc;

use gossamer_machine::config::RegistrySettings;
use gossamer_proto::exposure::floating_addresses;
use gossamer_proto::networks::Networks;
use gossamer_proto::public_url::PublicUrl;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::{domain, typed};
use gossamer_registry::{RegistryKey, address, check};
use gossamer_world::text_file;

use crate::args::{Common, RegistryArgs};
use crate::failure::{Failure, USAGE};
use crate::show::progress::WaitReporter;

/// Checks what was typed, before anything is started.
pub(super) fn settings(common: &Common, typed: &RegistryArgs) -> Result<RegistrySettings, Failure> {
    let mut values = Vec::new();
    if let Some(url) = &typed.registry {
        values.push((TextSetting::Registry, text(TextSetting::Registry, url)?));
    }
    if let Some(file) = &typed.registry_key {
        values.push((TextSetting::RegistryKey, key(file)?));
    }
    Ok(RegistrySettings {
        values,
        timeout: common.timeout,
        progress: Arc::new(WaitReporter::new(common.quiet)),
    })
}

/// Converts a typed value into the form in which the cluster stores it.
pub(super) fn text(setting: TextSetting, typed: &str) -> Result<String, Failure> {
    let text = match setting {
        _ if typed.trim().is_empty() => String::new(),
        TextSetting::Chunks | TextSetting::Topics | TextSetting::S3PublicAcls => typed::plain(typed),
        TextSetting::Lan | TextSetting::S3 | TextSetting::Mqtt | TextSetting::Mdns => typed::plain(typed),
        TextSetting::Names => domain::cluster_names(typed)
            .map_err(|why| Failure::new(USAGE, format!("names: {why}")))?
            .join(","),
        TextSetting::Address => {
            let addresses =
                floating_addresses(typed).map_err(|why| Failure::new(USAGE, format!("address: {why}")))?;
            addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
        }
        TextSetting::PublicUrl => typed
            .parse::<PublicUrl>()
            .map_err(|why| Failure::new(USAGE, format!("public-url: {why}")))?
            .to_string(),
        TextSetting::HookTargets | TextSetting::Proxies => {
            let networks: Result<Networks, _> = typed.parse();
            networks.map_err(|error| Failure::new(USAGE, format!("{}: {error}", setting.key())))?.to_string()
        }
        TextSetting::Registry => {
            let url = address::normalize(typed).map_err(|error| Failure::new(USAGE, error))?;
            check(&url).map_err(|error| Failure::new(USAGE, error))?;
            url
        }
        TextSetting::RegistryKey => key(Path::new(typed))?,
        TextSetting::Relays => {
            let names: Vec<String> = gossamer_proto::address::each(typed).map(typed::plain).collect();
            // The message must not repeat the text, which may be a whole key.
            if names.iter().any(|name| gossamer_proto::token::check_name(name).is_err()) {
                return Err(Failure::new(USAGE, "relays: give the names of keys, such as hall,barn"));
            }
            names.join(",")
        }
        TextSetting::S3Origins => gossamer_proto::origins::parse(typed)
            .map_err(|why| Failure::new(USAGE, format!("{}: {why}", setting.key())))?,
        TextSetting::S3Domains => {
            let domains: Result<Vec<String>, _> =
                gossamer_proto::address::each(typed).map(domain::parse).collect();
            domains.map_err(|why| Failure::new(USAGE, format!("{}: {why}", setting.key())))?.join(",")
        }
    };
    setting.check(&text).map_err(|error| Failure::new(USAGE, format!("{}: {error}", setting.key())))?;
    Ok(text)
}

fn key(file: &Path) -> Result<String, Failure> {
    let failed = |error: &dyn std::fmt::Display| {
        Failure::new(USAGE, format!("the registry key is read from a file, {}: {error}", file.display()))
    };
    let secret = text_file::read(file).map_err(|error| failed(&error))?;
    RegistryKey::of_secret(&secret).map(|key| key.hex()).map_err(|error| failed(&error))
}

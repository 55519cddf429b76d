//! Where clusters find each other: turns what was typed into settings of the whole cluster.

use std::path::Path;
use std::sync::Arc;

use gossamer_machine::config::RegistrySettings;
use gossamer_proto::networks::Networks;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::typed;
use gossamer_registry::{RegistryKey, address, check};
use gossamer_world::text_file;

use crate::args::{Common, RegistryArgs};
use crate::failure::{Failure, USAGE};
use crate::show::progress::WaitReporter;

/// Longest DNS name.
const MAX_DOMAIN_BYTES: usize = 253;
/// Longest part of a DNS name between two dots.
const MAX_LABEL_BYTES: usize = 63;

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
        TextSetting::Chunks | TextSetting::Topics => typed::plain(typed),
        TextSetting::HookTargets => {
            let networks: Result<Networks, _> = typed.parse();
            networks.map_err(|error| Failure::new(USAGE, format!("{}: {error}", setting.key())))?.to_string()
        }
        TextSetting::Registry => {
            let url = address::normalize(typed).map_err(|error| Failure::new(USAGE, error))?;
            check(&url).map_err(|error| Failure::new(USAGE, error))?;
            url
        }
        TextSetting::RegistryKey => key(Path::new(typed))?,
        TextSetting::S3Domains => {
            let domains: Result<Vec<String>, _> = gossamer_proto::address::each(typed).map(domain).collect();
            domains.map_err(|why| Failure::new(USAGE, format!("{}: {why}", setting.key())))?.join(",")
        }
    };
    setting.check(&text).map_err(|error| Failure::new(USAGE, format!("{}: {error}", setting.key())))?;
    Ok(text)
}

/// Returns a DNS name in lower case and without a final dot.
fn domain(typed: &str) -> Result<String, String> {
    let plain = typed::plain(typed).to_ascii_lowercase();
    let name = plain.strip_suffix('.').unwrap_or(&plain);
    let is_label = |label: &str| {
        (1..=MAX_LABEL_BYTES).contains(&label.len())
            && label.trim_matches('-') == label
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let why = if name.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok() {
        "is an address, which has no names below it"
    } else if name.contains('/') {
        "is a URL: write only its host"
    } else if name.contains(':') {
        "has a port: leave it out"
    } else if name.starts_with("*.") {
        "begins with a wildcard: leave it out"
    } else if name.len() > MAX_DOMAIN_BYTES || !name.split('.').all(is_label) {
        "is no DNS name such as s3.example.org"
    } else {
        return Ok(name.to_owned());
    };
    Err(format!("{typed:?} {why}"))
}

fn key(file: &Path) -> Result<String, Failure> {
    let failed = |error: &dyn std::fmt::Display| {
        Failure::new(USAGE, format!("the registry key is read from a file, {}: {error}", file.display()))
    };
    let secret = text_file::read(file).map_err(|error| failed(&error))?;
    RegistryKey::of_secret(&secret).map(|key| key.hex()).map_err(|error| failed(&error))
}

//! Values of the settings that are texts.

use std::path::Path;

use gossamer_proto::exposure::floating_addresses;
use gossamer_proto::networks::Networks;
use gossamer_proto::public_url::PublicUrl;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::{domain, typed};
use gossamer_registry::{RegistryKey, address, check};
use gossamer_world::text_file;

use crate::{Error, usage};

/// Converts a typed value into the form in which the cluster stores it.
pub fn parse_text(setting: TextSetting, typed: &str) -> Result<String, Error> {
    let text = match setting {
        _ if typed.trim().is_empty() => String::new(),
        TextSetting::Chunks | TextSetting::Topics | TextSetting::S3PublicAcls => typed::plain(typed),
        TextSetting::Lan | TextSetting::S3 | TextSetting::Mqtt | TextSetting::Mdns => typed::plain(typed),
        TextSetting::Names => {
            domain::cluster_names(typed).map_err(|why| usage(format!("names: {why}")))?.join(",")
        }
        TextSetting::Address => {
            let addresses = floating_addresses(typed).map_err(|why| usage(format!("address: {why}")))?;
            addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
        }
        TextSetting::PublicUrl => {
            typed.parse::<PublicUrl>().map_err(|why| usage(format!("public-url: {why}")))?.to_string()
        }
        TextSetting::HookTargets | TextSetting::Proxies => {
            let networks: Result<Networks, _> = typed.parse();
            networks.map_err(|error| usage(format!("{}: {error}", setting.key())))?.to_string()
        }
        TextSetting::Registry => {
            let url = address::normalize(typed).map_err(usage)?;
            check(&url).map_err(usage)?;
            url
        }
        TextSetting::RegistryKey => read_registry_key(Path::new(typed))?,
        TextSetting::Relays => {
            let names: Vec<String> = gossamer_proto::address::each(typed).map(typed::plain).collect();
            // The message must not repeat the text, which may be a whole key.
            if names.iter().any(|name| gossamer_proto::token::check_name(name).is_err()) {
                return Err(usage("relays: give the names of keys, such as hall,barn"));
            }
            names.join(",")
        }
        TextSetting::S3Origins => {
            gossamer_proto::origins::parse(typed).map_err(|why| usage(format!("{}: {why}", setting.key())))?
        }
        TextSetting::S3Domains => {
            let domains: Result<Vec<String>, _> =
                gossamer_proto::address::each(typed).map(domain::parse).collect();
            domains.map_err(|why| usage(format!("{}: {why}", setting.key())))?.join(",")
        }
    };
    setting.check(&text).map_err(|error| usage(format!("{}: {error}", setting.key())))?;
    Ok(text)
}

/// Reads the key of linked clusters, in the form in which the cluster stores it.
pub fn read_registry_key(file: &Path) -> Result<String, Error> {
    let failed = |error: &dyn std::fmt::Display| {
        usage(format!("the registry key is read from a file, {}: {error}", file.display()))
    };
    let secret = text_file::read(file).map_err(|error| failed(&error))?;
    RegistryKey::of_secret(&secret).map(|key| key.hex()).map_err(|error| failed(&error))
}

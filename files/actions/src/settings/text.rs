//! Values of the settings that are texts.

use std::fmt::Display;
use std::path::Path;

use gossamer_proto::input::networks::Networks;
use gossamer_proto::input::public_url::PublicUrl;
use gossamer_proto::input::{domain, typed};
use gossamer_proto::serving::exposure::floating_addresses;
use gossamer_proto::setting::{Form, TextSetting};
use gossamer_proto::share::Shares;
use gossamer_registry::{RegistryKey, address, check};
use gossamer_world::text_file;

use crate::{Error, usage};

/// Converts a typed value into the form in which the cluster stores it.
pub fn parse_text(setting: TextSetting, typed: &str) -> Result<String, Error> {
    let refuse = |why: &dyn Display| usage(format!("{}: {why}", setting.key()));
    let text = match setting.entry().value.form {
        _ if typed.trim().is_empty() => String::new(),
        Form::Choice(_) | Form::Label => typed::plain(typed),
        Form::ClusterNames => domain::cluster_names(typed).map_err(|why| refuse(&why))?.join(","),
        Form::FloatingAddresses => {
            let addresses = floating_addresses(typed).map_err(|why| refuse(&why))?;
            addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
        }
        Form::Url => typed.parse::<PublicUrl>().map_err(|why| refuse(&why))?.to_string(),
        Form::Networks => typed.parse::<Networks>().map_err(|why| refuse(&why))?.to_string(),
        Form::Shares => typed.parse::<Shares>().map_err(|why| refuse(&why))?.to_string(),
        Form::Registry => {
            let url = address::normalize(typed).map_err(usage)?;
            check(&url).map_err(usage)?;
            url
        }
        Form::KeyFile => read_registry_key(Path::new(typed))?,
        Form::KeyNames => {
            let names: Vec<String> = gossamer_proto::input::address::each(typed).map(typed::plain).collect();
            // The message must not repeat the text, which may be a whole key.
            if names.iter().any(|name| gossamer_proto::identity::token::check_name(name).is_err()) {
                return Err(refuse(&"give the names of keys, such as hall,barn"));
            }
            names.join(",")
        }
        Form::Origins => gossamer_proto::input::origins::parse(typed).map_err(|why| refuse(&why))?,
        Form::Domains => {
            let domains: Result<Vec<String>, _> =
                gossamer_proto::input::address::each(typed).map(domain::parse).collect();
            domains.map_err(|why| refuse(&why))?.join(",")
        }
    };
    setting.check(&text).map_err(|why| refuse(&why))?;
    Ok(text)
}

/// Reads the key of linked clusters, in the form in which the cluster stores it.
pub fn read_registry_key(file: &Path) -> Result<String, Error> {
    let failed = |error: &dyn Display| {
        usage(format!("the registry key is read from a file, {}: {error}", file.display()))
    };
    let secret = text_file::read(file).map_err(|error| failed(&error))?;
    RegistryKey::of_secret(&secret).map(|key| key.hex()).map_err(|error| failed(&error))
}

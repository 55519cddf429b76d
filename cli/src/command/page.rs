//! The words that this machine's web page shares with the command line.

use gossamer_client::SettingInfo;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::Description;
use gossamer_web::{Change, Health, Setting, TypedRights, Words};

use super::{config, key, status};
use crate::args::Grants;

/// Lets the page judge the status and parse input in the same way as the commands.
pub(super) struct CommandLine;

impl Words for CommandLine {
    fn health(&self, description: &Description) -> Health {
        status::health(description)
    }

    fn setting(&self, info: SettingInfo) -> Setting {
        config::on_page(info)
    }

    fn change(&self, name: &str, value: &str) -> Result<Change, String> {
        config::parse_change(name, value).map_err(|failure| failure.message)
    }

    fn rights(&self, typed: &TypedRights) -> Result<Vec<(String, Rights)>, String> {
        let TypedRights { read, write, own, topics } = typed.clone();
        key::rights(&Grants { read, write, own, topics }).map_err(|failure| failure.message)
    }

    fn scope(&self, typed: &str) -> Result<String, String> {
        key::scope(typed).map_err(|failure| failure.message)
    }

    fn time(&self, typed: &str) -> Result<u64, String> {
        key::date(typed).map_err(|failure| failure.message)
    }
}

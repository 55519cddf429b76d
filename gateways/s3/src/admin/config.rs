//! `mc admin config set`. Of MinIO's settings, only the region can be set, and only in MinIO mode.

use gossamer_client::SettingsError;
use gossamer_proto::setting::TextSetting;
use hyper::StatusCode;

use super::exchange::{Answer, Exchange, invalid};
use crate::answer::{status, with_header};
use crate::body::{Content, document};
use crate::envelope;
use crate::error::S3Error;

pub(super) async fn set(exchange: Exchange<'_>, content: Content) -> Answer {
    let refuse =
        || S3Error::unsupported("such setting for `mc admin config`; `gossamer config` has the settings");
    if exchange.gateway.folders.get().is_none() {
        return Err(refuse());
    }
    let secret = exchange.account.secret.clone();
    let read = move |sealed: &[u8]| {
        let line = envelope::open(&secret, sealed).map_err(|error| invalid(error.to_string()))?;
        Ok(String::from_utf8_lossy(&line).into_owned())
    };
    let line = document(exchange.gateway, exchange.call, content, read).await?;
    if line.starts_with("notify_") {
        return Err(S3Error::no_notifications());
    }
    let region = find_region(&line).ok_or_else(refuse)?;
    let member = exchange.gateway.accounts.member();
    Box::pin(member.configure_text(TextSetting::S3Region, region)).await.map_err(|error| match error {
        SettingsError::Setting(error) => invalid(format!("the region: {error}")),
        SettingsError::Ask(error) => S3Error::from(error),
    })?;
    // Without this header, clients ask for a restart.
    Ok(with_header(status(StatusCode::OK), "x-minio-config-applied", "true"))
}

/// The region in a line such as `site region=eu-west-1`. None if the line sets anything else.
fn find_region(line: &str) -> Option<&str> {
    let value = match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["site", pair] => pair.strip_prefix("region="),
        ["region", pair] => pair.strip_prefix("name="),
        _ => None,
    };
    value.map(|value| value.trim_matches(['"', '\'']))
}

//! The region of a bucket. It is only reported: a request may be signed for any region.

use gossamer_proto::setting::TextSetting;

use super::Settings;
use crate::gateway::Gateway;

/// What an empty location stands for.
const DEFAULT_REGION: &str = "us-east-1";

/// The region with which the bucket was created, or else the setting `s3-region`. Empty if there is neither.
pub(super) fn find_location(gateway: &Gateway, settings: &Settings) -> String {
    if settings.location.is_empty() {
        gateway.exposure.borrow().setting(TextSetting::S3Region).to_owned()
    } else {
        settings.location.clone()
    }
}

/// The same, but never empty.
pub(super) fn find(gateway: &Gateway, settings: &Settings) -> String {
    let location = find_location(gateway, settings);
    if location.is_empty() { DEFAULT_REGION.to_owned() } else { location }
}

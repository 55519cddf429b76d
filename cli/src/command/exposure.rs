//! Waits until the machines have followed a setting for third-party clients, and says what is left to do.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::endpoints::Reach;
use gossamer_proto::health::{About, Health};
use gossamer_proto::setting::TextSetting;

use crate::show::tell;

/// How long it takes until all machines have applied a change, and reported that.
pub(super) const SPREAD_TIME: Duration = Duration::from_millis(400);

/// The setting has been changed already, so failures are ignored.
pub(super) async fn tell_effect(client: &Client, setting: TextSetting) {
    use TextSetting::{Address, Lan, Mdns, Mqtt, Names, S3};
    if !matches!(setting, Lan | S3 | Mqtt | Mdns | Names | Address) {
        return;
    }
    tokio::time::sleep(SPREAD_TIME).await;
    let Ok(endpoints) = client.endpoints().await else { return };
    let has_name = endpoints.page.iter().any(|page| page.reach == Reach::Name);
    match setting {
        Names if !endpoints.roots.is_empty() => {
            tell!(
                "Devices trust a new name after `gossamer trust --install`, and programs with the bundle that `gossamer trust` prints"
            );
        }
        Lan if !has_name && !endpoints.page.is_empty() && !endpoints.roots.is_empty() => {
            tell!(
                "Browsers need a name for the cluster: `gossamer config set mdns on`, or `gossamer config set names NAME`"
            );
        }
        _ => {}
    }
    let Ok(description) = client.describe().await else { return };
    let about = if matches!(setting, Lan | S3 | Mqtt) { About::Port } else { About::Address };
    for concern in Health::of(&description).concerns.iter().filter(|concern| concern.about == about) {
        tell!("{concern}");
    }
}

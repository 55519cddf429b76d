//! Waits until the machines have followed a setting for third-party clients, and says what is left to do.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::endpoints::{Reach, machine_host};
use gossamer_proto::health::connected_reports;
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
        Address => {
            let Ok(description) = client.describe().await else { return };
            for report in connected_reports(&description) {
                if let Some(why) =
                    report.services.as_ref().map(|it| &it.floating_obstacle).filter(|why| !why.is_empty())
                {
                    tell!(
                        "{} (node {} at {}) cannot hold the address, because {why}",
                        report.host_name,
                        report.id,
                        machine_host(report)
                    );
                }
            }
        }
        _ => {}
    }
}

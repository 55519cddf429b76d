//! Reads the rights of a person with the token, because an SMB password may not ask for them (ADR 155).

use std::time::Duration;

use gossamer_client::mount::MountError;
use gossamer_mount::KeyRights;
use tokio::time::sleep;

use super::Service;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Clone, Copy)]
pub(super) struct RightsReader<'a> {
    pub(super) service: &'a Service,
    pub(super) person: &'a str,
}

impl RightsReader<'_> {
    /// A share within a drop folder has to be shown, although the person cannot find it in the store.
    pub(super) async fn read(self) -> Result<KeyRights, MountError> {
        let holder = Box::pin(self.service.client.find_holder(self.person)).await?;
        let mut rights: KeyRights = holder.into_iter().flat_map(|holder| holder.grants).collect();
        let shares = self.service.reports.shares();
        shares.borrow().iter().for_each(|share| rights.show_folder(share.folder.as_str()));
        Ok(rights)
    }

    /// Returns the rights once they differ from these.
    pub(super) async fn wait_for_change(self, before: KeyRights) -> KeyRights {
        loop {
            sleep(POLL_INTERVAL).await;
            // The mount reports a cluster that does not answer.
            if let Ok(now) = self.read().await
                && now != before
            {
                return now;
            }
        }
    }
}

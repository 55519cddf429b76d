//! Serves one account: mounts its files when a client comes, and unmounts them when none has been there for a while.
//!
//! # Invariants
//! - No connection outlives its mount. Samba would stay in the dead one, whereas a client that connects again gets a new one.

use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::mount::{MountError, Volume};
use gossamer_mount::{KeyRights, Reception};
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::share::ShareName;
use rustix::process::Pid;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::accounts::Account;
use super::change_notifier::ChangeNotifier;
use super::connect_listener::{ConnectRequest, Connection};
use super::mount::{MountFailure, PersonalMount};
use super::rights::RightsReader;
use super::{ServingContext, config, liveness};

/// How long a mount stays without a connection.
const IDLE_TIME: Duration = Duration::from_secs(60);
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct MountSupervisor<'a> {
    term: ServingContext<'a>,
    account: Account,
    requests: mpsc::Receiver<ConnectRequest>,
    connections: HashMap<Pid, Connection>,
    mount: Option<PersonalMount>,
    /// What the mount has been told.
    rights: watch::Sender<KeyRights>,
    /// A client that waits for the next mount.
    waiting: Option<ConnectRequest>,
}

impl<'a> MountSupervisor<'a> {
    pub(super) fn new(
        term: ServingContext<'a>,
        account: Account,
        requests: mpsc::Receiver<ConnectRequest>,
    ) -> Self {
        let rights = watch::Sender::new(KeyRights::default());
        MountSupervisor {
            term,
            account,
            requests,
            connections: HashMap::new(),
            mount: None,
            rights,
            waiting: None,
        }
    }

    pub(super) async fn run(mut self, dismissed: CancellationToken) {
        while let Some(Some(first)) = dismissed.run_until_cancelled(self.wait_for_client()).await {
            if let Some(Err(failure)) = dismissed.run_until_cancelled(Box::pin(self.serve(first))).await {
                self.term.service.report_refusal(&self.account.password.name, failure.to_string());
            }
            for (_, connection) in self.connections.drain() {
                connection.close();
            }
            if let Some(mount) = self.mount.take() {
                mount.stop().await;
            }
        }
    }

    async fn wait_for_client(&mut self) -> Option<ConnectRequest> {
        if self.waiting.is_some() { self.waiting.take() } else { self.requests.recv().await }
    }

    /// Returns when the mount is idle or has to be replaced, and fails if it does.
    async fn serve(&mut self, first: ConnectRequest) -> Result<(), MountFailure> {
        let service = self.term.service;
        let trust = Trust::Cluster(self.account.password.key.clone().into());
        let client = service.host.connect(trust)?;
        let person = self.account.password.name.clone();
        let reader = RightsReader { service, person: &person };
        let rights = reader.read().await?;
        if !self.may_enter(&first.share, &client, &rights).await {
            return Ok(());
        }
        let mount = self.mount.insert(PersonalMount::spawn(self.term, &self.account)?);
        mount.wait_until_ready().await?;
        if mount.send_rights(&rights).await? == Reception::NeedsNewMount {
            return Err(MountFailure::RightsChanged);
        }
        self.rights.send_replace(rights.clone());
        let mut changed = Box::pin(reader.wait_for_change(rights));
        let shares = service.reports.shares();
        let notifier =
            ChangeNotifier::open(&client, &self.account.name, shares, self.rights.subscribe()).await?;
        let _following = AbortOnDropHandle::new(tokio::spawn(notifier.follow()));
        self.admit(first).await;
        let mut hung = pin!(liveness::until_mount_hangs(config::mount_point(&self.account.name).into()));
        let mut used = Instant::now();
        while used.elapsed() < IDLE_TIME {
            let Some(mount) = &mut self.mount else { break };
            tokio::select! {
                biased;
                failure = mount.ended() => return Err(failure),
                () = &mut hung => return Err(MountFailure::Hung),
                rights = &mut changed => {
                    if self.apply_rights(&rights).await? == Reception::NeedsNewMount {
                        break;
                    }
                    changed.set(reader.wait_for_change(rights));
                }
                Some(request) = self.requests.recv() => match reader.read().await {
                    Ok(rights) => {
                        if self.apply_rights(&rights).await? == Reception::NeedsNewMount {
                            self.waiting = Some(request);
                            break;
                        }
                        if self.may_enter(&request.share, &client, &rights).await {
                            self.admit(request).await;
                        }
                        changed.set(reader.wait_for_change(rights));
                    }
                    Err(error) => service.report_refusal(&person, error.to_string()),
                },
                () = sleep(IDLE_POLL_INTERVAL) => {}
            }
            if !self.connections.is_empty() {
                used = Instant::now();
            }
            self.connections.retain(|_, connection| connection.is_open());
        }
        Ok(())
    }

    async fn apply_rights(&mut self, rights: &KeyRights) -> Result<Reception, MountFailure> {
        let is_new = *self.rights.borrow() != *rights;
        let Some(mount) = self.mount.as_mut().filter(|_| is_new) else { return Ok(Reception::Applied) };
        let reception = mount.send_rights(rights).await?;
        self.rights.send_replace(rights.clone());
        Ok(reception)
    }

    /// Whether the share is a folder that the person can see. If not, says why.
    async fn may_enter(&self, name: &ShareName, client: &Client, rights: &KeyRights) -> bool {
        let shares = self.term.service.reports.shares().borrow().clone();
        let folder = shares.get(name).map(|share| share.folder.as_str());
        if folder.is_some_and(|folder| rights.list_drop_folders(folder).next().is_some()) {
            return true;
        }
        let person = &self.account.password.name;
        let cause = match Box::pin(client.shares()).await.map(|open| open.shares.get(name).cloned()) {
            Err(error) => error.to_string(),
            Ok(None) => {
                // That is no fault, so `status` does not show it.
                tracing::warn!("SMB: there is no share {name} in which {person} may read or write anything");
                return false;
            }
            Ok(Some(share)) => match Box::pin(has_folder(client, share.folder.as_str())).await {
                Ok(true) => return true,
                Ok(false) => format!("there is no folder {}", share.folder),
                Err(MountError::Denied(_)) => format!("{person} may read nothing in {}", share.folder),
                Err(error) => error.to_string(),
            },
        };
        self.term.service.report_refusal(person, cause);
        false
    }

    async fn admit(&mut self, request: ConnectRequest) {
        let connection = request.admit().await;
        self.connections.insert(connection.pid, connection);
    }
}

/// Asks as the mount will, for which an empty bucket and the way to a readable folder exist, too.
async fn has_folder(client: &Client, folder: &str) -> Result<bool, MountError> {
    let volume = Volume::open(client, "", 0).await?;
    let Some(name) = folder.strip_suffix('/') else { return Ok(true) };
    Ok(volume.lookup(name, None).await?.0.is_some_and(|found| found.entry().is_folder()))
}

//! `gossamer smb-service`: runs the service of [`gossamer_smb`] with the credentials in this machine's data folder.

use std::path::{Path, PathBuf};
use std::time::Duration;

use gossamer_client::share::SmbService;
use gossamer_client::{Client, Config, ConnectError};
use gossamer_machine::{credentials, place};
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use gossamer_smb::{Host, Service};
use gossamer_world::World;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::args::{self, Common};
use crate::command::{client_config, client_of, signals};
use crate::failure::Failure;
use crate::show::tell;
use crate::whereabouts;

const JOIN_POLL_INTERVAL: Duration = Duration::from_millis(200);

struct ThisHost {
    common: Common,
    /// The data folder.
    dir: PathBuf,
}

impl Host for ThisHost {
    fn queues(&self) -> &[String] {
        &self.common.queue
    }

    fn spool_dir(&self) -> &Path {
        &self.dir
    }

    fn connect(&self, trust: Trust) -> Result<Client, ConnectError> {
        Client::new(Config { trust, ..client_config(&self.common, self.common.queue.clone()) })
    }

    fn read_token(&self) -> Option<Token> {
        Some(credentials::kept(&self.dir).ok()??.token)
    }
}

pub(crate) async fn run(common: &Common, args: args::SmbService) -> Result<(), Failure> {
    let shutdown = CancellationToken::new();
    let running = async {
        let connecting = Box::pin(connect(common, &args.dir));
        if let Some(service) = shutdown.run_until_cancelled(connecting).await.transpose()? {
            Box::pin(service.run(args.obstacle.as_deref(), &shutdown)).await;
        }
        Ok(())
    };
    signals::until_signal(running, shutdown.clone()).await
}

/// Waits until the machine has joined its cluster.
async fn connect(common: &Common, dir: &Path) -> Result<Service, Failure> {
    let token = loop {
        match credentials::kept(dir)? {
            Some(kept) if place::node_id(dir).is_some() => break kept.token,
            _ => sleep(JOIN_POLL_INTERVAL).await,
        }
    };
    let credentials = credentials::key::credentials(dir, token);
    let trust = Trust::Cluster(credentials.clone());
    let common = Common { quiet: true, ..common.clone() };
    let client = client_of(&common, common.queue.clone(), trust.clone())?;
    whereabouts::remember(&common, &client, &trust).await;
    let own = dir.to_owned();
    let reports = SmbService::start(client.clone(), World::real().host_name(), move || place::node_id(&own));
    let host = Box::new(ThisHost { common, dir: dir.to_owned() });
    Ok(Service { host, credentials, client, reports, log: |line| tell!("{line}") })
}

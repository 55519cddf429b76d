//! Gives the cluster what applications expect at the first answer: settings, root key and buckets.
//!
//! # Invariants
//! - Every step can be repeated, so the next start completes one that was cut short.
//! - Only the founder, or the first listed host, changes key and settings. Machines with different variables would undo each other's changes.
//! - Listed hosts get their root key, and so serve S3, only once the cluster can do without one of three or more of them.
//! - Only a cluster without a root key and without buckets is given parity.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use gossamer_client::{AskError, Client, Kind, Login, SettingsError};
use gossamer_proto::health::{connected_reports, heard};
use gossamer_proto::history::SHORT_KEEP_MS;
use gossamer_proto::identity::token::{NameError, Token};
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::level;
use gossamer_proto::placement::Copies;
use gossamer_proto::report::outage::leader;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::serving::exposure::Exposure;
use gossamer_proto::setting::{OFF, ON, PLAIN_LAN, Setting, TLS_LAN, TextSetting};
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::v1::{NodeReport, Role};
use gossamer_s3::{Server, StartFiles, import};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::access_keys::{AccessKeysError, RootAccessKeys};
use super::redundancy::choose_parity;
use super::{Mode, NewBucket, ROOT_KEY, RootUser};
use crate::{Config, Error, Event, Events};

/// How often this machine is asked whether it is ready for the next step.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long it is asked before the setup begins anew.
const POLL_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a failed attempt.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The fewest voters of which one may fail.
const SAFE_VOTERS: usize = 3;

/// What a machine does with the root user that it was given.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RootDuty {
    /// It stores the user and the settings.
    Set,
    /// It waits until the first host has done so, and then compares.
    Await,
    /// It warns if the cluster has another one.
    Compare,
}

/// The work before S3 is served.
pub(crate) struct Setup {
    mode: Mode,
    duty: RootDuty,
    /// The data folder.
    dir: PathBuf,
    /// Stored unless they have a value, so that `gossamer config set` lasts.
    defaults: [(TextSetting, &'static str); 6],
    events: Events,
}

#[derive(Debug, thiserror::Error)]
enum SetupError {
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error(transparent)]
    Name(#[from] NameError),
    #[error(transparent)]
    Bucket(#[from] import::Error),
    #[error(transparent)]
    AccessKeys(#[from] AccessKeysError),
    #[error("waiting for {0}")]
    Waiting(&'static str),
    #[error("MINIO_ROOT_USER is the id of the key {0}: choose another user")]
    IdTaken(String),
}

impl Setup {
    /// The setup of a machine in MinIO mode.
    pub(crate) fn of(machine: &Config, duty: RootDuty) -> Option<Setup> {
        let defaults = [
            (TextSetting::S3PublicAcls, OFF),
            (TextSetting::Mdns, OFF),
            (TextSetting::Mqtt, OFF),
            (TextSetting::S3, ON),
            (TextSetting::S3Origins, "*"),
            (TextSetting::Lan, if machine.plain { PLAIN_LAN } else { TLS_LAN }),
        ];
        Some(Setup {
            mode: machine.minio.clone()?,
            duty,
            dir: machine.dir.clone(),
            defaults,
            events: machine.events.clone(),
        })
    }

    /// Tries for as long as the cluster is unavailable, as it is while other machines start.
    pub(crate) async fn run(
        &self,
        config: gossamer_client::Config,
        gateway: &Server,
        exposure: watch::Receiver<Exposure>,
    ) -> Result<(), Error> {
        let cluster = Cluster { client: Client::new(config.clone()).map_err(Error::part)?, config, exposure };
        let mut begun = Vec::new();
        loop {
            match Box::pin(self.attempt(&cluster, gateway, &mut begun)).await {
                Ok(()) => break,
                Err(error @ (SetupError::IdTaken(_) | SetupError::Name(_))) => {
                    return Err(Error::part(error));
                }
                Err(error) => tracing::warn!("S3 is not served yet: {error}"),
            }
            sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    }

    /// `begun` has the buckets that an earlier attempt may have created without their policy.
    async fn attempt(
        &self,
        cluster: &Cluster,
        gateway: &Server,
        begun: &mut Vec<NewBucket>,
    ) -> Result<(), SetupError> {
        until("the cluster to serve; see `gossamer status`", || cluster.is_serving()).await?;
        match &self.mode.root {
            Some(root) if self.duty == RootDuty::Set => {
                if let Some(hosts) = &self.mode.hosts
                    && !cluster.has_root_key().await?
                {
                    until("the other hosts to join", || cluster.has_spare(hosts.count())).await?;
                    if let Some(copies) = choose_parity(hosts.count(), self.mode.drive_count) {
                        Box::pin(cluster.begin_with(copies)).await?;
                    }
                }
                cluster.shorten_undo().await?;
                cluster.store(&self.mode.settings, &self.defaults).await?;
                let access_keys = RootAccessKeys::new(&cluster.config.world, &self.dir);
                cluster.set_root(root, &access_keys).await?;
                access_keys.restore(&cluster.client, &root.id).await?;
            }
            Some(root) => {
                // The first question is asked outside `until`, which would hide that the cluster does not answer.
                if self.duty == RootDuty::Await && !cluster.has_root_key().await? {
                    let has_root_key = || async { cluster.has_root_key().await.unwrap_or(false) };
                    until("the first host to store the root user", has_root_key).await?;
                }
                let known = cluster.client.look_up_login(&root.id).await?;
                match known.filter(|login| login.has_secret(&root.password)) {
                    Some(login) if self.duty == RootDuty::Await => {
                        cluster.until_accepted(login.key(&cluster.token()?)?).await?;
                    }
                    Some(_) => {}
                    None => self.events.send(Event::RootUserIgnored),
                }
            }
            None => {}
        }
        cluster.until_applied().await?;
        let is_first = self.duty == RootDuty::Set;
        gateway.allow_restart(if is_first { StartFiles::default() } else { self.mode.start_files.clone() });
        if self.mode.has_public_metrics {
            gateway.publish_metrics();
        }
        // A full disk refuses new buckets, but must not keep clients from reading and deleting.
        for bucket in &self.mode.buckets {
            match cluster.create_bucket(bucket, begun).await {
                Err(error) if error.kind() != Kind::Unavailable => {
                    tracing::warn!(%error, "a bucket was not created");
                }
                created => created?,
            }
        }
        if let Err(error) = gateway.adopt_folders(self.mode.folders()).await {
            tracing::warn!(%error, "some folders become buckets only when they are used");
        }
        Ok(())
    }
}

/// The cluster, as this machine reaches it.
struct Cluster {
    client: Client,
    config: gossamer_client::Config,
    exposure: watch::Receiver<Exposure>,
}

impl Cluster {
    async fn is_serving(&self) -> bool {
        let described = self.client.describe().await;
        described
            .is_ok_and(|cluster| leader(&cluster).is_some_and(|leader| leader.level >= level::OLDEST_SERVED))
    }

    /// Whether one of so many hosts may fail. Of two hosts, both only have to be there.
    async fn has_spare(&self, hosts: usize) -> bool {
        let Ok(cluster) = self.client.describe().await else { return false };
        let Some(leader) = leader(&cluster).filter(|leader| !leader.joint) else { return false };
        let has_voters = leader.voters.len() >= SAFE_VOTERS.min(leader.voter_target as usize);
        heard(&cluster).len() >= hosts.min(SAFE_VOTERS) && (has_voters || hosts < SAFE_VOTERS)
    }

    /// Sets `copies` once enough hosts have joined, unless the cluster is in use or its owner has chosen.
    async fn begin_with(&self, copies: Copies) -> Result<(), SetupError> {
        let key = Setting::Copies.key();
        let is_chosen = self.client.settings().await?.iter().any(|info| info.key == key && info.is_set);
        if is_chosen || !self.client.bucket_histories().await?.is_empty() {
            return Ok(());
        }
        until("all hosts to join", || self.has_members(copies.machines().unwrap_or(0))).await?;
        match self.client.configure(key, copies.to_setting()).await {
            // The level is held back, or a host has no space for large files.
            Err(error) if error.kind() == Kind::Refused => {
                tracing::warn!(%error, "every host stores every file, instead of `copies {copies}`");
            }
            configured => configured?,
        }
        Ok(())
    }

    /// Whether so many members have caught up, and so can tell the leader their space.
    async fn has_members(&self, count: usize) -> bool {
        let Ok(cluster) = self.client.describe().await else { return false };
        let is_member = |report: &&NodeReport| {
            matches!(report.role(), Role::Leader | Role::Voter | Role::Replica)
                && report.share.as_ref().is_some_and(|share| share.is_settled)
        };
        connected_reports(&cluster).filter(is_member).count() >= count
    }

    async fn has_root_key(&self) -> Result<bool, AskError> {
        Ok(self.client.keys().await?.iter().any(|key| key.name == ROOT_KEY))
    }

    async fn create_bucket(
        &self,
        bucket: &NewBucket,
        begun: &mut Vec<NewBucket>,
    ) -> Result<(), import::Error> {
        if !begun.contains(bucket) {
            if bucket.exists(&self.client).await? {
                return Ok(());
            }
            begun.push(bucket.clone());
        }
        bucket.create(&self.client, self.config.world.clock.unix_ms()).await
    }

    fn token(&self) -> Result<Token, SetupError> {
        self.config.trust.token().ok_or(SetupError::Waiting("a token"))
    }

    /// The text settings that have a value, without secrets.
    async fn settings(&self) -> Result<BTreeMap<TextSetting, String>, SettingsError> {
        let set = self.client.settings().await?.into_iter().filter(|info| info.is_set);
        Ok(set.filter_map(|info| Some((TextSetting::of_key(&info.key)?, info.text))).collect())
    }

    async fn store(
        &self,
        given: &[(TextSetting, String)],
        defaults: &[(TextSetting, &str)],
    ) -> Result<(), SettingsError> {
        let mut stored = self.settings().await?;
        for (setting, value) in given {
            if stored.insert(*setting, value.clone()).as_ref() != Some(value) {
                match self.client.configure_text(*setting, value).await {
                    // During an upgrade, the cluster does not have its level yet.
                    Err(error)
                        if setting.entry().level > level::OLDEST_SERVED
                            && matches!(error.kind(), Kind::Refused | Kind::Usage) =>
                    {
                        tracing::warn!(%error, "{} is set at a later start", setting.key());
                    }
                    configured => configured?,
                }
            }
        }
        for (setting, value) in defaults.iter().filter(|(setting, _)| !stored.contains_key(setting)) {
            self.client.configure_text(*setting, value).await?;
        }
        Ok(())
    }

    /// MinIO frees the space of a deleted object at once, and its users size their disks accordingly. A cluster that was already in use
    /// keeps its period.
    async fn shorten_undo(&self) -> Result<(), SettingsError> {
        let mut settings = self.client.settings().await?.into_iter();
        let is_long = settings.any(|info| info.key == Setting::Keep.key() && info.gives_way());
        if is_long && !self.has_root_key().await? && self.client.bucket_histories().await?.is_empty() {
            self.client.configure(Setting::Keep.key(), SHORT_KEEP_MS).await?;
        }
        Ok(())
    }

    /// Waits until the gateway of this machine has the settings that decide who may read, and the region, which clients remember.
    async fn until_applied(&self) -> Result<(), SetupError> {
        let stored = self.settings().await?;
        let is_applied = |setting| self.exposure.borrow().settings.set.get(&setting) == stored.get(&setting);
        let awaited = [TextSetting::S3PublicAcls, TextSetting::S3Origins, TextSetting::S3Region];
        let are_applied = || awaited.into_iter().all(is_applied);
        until("this machine to catch up", || std::future::ready(are_applied())).await
    }

    /// Makes sure that the root key has these credentials, owns everything, and is accepted here.
    async fn set_root(&self, root: &RootUser, access_keys: &RootAccessKeys) -> Result<(), SetupError> {
        let token = self.token()?;
        let everything = [(EVERYTHING.to_owned(), Rights::OWN)];
        let key = match self.client.look_up_login(&root.id).await? {
            Some(login) if login.name != ROOT_KEY => return Err(SetupError::IdTaken(login.name)),
            Some(login) if login.has_secret(&root.password) => {
                let keys = self.client.keys().await?;
                if !keys.iter().any(|key| key.name == ROOT_KEY && key.grants.starts_with(&everything)) {
                    self.client.grant_key(ROOT_KEY, &everything, &[]).await?;
                }
                login.key(&token)?
            }
            _ => {
                let heritage = self.free_made_keys().await?;
                access_keys.save(&self.client).await?;
                match self.client.end_key(ROOT_KEY).await {
                    Err(error) if error.kind() == Kind::NotFound => {}
                    ended => ended?,
                }
                let login = Login::salted(ROOT_KEY, &root.password, &*self.config.world.random);
                let key = login.key(&token)?;
                self.client.add_key_of(&key, (&root.id, &login), &everything, None).await?;
                self.adopt_keys(&heritage, Some(ROOT_KEY)).await?;
                key
            }
        };
        self.until_accepted(key).await
    }

    /// Keeps the keys and links that the root key has made from ending with it, and returns their names.
    async fn free_made_keys(&self) -> Result<Vec<String>, AskError> {
        let keys = self.client.keys().await?;
        let made = keys.into_iter().filter(|key| key.maker.as_deref() == Some(ROOT_KEY));
        let names: Vec<String> = made.map(|key| key.name).collect();
        self.adopt_keys(&names, None).await?;
        Ok(names)
    }

    async fn adopt_keys(&self, names: &[String], maker: Option<&str>) -> Result<(), AskError> {
        for name in names {
            match self.client.adopt_key(name, maker).await {
                // The token is refused only at a level without adoption.
                Err(error) if matches!(error.kind(), Kind::NotFound | Kind::Refused) => {}
                adopted => adopted?,
            }
        }
        Ok(())
    }

    async fn until_accepted(&self, key: Token) -> Result<(), SetupError> {
        let channels = Channels::new(&self.config.world, Trust::Cluster(key.into()));
        for queue in &self.config.queues {
            until("this machine to learn the root key", || async { channels.probe(queue).await.is_ok() })
                .await?;
        }
        Ok(())
    }
}

async fn until<F: Future<Output = bool>>(
    what: &'static str,
    is_there: impl Fn() -> F,
) -> Result<(), SetupError> {
    let polling = async {
        while !is_there().await {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(POLL_TIMEOUT, polling).await.map_err(|_| SetupError::Waiting(what))
}

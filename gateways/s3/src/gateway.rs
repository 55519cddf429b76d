//! What all requests share, and the limits for all of them together.

use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use gossamer_client::memory::{Memory, Room};
use gossamer_client::{Client, Config, ConnectError, Object};
use gossamer_proto::budget::Budget;
use gossamer_proto::serving::exposure::Exposure;
use gossamer_proto::serving::source::Source;
use gossamer_proto::serving::turns::{Busy, Share, Shares, Turn, Turns};
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_s3_policy::{Action, Verdict};
use gossamer_world::World;
use gossamer_world::cgroup::memory_limit;
use hyper::http::request::Parts;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::access::{Question, Subject, sender};
use crate::address::KnownHosts;
use crate::auth::Accounts;
use crate::bucket::Buckets;
use crate::bucket::folders::BucketFolders;
use crate::call::Call;
use crate::closing::Closing;
use crate::drain::Drain;
use crate::error::S3Error;
use crate::metrics::RequestMetrics;
use crate::overload::count_proxied_share;
use crate::scrape::Scrapes;
use crate::text::header;
use crate::upload::whole::RechunkJobs;
use crate::{StartFiles, Transport};

/// How long a line may stand still before those in it are refused. Most SDKs give up after a minute.
const STANDSTILL_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Gateway {
    pub(crate) world: World,
    pub(crate) exposure: watch::Receiver<Exposure>,
    pub(crate) accounts: Accounts,
    pub(crate) buckets: Buckets,
    /// Only in MinIO mode.
    pub(crate) folders: OnceLock<BucketFolders>,
    /// Likewise.
    pub(crate) start_files: OnceLock<StartFiles>,
    /// Cancelled when a request to restart is accepted.
    pub(crate) restart: CancellationToken,
    pub(crate) hosts: KnownHosts,
    /// The host of the latest warning.
    pub(crate) ambiguous_host: watch::Sender<String>,
    pub(crate) closing: Closing,
    pub(crate) rechunk_jobs: RechunkJobs,
    pub(crate) metrics: RequestMetrics,
    pub(crate) scrapes: Scrapes,
    pub(crate) budget: Budget,
    /// Whether the node of this machine has caught up since its start.
    pub(crate) is_caught_up: AtomicBool,
    pub(crate) drain: Drain,
    memory: Memory,
    transfers: Turns,
    listings: Turns,
    documents: Turns,
    parsers: Turns,
    proxied: Shares<Source>,
}

impl Gateway {
    /// `config` must have the credentials of a cluster member.
    pub(crate) fn new(config: Config, local_port: LocalPort) -> Result<Self, ConnectError> {
        let world = config.world.clone();
        let accounts = Accounts::new(config, local_port)?;
        let buckets = Buckets::new(accounts.member().clone());
        let (exposure, rechunk_jobs) = (watch::Sender::default().subscribe(), RechunkJobs::default());
        let hosts = KnownHosts::new(accounts.member().clone(), &world.host_name());
        let budget = Budget::within(memory_limit());
        Ok(Gateway {
            metrics: RequestMetrics::published_in(&world.metrics),
            closing: Closing::new(world.alerts.clone()),
            world,
            exposure,
            accounts,
            buckets,
            folders: OnceLock::new(),
            start_files: OnceLock::new(),
            restart: CancellationToken::new(),
            hosts,
            ambiguous_host: watch::Sender::default(),
            rechunk_jobs,
            scrapes: Scrapes::default(),
            budget,
            is_caught_up: AtomicBool::new(false),
            drain: Drain::default(),
            memory: Memory::new(budget.s3_transfers.requests, budget.s3_transfers.spare_chunks),
            transfers: Turns::new(budget.s3_transfers.requests, STANDSTILL_TIMEOUT),
            listings: Turns::new(budget.s3_listings, STANDSTILL_TIMEOUT),
            documents: Turns::new(budget.s3_documents, STANDSTILL_TIMEOUT),
            parsers: Turns::new(budget.s3_parsers, STANDSTILL_TIMEOUT),
            proxied: Shares::new(count_proxied_share(&budget, crate::max_open_files()), Duration::ZERO),
        })
    }

    /// The URL of a path, as the client that has sent this request can use it.
    pub(crate) fn url(&self, request: &Parts, path: &str) -> String {
        let headers = &request.headers;
        // A proxy in front of the gateway says what its clients use.
        let is_encrypted = request.extensions.get() == Some(&Transport::Tls)
            || header(headers, "x-forwarded-proto") == Some("https");
        let scheme = if is_encrypted { "https" } else { "http" };
        header(headers, "host").map_or_else(|| path.to_owned(), |host| format!("{scheme}://{host}{path}"))
    }

    /// The sender of a request that a listed proxy has passed on.
    fn find_proxied(&self, request: &Parts) -> Option<Source> {
        if !request.headers.contains_key("x-forwarded-for") {
            return None;
        }
        let peer = request.extensions.get::<sender::Peer>()?.0.to_canonical();
        sender::context(self, request).source.filter(|sender| *sender != peer).map(Source::from)
    }

    /// Counts a request that a listed proxy has passed on, so that its sender cannot take all connections of the proxy.
    pub(crate) fn admit_proxied(&self, request: &Parts) -> Result<Option<Share>, Busy> {
        self.find_proxied(request).map(|sender| self.proxied.try_take(sender)).transpose()
    }

    /// Whose share of the limits a request takes.
    fn find_source(&self, call: &Call) -> Source {
        self.find_proxied(&call.parts).unwrap_or_else(|| call.source())
    }

    /// Memory for the content of a request.
    pub(crate) async fn room(&self, call: &Call) -> Result<Room, S3Error> {
        let turn = self.transfers.take(self.find_source(call)).await?;
        Ok(self.memory.room().await.holding(turn))
    }

    /// A turn to make and send a page of a listing.
    pub(crate) async fn listing(&self, call: &Call) -> Result<Turn, S3Error> {
        Ok(self.listings.take(self.find_source(call)).await?)
    }

    /// A turn to read a long document.
    pub(crate) async fn document(&self, call: &Call) -> Result<Turn, S3Error> {
        Ok(self.documents.take(self.find_source(call)).await?)
    }

    /// Parses on another thread, because this one also serves other requests, and may run Raft.
    pub(crate) async fn parse<T: Send + 'static>(
        &self,
        call: &Call,
        parse: impl FnOnce() -> Result<T, S3Error> + Send + 'static,
    ) -> Result<T, S3Error> {
        let turn = self.parsers.take(self.find_source(call)).await?;
        let parse = move || {
            // The thread goes on if the client leaves, and so has to keep the turn.
            let _turn = turn;
            parse()
        };
        self.world.blocking.run(parse).await
    }

    /// The client with which to read an object that the request may read. For a public object this is the gateway's own client, so the key
    /// needs no right to it.
    pub(crate) async fn reader(&self, call: &Call, object: &Object) -> Result<Client, S3Error> {
        let (bucket, key) = object.info.name.split_once('/').unwrap_or_default();
        let mut client = call.client();
        for action in [Action::GetObject, Action::GetObjectVersion] {
            let question =
                Question { action, bucket, subject: Subject::Key(key, Some(object)), names_versions: false };
            if question.verdict(self, call).await? == Verdict::Allow {
                client = self.accounts.member();
                break;
            }
        }
        // A read that has to wait goes on as long as its version exists, even if that is not the current one.
        Ok(client.at_version_id(object.version_id()))
    }
}

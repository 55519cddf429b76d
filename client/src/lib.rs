//! The client library of Gossamer.
//!
//! ```no_run
//! use gossamer_client::{Client, PutOptions};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let client = Client::connect(&std::env::var("GOSSAMER_TOKEN")?).await?;
//!     client.put_bytes("notes/hello.txt", "Hello".into(), PutOptions::default()).await?;
//!     let (info, content) = client.get_bytes("notes/hello.txt", 1024).await?;
//!     println!("version {}: {content:?}", info.version);
//!     Ok(())
//! }
//! ```
//!
//! [`Client::connect`] finds the cluster on the LAN by its token, or by a key. A program needs only this crate and tokio; `examples/` has
//! more of them. Everything outside the cluster uses this library, including the command line.
//!
//! Only the items that `docs/guides/library.md` and the examples show are stable. All others may change in any release.
//!
//! # Layout
//! - [`Client`], [`Config`]: the entry points. Each operation has a file: [`put`], [`get`], `stat`, `holders`, `list`, `copy`,
//!   `delete`, `describe`, [`verify`], `settings`, `remove_node`, `renew_token`, `keys`, [`recover`]; `neighbours`, `ping` and
//!   `send_file` deal with other clusters
//! - [`transaction`]: changes and conditions that apply together
//! - [`connect`]: finds the cluster, and follows it when machines die
//! - [`logins`]: invitations, passwords and login sessions; [`programs`]: keys and settings for `aws`, rclone and others
//! - [`groups`]: rights that several keys share; [`administrators`]; [`roads`]: who has access to a place, and why
//! - [`provider`]: signing in with OpenID Connect
//! - [`Listing`]: lists all names, page by page; [`folders`]: the folders that names form, and their sizes
//! - [`history`]: undo, snapshots, and files as they were; `quota`: what buckets hold, and may hold
//! - [`mount`]: what a file system needs: partial writes, POSIX metadata, sessions and leases
//! - [`Watch`]: follows the changes of files; [`json`]: files and changes in JSON; `subscriptions`: hooks and mirrors, which pass
//!   changes on; `saves`: which changes they report
//! - [`source`], [`sink`]: where content comes from and goes to; [`progress`]: how far an operation is
//! - `ask`, `retry`, `queue_servers`, `operation`: send a task through a queue server, repeat it if necessary, and have it done once;
//!   `cause`: why it waits; `expected`: the types of its outcomes
//! - `next_request`: lets concurrent operations share a request; `node_channel`: calls one node directly
//! - `object`: files with their S3 metadata; [`parts`]: uploads in parts; [`memory`]: limits the memory of concurrent operations
//! - `bandwidth`: limits the rate of uploads and downloads
//! - [`link`]: lets somebody without a key read a file or folder
//! - [`topics`]: a client of the MQTT brokers; [`endpoints`]: where browsers and other programs reach the cluster
//! - `http`: the code that uploads and reports of corrupt chunks share
//! - [`kind`]: what an error means to a program
//!
//! # Invariants
//! - A change gets one name ([`gossamer_proto::v1::Operation`]) and is sent under it as often as necessary; the cluster applies it
//!   once. A change whose outcome is in doubt never gets a new name.
//! - Nothing reaches a sink unchecked: every chunk is compared with its hash as it arrives.
//! - A get returns one version, from the first byte to the last.
//! - One operation uses at most about 96 MiB of memory, whatever the size of the file, and 32 bytes for each MiB of a put.
//!
//! # What it does not guarantee
//! - After an error of kind [`Kind::Unknown`] the change may have happened, or may still happen.
//! - If a source file changes but keeps its size and its modification time, the change goes unnoticed.

pub mod administrators;
pub mod alerts;
mod ask;
mod attributes;
mod backups;
mod bandwidth;
pub mod bucket_safeguards;
mod cause;
mod config;
pub mod connect;
mod copy;
mod delete;
mod describe;
mod drain;
pub mod endpoints;
mod expected;
pub mod folders;
pub mod get;
pub mod groups;
pub mod history;
mod holders;
mod http;
mod info;
pub mod json;
mod key_login;
mod keys;
pub mod kind;
pub mod link;
mod list;
mod listing;
pub mod logins;
pub mod memory;
pub mod mount;
mod neighbours;
mod next_request;
mod node_channel;
mod object;
mod operation;
pub mod parts;
mod ping;
pub mod programs;
pub mod progress;
pub mod provider;
mod published;
pub mod put;
mod queue_servers;
pub mod quota;
pub mod recover;
mod remove_node;
mod renew_token;
mod retry;
pub mod roads;
pub mod saves;
mod send_file;
mod settings;
#[doc(hidden)]
pub mod share;
pub mod sink;
pub mod source;
pub mod sqlite;
mod stat;
mod subscriptions;
pub mod topics;
pub mod transaction;
pub mod users;
pub mod verify;
mod watch;

use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use gossamer_proto::input::address;
use gossamer_proto::rights::{ANONYMOUS, MEMBER};
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_proto::v1::View;

pub use attributes::{Attributes, Modified};
pub use bytes::Bytes;
pub use config::Config;
pub use connect::FindError;
pub use copy::CopyError;
pub use delete::DeleteError;
pub use drain::{Drain, DrainProgress};
pub use get::{GetError, Got};
pub use gossamer_proto::hash::Hash;
pub use gossamer_proto::health::{heard, is_incomplete};
pub use gossamer_proto::identity::token::{Token, TokenError};
pub use gossamer_proto::identity::trust::Trust;
pub use gossamer_proto::report::outage::best_informed;
pub use gossamer_proto::transport::channel::ConnectError;
pub use gossamer_world::World;
pub use gossamer_world::network::BoxFuture;
pub use holders::{Holder, Holding};
pub use info::{Condition, Info};
pub use key_login::Login;
pub use keys::KeyInfo;
pub use kind::Kind;
pub use list::ListError;
pub use listing::Listing;
pub use neighbours::{Neighbour, Neighbours};
#[doc(hidden)]
pub use node_channel::{NodeChannel, open_node_channel};
pub use object::{Lookup, Object};
pub use progress::{Progress, Silent};
#[doc(hidden)]
pub use published::BucketSettings;
pub use published::{Effect, LastingEffect};
pub use put::{Joined, ObjectOptions, PutError, PutOptions, Stored};
pub use remove_node::{Exposure, Removal, RemoveNodeError};
pub use renew_token::{Renewal, StandaloneServer};
pub use retry::AskError;
pub use settings::{SettingInfo, SettingsError};
pub use sink::{BytesSink, FileSink, Held, Sink, StreamSink, sync_disk};
pub use source::{BytesSource, FileSource, Source, SourceError, StreamSource};
pub use stat::StatError;
pub use subscriptions::{Subscription, Target};
pub use transaction::{Committed, Transaction, TransactionError};
pub use verify::{NodeVerify, VerifyReport};
pub use watch::{Change, Changed, Watch, WatchError, What};

/// A client of one cluster. Cheap to clone; clones share connections and the session.
#[derive(Clone)]
pub struct Client(Arc<Inner>, Option<Arc<View>>);

struct Inner {
    world: World,
    channels: Channels,
    /// `None` unless the client acts with the key of a person or program.
    key_name: Option<String>,
    queue_servers: Arc<queue_servers::QueueServers>,
    operations: operation::Operations,
    patience: Duration,
    progress: Arc<dyn Progress>,
    duplicates: bool,
    pace: get::Pace,
    bandwidth: bandwidth::Bandwidth,
    level: AtomicU32,
    combiner: get::Combiner,
    put_combiner: put::Combiner,
    threads: get::Threads,
    sending_uploads: put::SendingUploads,
    last_cause: cause::LastCause,
}

impl Client {
    /// Makes a client, which connects when it is first used. Must be called within a tokio runtime. Fails only for addresses that
    /// are invalid or not allowed.
    pub fn new(config: Config) -> Result<Client, ConnectError> {
        Client::with_requester(config, MEMBER, LocalPort::default())
    }

    /// For gateways. With the credentials of a member, `by` may be [`ANONYMOUS`]. With other credentials, the cluster ignores it.
    pub fn with_requester(config: Config, by: u64, local_port: LocalPort) -> Result<Client, ConnectError> {
        let Config {
            world,
            mut queues,
            trust,
            cluster,
            session,
            patience,
            near,
            progress,
            own_threads,
            duplicates,
        } = config;
        if queues.is_empty() {
            queues.push(Config::DEFAULT_QUEUE.to_owned());
        }
        let reached = |typed: String| address::reached(&typed).map_err(|_| ConnectError::Address(typed));
        let queues = queues.into_iter().map(reached).collect::<Result<Vec<_>, _>>()?;
        let key_name = trust.token().and_then(|token| token.client().map(str::to_owned));
        let channels = Channels::new(&world, trust).with_local_port(local_port);
        let mut queue_servers = queue_servers::QueueServers::new(&channels, &queues, &cluster, near)?;
        queue_servers.is_anonymous = by == ANONYMOUS;
        let queue_servers = Arc::new(queue_servers);
        let channels = channels.with_tunnels({
            let queue_servers = Arc::downgrade(&queue_servers);
            move || queue_servers.upgrade()?.tunnel_entrance()
        });
        let operations = operation::Operations::new(session, || world.random.id(), world.clock.clone());
        let pace = get::Pace::default();
        let threads = if own_threads { get::Threads::Own } else { get::Threads::Callers(world.blocking) };
        Ok(Client(
            Arc::new(Inner {
                world,
                channels,
                key_name,
                queue_servers,
                operations,
                patience,
                progress,
                duplicates,
                pace,
                bandwidth: bandwidth::Bandwidth::default(),
                level: AtomicU32::new(0),
                combiner: get::Combiner::default(),
                put_combiner: put::Combiner::default(),
                threads,
                sending_uploads: put::SendingUploads::default(),
                last_cause: cause::LastCause::default(),
            }),
            None,
        ))
    }

    /// Limits uploads to this many bytes per second, and downloads likewise. `None` lifts the limit. It applies to this client and its
    /// clones together, also to operations that are running.
    pub fn limit_rate(&self, bytes_per_second: Option<NonZeroU64>) {
        self.0.bandwidth.set_limits(bytes_per_second);
    }
}

//! One module per command, and a few that commands share: `lines` reads the input of `pub` and `chat`,
//! `noise` generates content for `bench` and `demo`, `prefix` completes the prefix of `ls` and `du`, and `interruption` has the messages
//! after a signal.

mod access;
mod admin;
mod alert;
mod audit;
#[cfg(feature = "servers")]
mod backup;
mod bench;
mod chat;
mod clusters;
mod config;
mod connect;
mod consent;
mod copies;
mod cp;
#[cfg(feature = "servers")]
mod demo;
#[cfg(feature = "servers")]
mod dev;
mod discover;
#[cfg(feature = "servers")]
mod disk;
#[cfg(feature = "servers")]
mod doctor;
#[cfg(feature = "servers")]
mod drip;
mod drop_lost;
mod du;
mod exposure;
mod find;
mod get;
mod group;
mod history;
mod hook;
#[cfg(feature = "servers")]
mod import;
mod incomplete;
mod interruption;
mod invite;
mod key;
mod left_behind;
mod lines;
mod link;
mod login;
mod ls;
mod manual;
mod mirror;
mod mkdir;
#[cfg(feature = "servers")]
mod mount;
mod mounts;
mod moved_rights;
mod nodes;
mod noise;
mod other_clusters;
mod pair;
mod ping;
mod prefix;
mod provider;
mod publish;
mod put;
mod quota;
mod recover;
#[cfg(feature = "servers")]
mod registry;
#[cfg(feature = "servers")]
mod relay;
#[cfg(feature = "servers")]
mod remove_node;
#[cfg(feature = "servers")]
mod rescue;
mod rm;
mod rows;
#[cfg(feature = "servers")]
mod server;
#[cfg(feature = "servers")]
mod server_command;
#[cfg(feature = "servers")]
mod servers;
#[cfg(feature = "servers")]
mod service;
mod session;
#[cfg(feature = "servers")]
pub(crate) mod share;
#[cfg(feature = "servers")]
mod shut_out;
#[cfg(feature = "servers")]
mod signals;
#[cfg(feature = "servers")]
mod standalone;
mod stat;
mod status;
mod subscribe;
mod subscriptions;
mod sync;
mod termination;
#[cfg(feature = "servers")]
mod token;
mod tree;
#[cfg(feature = "servers")]
mod trust;
#[cfg(feature = "servers")]
mod up;
mod uploads;
mod verify;
#[cfg(feature = "servers")]
mod volumes;
mod watch;

#[cfg(feature = "servers")]
use std::path::Path;
use std::sync::Arc;

use futures_util::FutureExt;
use gossamer_client::connect::given;
use gossamer_client::folders::{as_folder, is_bucket};
use gossamer_client::json::File;
use gossamer_client::topics::{Brokers, Topics};
use gossamer_client::{Client, Config, ConnectError};
use gossamer_proto::history::bucket_of;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::name::{self, NameError};
use gossamer_proto::trace;
use gossamer_world::World;

use crate::args::{Arguments, Command, Common, PeopleCommand};
use crate::failure::{FAILED, Failure, INTERRUPTED, REFUSED, TERMINATED, USAGE};
use crate::show::progress::WaitReporter;
use crate::{show, whereabouts};

/// Whether the command is so short that a single thread is quickest: to start others and wake them for each message would take longer.
pub(crate) fn is_brief(command: &Command) -> bool {
    matches!(command, Command::Put(put) if put::is_small(put)) && show::is_free()
}

/// Runs the command that was typed. Servers handle signals themselves. Every other command stops at Ctrl-C or SIGTERM,
/// and leaves nothing running.
pub(crate) async fn run(arguments: Arguments) -> Result<(), Failure> {
    let Arguments { common, command } = arguments;
    #[cfg(feature = "servers")]
    let command = match command {
        Command::OfServers(server) if server_command::handles_signals(&server) => {
            return server_command::serve(&common, server).await;
        }
        command => command,
    };
    trace::command::begin();
    let interrupted = interruption::message(&command);
    let (is_brief, epilogue) = (common.is_brief, common.epilogue.clone());
    let mut client = Box::pin(run_client(common, command));
    // A brief command begins by reading its file on this thread. If that hangs, a signal that is not yet caught ends the process.
    if is_brief && let Some(ended) = client.as_mut().now_or_never() {
        return ended;
    }
    let terminated = termination::listen(is_brief)?;
    let ended = tokio::select! {
        () = terminated.cancelled() => Err(Failure::new(TERMINATED, interrupted)),
        ended = client => ended,
        pressed = tokio::signal::ctrl_c() => Err(match pressed {
            Ok(()) => Failure::new(INTERRUPTED, interrupted),
            Err(error) => Failure::new(FAILED, format!("Ctrl-C cannot be watched: {error}")),
        }),
    };
    Box::pin(epilogue.run(ended)).await
}

async fn run_for_people(common: &Common, command: PeopleCommand) -> Result<(), Failure> {
    match command {
        PeopleCommand::Access(asked) => Box::pin(access::run(common, asked)).await,
        PeopleCommand::Admin(action) => Box::pin(admin::run(common, action)).await,
        PeopleCommand::Group(action) => Box::pin(group::run(common, action)).await,
        PeopleCommand::Invite(invite) => Box::pin(invite::run(common, invite)).await,
        PeopleCommand::Provider(action) => Box::pin(provider::run(common, action)).await,
        PeopleCommand::Session(action) => session::run(common, action).await,
    }
}

async fn run_client(mut common: Common, mut command: Command) -> Result<(), Failure> {
    other_clusters::address(&mut common, &mut command).await?;
    let common = &common;
    match command {
        Command::Put(put) => put::run(common, put).await,
        Command::Get(get) => get::run(common, get).await,
        Command::Cat { names, past } => get::cat(common, names, &past).await,
        Command::Sync(sync) => sync::run(common, sync).await,
        Command::Pair(args) => Box::pin(pair::run(common, args)).await,
        Command::Ls(ls) => ls::run(common, ls).await,
        Command::Du(du) => du::run(common, du).await,
        Command::Find(find) => find::run(common, find).await,
        Command::Stat(stat) => stat::run(common, stat).await,
        Command::Cp { cp, past } => cp::run(common, cp, cp::Mode::Copy(past)).await,
        Command::Mv(mv) => {
            Box::pin(cp::run(common, mv.cp, cp::Mode::Move { with_rights: mv.with_rights })).await
        }
        Command::Mkdir { folders, .. } => Box::pin(mkdir::run(common, &folders)).await,
        Command::Rm(rm) => rm::run(common, rm).await,
        Command::Uploads(action) => Box::pin(uploads::run(common, action)).await,
        Command::History(command) => Box::pin(history::run(common, command)).await,
        Command::Quota(action) => Box::pin(quota::run(common, action)).await,
        Command::Link(link) => link::run(common, link).await,
        Command::Watch(watch) => watch::run(common, watch).await,
        Command::Hook(hook) => hook::run(common, hook.action).await,
        Command::Mirror(mirror) => mirror::run(common, mirror).await,
        Command::Sub(sub) => subscribe::run(common, sub).await,
        Command::Pub(publish) => publish::run(common, publish).await,
        Command::Chat(chat) => Box::pin(chat::run(common, chat)).await,
        Command::Status(status) => status::run(common, status).await,
        Command::Alert(action) => Box::pin(alert::run(common, action)).await,
        Command::Nodes(nodes) => nodes::run(common, nodes).await,
        Command::Tree(args) => tree::run(common, args).await,
        Command::Clusters => clusters::run(common).await,
        Command::Ping(ping) => ping::run(common, ping).await,
        Command::Completions { shell } => manual::completions(shell),
        Command::Man { dir } => manual::pages(dir),
        Command::Config(config) => config::run(common, config).await,
        Command::Recover(recover) => recover::run(common, recover).await,
        Command::Bench(bench) => bench::run(common, bench).await,
        Command::Verify(args) if args.drop_lost => drop_lost::run(common, &args).await,
        Command::Verify(_) => verify::run(common).await,
        Command::OfPeople(command) => Box::pin(run_for_people(common, command)).await,
        Command::Key(key) => key::run(common, key.action).await,
        Command::Login { credential } => Box::pin(login::login(common, credential)).await,
        Command::Logout => login::logout(common).await,
        Command::Connect(connect) => Box::pin(connect::run(common, connect)).await,
        Command::Mounts(args) => Box::pin(mounts::run(common, args)).await,
        Command::Audit { public } => {
            audit::run(common, if public { audit::Part::Public } else { audit::Part::All }).await
        }
        Command::Discover(discover) => discover::run(common, discover).await,
        #[cfg(feature = "servers")]
        Command::OfServers(command) => server_command::run(common, command).await,
    }
}

/// A client for the cluster that the command's names are in.
async fn client(common: &Common) -> Result<Client, Failure> {
    match &common.cluster {
        Some(cluster) => Ok(other_clusters::place(common, Some(cluster)).await?.client),
        None => own_client(common).await,
    }
}

/// As [`client`], for a command that may name this machine's data folder, in which the token is.
#[cfg(feature = "servers")]
async fn client_of_folder(common: &Common, dir: Option<&Path>) -> Result<Client, Failure> {
    if dir.is_none() || common.cluster.is_some() {
        return client(common).await;
    }
    let whereabouts::ClusterAccess { queues, trust } = whereabouts::cluster_of_folder(common, dir).await?;
    client_of(common, queues, trust)
}

/// A client for the cluster that the options name, or that is on the LAN.
async fn own_client(common: &Common) -> Result<Client, Failure> {
    let whereabouts::ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let client = client_of(common, queues, trust.clone())?;
    whereabouts::remember(common, &client, &trust).await;
    Ok(client)
}

/// The token or key of a command that deals with keys.
fn credential(trust: &Trust) -> Result<gossamer_client::Token, Failure> {
    let why = "this command has no token or key: `gossamer login` saves one. In a cluster without a token, everybody may do everything, \
               and keys would have no effect";
    trust.token().ok_or_else(|| Failure::new(REFUSED, why))
}

/// A client for these queue servers.
fn client_of(common: &Common, queues: Vec<String>, trust: Trust) -> Result<Client, Failure> {
    let config = Config { trust, ..client_config(common, queues) };
    Client::new(config).map_err(|error| {
        let code = if matches!(error, ConnectError::Address(_)) { USAGE } else { REFUSED };
        Failure::new(code, format_args!("{}{}", common.given_queues().origin(), given::reason(&error)))
    })
}

fn client_config(common: &Common, queues: Vec<String>) -> Config {
    let progress = Arc::new(WaitReporter::new(common.quiet));
    // On Windows, a connection cannot move to the runtime of another thread.
    Config {
        patience: common.timeout,
        progress,
        own_threads: cfg!(unix),
        ..Config::new(World::real(), queues)
    }
}

/// A client for the topics of the cluster.
async fn topics(common: &Common) -> Result<Topics, Failure> {
    let whereabouts::ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let client = client_of(common, queues, trust.clone())?;
    whereabouts::keep_searching(common, &client, &trust);
    Ok(Topics::new(Brokers::new(client), common.timeout))
}

/// The full name of what the user typed.
fn full_name(given: &str) -> Result<String, Failure> {
    name::complete(given).map_err(|error| bad_name(given, &error))
}

/// The full name of a file or, if it ends with a slash, of a folder or bucket.
fn full_entry(given: &str) -> Result<String, Failure> {
    if !name::is_folder(given) {
        return full_name(given);
    }
    // A bucket has no record, so its name alone is not valid. A name inside it is checked instead.
    let checked = if is_bucket(given) { format!("{given}x") } else { given.to_owned() };
    name::check_entry(&checked).map_err(|error| bad_name(given, &error))?;
    Ok(given.to_owned())
}

/// The name of a bucket, which may be typed with or without its slash. `what_applies` explains why a folder is refused.
fn bucket_name(given: &str, what_applies: &str) -> Result<String, Failure> {
    let folder = full_entry(&as_folder(given))?;
    let bucket = bucket_of(&folder);
    if !is_bucket(&folder) {
        return Err(Failure::new(
            USAGE,
            format!("{given} is not a bucket; {what_applies} to all of {bucket}/"),
        ));
    }
    Ok(bucket.to_owned())
}

fn bad_name(given: &str, error: &NameError) -> Failure {
    gossamer_actions::text::name::refuse(given, error).into()
}
